#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A key that a client still asks for, or holds in memory, does not pass for unused.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/last_use.sh
. "$here/tests/lib/last_use.sh"
# shellcheck source=tests/lib/kms_kmip.sh
. "$here/tests/lib/kms_kmip.sh"
# shellcheck source=tests/lib/blobs.sh
. "$here/tests/lib/blobs.sh"
cd "$DIR" || exit 1
kmip() { /usr/bin/python3 -B -W ignore "$here/tests/lib/kmip_life.py" gateway $((8202 + BASE)) "$@"; }
transit() {
    curl -sS --fail-with-body --noproxy '*' --max-time 60 --cacert gateway/ca.crt -H "X-Vault-Token: $(<gateway/token)" -d "$2" \
        "https://127.0.0.1:$((8200 + BASE))/v1/transit/$1"
}
disable() { local k; for k; do keys config "$k" --state disabled || return; done; }
all_are() { # FIELD VALUE "LABEL...": exactly these keys have that value
    is "$(keys list --keys --json | json "' '.join(r['label'] for r in d['rows'] if r['$1'] == '$2')")" "$3"
}
pkcs11_sign() {
    local id
    id=$(keys show "$1" --json | json 'd["id"]') && head -c 32 /dev/zero >digest &&
        RINGKEEP_CONF=$DIR/client/ringkeep.conf foreign pkcs11-tool --module "$BUILD/libringkeep-pkcs11.so" --token-label demo \
            --login --pin "$(<"$(pin demo)")" --sign --mechanism ECDSA --id "$id" --input-file digest --output-file signature
}
asked_for() { is "$(use_field "$1" last_refused_client)" demo-client; }
stay_within_hour 90
MEMBERS=1 t "a member is up" up
t "the default keyring is deleted to free its label" erase_keyring demo
t "a keyring allows readable keys" new_keyring demo readable_derived=1
t "a gateway starts" both_up gateway $((8200 + BASE)) "export_keys = yes"

# -- the core refuses --
t "two keys are disabled" eval 'keys create job --type ecdsa-p256 && keys create idle --type ecdsa-p256 && disable job idle'
t "a job is refused" refused_text 1 disabled sign_by job
t "the attempt is no use" use_is job never
t "key show names the client" refused_text 0 '^last_refused_client +demo-client' keys show job
t "key show says that nobody asked for the other key" refused_text 0 '^last_refused +none since 20' keys show idle
t "the listing shows the attempt" refused_text 0 '^job .* UTC +demo-client' keys list --keys
t "only the other key is unused" unused_are idle 0s
t "the listing says why" refused_text 0 'left out 1 of the keys, whose state refused' keys list --unused 0s
t "both may be deleted" eval 'keys config job --deletion allow && keys config idle --deletion allow'
t "key destroy warns" refused_text 0 "still asked for: its state refused client 'demo-client' at 20" keys destroy job --dry-run
t "it does not warn of the other key" prints_no warning with_errors keys destroy idle --dry-run
t "keyring delete warns" refused_text 0 'asked for recently' admin m1 keyring delete demo delete --dry-run
t "a disabled key is to be wrapped" eval 'keys create --label kek --type aes:256 --usage wrap && keys create --label dek --type aes:256 --extractable && disable kek'
t "the wrapping is refused" refused_text 1 disabled keys wrap dek --with kek --out wrapped
t "only the disabled key has the attempt" all_are last_refused_client demo-client "job kek"
t "an application's key is disabled" eval 'make_key tls && disable tls'
t "PKCS#11 refuses it" refused_text 1 CKR_KEY_FUNCTION_NOT_PERMITTED pkcs11_sign tls
t "the application's attempt is recorded" asked_for tls

# -- the library and the gateway refuse --
retire_first() { keys create "$@" && keys rotate "$1" && keys config "$1" --min-decryption 2; }
t "two keys retire their first version" eval 'retire_first old --type ecdsa-p256 && retire_first vault'
t "key show refuses a retired version" refused_text 1 'too old' keys show old@1
t "looking at a version is no attempt" is "$(use_field old last_refused)" None
t "the command line refuses that version" refused_text 1 'too old' sign_by old@1
t "that attempt is recorded" asked_for old
t "transit refuses a retired version" refused_text 22 'too old' transit decrypt/vault "{\"ciphertext\":\"vault:v1:$(head -c 40 /dev/zero | base64 -w 0)\"}"
t "the gateway reports that" repeat_until 10 "the report" 'grep -x demo-client' use_field vault last_refused_client
t "an RSA key is disabled" eval 'keys create pss --type rsa-2048 && disable pss'
t "the gateway refuses to verify with it" refused_text 22 disabled transit verify/pss "{\"input\":\"YQ==\",\"signature\":\"vault:v1:$(head -c 256 /dev/zero | base64 -w 0)\"}"
t "that attempt is recorded too" asked_for pss

# -- KMIP --
t "clients register, fetch and only create keys" kmip master:register,activate inactive:register fetched:generate,activate,get \
    spare:generate,activate revoked:register,activate,retire ended:generate,activate,retire
t "those that a client has and has not revoked are held" all_are held_by kmip "fetched inactive master"
t "a registered key is not listed as never used" refused_text 0 '^master .* held by a client' keys list --keys
t "a registered key's object is not listed as never used" prints_no 'master .*last=never' keys list --objects --verbose
t "no held key is unused" unused_are "dek ended idle revoked spare" 0s --with-unknown
t "the listing counts them" refused_text 0 'left out 2 of the keys, which a KMIP client has had' keys list --unused 0s
t "keys are disabled" disable master spare
t "the database's key is still held" refused_text 0 '^held_by +kmip' keys show master
t "it is still not unused" unused_are "dek ended idle revoked spare" 0s --with-unknown
t "key destroy still warns" refused_text 0 'Active in KMIP' keys destroy master --dry-run
t "it warns of a key that was never activated" refused_text 0 'a KMIP client has had this key' keys destroy inactive --dry-run
t "the database restarts, and its Get fails" refused_text 1 PERMISSION_DENIED kmip master:get
t "the Get is recorded" asked_for master
t "the gateway refuses to encrypt" refused_text 1 PERMISSION_DENIED kmip spare:encrypt
t "a revoked key does not encrypt" refused_text 1 PERMISSION_DENIED kmip ended:encrypt
t "both attempts are recorded" eval 'asked_for spare && asked_for ended'

t "the member stops" stop_member m1
t "it has nothing left to report" is "$(stat -c %s m1/tls/uses)" 24
t "it starts again" restart_only_member
t "the attempts have survived" all_are last_refused_client demo-client "ended job kek master old pss spare tls vault"
t "three keys are left that nobody wants" unused_are "dek idle revoked" 0s
e2e_finish
