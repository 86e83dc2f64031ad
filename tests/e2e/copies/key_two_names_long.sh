#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Release 0.6.0 gave a renamed key a second name. Neither name then destroys the versions of the other.
# shellcheck source=tests/lib/recorded.sh
. "$(dirname "$0")/../../lib/recorded.sh"
# shellcheck source=tests/lib/key_returns.sh
. "$here/tests/lib/key_returns.sh"
# shellcheck source=tests/lib/stopper.sh
. "$here/tests/lib/stopper.sh"
# shellcheck source=deploy/gateway_lib.sh
. "$here/deploy/gateway_lib.sh"
use_recording two-names
umask 077
t "the member starts" start_recorded
t "its version rises" version_rises
t "a gateway is up" "$here/deploy/gateway.sh"
transit() ( # METHOD PATH [CURL_OPTION...]
    # shellcheck source=/dev/null
    . "$DIR/gateway/env"
    curl -sS --noproxy '*' -w ' status %{http_code}' --cacert "$VAULT_CACERT" -H "X-Vault-Token: $VAULT_TOKEN" \
        -X "$1" "${@:3}" "$VAULT_ADDR/v1/transit/$2" | tr -d '\n'
)
is_shared() { refused_text 1 "key '$other' also uses version" "$@"; }
remove_name() { as_user key destroy "$1" "$(as_user key destroy "$1" "$2" 2>&1 | grep -oP 'give the id \K\w+')"; } # KEYRING NAME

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
    key create --label plain --type aes:256 && sent=$(messages key destroy demo plain) && echo "$sent messages" && [ "$sent" -lt 150 ]
}
t "destroying an ordinary key reads 300 other keys in batches" reads_in_batches
removal_cost() { # KEYRING
    retired_key "$1" "in_$1" >&2 && echo $(($(messages key trim "$1" "in_$1" 2) + $(messages key destroy "$1" "in_$1")))
}
removal_is_constant() {
    local few many
    few=$(removal_cost origin) && many=$(removal_cost demo) && echo "$few messages, then $many" && [ "$many" -lt $((few + 10)) ]
}
t "trimming and destroying do not read the other keys" removal_is_constant

add_name() { # KEYRING KEY: clones only the record of a key in demo, through the C API
    RINGKEEP_CONF=$DIR/client/ringkeep.conf PYTHONPATH=$here/tests/e2e/gateway:$here/tests/states foreign /usr/bin/python3 -B -c '
import hashlib, sys
from ctypes import POINTER, byref, c_void_p, pointer
from cluster import BUILD, PIN
from library import Id, Library, key_of, structure
record = hashlib.sha256(b"ringkeep/1/named-record\0key\0" + sys.argv[2].encode()).digest()[:16]
source, target = (Library(BUILD / "libringkeep.so.0", name, PIN) for name in ("demo", sys.argv[1]))
Keyring = structure(client=c_void_p, id=POINTER(Id))
source.function("clone", *(byref(Keyring(c.client, pointer(c.keyring))) for c in (source, target)), byref(key_of(record)), 1, None, None)' "$@"
}
renamed() { retired_key demo "$1" && clone demo "$2" "$1" && key destroy "$1" && key undelete "$1" --label "$1_new"; } # KEY KEYRING
# overtaken KEY COMMAND SUFFIX [ARGUMENT]: the second name arrives just before the commit.
overtaken() {
    local writes pid
    retired_key origin "$1_twin" && writes=$(count_writes key "$2" origin "$1_twin$3" "${@:4}") && renamed "$1" origin || return
    start_stoppable "$writes" key "$2" origin "$1$3" "${@:4}"
    pid=$!
    wait_ok 60 "the commit" has_stopped && add_name origin "$1_new"
    kill -CONT "$pid"
    wait "$pid"
}
t "the stopper is built" build_stopper
t "a concurrent second name stops a destruction" refused_text 1 'also uses' overtaken first_race destroy ""
t "it stops a trim" refused_text 1 'also uses' overtaken second_race trim "" 2
t "it stops the destruction of a version" refused_text 1 'also uses' overtaken third_race destroy @2
for k in {first,second,third}_race; do t "$k: the second name decrypts" opens origin "${k}_new" "$k".{2,3}; done

relabel() { # OLD NEW
    RINGKEEP_CONF=$DIR/client/ringkeep.conf PYTHONPATH=$here/tests/e2e/gateway:$here/tests/states foreign /usr/bin/python3 -B -c '
import os, sys
from cluster import BUILD, PIN
from token_session import LABEL, Token
token = Token(str(BUILD / "libringkeep-pkcs11.so"), "demo", PIN)
token.call("SetAttributeValue", token.find({LABEL: os.fsencode(sys.argv[1])}), {LABEL: os.fsencode(sys.argv[2])})' "$@"
}
t "another name adopts a relabeled version" eval 'retired_key demo owner && relabel owner@2 adopter && key config adopter --deletion allow'
for k in owner adopter; do t "the $k is not destroyed" refused_text 1 'also uses' key destroy $k; done

for k in one two; do t "keyring $k joins the domain" domain_keyring $k; done
t "a group has a key" eval 'renamed grouped one && as_user hagroup create both one two'
t "one member gets a second name" add_name two grouped_new
t "the group does not destroy the key" refused_text 1 'also uses' as_user key destroy both grouped
t "the other member destroys it" as_user key destroy one grouped
for n in 1 2; do t "synchronization $n spares it" refused_text 8 "two names here.*grouped_new" as_user hagroup synchronize both; done
t "the second name decrypts" opens two grouped_new grouped.{2,3}
t "it is cloned back" clone two one grouped_new
t "the first name is removed" remove_name two grouped
t "the group is synchronized" as_user hagroup synchronize both
for k in one two both; do t "$k: the key decrypts" opens $k grouped_new grouped.{2,3}; done
e2e_finish
