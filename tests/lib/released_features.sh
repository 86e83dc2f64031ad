# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154 # the caller sets here and made
# Records and checks the stored data of the features since 0.4.0. tests/run/record_release.sh runs each
# record_* function with a release's programs and `set -e`, and tests/e2e/upgrade/released_data.sh runs the matching use_*
# function with this build. Nothing recorded may expire, so each run creates new gateway certificates.
# shellcheck source=tests/lib/blobs.sh
. "$here/tests/lib/blobs.sh"
# shellcheck source=tests/lib/kms_kmip.sh
. "$here/tests/lib/kms_kmip.sh"

# -- a rotated named key ------------------------------------------------------------------------
record_named_key() {
    as_user key create demo --type aes:256 --label files
    as_user encrypt demo files --in "$made/data" --out "$made/files.v1"
    as_user key rotate demo files
    as_user encrypt demo files --in "$made/data" --out "$made/files.v2"
}
use_named_key() {
    local file
    refused_text 0 'latest_version +3' as_user key rotate demo files &&
        as_user encrypt demo files --in "$made/data" --out "$DIR/files.v3" || return 1
    for file in "$made"/files.v{1,2} "$DIR/files.v3"; do cmp "$made/data" <(as_user decrypt demo --in "$file") || return 1; done
}

# -- gateway tokens and a KMIP object -------------------------------------------------------------
start_gateway() { both_up gateway $((BASE + 1797)); }
vault() { # vault TOKEN_FILE PATH [BODY]
    curl -sS --fail-with-body --noproxy '*' --max-time 60 --cacert "$DIR/gateway/ca.crt" -H "X-Vault-Token: $(cat "$1")" \
        ${3:+-d "$3"} "https://127.0.0.1:$((BASE + 1797))/v1/$2"
}
as_root() { vault "$made/root.token" "$@"; }
reply_field() { python3 -c 'import json, sys; print(json.load(sys.stdin)[sys.argv[1]][sys.argv[2]])' "$@"; }
record_tokens() {
    local name role secret
    cp "$DIR/gateway/token" "$made/root.token"
    as_root sys/policies/acl/reader '{"policy": "path \"transit/decrypt/files\" { capabilities = [\"update\"] }"}'
    for name in reader revoked; do
        as_root auth/token/create-orphan '{"policies": ["reader"], "no_expiry": true}' | reply_field auth client_token >"$made/$name.token"
    done
    vault "$made/revoked.token" auth/token/revoke-self '{}'
    as_root auth/approle/role/shop '{"token_policies": ["reader"], "secret_id_ttl": 0}'
    role=$(as_root auth/approle/role/shop/role-id | reply_field data role_id)
    secret=$(as_root auth/approle/role/shop/secret-id '{}' | reply_field data secret_id)
    printf '{"role_id": "%s", "secret_id": "%s"}\n' "$role" "$secret" >"$made/approle.json"
    as_root transit/encrypt/files "{\"plaintext\": \"$(base64 -w0 "$made/short")\"}" | reply_field data ciphertext >"$made/transit.enc"
}
transit_decrypt() { vault "$1" transit/decrypt/files "{\"ciphertext\": \"$(cat "$made/transit.enc")\"}"; }
use_tokens() {
    local token
    vault /dev/null auth/approle/login "@$made/approle.json" | reply_field auth client_token >"$DIR/approle.token" || return 1
    for token in "$made"/{root,reader}.token "$DIR/approle.token"; do
        transit_decrypt "$token" | reply_field data plaintext | base64 -d | cmp - "$made/short" || return 1
    done
    refused_text 22 'error: 403' transit_decrypt "$made/revoked.token" &&
        refused_text 22 'error: 403' vault "$made/reader.token" transit/encrypt/files '{"plaintext": "aGk="}'
}
kmip_object() { /usr/bin/python3 -B -W ignore "$here/tests/lib/released_kmip.py" "$1" "$DIR/gateway" $((BASE + 1799)) "$made"; }
record_kmip() { kmip_object record; }
use_kmip() { kmip_object use; }

