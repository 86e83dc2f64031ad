# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Helpers for tests that restore keys of the keyring demo, or of KEYRING. Source it after e2e.sh. They work in $DIR.
krco() { client "$@" --pin-file "$(pin demo)"; }
key() { krco key "$1" "${KEYRING:-demo}" "${@:2}"; }
backups_up() {
    echo "some text" >short && MEMBERS=1 up &&
        krso --policy key_grace_days=0 && # only a backup brings a key back
        admin m1 backup key 1 alice --out shares --po-pin-file "$(pin po)"
}
backup() { admin m1 backup create --out "$1"; }
restore() { # restore FILE [OPTION...]
    admin m1 backup restore "$@" ${WITH_PURGED:+--with-purged} --keyring "${KEYRING:-demo}" --share shares/share-1.txt --so-pin-file "$(pin so-m1)" \
        --co-pin-file "$(pin co)" --pin-file "$(pin demo)"
}
destroy_keyring() { erase_keyring "${KEYRING:-demo}"; }
delete_key() { key config "$1" --deletion allow && key destroy "$1" --confirm "$1"; }
trim_key() { key config "$1" --min-decryption "$2" --min-encryption "$2" && key trim "$1" "$2" --confirm "$1"; }
encrypt() { krco encrypt "${KEYRING:-demo}" "$1" --in short --out "$2"; }
decrypts() { cmp short <(krco decrypt "${KEYRING:-demo}" "$1" --in "$2"); }
api() { # api PATH [BODY [CURL_OPTION...]]: calls the gateway with the root token, or the one in the file $TOKEN
    curl -sS --fail-with-body --noproxy '*' --max-time 60 --cacert gateway/ca.crt -H "X-Vault-Token: $(<"${TOKEN:-gateway/token}")" \
        ${2:+-d "$2"} "${@:3}" "https://127.0.0.1:$((BASE + 1797))/v1/$1"
}
restart_gateway() { gateway_stop gateway && gateway_start gateway; } # empties the gateway's caches
