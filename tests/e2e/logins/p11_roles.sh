#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests roles through the PKCS#11 module: C_Login for every user type, C_InitPIN, C_SetPIN, C_InitToken, their error
# codes, and the delay once the failed-login counter reaches its limit.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
export RINGKEEP_CONF=$DIR/client/ringkeep.conf
module=$BUILD/libringkeep-pkcs11.so
MEMBERS=1 t "one member is up" up
for name in first so2; do (umask 077 && printf 'password-of-%s-%s\n' "$name" "$RANDOM$RANDOM" >"$(pin "$name")"); done
made() {
    admin m1 keyring create two --identity dual --co-pin-file "$(pin co)" --password-pin-file "$(pin first)" &&
        admin m1 keyring assign two demo-client --po-pin-file "$(pin po)" &&
        client keyring password two --role krso --pin-file "$(pin first)" --new-pin-file "$(pin so2)"
}
t "a dual-identity keyring is created, and its KRSO sets a password" made
# Passing the PIN as an argument is safe here: it was generated for this test.
"$BUILD/tests/standalone/p11_roles" "$module" two "$(cat "$(pin so2)")" || e2e_failed=1
krso() { client policy set --keyring two --pin-file "$(pin so2)" "$@"; }
t "the KRSO turns policy 51 on" krso --policy 51=1
"$BUILD/tests/standalone/p11_roles" "$module" two "$(cat "$(pin so2)")" anew || e2e_failed=1
t "the KRSO limits failed logins to two" krso --policy 20=2
wrong() { client key list two --pin-file "$(pin first)"; }
t "the first wrong password is refused" refused_text 4 'login: wrong password' wrong
t "the second wrong password is refused and reaches the limit" refused_text 4 'login: wrong password' wrong
# The first delay is two seconds. If it expires before the test sees it, the next wrong password doubles it.
in_pause() { wrong; "$@"; }
shown() { admin m1 --json keyring roles two | json "[r['state'] == 'waits' and r['wait_s'] > $1 for r in d['rows'] if r['role'] == 'krco'][0]" | grep -x True; }
t "login is delayed once the failure limit is reached" wait_ok 30 "a pause" refused_text 4 'the next attempt is delayed' wrong
# no retry: the logins must fail
t "keyring roles shows the login delay" wait_ok 30 "a pause" in_pause shown 0
t "one more attempt is checked after the delay" wait_ok 30 "its end" refused_text 4 'login: wrong password' wrong
# no retry: the logins must fail
t "the login delay grows after another failure" wait_ok 30 "a longer pause" in_pause shown 2
t "an attempt during the longer delay is refused" wait_ok 30 "a pause" refused_text 4 'the next attempt is delayed' wrong
e2e_finish
