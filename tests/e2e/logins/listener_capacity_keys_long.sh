#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Reaches the limits on approval requests and on objects. Each must be named in an error, in the log and in a finding.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/capacity.sh
. "$here/tests/lib/capacity.sh"
# shellcheck source=tests/lib/scale.sh
. "$here/tests/lib/scale.sh"
# shellcheck source=tests/lib/index.sh
. "$here/tests/lib/index.sh"
MEMBERS=1 t "a member is up" up
cd "$DIR" || exit 1

guarded_key() {
    local id
    id=$(make_key guarded | awk '/private key/ { print $1 }')
    ssh-keygen -q -N '' -t ed25519 -f approver && po approval rule key 1 approver.pub --keyring demo --key "$id"
}
sign() { echo "$1" >message && client sign demo guarded --in message --out signature --pin-file "$(pin demo)"; }
t "a key needs approval" guarded_key
t "a client opens 32 requests" times_of 32 refused_text 1 'request [0-9a-f]{32} has 0 of' sign @
t "the 33rd is refused by name" is_named 'limit of 32 open approval requests' '32 open approval requests' sign 33

# The filler's objects are real rows of the store, but no core can open them.
nearly_full_keyring() {
    admin m1 keyring create full --co-pin-file "$(pin co)" --password-pin-file "$(pin co)" && po keyring assign full demo-client &&
        client keyring password full --pin-file "$(pin co)" --new-pin-file "$(pin demo)" && add_key first &&
        await_index full && end_member m1 &&
        "$BUILD/tests/standalone/store_filler" --indexed m1/store full 999997 256 &&
        chown -R --reference m1/store m1/store && MEMBERS=1 up
}
add_key() { client key create full --type aes:256 --label "$1" --pin-file "$(pin demo)"; }
t "a keyring is filled to 999,998 objects" nearly_full_keyring
t "two more keys fit" times_of 2 add_key key@
full='keyring full has reached its limit of 1000000 objects'
t "the next is refused by name" is_named "$full" "$full" add_key last
e2e_finish
