#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Release 0.6.0 gives a renamed key a second name. Neither name then destroys the versions of the other.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
# shellcheck source=tests/lib/key_returns.sh
. "$here/tests/lib/key_returns.sh"
# shellcheck source=tests/lib/release_build.sh
. "$here/tests/lib/release_build.sh"
cd "$DIR" && umask 077 || exit
t "a cluster is up" returns_up 9
t "a gateway is up" "$here/deploy/gateway.sh"
t "0.6.0 is built" release_build "$LAST_RELEASE" programs
released=$(release_tree "$LAST_RELEASE")/build/dev
transit() ( # METHOD PATH [CURL_OPTION...]
    # shellcheck source=/dev/null
    . "$DIR/gateway/env"
    curl -sS --noproxy '*' -w ' status %{http_code}' --cacert "$VAULT_CACERT" -H "X-Vault-Token: $VAULT_TOKEN" \
        -X "$1" "${@:3}" "$VAULT_ADDR/v1/transit/$2" | tr -d '\n'
)
is_shared() { refused_text 1 "key '$other' also uses version" "$@"; }
remove_name() { as_user key destroy "$1" "$(as_user key destroy "$1" "$2" 2>&1 | grep -oP 'give the id \K\w+')"; } # KEYRING NAME

t "a key is cloned" eval 'retired_key demo old && clone demo origin old'
t "an undeletion renames it" eval 'key destroy old && key undelete old --label new'
BUILD=$released t "0.6.0 brings back the former name" clone origin demo old
BUILD=$released t "0.6.0 gives the clone the new name too" clone demo origin new
t "many keys precede both names" transit POST 'keys/ahead[1-200]' -d '{}'
t "others come between them" transit POST 'keys/next[1-70]' -d '{}'
for pair in old:new new:old; do
    name=${pair%:*} other=${pair#*:}
    t "$name: a dry run foresees the refused destruction" is_shared key destroy "$name" --dry-run
    t "$name: a dry run foresees the refused trim" is_shared key trim "$name" 2 --dry-run
    t "$name: it is not trimmed" is_shared key trim "$name" 2
    t "$name: a version is not destroyed" is_shared key destroy "$name@2"
    t "$name: it is not destroyed" is_shared key destroy "$name"
    t "$name: its clone is not destroyed" is_shared as_user key destroy origin "$name"
    t "$name: it is not moved into a blob" is_shared key extract "$name" --destroy --out moved.blob
    t "$name: transit does not delete it" refused_text 0 'also uses.*status 400' transit DELETE "keys/$name"
    t "$name: transit does not trim it" refused_text 0 'also uses.*status 400' transit POST "keys/$name/trim" -d '{"min_available_version": 2}'
done
for keyring in demo origin; do
    t "$keyring: the printed id removes a name" remove_name $keyring old
    t "$keyring: version 1 is readmitted" as_user key config $keyring new --min-decryption 1
done
t "the removed name destroys nothing" refused 5 key destroy old
for label in old old@2; do
    t "the remaining label $label destroys nothing" refused_text 1 "key 'new' uses this object" as_user key destroy origin $label
done
for keyring in demo origin; do
    t "$keyring: the remaining name decrypts" opens $keyring new old.{1,2,3}
    t "$keyring: the remaining name is destroyed" as_user key destroy $keyring new
done

messages() { # ARGUMENT...: counts what the command line sends
    ASAN_OPTIONS=${ASAN_OPTIONS:-}:detect_leaks=0 strace -o sent -e trace=sendto \
        "$BUILD/ringkeep" --config client/ringkeep.conf --pin-file "$(pin demo)" "$@" >&2 && wc -l <sent
}
clone_cost() { as_user key create origin "$1" >&2 && messages key clone origin "$1" --to demo --target-pin-file "$(pin demo)"; }
cost_is_constant() {
    local few many
    few=$(clone_cost first) && transit POST 'keys/filler[1-40]' -d '{}' >/dev/null && key show filler40 && many=$(clone_cost second) &&
        echo "$few messages, then $many" && [ "$many" -lt $((few + 20)) ]
}
t "cloning a new key does not read the target's other keys" cost_is_constant
reads_in_batches() {
    local sent
    key config ahead200 --deletion allow && sent=$(messages key destroy demo ahead200) && echo "$sent messages" && [ "$sent" -lt 150 ]
}
t "a destruction reads 300 other keys in batches" reads_in_batches
e2e_finish
