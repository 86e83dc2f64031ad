#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests roles through the PKCS#11 module: C_Login for every user type, C_InitPIN, C_SetPIN, C_InitToken, their error
# codes, and the delay once the failed-login counter reaches its limit.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
export RINGKEEP_CONF=$DIR/client/ringkeep.conf
module=$BUILD/libringkeep-pkcs11.so
MEMBERS=1 t "one member is up" up
for name in first so2; do (umask 077 && printf 'password-of-%s-%s\n' "$name" "$RANDOM$RANDOM" >"$(pin "$name")"); done
made() {
    admin m1 keyring create two --identity dual --co-pin-file "$(pin co)" --password-pin-file "$(pin first)" &&
        admin m1 keyring assign two demo-client --po-pin-file "$(pin po)" &&
        client keyring passwd two --role krso --pin-file "$(pin first)" --new-pin-file "$(pin so2)"
}
t "a dual keyring whose KRSO chose its password" made
# The driver takes the PIN as an argument: a test's, made here.
"$BUILD/tests/standalone/p11_roles" "$module" two "$(cat "$(pin so2)")" || e2e_failed=1
krso() { client policy set --keyring two --pin-file "$(pin so2)" "$@"; }
t "the KRSO turns policy 51 on" krso --policy 51=1
"$BUILD/tests/standalone/p11_roles" "$module" two "$(cat "$(pin so2)")" anew || e2e_failed=1
t "and allows two wrong passwords before the pauses of a new keyring" krso --policy 20=2
wrong() { client key list two --pin-file "$(pin first)"; }
t "a wrong password" refused_text 4 'login: wrong password' wrong
t "fills the counter" refused_text 4 'login: wrong password' wrong
# The first pause is two seconds. Where it is over before it was seen, the next wrong password doubles it.
in_pause() { wrong; "$@"; }
shown() { admin m1 --json keyring roles two | json "[r['state'] == 'waits' and r['wait_s'] > $1 for r in d['rows'] if r['role'] == 'krco'][0]" | grep -x True; }
t "then the next waits" wait_ok 30 "a pause" refused_text 4 'the next attempt is delayed' wrong
t "keyring roles says so" wait_ok 30 "a pause" in_pause shown 0
t "after the pause one more is taken" wait_ok 30 "its end" refused_text 4 'login: wrong password' wrong
t "and the pause is longer" wait_ok 30 "a longer pause" in_pause shown 2
t "in which the next waits again" wait_ok 30 "a pause" refused_text 4 'the next attempt is delayed' wrong
e2e_finish