# -- a blob and an archive of a partition, whose keys are then destroyed --------------------------
key_pair() { as_user key create "$1" --label "$2" "${@:3}" && as_user key export-public "$1" "$2" --out "$made/$2.pem"; }
record_partition() {
    local secrets=$DIR/secrets conf=(--config "$DIR/client/ringkeep.conf")
    local change=(--pin-file "$secrets/po.pin" --new-pin-file "$secrets/demo.pin")
    admin m1 partition create shop --size 1M --version 1 --policy={private,secret}_{masking,cloning}=1 \
        --co-pin-file "$secrets/co.pin" --password-pin-file "$secrets/po.pin"
    admin m1 keyring assign shop demo-client --po-pin-file "$secrets/po.pin"
    "$BUILD/ringkeep" "${conf[@]}" keyring password shop --role krso "${change[@]}"
    as_user role set shop krco --new-pin-file "$secrets/po.pin"
    "$BUILD/ringkeep" "${conf[@]}" keyring password shop "${change[@]}"
    "$BUILD/ringkeep" "${conf[@]}" domain create --out "$made/europe"
    add_domain shop "$made/europe"
}
record_blob() {
    key_pair shop extracted
    as_user key extract shop extracted --out "$made/blob"
    as_user key destroy shop extracted
}
use_blob() { as_user key insert shop "$made/blob" && signs_as shop extracted "$made/extracted.pem"; }
record_archive() {
    key_pair shop archived
    mkdir "$made/archives"
    as_user partition archive backup shop "$made/archives/one"
    as_user key destroy shop archived
}
use_archive() { as_user partition archive restore shop "$made/archives/one" && signs_as shop archived "$made/archived.pem"; }

# -- a functionality module with a bound key and a counter ----------------------------------------
# These run in subshells because their helper files define functions of the same names.
record_module() (
    # shellcheck source=tests/lib/module.sh
    . "$here/tests/lib/module.sh"
    cd "$DIR" || exit 1
    set_policy_50 1
    build_modules probe payment
    install_module probe
    install_module payment
    user key export-public demo payment --out "$made/payment.pem"
    [ "$(call probe c)" = 01 ]
    sign_module probe 2
    mv probe.rkm publisher.pub "$made"
    rm probe.* payment.* publisher input.*
)
use_module() (
    # shellcheck source=tests/lib/module.sh
    . "$here/tests/lib/module.sh"
    cd "$DIR" && gives 02 probe c && PUBLISHER=$made/publisher.pub load "$made/probe.rkm" &&
        call payment '1 to alice' --out signature && second der signature >signature.der &&
        printf '1 to alice' | openssl dgst -sha256 -verify "$made/payment.pem" -signature signature.der &&
        refused_text 1 'bound to a module' signs_as demo payment "$made/payment.pem"
)

# -- a key under an approval rule -----------------------------------------------------------------
record_approval() {
    local name object
    for name in alice bob; do ssh-keygen -q -N '' -t ed25519 -C "$name" -f "$made/$name"; done
    key_pair shop guarded
    object=$(as_user key list shop | awk '/guarded/ && /private/ { print $1 }')
    admin m1 approval rule key 2 "$made/alice.pub,$made/bob.pub" shop "$object" --po-pin-file "$DIR/secrets/po.pin"
}
use_approval() (
    # shellcheck source=tests/lib/approval.sh
    . "$here/tests/lib/approval.sh"
    cd "$DIR" && cp -p "$made"/{alice,bob}{,.pub} . && approved signs_as shop guarded "$made/guarded.pem" &&
        user key rotate shop guarded && asks user sign shop guarded@2 --in "$made/data" --out sig
)

