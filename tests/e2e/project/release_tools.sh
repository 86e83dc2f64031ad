#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests that the checks which guard the tests can fail: the judge of `make compat-test`, the helpers that repeat an
# action, the lint for silent retries and for executables, and the selection of `make test-changed`.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
cd "$here" || exit 1

# -- differences from the releases --
# shellcheck source=tests/lib/release_build.sh
. tests/lib/release_build.sh
tables_fit() { # RELEASE COMMIT
    mkdir "$DIR/$1" && git archive "$2" tests docs deploy | tar -x -C "$DIR/$1" &&
        tests/compat/tables.py select "$1" "$DIR/$1" '' | grep -qx smoke && tests/compat/tables.py amend "$1" "$DIR/$1"
}
has_last_product() { git diff --exit-code --stat "$LAST_RELEASE" "$1" -- . ':!tests' ':!bench'; } # COMMIT
t "make compat-test refuses a release that it does not know" refused_text 1 'has no release 0.1.0' tests/compat/tables.py releases 0.1.0
for release in $(tests/compat/tables.py releases ''); do
    if git cat-file -e "${release#*=}^{commit}" 2>/dev/null; then
        t "the tables of make compat-test fit the scripts of ${release%=*}" tables_fit "${release%=*}" "${release#*=}"
        t "those scripts come with the last release's product" has_last_product "${release#*=}"
    else
        skip "the tables of make compat-test for ${release%=*}" "this checkout lacks commit ${release#*=}"
    fi
done
export DIFFERENCES=$DIR/differences.txt
echo 'old | m* reads the key | a CU could read it' >"$DIFFERENCES"
failures() { # failures SCRIPT EXIT_CODE LINE...: prints what fails after the judgment
    printf '%s\n' "${@:3}" >"$DIR/log" && tests/compat/tables.py judge 1.0.0 "$1" "$2" "$DIR/log" && sed -n 's/^not ok //p' "$DIR/log"
}
t "a listed difference passes" prints_nothing failures old 1 'ok starts' 'not ok m2 reads the key'
t "an unlisted difference fails" is "$(failures old 1 'not ok signs' 'not ok m2 reads the key')" signs
t "a difference is listed for one script only" is "$(failures other 1 'not ok m2 reads the key')" 'm2 reads the key'
t "a vanished difference fails" refused_text 0 'has vanished' failures old 0 'ok m2 reads the key'
t "a listed difference does not excuse a timeout" is "$(failures old 124 'not ok m2 reads the key')" 'the script exits with 124'
printf '%s\n' '[1.0.0]' 'old | signs | it signed with a disabled key' >"$DIFFERENCES"
t "a difference passes for the release of its section" prints_nothing failures old 1 'not ok signs'
sed -i 's/1.0.0/0.1.0/' "$DIFFERENCES"
t "a section for an unknown release is refused" refused_text 1 'has no release 0.1.0' failures old 1 'not ok signs'
echo 'old | checks: wraps 400 => wraps 200 | wrapping was refused' >"$DIFFERENCES"
amended() { echo "$1" >"$DIR/checks" && tests/compat/tables.py amend 1.0.0 "$DIR" && cat "$DIR/checks"; }
t "only the listed assertion is replaced" is "$(amended 'wraps 400; exports 400')" 'wraps 200; exports 400'
t "a missing assertion is refused" refused_text 1 'exactly once' amended 'exports 400'
t "an ambiguous assertion is refused" refused_text 1 'exactly once' amended 'wraps 400; rewraps 400'
t "a replaced assertion excuses no check" is "$(failures old 1 'not ok wraps')" wraps
printf '%s\n' 'old | checks: a | b\nc\\n => | the command is gone' >"$DIFFERENCES"
t "a removed text may have a pipe, a line end and a backslash" is "$(amended $'(a | b\nc\\n)')" '()'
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

# -- make test-changed, in a small checkout whose runner and installer only report their calls --
e2e=tests/e2e/store lib=tests/lib unit=tests/unit
mkdir -p "$DIR"/checkout/{deploy,store/pages,web,tests/{e2e/store,lib,run,unit/store}} && cd "$DIR/checkout" || exit 1
cp "$here"/tests/run/{changed.py,changed.sh,needs.py,suites.sh} tests/run && cp "$here/tests/targets.mk" tests
printf '#!/bin/sh\necho "runs FULL=$FULL $ONLY"\n' | install /dev/stdin tests/run/run.sh
printf '#!/bin/sh\necho "installs $*"\n' | install /dev/stdin deploy/install.sh
printf '%s\n' '@sks sks_' 'store/ @sks' '  disk' 'store/pages/ disk' 'web/ web make:windows-test' 'deploy/ lint' \
    'tests/run/ lint' 'tests/*.mk lint' >tests/run/areas.txt
