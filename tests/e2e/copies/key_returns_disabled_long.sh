#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A key that was destroyed while disabled returns disabled as a whole, and the commands describe it correctly.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/key_returns.sh
. "$here/tests/lib/key_returns.sh"
cd "$DIR" && umask 077 || exit
t "a cluster is up" returns_up
t "a key has three versions" three_versions demo orders
t "its state has been set" eval 'state demo orders disabled && state demo orders enabled --deletion allow'
t "a blob has it enabled" key extract orders --out blob
t "a backup has it enabled" backup "$DIR/all.rkbackup"
mkdir archives
t "an archive has it enabled" as_user partition archive backup demo archives/all
from_blob() { key insert blob; }
from_backup() { restore "$DIR/all.rkbackup" --key "${1:-orders}"; }
from_archive() { as_user partition archive restore demo archives/all --with-purged; }
state_is() { refused_text 0 "^state +$2" as_user key show "$1" orders; }

t "one version is disabled, and the key destroyed" eval 'state demo orders disabled --key-version 1 && key destroy orders'
t "a restore names that version" refused_text 0 "'orders@1' stays disabled" from_backup orders@1
t "the other versions are restored" from_backup
t "the key is enabled" state_is demo enabled
t "key show has no use from before the restore" refused_text 0 '^last_used +none since' key show orders
t "the listing agrees" refused_text 0 '^orders .* none since' key list --keys
t "an undeletion recognizes the key" refused_text 6 'already back.*key show' key undelete orders
t "a fourth version is lost" eval 'key purge --all-objects --confirm demo && rotate_and_seal demo orders orders.4 && key destroy orders && from_backup'
deleted=$(key deleted --json | jq -r '.rows[0].object')
t "an undeletion says what the key lacks" refused_text 6 "versions after 3.*then undelete $deleted" key undelete orders
t "the key gets no second name" refused_text 6 'already back' key undelete orders --label later
t "a rotation does not reuse the number" refused_text 1 "$deleted still holds version 4" key rotate orders
t "an LCO is added" as_user role set demo lco --new-pin-file "$(pin co)"
t "it sets its password" client keyring password demo --role lco --pin-file "$(pin co)" --new-pin-file "$(pin po)"
t "its rotation is refused too" refused_text 1 'may still hold version 4' client key rotate demo orders --role lco --pin-file "$(pin po)"
t "the deleted key can replace the restored one" eval "key destroy orders && key undelete $deleted"
t "its enabled versions decrypt" opens demo orders orders.{2,3,4}
t "its first version is still disabled" is_disabled demo orders orders.1
t "the advice is for that version" refused_text 1 'version 1 of.*--key-version 1' opens demo orders orders.1
grace() { as_user policy set --keyring demo --policy key_grace_days --value "$1"; }
t "the fourth version is lost again" eval 'key purge --all-objects --confirm demo && key destroy orders && from_backup'
t "without a grace period, its number is reused" eval 'grace 0 && rotate_and_seal demo orders other.4 && grace 7'
t "an undeletion tells the two apart" refused_text 6 "different version 4.*once more.*undelete $deleted" key undelete "$deleted" --label old
t "its advice is followed" eval "key rotate orders && backup $DIR/other.rkbackup && key destroy orders && key undelete $deleted"
t "the other version returns as a conflict copy" refused_text 1 conflict restore "$DIR/other.rkbackup" --key orders
t "both fourth versions decrypt" opens demo orders {orders,other}.4
t "the conflict copy is removed" delete_key "$(conflict_copy demo orders)"
t "two versions are trimmed" eval 'key purge --all-objects --confirm demo && trim_key orders 3'
t "decrypting advises an undeletion" refused_text 1 'was trimmed; undelete it' opens demo orders orders.2
t "that works" eval 'key undelete orders@ && key config orders --min-decryption 1 && opens demo orders orders.2'
t "an unrelated key takes the name" eval 'key purge --all-objects --confirm demo && key destroy orders && key create orders'
t "an undeletion calls that another key" refused_text 6 'another key has this label' key undelete orders
t "the key returns under a free name" key undelete orders --label former
t "both keys are replaced from the backup" eval 'delete_key orders && erase former && from_backup'

handle_survives_restore() {
    coproc {
        RINGKEEP_CONF=$DIR/client/ringkeep.conf AWAIT_RESTORE=1 foreign python3 -B "$here/tests/lib/undeleted_handles.py" \
            "$BUILD/libringkeep-pkcs11.so" demo "$(pin demo)"
    }
    local pid=$! failed=0
    grep -qx waiting <&"${COPROC[0]}" || return
    backup "$DIR/held.rkbackup" && erase held && restore "$DIR/held.rkbackup" --key held || failed=1
    echo >&"${COPROC[1]}"
    wait "$pid" && return "$failed"
}
t "an idle application's handle works after a restore" handle_survives_restore
t "the first version has stayed disabled throughout" is_disabled demo orders orders.1
t "it is enabled" state demo orders enabled --key-version 1

for way in from_backup from_blob from_archive; do
    t "$way: the key is disabled and destroyed" eval 'state demo orders disabled && key destroy orders'
    t "$way: it returns" refused_text 0 "'orders@1' .*disabled" $way
    t "$way: the entire key is disabled" state_is demo disabled
    t "$way: it rotates" eval 'key purge --all-objects --confirm demo && key rotate orders'
    t "$way: the new version is disabled" refused_text 1 disabled seal demo orders never
    t "$way: once enabled, it decrypts old data" eval 'state demo orders enabled && opens demo orders orders.{1,3}'
done

t "the key is destroyed as decrypt-only" eval 'state demo orders decrypt-only && key destroy orders'
t "the backup is restored as a second keyring" restore "$DIR/all.rkbackup" --label second --with-destroyed
t "that keyring is assigned" back second
t "its key is decrypt-only" state_is second decrypt-only
t "the keyring is destroyed" destroy_keyring
t "its restore leaves the versions out" refused_text 1 'disabled after the backup' restore "$DIR/all.rkbackup" --with-destroyed
t "the KRCO adds them" from_backup
t "the entire key is decrypt-only" state_is demo decrypt-only
e2e_finish