# -- a role that is enrolled with two of three key holders ----------------------------------------
with_holders() { # with_holders "HOLDER..." COMMAND...: the first run opens a request, and the second completes it
    local name id command=(admin m1 "${@:2}" --ped-credential "$DIR/credential")
    id=$("${command[@]}" 2>&1) || true
    [[ $id =~ [0-9a-f]{32} ]] || { echo "$id" && return 1; }
    id=${BASH_REMATCH[0]}
    for name in $1; do
        admin m1 ped present "$id" --holder-key "$made/$name.ped" --pin-file "$DIR/secrets/demo.pin" --yes || return 1
    done
    "${command[@]}" && rm -f "$DIR/credential"
}
record_enrollment() {
    local name
    new_keyring quorum
    key_pair quorum enrolled
    for name in alice bob carol; do
        "$BUILD/ringkeep" ped key create "$name" --out "$made/$name.ped" --new-pin-file "$DIR/secrets/demo.pin"
    done
    with_holders "alice bob" ped enroll krco --need 2 "$made"/{alice,bob,carol}.ped.pub --keyring quorum --pin-file "$DIR/secrets/demo.pin"
}
use_enrollment() {
    refused_text 4 'activat' signs_as quorum enrolled "$made/enrolled.pem" &&
        with_holders "alice carol" role activate quorum krco --new-pin-file "$DIR/secrets/demo.pin" &&
        signs_as quorum enrolled "$made/enrolled.pem"
}

# -- from 0.5.0 on: the tombstones of a key and a token, both of which an earlier backup holds -----
record_tombstones() {
    as_root auth/token/create-orphan '{"policies": ["reader"], "no_expiry": true}' | reply_field auth client_token >"$made/late.token"
    as_user key create demo --type ec:P-256 --label late --id 06
    as_user key export-public demo 06 --out "$made/late.pem"
    admin m1 backup create --out "$made/early.rkbackup"
    as_user key destroy demo 06
    vault "$made/late.token" auth/token/revoke-self '{}'
}
restore_early() {
    admin m1 backup restore "$made/early.rkbackup" --keyring demo --share "$made/shares/share-1.txt" --share "$made/shares/share-2.txt" \
        --so-pin-file "$DIR/secrets/so-m1.pin" --co-pin-file "$DIR/secrets/co.pin" --pin-file "$DIR/secrets/demo.pin" "$@"
}
use_tombstones() {
    refused 5 signs_as demo late "$made/late.pem" && restore_early --with-destroyed && signs_as demo late "$made/late.pem" &&
        gateway_start gateway && refused_text 22 'error: 403' transit_decrypt "$made/late.token" && transit_decrypt "$made/reader.token"
}

# -- encrypted audit records, which follow readable ones in the same log --------------------------
record_audit_encryption() { admin m1 audit encryption on --out "$made/audit.key" --auditor-pin-file "$DIR/secrets/auditor.pin"; }
has_encrypted_note() { # has_encrypted_note TEXT [OPTION...]
    refused_text 1 'are encrypted and were not searched' admin m1 audit search "note=$1" "${@:2}" &&
        refused_text 0 "\"note\":\"$1\"" admin m1 audit search "note=$1" --decrypt-key "$made/audit.key" "${@:2}"
}
use_audit_encryption() {
    has_encrypted_note released --in "$made/audit.log" && admin m1 audit note still-hidden &&
        wait_ok 20 "the record" has_encrypted_note still-hidden && no_match -r -l still-hidden "$DIR/m1/audit"
}

# -- a core state that ends with a journal, whose last entry counts a wrong password ---------------
record_many_keyrings() { # only a state of 32 KiB has a journal, and the core adds to it for each keyring that it sees
    admin m1 keyring create many --count 240 --co-pin-file "$DIR/secrets/co.pin" --password-pin-file "$DIR/secrets/first.pin" >/dev/null
    seq -f 'ped holders krco many-%.0f' 240 | admin m1 shell >/dev/null
}
attempts_left() { admin m1 hsm roles | awk '{ print $1, $3 }'; }
record_journal() {
    admin m1 audit rotate --auditor-pin-file "$DIR/secrets/auditor.pin"
    if admin m1 audit rotate --auditor-pin-file "$DIR/secrets/first.pin"; then return 1; fi
    attempts_left >"$made/attempts"
}
use_journal() { diff "$made/attempts" <(attempts_left); }

