# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Transit keys that move by the recipe in docs/operations/leaving.md. Source it after export.sh, in a test whose gateway
# `gateway` serves the keyring demo. The caller defines `bao`, which speaks to the destination as OpenBao's command does.
transit() { # PATH [FIELD=VALUE...]: writes to the gateway, and prints the response's data
    local body
    body=$(jq -n '[$ARGS.positional[] | capture("(?<key>[^=]*)=(?<value>.*)")] | from_entries' --args "${@:2}") &&
        curl -sS --fail-with-body --noproxy '*' --max-time 120 --cacert gateway/ca.crt -H "X-Vault-Token: $(<gateway/token)" \
            -X "${METHOD:-POST}" -d "$body" "https://127.0.0.1:$((BASE + 1797))/v1/transit/$1" >response || { cat response >&2; return 1; }
    jq .data response
}
page() { "${here:?}/tests/lib/docs_block.py" "$@"; }
TEXT=$(printf 'from before' | base64) CONTEXT=$(printf tenant-1 | base64)
# Both files have a line for each version: a ciphertext or signature, and an HMAC.
use_version() { # NAME encrypt|sign [FIELD=VALUE...]
    local field=input
    [ "$2" = sign ] || field=plaintext
    transit "$2/$1" "$field=$TEXT" "${@:3}" | jq -er '.ciphertext // .signature' >>"$1.results" &&
        transit "hmac/$1" "input=$TEXT" | jq -er .hmac >>"$1.hmacs"
}
three_versions() { # NAME encrypt|sign [FIELD=VALUE...], for a key that exists
    use_version "$@" && transit "keys/$1/rotate" && use_version "$@" && transit "keys/$1/rotate" && use_version "$@"
}
make_transit_keys() {
    local name
    transit keys/orders && three_versions orders encrypt &&
        transit keys/stream type=chacha20-poly1305 && three_versions stream encrypt &&
        transit keys/trimmed && three_versions trimmed encrypt && sed -i 1d trimmed.results &&
        transit keys/trimmed/config min_decryption_version=2 min_encryption_version=2 && transit keys/trimmed/trim min_available_version=2 &&
        transit keys/customers && three_versions customers encrypt "context=$CONTEXT" &&
        transit keys/rows && three_versions rows encrypt "context=$CONTEXT" "associated_data=$TEXT" &&
        client key create demo --type aes:256 --label later --pin-file "$(pin demo)" && use_version later encrypt "context=$CONTEXT" &&
        transit keys/later/config bind_context=true && use_version later encrypt "context=$CONTEXT" &&
        transit keys/tenants derived=true && three_versions tenants encrypt "context=$CONTEXT" &&
        transit keys/equal derived=true convergent_encryption=true && three_versions equal encrypt "context=$CONTEXT" &&
        transit keys/signers type=ed25519 derived=true && three_versions signers sign "context=$CONTEXT" || return
    for name in ecdsa-p256 ed25519 rsa-2048; do transit "keys/$name" "type=$name" && three_versions "$name" sign || return; done
    jq -n --arg key "$(openssl rand -base64 32)" '{name: "counter", type: "aes256-gcm96", keys: {"1": $key}}' >counter.json &&
        client key import demo counter.json --derived --counter-kdf --pin-file "$(pin demo)" && three_versions counter encrypt "context=$CONTEXT"
}

