#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Flips bits in the stores of running members. Clients that prefer such a member get the right results from the others,
# no backup contains the damage, and the member repairs itself at once.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/flipped_keys.sh
. "$here/tests/lib/flipped_keys.sh"
t "a cluster of three is up" up
clients_at m1 m2

t "there is a key, and a named key with a retired version" prepare
one=$(object one) settings=$(object ringkeep/key)
lists_all() { via "$1" key list demo --objects | cmp - "$DIR/list"; }
repaired() { wait_ok 60 "the repair" log_has "$1" "installed another member's state" && wait_ok 60 "$1" member_is "$1" authorized; }

t "the settings' row key is damaged at m1" flip m1 "$settings" key
t "the retired version stays retired" refused_text 1 'version' decrypts_old m1
t "the listing is complete" lists_all m1
t "m1 repairs itself without waiting for the next scrub" repaired m1
t "the repair is recorded" logs m1 'repairing this member (store)'

t "a key's value is damaged at m2" flip m2 "$one" value
t "the key works" encrypts m2
t "m2 repairs itself" repaired m2
t "no log advises destroying a good copy" no_match 'remove it with' "$DIR"/m[12]/log/ringkeepd.log

t "a key's value is damaged at m3" flip m3 "$one" value
t "a backup at m3 fails with a remedy" refused_text 70 'store is damaged.*use another member' admin m3 backup create --out "$DIR/bad.rkbackup"
t "no backup file is left" prints_nothing find "$DIR" -name '*.rkbackup*'
t "m3 repairs itself" repaired m3
t "a backup at m3 succeeds" admin m3 backup create --out "$DIR/good.rkbackup"
t "digests agree" digests_agree

# -- damage that a member finds at startup, while the quorum needs it --
t "m3 stops" stop_member m3
t "m1 stops" stop_member m1
t "the settings' attributes are damaged at m1" flip m1 "$settings" attributes
start_member m1
t "m1 finds the damage at startup" wait_ok 60 "the scrub" log_has m1 'it refuses clients until'
t "the retired version stays retired after the restart" refused_text 1 'version' decrypts_old m1
t "the listing is complete after the restart" lists_all m1

e2e_finish
