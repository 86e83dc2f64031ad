#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Release 0.6.0 created base keys, and marked some with a DERIVE_TEMPLATE. After an upgrade, only the marked ones refuse messages.
# shellcheck source=tests/lib/recorded.sh
. "$(dirname "$0")/../../lib/recorded.sh"
# shellcheck source=tests/lib/base_keys.sh
. "$here/tests/lib/base_keys.sh"
use_recording base-keys
t "the member starts" start_recorded
t "its version rises" version_rises
t "the old key without a template signs every message" sign_everything both sized
t "the old AES key derives keys that encrypt" keys encrypts
t "key show identifies the keys that 0.6.0 marked" refuse_and_say_so narrowed copied unwrapped extracted
t "the keys whose creator asked for protection keep it" refuse_and_say_so asked unextractable pure-extracted
t "the marked keys are made again from their source" keys descend new-
t "the new keys have the same values and sign every message" sign_everything new-{copied,unwrapped,extracted}
e2e_finish
