#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests that a session copy ends and resumes with its stored key, unless its own process destroys that key.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/key_states.sh
. "$here/tests/lib/key_states.sh"
MEMBERS=1 t "a member is up" up
t "a strict keyring is created" strict_keyrings keys
t "copies follow their key" states copies.py "$module" keys basics api
t "using a copy is a use of its stored key" states copies.py "$module" keys last_use
previews() { "$BUILD/tests/standalone/blob_preview" "$RINGKEEP_CONF" keys "$(pin demo)" "$@"; }
t "a key is created" as_user key create keys --type aes:256 --label previewed
t "it is extracted" as_user key extract keys previewed --out "$DIR/blob"
t "the key in the blob's preview follows the stored key" previews previewed "$DIR/blob"
t "a forked child is another process" states copies.py "$module" keys forked
t "an HA group is created" make_pair
t "copies follow their key in the group" states copies.py "$module" pair basics api
t "using a copy is a use of its stored key in the group" states copies.py "$module" pair last_use
e2e_finish
