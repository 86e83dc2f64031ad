#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The roles, tokens and keys that 0.5.0 stored keep working.
# shellcheck source=tests/lib/recorded.sh
. "$(dirname "$0")/../../lib/recorded.sh"
# shellcheck source=tests/lib/gateway.sh
. "$here/tests/lib/gateway.sh"
# shellcheck source=tests/lib/blobs.sh
. "$here/tests/lib/blobs.sh"
use_recording gateway 1
t "the member starts" start_recorded
t "its version rises" version_rises
MEMBERS=1 gateways_up
checks released_roles.py

# One Vault key was imported by 0.5.0 into `earlier`, and this build imports it into `later`. Only the first honors hash_algorithm.
eval "$("$here/tests/lib/docs_block.py" 'vault_api()')"
import() { as_user key import "$1" key.json --hmac-keys hmac.json; }
printf '[mount%s]\nname = %s\nkeyring = %s\npin_file = ../secrets/demo.pin\n' 2 earlier earlier 3 later later >>gateway/gateway.conf
hmac_length() { vault_api "$1/hmac/orders" '{"input": "aGk=", "hash_algorithm": "sha2-512"}' | jq '.data.hmac | length'; }
keep_their_hashes() { gateway_stop gateway && gateway_start gateway && is "$(hmac_length earlier) $(hmac_length later)" "97 53"; }
clone() { as_user key clone "$1" orders --to "$2" --target-pin-file "$(pin demo)"; }
warns() { refused_text 0 "$1key 'orders' still $2 the transit fields" "${@:3}"; } # PREFIX VERB COMMAND...
t "this build imports the key" import later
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
