#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests compatibility with the data of each release (tests/vectors/release-*, recorded by
# tests/run/record_release.sh). The data must open and the keys must work. Recordings from 4db5461 on also cover
# accounts, a deleted keyring, backups, an export and the audit log. Later ones add tests/lib/released_features.sh.
# FULL=1 also builds the last release's PKCS#11 module and command line from the Git history, and uses them.
# RELEASES is a pattern that selects commits: by default the last release, or all with FULL or WITH_BACKUP.
# DAYS_LATER=n sets the clock to n days after each recording.
# shellcheck source=tests/lib/recorded.sh
. "$(dirname "$0")/../../lib/recorded.sh"
# shellcheck source=tests/lib/released_features.sh
. "$here/tests/lib/released_features.sh"
# shellcheck source=tests/lib/release_build.sh
. "$here/tests/lib/release_build.sh"
command -v pkcs11-tool >/dev/null || { skip "released data" "no pkcs11-tool"; e2e_finish; exit; }

# Client certificates expire after 825 days. Registers a new client if the recorded certificate has under a day left.
in_date() {
    openssl x509 -in "$DIR/client/client.crt" -checkend 86400 >/dev/null && return 0
    rm -rf "$DIR/client"
    admin m1 client register anew --out "$DIR/client" --po-pin-file "$(pin po)" || return 1
    local keyring keyrings=(demo)
    [ ! -e "$made/blob" ] || keyrings+=(shop quorum)
    for keyring in "${keyrings[@]}"; do admin m1 keyring assign "$keyring" anew --po-pin-file "$(pin po)" || return 1; done
}
use() { # MODULE: uses every recorded key and object through this PKCS#11 module
    local module=$1 made=$DIR/made-with
    export PIN RINGKEEP_CONF=$DIR/client/ringkeep.conf
    PIN=$(cat "$(pin demo)")
    user() { foreign pkcs11-tool --module "$module" --token-label demo --login --pin env:PIN "$@" 2>&1; }
    user --decrypt --mechanism RSA-PKCS --id 01 --input-file "$made/rsa.enc" --output-file "$DIR/back" && cmp "$DIR/back" "$made/short" || return 1
    user --decrypt --mechanism AES-CBC-PAD --iv 000102030405060708090a0b0c0d0e0f --id 04 --input-file "$made/aes.enc" --output-file "$DIR/back" &&
        cmp "$DIR/back" "$made/short" || return 1
    user --sign --mechanism SHA256-RSA-PKCS --id 01 --input-file "$made/data" --output-file "$DIR/sig" && cmp "$DIR/sig" "$made/rsa.sig" || return 1
    user --sign --mechanism EDDSA --id 03 --input-file "$made/data" --output-file "$DIR/sig" || return 1
    user --sign --mechanism ECDSA --id 02 --input-file <(openssl dgst -sha256 -binary "$made/data") --output-file "$DIR/sig" || return 1
    local label
    for label in public-data private-data; do
        user --read-object --type data --label "$label" --output-file "$DIR/back" && cmp "$DIR/back" "$made/short" || return 1
    done
    user --read-object --type cert --id 01 --output-file "$DIR/back" && cmp "$DIR/back" "$made/cert.der" || return 1
    # Creating and deleting keys must work too.
    user --keypairgen --key-type EC:prime256v1 --label later --id 09 && user --delete-object --type privkey --id 09 && user --delete-object --type pubkey --id 09
}
# For `make backup-test`: creates a backup, erases the member and restores it into a new core. A single login must be
# enough for the client to pin the new recovery key.
restored() {
    local file=$DIR/all.rkbackup
    admin m1 backup key 1 alice --out "$DIR/shares" --po-pin-file "$(pin po)" && client key list demo --pin-file "$(pin demo)" &&
        admin m1 backup create --out "$file" || return 1
    stop_member m1 && rm -rf "$DIR"/m1/{store,raft,core,tls,backup,log,ctl,run.pid} "$DIR/secrets/cores"
    start_member m1
    wait_for 30 "the member" admin m1 --json status
    admin m1 init m1 --so-pin-file "$(pin so-m1)" &&
        admin m1 backup restore "$file" --share "$DIR/shares/share-1.txt" --so-pin-file "$(pin so-m1)" &&
        wait_for 30 "the member" member_is m1 authorized && use "$1"
}
same_objects() {
    diff "$DIR/made-with/objects" <(client key list demo --pin-file "$(pin demo)" | awk '{print $1}' | sort)
}
sound() { "$BUILD/ringkeep" check "$DIR/m1"; }

