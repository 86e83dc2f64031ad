#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Restores a key of 400 versions, reinserted keys, an upgraded module, and a guarded key that conflicts.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/kms_kmip.sh
. "$here/tests/lib/kms_kmip.sh"
# shellcheck source=tests/lib/module.sh
. "$here/tests/lib/module.sh"
# shellcheck source=tests/lib/restore.sh
. "$here/tests/lib/restore.sh"
cd "$DIR" || exit 1
t "a cluster with a recovery key is up" backups_up
t "a gateway is up" both_up gateway $((BASE + 1797))

many_versions() {
    key create many && encrypt many many.1 && api 'transit/keys/many/rotate#[2-400]' '{}' >/dev/null && encrypt many many.400
}
t "a key has 400 versions" many_versions
gateway_stop gateway
t "the 400 versions are backed up" backup versions
t "the key is deleted" delete_key many
t "one version is restored, and the latest number stays reserved" refused_text 0 'demo: 3;.*latest version, 400' restore versions --key many@1
t "the restored version decrypts" decrypts many many.1
before=$(member_field m1 applied)
t "the other 399 versions are restored" refused_text 0 'demo: 798$' restore versions --key many
t "a restore takes about one Raft entry per object" test $(($(member_field m1 applied) - before)) -lt 900
t "the last version decrypts" decrypts many many.400
t "the restored key rotates to version 401" refused_text 0 'latest_version +401' key rotate many

reinsert() {
    admin m1 keyring create users --policy secret_masking=1 --co-pin-file "$(pin co)" --password-pin-file "$(pin po)" &&
        po keyring assign users demo-client && client keyring password users --pin-file "$(pin po)" --new-pin-file "$(pin demo)" &&
        key create back && key rotate back && key config back --deletion allow && encrypt back back.2 &&
        key create --type aes:256 --label gone && backup blobs && key destroy gone &&
        key extract back --out blob --destroy --confirm back && key insert blob && destroy_keyring
}
KEYRING=users
t "a key is extracted and inserted, and its keyring destroyed" reinsert
t "the restore omits only the destroyed key" refused_text 0 'with 5 objects.*: 1; left out [0-9a-f]{32}' restore blobs
t "the reinserted key decrypts" decrypts back back.2
KEYRING=demo

# An empty custom section changes the code's hash.
upgrade() { printf '\0\2\1x' >>payment.wasm && sign_module payment 2 && load payment.rkm; }
module_runs() { user module call "$1" payment payment --in input --out signature; }
add_module() { set_policy_50 1 && build_modules payment && install_module payment && printf '1 to alice' >input && backup modules; }
t "a backup has a module" add_module
t "the module is upgraded" upgrade
t "the keyring is restored as a copy" restore modules --label copy
t "the copy is assigned" po keyring assign copy demo-client
t "the copy runs the module" module_runs copy
t "the keyring is destroyed" destroy_keyring
t "the keyring is restored" restore modules
t "the restored keyring runs the backup's module" module_runs demo

guarded_conflict() {
    key create vault && backup guarded && delete_key vault && key create vault &&
        po approval rule key 1 publisher.pub demo
}
t "a name is reused, and all keys are guarded" guarded_conflict
t "a guarded key gets no conflict copy" refused_text 1 "demo: 0; conflict: left out key 'vault'" restore guarded --key vault
e2e_finish