echo store >store/a.c
touch store/pages/b.c web/c.c "$unit"/store/rows.c "$lib"/inner.py "$e2e"/{sks_a,sks_b_long,disk}.sh
echo '. ../../lib/outer.sh' >"$e2e"/web.sh
echo 'python3 inner.py' >"$lib"/outer.sh
commit() { git add -A && git -c user.name=test -c user.email=test@example.com -c commit.gpgsign=false commit -qm test; }
git init -q -b main && commit
run_make() { env -u MAKEFLAGS -u ONLY -u SINCE -u LIST make -s -f tests/targets.mk "$@"; }
after() ( # after CHANGE COMMAND...: runs both in a copy of the checkout
    copy=$(mktemp -d "$DIR/copy.XXXXXX") && cp -a . "$copy" && cd "$copy" && eval "$1" && "${@:2}"
)
selects() { is "$(run_make test-changed LIST=1 "${@:2}" | cut -d' ' -f1 | xargs)" "$1"; }
t "no change selects no test" prints_no 'runs|installs' run_make test-changed
t "an uncommitted change selects its rows' short and long tests, and its unit tests" \
    after 'echo >>store/a.c' selects "disk lint rows sks_a sks_b_long"
t "an untracked file selects the row of its own directory" after 'touch "store/pages/new file.c"' selects "disk lint rows"
t "a moved file selects both directories" after 'git mv store/a.c web' selects "disk lint rows sks_a sks_b_long web"
t "a changed test selects itself" after 'echo >>"$e2e"/sks_b_long.sh' selects "lint sks_b_long"
t "a deleted test is not selected" after 'rm "$e2e"/sks_a.sh' selects lint
t "a library selects the tests that use it through another" after 'echo >>"$lib"/inner.py' selects "lint web"
t "a branch's commits count" after 'git checkout -qb work && echo >>web/c.c && commit' selects "lint web"
t "SINCE names the commit" after 'echo >>web/c.c && commit' selects "lint web" SINCE=HEAD~1
t "an unknown commit is refused" refused_text 2 "no commit 'nowhere'" run_make test-changed SINCE=nowhere
t "ONLY narrows the selection" after 'echo >>store/a.c' selects "disk sks_a" ONLY='_a$,disk,web'
t "a target outside the runner is recommended" after 'echo >>web/c.c' refused_text 0 'separately: make windows-test' run_make test-changed
t "the selected tests run in full" after 'echo >>web/c.c' refused_text 0 '^runs FULL=1 \^lint\$,\^web\$,$' run_make test-changed
t "short tests do not install the long tests' packages" after 'echo >>web/c.c' prints_no 'installs.* clients' run_make test-changed
t "long tests do" after 'echo >>store/a.c' refused_text 0 'installs.* clients .*sks' run_make test-changed
builds_for() { (cd "$here" && tests/run/needs.py build "$1" | grep -E -e '-(clients|verifier)$'); }
for pair in certificates_long:x509-verifier gateway_{clients,import}_long:transit-clients gateway_{,kms_}kmip_long:kms-kmip-clients \
    release_tools: debian_packages:; do
    t "the runner builds just the Go programs of ${pair%:*}" is "$(builds_for "${pair%:*}")" "${pair#*:}"
done
t "a feature target takes its prefixes from the table" refused_text 0 '^runs FULL=1 \^sks_$' run_make sks-test
t "lint accepts the table" tests/run/changed.py check
while IFS='|' read -r change problem; do
    t "lint reports: $problem" after "$change" refused_text 1 "$problem" tests/run/changed.py check
done <<'END'
mkdir web/new && touch web/new/d.c|the directory web/new/ has no row
touch "$e2e"/other_long.sh|no source directory selects the long script other_long
touch "$lib"/unused.sh|no test names .*/unused.sh
rm "$e2e"/disk.sh|disk in the row store/ is no subject
rm -r store/pages|store/pages/ matches no file
END
e2e_finish
