#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# An application's new key is not delayed by neighbors that have a wrong password.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/app.sh
. "$here/tests/lib/app.sh"
neighbors=(n1 n2 n3 n4 n5 n6 n7)
log_in() { "$BUILD/ringkeep" --config "$1/ringkeep.conf" --pin-file "$2" key list web; }
# Each exempt neighbor has one wrong password checked, which doubles the delay.
cause_delay() {
    local name
    for name in "${neighbors[@]}"; do log_in "$name" web/pin || return; done
    for name in "${neighbors[@]}"; do refused_text 4 'wrong password' log_in "$name" "$(pin demo)" || return; done
}
is_delayed() { refused_text 4 'attempt is delayed' log_in n1 web/pin; }
MEMBERS=1 t "a member is up" up
t "an application exists" add web --key tls
for name in "${neighbors[@]}"; do t "$name shares its password" add "$name" --keyring web --pin-file web/pin; done
t "delays begin with the first failure" "$BUILD/ringkeep" --config web/ringkeep.conf --pin-file web.officer.pin \
    policy set --keyring web --policy max_failed=1
t "the neighbors cause a delay" cause_delay
t "the application gets a new key" rotate web --new-key
t "the new key signs" signs web
t "the old key can be ended" rotate web --end-old --force
t "a neighbor is still delayed" is_delayed
mv web lost && "$BUILD/ringkeep" client init web >/dev/null
t "the application is replaced by its public key alone, as over REST" replace web web/client.spki --out web
t "the neighbors cause a delay before it starts" cause_delay
t "the replacement signs" signs web
t "a neighbor is delayed again" is_delayed
e2e_finish
