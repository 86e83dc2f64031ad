#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Release 0.6.0 creates base keys and marks some with a DERIVE_TEMPLATE. After an upgrade, only the marked ones refuse messages.
CORE=shipped
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
# shellcheck source=tests/lib/base_keys.sh
. "$here/tests/lib/base_keys.sh"
# shellcheck source=tests/lib/release_build.sh
. "$here/tests/lib/release_build.sh"
tree=$(release_tree fb4f5ef4) || { skip "the base keys of 0.6.0" "this checkout lacks its commit"; e2e_finish; }
old() { BUILD=$tree/build/dev BIN=$tree/build/dev "$@"; }
upgrade() { stop_member m1 && up; }
t "0.6.0 is built" release_build fb4f5ef4 programs
t "0.6.0 starts a cluster" old "$tree/deploy/up.sh"
t "0.6.0 creates base keys" old keys create
t "0.6.0 refuses messages with a key that has no template" old keys refuses both
t "the member is upgraded" upgrade
t "the old key without a template now signs every message" sign_everything both sized
t "the module of 0.6.0 also signs every message" old keys signs both
t "the old AES key derives keys that encrypt" keys encrypts
t "key show identifies the keys that 0.6.0 marked" refuse_and_say_so narrowed copied unwrapped extracted
t "the keys whose creator asked for protection keep it" refuse_and_say_so asked unextractable pure-extracted
t "the marked keys are made again from their source" keys descend new-
t "the new keys have the same values and sign every message" sign_everything new-{copied,unwrapped,extracted}
e2e_finish