# -- from 4db5461 on -----------------------------------------------------------------------------
made=$DIR/made-with po=(--po-pin-file "$(pin po)") co=(--co-pin-file "$(pin co)")
shares=(--share "$made/shares/share-1.txt" --share "$made/shares/share-3.txt")
other() { DIR=$DIR/other "$@"; }
end_both() {
    local code=$?
    other "$here/deploy/down.sh" >/dev/null 2>&1
    (exit "$code")
    e2e_end
}
trap end_both EXIT
signs_as_then() { # signs_as_then KEYRING PIN-FILE
    client sign "$1" 01 --mechanism SHA256_RSA_PKCS --in "$made/data" --out "$DIR/sig" --pin-file "$2" && cmp "$DIR/sig" "$made/rsa.sig"
}
accounts() {
    is "$(admin m1 --json account list | json '[(r["account"], r["role"], r["ssh_keys"], r["tokens"]) for r in d["rows"]]')" \
        "[('alice', 'operator', 1, 0), ('robot', 'keyrings', 0, 1)]"
}
account_token() {
    curl -sf --noproxy '*' --max-time 60 --cacert "$DIR/client/ca.crt" -H "Authorization: Bearer $(json 'd["token"]' <"$made/token.json")" \
        "https://127.0.0.1:$((8443 + BASE))/api/v1/keyring/list" | grep '"demo"'
}
old() { "$DIR/ringkeep-then" --socket "$DIR/m1/ctl/admin.sock" --pins "$DIR/secrets/cores" --config "$DIR/client/ringkeep.conf" "$@"; }
old_command_line() {
    old status && old keyring list | grep demo && old keyring create by-old "${co[@]}" --password-pin-file "$(pin demo)" &&
        old keyring assign by-old demo-client "${po[@]}" && old keyring delete by-old delete "${co[@]}" &&
        old key create demo --type ec:P-256 --label by-old --id 0a --pin-file "$(pin demo)" &&
        old sign demo by-old --in "$made/data" --out "$DIR/sig" --pin-file "$(pin demo)" &&
        client verify demo by-old --in "$made/data" --signature "$DIR/sig" --pin-file "$(pin demo)" &&
        old key destroy demo 0a --pin-file "$(pin demo)" && old member invite "${po[@]}" && old audit verify &&
        old backup create --out "$DIR/by-old.rkbackup" && admin m1 backup verify "$DIR/by-old.rkbackup"
}
audit_files() {
    admin m1 audit verify --in "$made/audit.log" --heads "$made/heads.json" && admin m1 audit verify --in "$made/proof" --heads "$made/heads.json"
}
audit_goes_on() {
    local key=()
    [ ! -e "$made/audit.key" ] || key=(--decrypt-key "$made/audit.key")
    admin m1 audit verify && admin m1 audit search note=released "${key[@]}" | grep released
}
import_keyring() {
    other start_member m1
    other wait_for 30 "the other member" member_is m1 sealed && other admin m1 cluster unseal --co-pin-file "$(other pin co)" &&
        other admin m1 keyring import "$made/demo.rkkeyring" --label moved --core "$(cat "$made/core")" --co-pin-file "$(other pin co)" &&
        other admin m1 keyring assign moved demo-client --po-pin-file "$(other pin po)" &&
        other signs_as_then moved "$(pin demo)" && other stop_member m1
}
new_core() { rm -f "$DIR/secrets/cores" && admin m1 init m1 --so-pin-file "$(pin so-m1)"; }
restore_smk() {
    admin m1 hsm zeroize zeroize --confirm m1 --so-pin-file "$(pin so-m1)" && new_core &&
        admin m1 smk restore "$made/backup-hsm/one" --so-pin-file "$(pin so-m1)" --domain-pin-file "$(pin domain)" "${co[@]}" &&
        retry_ok 30 "a signature" signs_as_then demo "$(pin demo)"
}
restore_backup() {
    stop_member m1 && rm -rf "$DIR"/m1/{store,raft,core,tls,audit,backup,log,ctl,run.pid}
    start_member m1
    wait_for 30 "the member" admin m1 --json status && new_core &&
        refused_text 0 'ringkeep-gateway revoke-tokens' admin m1 backup restore "$made/all.rkbackup" "${shares[@]}" --so-pin-file "$(pin so-m1)" &&
        wait_for 30 "the member" member_is m1 authorized && rm -rf "$DIR/client" &&
        admin m1 client register later --out "$DIR/client" "${po[@]}" && admin m1 keyring assign demo later "${po[@]}" &&
        signs_as_then demo "$(pin demo)" && same_objects
}
within_days() { # within_days DAYS NAME COMMAND...
    if is_within "$made/time" "$1"; then t "${@:2}"; else skip "$2" "it has expired, and the clock was not set back"; fi
}
since_4db5461() {
    t "$1: accounts keep their roles, keys and tokens" accounts
    within_days 3649 "$1: the account's token is accepted" account_token
    within_days 6 "$1: the deleted keyring can be recovered" admin m1 keyring undelete third "${co[@]}"
    [ ! -e "$DIR/ringkeep-then" ] || t "$1: its command line works with this member" old_command_line
    t "$1: its audit export and proof verify" audit_files
    t "$1: its audit log continues" wait_ok 30 "a verified log" audit_goes_on
    within_days 6 "$1: its keyring export is imported" import_keyring
    t "$1: its SMK backup restores the master key" restore_smk
    t "$1: its backup and shares restore the cluster" restore_backup
}