decrypts() { # NEW_NAME NAME [FIELD=VALUE...]
    local line
    [ "$(wc -l <"$2.results")" -ge 2 ] || return
    while read -r line; do is "$(bao write -field=plaintext "transit/decrypt/$1" "ciphertext=$line" "${@:3}")" "$TEXT" || return; done <"$2.results"
}
verifies() { # NEW_NAME FILE signature|hmac
    local line
    is "$(wc -l <"$2")" 3 || return
    while read -r line; do is "$(bao write -field=valid "transit/verify/$1" "input=$TEXT" "$3=$line")" true || return; done <"$2"
}
follows() { local block; block=$(page "$1") && (set -e && eval "$block"; exit); }
moved() { to_openbao for-openbao "$1" "$1" && "${@:2}"; }
wrap_web() { ringkeep-export wrap latest.rkbackup --share alice.txt --share bob.txt --keyring web --pin-file web.pin --to recipient.pub --out "$@"; }
moves_one_version() { wrap_web one-version --key orders@2 && to_openbao one-version one-version orders; }
moves_with_sha512() { wrap_web sha512 --key orders --hash sha512 && to_openbao sha512 sha512 orders && decrypts sha512 orders; }
moves_with_a_gap() { # as if a guard had kept version 2 of the context's key in
    mkdir gap && jq '.objects |= map(if .version != 2 then . elif .part == "derived" then empty else del(.file) + {left_out: "it is disabled"} end)' \
        contexts/manifest.json >gap/manifest.json && cp -r contexts/keys gap && to_openbao gap gap tenants derived "$CONTEXT"
}
moved_context() {
    wrap_web "contexts-$1" --key "$1" --context "$CONTEXT" && to_openbao "contexts-$1" "$1" "$1" derived "$CONTEXT" && "${@:2}"
}
page_decrypts() { # the page's command, with the last ciphertext of the key `customers`
    is "$(ciphertext=$(tail -n 1 customers.results) context=$CONTEXT follows 'bao write -field=plaintext transit/decrypt/customers')" "$TEXT"
}
later_decrypts() {
    is "$(bao write -field=plaintext transit/decrypt/later "ciphertext=$(head -n 1 later.results)")" "$TEXT" &&
        is "$(bao write -field=plaintext transit/decrypt/later "ciphertext=$(tail -n 1 later.results)" "associated_data=$CONTEXT")" "$TEXT"
}
marked() { jq -c --arg name "$1" '[.objects[] | select(.name == $name and .context_as == "associated_data") | .version] | sort' for-openbao/manifest.json; }
# Needs the files that the page names. Do not call it inside t.
check_transit_recipe() {
    local name
    eval "$(page '. /usr/share/ringkeep-export/openbao_import.sh' | head -n 1)"
    t "the page's commands wrap the keys for a transit engine" follows 'bao read -field=public_key'
    t "the page's commands import a rotated key" follows '. /usr/share/ringkeep-export/openbao_import.sh'
    t "the imported key decrypts a ciphertext of every version" decrypts orders orders
    t "the function refuses to import a key twice" refused_text 0 refused eval 'to_openbao for-openbao orders orders || echo refused'
    t "the function refuses an export of only one version" refused_text 5 'may lack versions' moves_one_version
    t "the function follows the export's hash" moves_with_sha512
    t "a ChaCha20 key decrypts a ciphertext of every version" moved stream decrypts stream stream
    t "the manifest marks the versions that authenticate the context" is "$(marked customers) $(marked later) $(marked tenants) $(marked rsa-2048)" '[1,2,3] [2] [] []'
    t "the export says how to decrypt their data" refused_text 0 'context: 3; .* as associated_data' wrap_web noted --key customers
    t "a context decrypts as associated data" moved customers decrypts customers customers "associated_data=$CONTEXT"
    t "the page's command does that" page_decrypts
    t "the example's function combines it with associated data" moved rows decrypts rows rows "associated_data=$(both "$CONTEXT" "$TEXT")"
    t "a key that was bound later needs it only from that version on" moved later later_decrypts
    t "a trimmed key keeps its version numbers" moved trimmed decrypts trimmed trimmed
    t "the place of a trimmed version is not usable" is "$(bao read -field=min_decryption_version transit/keys/trimmed)" 2
    for name in ecdsa-p256 ed25519 rsa-2048; do
        t "$name verifies a signature of every version" moved "$name" verifies "$name" "$name.results" signature
    done
    t "the page's command imports the HMAC secrets" follows 'to_openbao for-openbao orders-hmac'
    t "the HMAC secrets verify an HMAC of every version" verifies orders-hmac orders.hmacs hmac
    t "the function refuses a key that derives with HKDF" refused_text 5 'cannot import this key' moved tenants true
    t "the page's commands import the key of a context" follows 'context=$(printf'
    t "the context's key decrypts a ciphertext of every version" decrypts tenant-1 tenants
    t "the function refuses a context of which a version was left out" refused_text 5 'some of its versions' moves_with_a_gap
    t "a convergent key's context decrypts too" moved_context equal decrypts equal equal
    t "a derived Ed25519 key's context verifies its signatures" moved_context signers verifies signers signers.results signature
}

