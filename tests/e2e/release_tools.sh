#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests that the checks which guard the tests can fail: the judge of `make compat-test`, the helpers that repeat an
# action, and the lint for silent retries and for executables.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
cd "$here" || exit 1

# -- differences from the last release --
# shellcheck source=tests/lib/release_build.sh
. tests/lib/release_build.sh
tables_fit() { git archive "$LAST_RELEASE" tests docs | tar -x -C "$DIR" && tests/compat/tables.py select "$DIR" '' && tests/compat/tables.py amend "$DIR"; }
if git cat-file -e "$LAST_RELEASE^{commit}" 2>/dev/null; then
    t "the tables of make compat-test fit the last release's scripts" tables_fit
else
    skip "the tables of make compat-test" "this checkout lacks commit $LAST_RELEASE"
fi
export DIFFERENCES=$DIR/differences.txt
echo 'old | m* reads the key | a CU could read it' >"$DIFFERENCES"
failures() { # failures SCRIPT EXIT_CODE LINE...: prints what fails after the judgment
    printf '%s\n' "${@:3}" >"$DIR/log" && tests/compat/tables.py judge "$1" "$2" "$DIR/log" && sed -n 's/^not ok //p' "$DIR/log"
}
t "a listed difference passes" prints_nothing failures old 1 'ok starts' 'not ok m2 reads the key'
t "an unlisted difference fails" is "$(failures old 1 'not ok signs' 'not ok m2 reads the key')" signs
t "a difference is listed for one script only" is "$(failures other 1 'not ok m2 reads the key')" 'm2 reads the key'
t "a vanished difference fails" refused_text 0 'has vanished' failures old 0 'ok m2 reads the key'
t "a listed difference does not excuse a timeout" is "$(failures old 124 'not ok m2 reads the key')" 'the script exits with 124'
echo 'old | checks: wraps 400 => wraps 200 | wrapping was refused' >"$DIFFERENCES"
amended() { echo "$1" >"$DIR/checks" && tests/compat/tables.py amend "$DIR" && cat "$DIR/checks"; }
t "only the listed assertion is replaced" is "$(amended 'wraps 400; exports 400')" 'wraps 200; exports 400'
t "a missing assertion is refused" refused_text 1 'exactly once' amended 'exports 400'
t "an ambiguous assertion is refused" refused_text 1 'exactly once' amended 'wraps 400; rewraps 400'
t "a replaced assertion excuses no check" is "$(failures old 1 'not ok wraps')" wraps
echo 'old | signs' >"$DIFFERENCES"
t "a difference without a reason is refused" refused_text 1 'the last is the reason' failures old 1 'not ok signs'

# -- repetitions --
export RINGKEEP_TEST_RETRIES=$DIR/retries
second_time() { [ -e "$DIR/$1" ] || ! touch "$DIR/$1"; }
counts() { echo >>"$DIR/count" && wc -l <"$DIR/count"; }
t "retry_ok passes at the second attempt" retry_ok 5 "the action" second_time a
t "retry_ok reports that" grep '^retry the action, for [0-9]* s' "$DIR/retries"
t "repeat_until repeats an action until it has had its effect" repeat_until 5 "three" 'grep -x 3' counts
t "repeat_until fails when the action fails once" refused_text 1 'failed' repeat_until 5 "anything" true second_time b

# -- lint --
lints() {
    printf '%s\n' 'signs() { client sign demo k --pin-file p; }' 'serves() { true && signs; }' "$1" >"$DIR/script.sh"
    tests/lint/retries.py "$DIR/script.sh"
}
while read -r code line; do
    t "lint exits with $code for: $line" is "$(lints "$line" >/dev/null; echo $?)" "$code"
done <<'END'
1 t "x" wait_ok 5 "a signature" serves
1 until signs; do sleep 1; done
1 for try in 1 2; do signs && break; done
0 for try in 1 2; do signs && break; retried "a signature"; done
0 t "x" retry_ok 5 "a signature" serves
0 t "x" wait_ok 5 "a refusal" refused 4 signs
END
tar -C /bin -czf "$DIR/inner.tgz" true && tar -C "$DIR" -cJf "$DIR/data" inner.tgz
t "lint finds an executable inside two archives" refused_text 1 'data:inner.tgz:true is an executable' tests/lint/executables.py "$DIR/data"
e2e_finish
