#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A cluster's only member has no better copy. It serves what it can read, does not take unreadable settings for none,
# and signs no backup of the damage.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/flipped_keys.sh
. "$here/tests/lib/flipped_keys.sh"
export MEMBERS=1
t "a single member is up" up
clients_at m1
t "there is a key, and a named key with a retired version" prepare
t "the settings are damaged" flip m1 "$(object ringkeep/key)" attributes
t "a backup fails with a remedy" refused_text 70 'store is damaged.*restore the latest backup' admin m1 backup create --out "$DIR/bad.rkbackup"
t "the log names the remedy" wait_ok 60 "the scrub" log_has m1 'no other member.*restore the latest backup'
t "the retired version does not decrypt" eval '! decrypts_old m1'
t "the other key works" encrypts m1
t "the keyring can be listed" via m1 key list demo --objects
t "the log does not advise destroying the settings" no_match 'remove it with' "$DIR/m1/log/ringkeepd.log"

t "the member stops" stop_member m1
start_member m1
t "the member starts sealed" wait_ok 60 m1 member_is m1 sealed
t "the CO unseals it" admin m1 cluster unseal --co-pin-file "$(pin co)"
t "the member serves" wait_ok 60 m1 member_is m1 authorized
t "unreadable settings are an error, with nothing cached" refused_text 70 'settings or record.*cannot be read' decrypts_old m1
t "the other key works after the restart" encrypts m1

e2e_finish