# -- the example that decrypts without Ringkeep --
ENCRYPTING_TYPES=(aes{128,192,256}-gcm96 chacha20-poly1305)
make_encrypted_data() {
    local type as_user=(--pin-file "$(pin demo)")
    head -c 131072 /dev/urandom >even && head -c 70000 /dev/urandom >uneven && : >empty || return
    for type in "${ENCRYPTING_TYPES[@]}"; do
        transit "keys/d-$type" "type=$type" derived=true && use_version "d-$type" encrypt "context=$CONTEXT" "associated_data=$TEXT" &&
            transit "keys/e-$type" "type=$type" && use_version "e-$type" encrypt "associated_data=$TEXT" &&
            client encrypt demo "e-$type" --in uneven --out "$type.rk" "${as_user[@]}" || return
    done
    transit keys/inbox type=rsa-2048 && three_versions inbox encrypt && client encrypt demo inbox --in empty --out inbox.rk "${as_user[@]}" &&
        client encrypt demo orders --in even --out dump.sql.rk "${as_user[@]}" &&
        client key import demo openssl.key --label legacy "${as_user[@]}" &&
        echo "vault:v1:$(printf 'from before' | openssl pkeyutl -encrypt -inkey openssl.key | base64 -w0)" >legacy.results
}
example() { root/usr/share/ringkeep-export/decrypt_exported.py own own.key "$@"; }
example_decrypts() { # NAME [OPTION...]
    local line
    [ -s "$1.results" ] || return
    while read -r line; do is "$(example --key "$@" <<<"$line")" 'from before' || return; done <"$1.results"
}
page_decrypts_both() {
    is "$(ciphertext=$(tail -n 1 customers.results) context=$CONTEXT follows '(umask 077 && openssl genpkey -algorithm RSA -pkeyopt rsa_keygen_bits:4096 -out own.key' |
        tail -n 1)" 'from before' && cmp even dump.sql
}
check_decryption_example() { # do not call it inside t
    local name
    t "the page's commands decrypt a file and a ciphertext" page_decrypts_both
    for name in "${ENCRYPTING_TYPES[@]}"; do
        t "the example decrypts a file of $name" cmp uneven <(example <"$name.rk")
        t "the example decrypts a ciphertext of $name" example_decrypts "e-$name" --associated-data "$TEXT"
        t "the example decrypts a ciphertext of a derived $name" example_decrypts "d-$name" --context "$CONTEXT" --associated-data "$TEXT"
    done
    t "the example decrypts an empty file of an RSA key" prints_nothing eval 'example <inbox.rk'
    for name in orders stream trimmed inbox; do t "the example decrypts every version of $name" example_decrypts "$name"; done
    for name in customers later tenants equal counter; do
        t "the example decrypts every version of $name, given its context" example_decrypts "$name" --context "$CONTEXT"
    done
    t "the example combines a context with associated data" example_decrypts rows --context "$CONTEXT" --associated-data "$TEXT"
    t "the example decrypts PKCS#1 v1.5" example_decrypts legacy --pkcs1v15
    t "the example refuses another context" refused_text 1 'cannot decrypt' eval 'head -n 1 customers.results | example --key customers'
    t "the example refuses a file that ends after a whole chunk" refused_text 1 'cannot decrypt' eval 'head -c -16 dump.sql.rk | example >partial'
}
