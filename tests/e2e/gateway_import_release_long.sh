#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Release 0.4.0 uses the imported keys whose settings it knows, and refuses the others. Release 0.5.0 keeps their mark.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
# shellcheck source=tests/lib/gateway.sh
. "$here/tests/lib/gateway.sh"
# shellcheck source=tests/lib/release_build.sh
. "$here/tests/lib/release_build.sh"
build_old() { release_build 55745ca4 build/dev/ringkeep{,-gateway} >"$DIR/old"; }
MEMBERS=1 gateways_up
t "release 0.4.0 is built" build_old
old=$(<"$DIR/old")/build/dev
checks imports.py backups
downgrade() { gateway_stop gateway && BUILD=$old gateway_start gateway; }
t "the old gateway starts" downgrade
eval "$("$here/tests/lib/docs_block.py" 'vault_api()')"
request() { jq --arg name "$1" '{context, plaintext: .input} + .keys[$name].versions[-1]' "$here/tests/vectors/transit-keys.json"; }
for name in trimmed derived rsa2048; do
    t "the old gateway decrypts with $name" vault_api "transit/decrypt/$name" "$(request $name)"
done
for name in convergent derived-{counter,ed25519}; do
    t "the old gateway refuses $name" refused_text 22 'unsupported format' vault_api "transit/encrypt/$name" "$(request "$name")"
    t "the old client refuses $name" refused_text 1 'newer release' "$old/ringkeep" --config "$DIR/client/ringkeep.conf" key rotate demo "$name" --pin-file "$(pin demo)"
done

build_next() { release_build 12be8a73 build/dev/ringkeep{,-gateway} >"$DIR/old"; }
t "release 0.5.0 is built" build_next
old=$(<"$DIR/old")/build/dev
t "the gateway of 0.5.0 starts" downgrade
checks imports.py known_answers
t "0.5.0 rotates an imported key" vault_api transit/keys/p256/rotate '{}'
t "0.5.0 configures an imported key" vault_api transit/keys/aes256/config '{"deletion_allowed": true}'
upgrade() { gateway_stop gateway && gateway_start gateway; }
t "the current gateway starts again" upgrade
checks imports.py imported_keys_follow_openbao
e2e_finish
