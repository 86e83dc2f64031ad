#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Only a key whose creator asked for it with a DERIVE_TEMPLATE refuses messages, and `key show` tells the keys apart.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/base_keys.sh
. "$here/tests/lib/base_keys.sh"
t "a cluster is up" up
t "base keys are created" keys create
t "a key with SIGN and DERIVE signs every message" sign_everything both sized
t "a narrowed, copied, unwrapped or extracted key signs every message" sign_everything narrowed copied unwrapped extracted
t "an AES key that encrypts derives keys that encrypt" keys encrypts
t "a protected key and its extract step refuse a derivation's input" refuse_and_say_so asked unextractable pure-extracted
RINGKEEP_DEBUG=1 t "RINGKEEP_DEBUG names that rule" refused_text 0 'C_Sign: .*CKA_DERIVE_TEMPLATE' keys refuses asked
t "key show explains the refusals" refused_text 0 'refuses to MAC .* create a key without one$' show aes-asked
t "a key that cannot sign is not said to refuse messages" shown refuses_messages null pure
t "key show identifies protected base keys" shown derived_keys protected pure asked
t "key show identifies a base key whose derived keys only decrypt" shown derived_keys restricted aes-asked
t "key show identifies unprotected base keys" shown derived_keys unprotected both sized aes
t "key show gives their risk and its remedy" refused_text 0 'MAC or encrypt .* can compute .*CKA_DERIVE_TEMPLATE' show both
t "a key that cannot derive gets no such note" shown derived_keys_note null copied
printf 'a record\001' >"$DIR/record"
t "the command line names the rule" refused_text 1 'refuses this message to protect its derived keys' \
    client hmac demo asked --in "$DIR/record" --out "$DIR/mac" --pin-file "$(pin demo)"
e2e_finish
