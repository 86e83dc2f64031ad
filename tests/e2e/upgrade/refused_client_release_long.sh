#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A member names a client that it refuses as too old, to the command lines of this build and of the last release.
CORE=shipped
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/release_upgrade.sh
. "$here/tests/lib/release_upgrade.sh"
use_release "$LAST_RELEASE"
MEMBERS=1 step "a member is up" up
step "it has a client" admin m1 client register ancient --out "$DIR/ancient" --po-pin-file "$(pin po)"
address=$(member_field m1 address)
hello_9() { # the member must give the reason, and end the connection
    unhex <<<1000000001000000010000000000000008011009 |
        timeout 10 openssl s_client -quiet -connect "$address" -cert "$DIR/ancient/client.crt" -key "$DIR/ancient/client.key" 2>/dev/null >"$DIR/reply"
    [ $? -ne 124 ] && grep -aq "move this client or gateway to 1.0.0 or later" "$DIR/reply"
}
advice="move these clients or gateways to release 1.0.0 or later, .* run: ancient"
names_it() { "$@" | tee /dev/stderr | tr -s ' \n' ' ' | grep -- "$advice" >/dev/null; }
for i in 1 2; do t "hello $i of protocol version 9 is refused" hello_9; done
t "the log names the client once" is "$(grep -c 'client ancient is refused' "$DIR/m1/log/ringkeepd.log")" 1
t "status names it" names_it admin m1 status
t "the JSON of status names the client" names_it admin m1 --json status
t "the last release's status names it" names_it old admin m1 status
t "the last release's JSON names the client" names_it old admin m1 --json status
t "it does not fail status --check" admin m1 status --check
t "the client connects with the last release" "$released/ringkeep" --config "$DIR/ancient/ringkeep.conf" slots
t "status drops it" prints_no ancient admin m1 status
e2e_finish
