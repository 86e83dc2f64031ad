#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Keys that were imported twice are no conflict in a clone, a blob, a restore or an HA group, but two keys under one label are.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/application_key.sh
. "$here/tests/lib/application_key.sh"
# shellcheck source=tests/lib/key_copies.sh
. "$here/tests/lib/key_copies.sh"
# shellcheck source=tests/lib/restore.sh
. "$here/tests/lib/restore.sh"
cd "$DIR" && umask 077 || exit
t "a cluster with a recovery key is up" backups_up
for k in one two; do t "keyring $k joins a domain" domain_keyring $k; done
vault_export() { printf '{"name": "%s", "type": "%s", "keys": {"1": "%s"}}' "$2" "$3" "${4:-$(openssl rand -base64 32)}" >"$1"; }
import() { as_user key import "$1" "$2.json" --hmac-keys "$2.hmac" "${@:3}"; }
import_twice() { # NAME TYPE [OPTION...]
    vault_export "$1.json" "$1" "$2" && vault_export "$1.hmac" "$1" "$2" && import one "$1" "${@:3}" && import two "$1" "${@:3}"
}
t "an AES key is imported twice" import_twice orders aes256-gcm96
t "a ChaCha20 key is imported twice" import_twice stream chacha20-poly1305
t "a derived key is imported twice" import_twice tenants aes256-gcm96 --derived
for k in one two; do t "keyring $k encrypts" seal $k orders $k.1; done
t "a clone of equal keys changes nothing" unchanged_by two orders clone one two --all-objects

t "the first key is rotated" rotate_and_seal one orders one.2
t "it is extracted" as_user key extract one orders --out orders.blob
t "the second keyring gets the masking key" clone one two --masking-key
t "a blob adds its version to the equal key" as_user key insert two orders.blob
t "the equal key decrypts both versions" opens two orders one.{1,2} two.1

# These two AES keys have the same check value.
colliding() { vault_export near.json near aes256-gcm96 "$2" && import "$1" near; }
vault_export near.hmac near aes256-gcm96
t "a key is imported" colliding one E7FHXL4kOQORTOqjPCM12y1+DCPHng34oNp9jTEZRO4=
t "another key with its name and check value is imported" colliding two 9Ryn2K+3MakK0iSsMvWarVdmJwxJtrJGJ/jpUPcYFWU=
t "equal check values do not make keys equal" refused_text 8 'near.conflict-' clone one two near
remove() { as_user key config "$1" "$2" --deletion allow && as_user key destroy "$1" "$2"; }
t "the other key is destroyed" remove two near

t "the second key gets a version of its own" rotate_and_seal two orders two.3
t "a group joins the equal keys" as_user hagroup create both one two
t "its members agree" as_user hagroup list both --check
t "the group rotates the joined key" rotate_and_seal both orders both.4
for k in one two; do t "keyring $k decrypts the data of both" opens $k orders one.{1,2} two.{1,3} both.4; done
by_id() { cmp "$here/README.md" <(as_user decrypt both --in "$1"); }
for file in one.1 two.1 two.3; do t "$file decrypts by its key's object id" by_id $file; done
t "the joined key has no conflict copy" prints_nothing eval 'conflict_copy both orders || :'

reimport() { import demo orders && backup before && delete_key orders && import demo orders; }
t "a key is imported again after its backup and deletion" reimport
t "a restore finds it equal" refused_text 0 "demo: 0; key 'orders' equals" restore before --key orders

t "two more keyrings join the domain" eval 'domain_keyring three && domain_keyring four'
for k in three four; do t "keyring $k has a plain key" as_user key create $k --label tls; done
t "a plain key is not cloned under a taken label" refused_text 6 'the label is taken, so no key was stored' clone three four tls
t "the label still selects one key there" as_user key export-public four tls
t "the source reuses the label of a cloned key" eval 'as_user key create three --label du && clone three four du && application_key three du'
t "cloning all objects leaves out only the key with a taken label" refused_text 8 "left out key 'tls'" clone three four --all-objects
t "it keeps the source's own duplicates" refused_text 2 'names several keys' as_user key export-public four du
clones() { for k in one two three; do { clone $k four raced >&2; echo $?; } & done | sort | paste -sd' '; }
for k in one two three; do t "keyring $k has its own key under one label" as_user key create $k --label raced; done
t "one of three concurrent clones takes that label" is "$(clones)" '0 6 6'
t "an import warns of a name with slashes" refused_text 0 'transit API cannot reach' import three orders --label sub/path/k
e2e_finish