# -- from 0.6.0 on: an application amid a rotation, with a deleted key and an attestation ----------
application() { admin m1 app "$1" web --out "$made/web" --officer-file "$made/web.officer.pin" --po-pin-file "$DIR/secrets/po.pin" "${@:2}"; }
as_application() { "$BUILD/ringkeep" --config "$made/$1/ringkeep.conf" --pin-file "$made/$1/pin" "${@:2}"; }
as_its_officer() { "$BUILD/ringkeep" --config "$made/web/ringkeep.conf" --pin-file "$made/web.officer.pin" --role krco "$@"; }
record_application() {
    application add --key tls --co-pin-file "$DIR/secrets/co.pin"
    as_application web key attest web tls --nonce 5f3c9a1e --out "$made/tls.attestation"
    admin m1 --json status | jq -r .fingerprint >"$made/fingerprint"
    as_its_officer key destroy web tls
    cp -a "$made/web" "$made/web-before"
    application rotate --new-key
}
application_signs() {
    as_application "$1" sign web tls --in "$made/data" --out "$DIR/sig" &&
        openssl dgst -sha256 -verify "$DIR/tls.pem" -signature "$DIR/sig" "$made/data"
}
use_application() {
    "$BUILD/ringkeep" key verify-attestation "$made/tls.attestation" --nonce 5f3c9a1e --core "$(cat "$made/fingerprint")" --out "$DIR/tls.pem" &&
        refused 5 application_signs web && as_its_officer key undelete web tls && application_signs web-before &&
        application rotate --end-old --force && application_signs web && refused 4 application_signs web-before
}

# -- from 0.7.0 on: keys with a state, a protection, recorded signatures and a last use ------------
record_key_states() {
    key_pair demo stopped
    as_user key config demo stopped --state disabled
    key_pair demo marked
    as_user key config demo marked --deletion protect --record-signatures on
    as_user sign demo marked --in "$made/data" --out "$made/marked.sig"
    as_user key create demo retired
    as_user encrypt demo retired --in "$made/data" --out "$made/retired.sealed"
    as_user key config demo retired --state decrypt-only
    admin m1 status --accept mtk --reason 'a recorded cluster' --po-pin-file "$DIR/secrets/po.pin"
}
use_key_states() {
    refused_text 0 '^last_used +20' as_user key show demo marked && refused_text 0 '^record_signatures +yes' as_user key show demo marked &&
        refused_text 1 protect as_user key destroy demo marked && signs_as demo marked "$made/marked.pem" &&
        admin m1 audit search --signed "$made/data" --decrypt-key "$made/audit.key" &&
        refused_text 1 'key is disabled' signs_as demo stopped "$made/stopped.pem" &&
        as_user key config demo stopped --state enabled && signs_as demo stopped "$made/stopped.pem" &&
        refused_text 1 'key is disabled' as_user encrypt demo retired --in "$made/data" --out "$DIR/refused" &&
        cmp "$made/data" <(as_user decrypt demo --in "$made/retired.sealed") &&
        grep -q 'a recorded cluster' <(admin m1 --json status --production)
}

# -- a recovery kit, its shares and a backup, of a cluster whose member is then lost ---------------
with_kit() ( # with_kit FUNCTION: the recorded application names this member's port
    DIR=$made/guided BASE=4100
    mkdir -p "$DIR"
    # shellcheck source=tests/lib/setup.sh
    . "$here/tests/lib/setup.sh"
    trap '"$here/deploy/down.sh" && rm -rf m1 m1.out home' EXIT
    "$1"
)
as_kit_application() { "$BUILD/ringkeep" --config web/ringkeep.conf --pin-file web/pin "$1" web tls --in "$made/data" "${@:2}"; }
record_kit() {
    set_up m1 --kit kit --holders ann,bo,cy --resets yes
    rk m1 app add web --key tls --kit kit
    as_kit_application sign --out signature
    rk m1 backup create --out latest
}
use_kit() {
    set_up m1 --kit kit --restore latest --share shares/share-1.txt --share shares/share-3.txt &&
        as_kit_application verify --signature signature && as_kit_application sign --out again && rk m1 app rotate web --kit kit
}