# -- from 55745ca on -----------------------------------------------------------------------------
same_logs() { cd "$here/tests/vectors" && sha256sum --check "$1/logs.sha256"; }
last_log() { awk 'END { print $2 }' "$here/tests/vectors/$1/logs.sha256"; }
restore_named_key() {
    as_user key config demo files --deletion allow && as_user key destroy demo files && as_user key purge demo files --confirm files &&
        admin m1 backup restore "$made/all.rkbackup" "${shares[@]}" --so-pin-file "$(pin so-m1)" "${co[@]}" \
            --pin-file "$(pin demo)" --keyring demo --key files --key orders --with-purged && use_named_key && kmip_object revoked
}
since_55745ca() {
    t "$1: its recorded Raft logs are unchanged" same_logs "$1"
    t "$1: a released Raft log cannot be recorded again" refused_text 1 "$(last_log "$1") is released" \
        "$here/tests/run/record_log.sh" "$DIR/$(last_log "$1")"
    t "$1: its named key rotates again, and every version decrypts" use_named_key
    t "$1: a gateway serves its keyring" start_gateway
    t "$1: its gateway tokens and AppRole keep their permissions" use_tokens
    t "$1: its KMIP key is found, decrypts and is destroyed" use_kmip
    t "$1: its backup restores the named key and the KMIP key, which stays revoked" restore_named_key
    gateway_stop gateway
    t "$1: its blob is inserted, and the key signs" use_blob
    t "$1: its partition archive restores a key that signs" use_archive
    t "$1: its modules keep their state and their bound keys" use_module
    t "$1: its guarded key signs only after approval, also after a rotation" use_approval
    t "$1: its key holders activate the enrolled role" use_enrollment
}

# -- from 12be8a7 on -----------------------------------------------------------------------------
since_12be8a7() {
    t "$1: a restore returns its destroyed key, but not its revoked token" use_tombstones
    gateway_stop gateway
    t "$1: its encrypted audit records decrypt, and new ones are encrypted" use_audit_encryption
}

[ -n "${FULL:-}${WITH_BACKUP:-}" ] || RELEASES=${RELEASES:-${LAST_RELEASE:0:7}}
for release in "$here"/tests/vectors/release-${RELEASES:-*}; do
    name=$(basename "$release")
    rm -rf "${DIR:?}"/*
    t "$name: the recorded data is unpacked" lay "$release/data.tar.xz"
    [ -z "${FULL:-}" ] || [ "$name" != "release-${LAST_RELEASE:0:7}" ] || t "$name: its client is built" release_client "$LAST_RELEASE" "$DIR"
    go_back "$made/time" $((3600 + ${DAYS_LATER:-0} * 86400))
    t "$name: ringkeep check passes on the recorded data" sound
    printf '[rest]\nlisten = 127.0.0.1:%s\n' $((8443 + BASE)) >>"$DIR/m1/ringkeepd.conf"
    start_member m1
    t "$name: this build starts sealed on the recorded data" wait_for 30 "the member" member_is m1 sealed
    [ ! -e "$made/attempts" ] || t "$name: the failed login in its core's journal stays counted" use_journal
    t "$name: the CO password unseals the member" admin m1 cluster unseal --co-pin-file "$(pin co)"
    t "$name: the client has a valid certificate" in_date
    t "$name: every object is there" same_objects
    [ ! -e "$DIR/module-then.so" ] || t "$name: the keys work through the released PKCS#11 module" use "$DIR/module-then.so"
    t "$name: the keys work through the current PKCS#11 module" use "$BUILD/libringkeep-pkcs11.so"
    [ ! -e "$made/marked.pem" ] || t "$name: its keys keep their states, protection, records and last use" use_key_states
    [ ! -e "$made/guided" ] || within_days 800 "$name: its recovery kit restores a cluster for its application" with_kit use_kit
    [ ! -e "$made/blob" ] || since_55745ca "$name"
    [ ! -e "$made/audit.key" ] || since_12be8a7 "$name"
    [ ! -e "$made/web" ] || within_days 6 "$name: its deleted key returns, and its password rotation ends" use_application
    [ ! -e "$made/token.json" ] || since_4db5461 "$name"
    [ -z "${WITH_BACKUP:-}" ] || t "$name: a new backup restores working keys" restored "$BUILD/libringkeep-pkcs11.so"
    t "$name: the member stops cleanly" stop_member m1
    t "$name: ringkeep check still passes after use" sound
done
e2e_finish
