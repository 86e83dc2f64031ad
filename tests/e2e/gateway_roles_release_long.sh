#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A gateway of 0.5.0 shares the keyring: its roles, tokens and keys keep working, and it overlooks no restriction.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
# shellcheck source=tests/lib/gateway.sh
. "$here/tests/lib/gateway.sh"
# shellcheck source=tests/lib/release_build.sh
. "$here/tests/lib/release_build.sh"
# shellcheck source=tests/lib/blobs.sh
. "$here/tests/lib/blobs.sh"
build_old() { release_build 12be8a73 build/dev/ringkeep{,-gateway} >"$DIR/old"; }
downgrade() { gateway_stop gateway2 && BUILD=$(<"$DIR/old")/build/dev gateway_start gateway2; }
MEMBERS=1 gateways_up
t "release 0.5.0 is built" build_old
t "the old gateway starts" downgrade
checks released_roles.py

# One Vault key is imported by 0.5.0 into `earlier`, and by this build into `later`. Only the first honors hash_algorithm.
cd "$DIR" || exit 1
eval "$("$here/tests/lib/docs_block.py" 'vault_api()')"
import() { as_user key import "$1" key.json --hmac-keys hmac.json; }
import_twice() (
    umask 077 && client domain create --out shared || exit
    for file in key hmac; do
        echo "{\"data\": {\"name\": \"orders\", \"type\": \"aes256-gcm96\", \"keys\": {\"1\": \"$(openssl rand -base64 32)\"}}}" >$file.json
    done
    for name in earlier later; do new_keyring $name secret_cloning=1 private_cloning=1 && add_domain $name shared || exit; done
    printf '[mount%s]\nname = %s\nkeyring = %s\npin_file = ../secrets/demo.pin\n' 2 earlier earlier 3 later later >>gateway/gateway.conf
    BUILD=$(<old)/build/dev import earlier && import later
)
hmac_length() { vault_api "$1/hmac/orders" '{"input": "aGk=", "hash_algorithm": "sha2-512"}' | jq '.data.hmac | length'; }
keep_their_hashes() { gateway_stop gateway && gateway_start gateway && is "$(hmac_length earlier) $(hmac_length later)" "97 53"; }
clone() { as_user key clone "$1" orders --to "$2" --target-pin-file "$(pin demo)"; }
warns() { refused_text 0 "$1key 'orders' still $2 the transit fields" "${@:3}"; } # PREFIX VERB COMMAND...
t "both releases import one key" import_twice
t "a repeated import is refused" refused_text 6 exists import earlier
t "the earlier key clones as equal" warns '' ignores clone earlier later
t "the later key clones as equal" warns '' honors clone later earlier
t "a group joins the two keys" warns 'warning: at earlier.*' honors as_user hagroup create both earlier later
t "each key keeps its hash" keep_their_hashes
t "the group rotates the key" as_user key rotate both orders
t "one keyring rotates it alone" as_user key rotate later orders
t "the group is synchronized" as_user hagroup synchronize both
t "every synchronization warns" warns 'warning: at later.*' ignores as_user hagroup synchronize both
t "the group's keyrings agree" as_user hagroup list both --check
t "each key still keeps its hash" keep_their_hashes
e2e_finish
