#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Trust stays with its key through an upgrade, undeletion, rollover and restore, and passes to no other key of that id.
# shellcheck source=tests/lib/recorded.sh
. "$(dirname "$0")/../../lib/recorded.sh"
# shellcheck source=tests/lib/blobs.sh
. "$here/tests/lib/blobs.sh"
# shellcheck source=tests/lib/undelete.sh
. "$here/tests/lib/undelete.sh"
# shellcheck source=tests/lib/rollover.sh
. "$here/tests/lib/rollover.sh"
use_recording trusted-ids
umask 077
object() { key list --linearizable --json | jq -er --arg l "$1" '.rows[] | select(.label == $l) | .object'; }
trust() { key trust "$(object "$1")"; }
wraps() { key wrap "${2:-data}" --with "$1" --out wrapped; }
t "the member starts" start_recorded
t "its version rises" version_rises
t "a key that was trusted by its id wraps" wraps peer
t "the keyring gets a grace period" grant_grace
t "the keyring allows key exchange" as_user policy set --keyring demo --policy key_exchange=1
t "the client gets an STC identity" as_user stc register demo own client/client.crt
sed -i '/^\[client/a stc = yes' client/ringkeep.conf
at_once() { seq 4 | xargs -P 4 -I{} "$BUILD/ringkeep" key create demo --type aes:128 --label 'first{}' --pin-file "$(pin demo)"; }
t "the first writes succeed side by side" at_once
sed -i '/^stc = yes/d' client/ringkeep.conf
make_strict() { wraps kek && key unwrap --with kek --in wrapped --type aes:128 --extractable --label strict; }
both_wrap() { wraps peer strict && wraps kek strict; }
t "a key demands a trusted wrapping key" make_strict
t "both trusted keys wrap it" both_wrap

is_substituted() {
    "$BUILD/tests/standalone/stored_client" client/ringkeep.conf "$(pin demo)" demo wrapper "$1" "$(<"$1.id")" &&
        is "$(object "$1")" "$(<"$1.id")" && refused_text 1 'key trust' wraps "$1" strict
}
t "an id that was free gives no trust" is_substituted gone
t "the KRSO trusts the new key" trust gone
t "the newly trusted key wraps" wraps gone strict
t "the next write destroys it" key destroy gone
t "a successor is not trusted" is_substituted gone
t "a trusted key is destroyed" key destroy peer
t "the trusted key is undeleted" key undelete peer
t "the keys wrap after undeletion" both_wrap
t "a rollover starts" start
t "the keys wrap during the rollover" repeat_until 30 "the resealing" "field_is phase 'ready to end'" both_wrap
t "the rollover ends" finish
t "the keys wrap after the rollover" both_wrap

restore() { admin m1 backup restore "$DIR/all.rkbackup" --keyring demo --share shares/share-1.txt --so-pin-file "$(pin so-m1)" "${co[@]}" "$@"; }
t "a backup key is created" admin m1 backup key 1 alice --out shares "${po[@]}"
t "a backup is created" admin m1 backup create --out "$DIR/all.rkbackup"
t "the grace period is removed" as_user policy set --keyring demo --policy key_grace_days=0
t "a key that was trusted before the upgrade is destroyed" key destroy kek --confirm kek
t "another key of its id is not trusted" is_substituted kek
t "the substitute is destroyed" key destroy kek --confirm kek
t "the original is restored" restore "${krco[@]}" --with-destroyed
t "the keys wrap after the restore" both_wrap
t "the keyring is destroyed" erase_keyring demo
t "the keyring is restored" restore --with-destroyed # the reused id has kept its first tombstone
t "the restored keys wrap" both_wrap
t "a restored substitute is not trusted" refused_text 1 'key trust' wraps gone strict
e2e_finish
