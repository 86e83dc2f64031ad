#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `make compat-test [FROM=1.0.0] [ONLY=a,b]`: runs the end-to-end scripts of each release in releases.txt, and with them its
# tutorials, against this build's programs. The helper programs that they use are the release's own, like its users'
# applications. private.txt lists the scripts that are left out, and differences.txt the checks and assertions that differ.
# Logs are in build/compat/results.
# shellcheck source=deploy/lib.sh
. "$(dirname "$0")/../../deploy/lib.sh"
# shellcheck source=tests/lib/release_build.sh
. "$repo/tests/lib/release_build.sh"
# shellcheck source=tests/lib/go.sh
. "$repo/tests/lib/go.sh"
cd "$repo"
only=${ONLY:-} today=$BUILD out=build/compat/results
releases=$(tests/compat/tables.py releases "${FROM:-}")
unset ONLY FROM DIR MEMBERS BUILD BIN FULL # each script chooses its own

# prepare RELEASE COMMIT: adds the release's selected scripts to `tests`, as RELEASE-NAME. Makes a copy of its sources, in
# whose build directory this build has taken the place of the product.
prepare() {
    local sources selected names scripts purposes helpers program helper copy=$repo/build/compat/$1
    sources=$(release_tree "$2")
    selected=$(tests/compat/tables.py select "$1" "$sources" "$only")
    [ -n "$selected" ] || return 0
    mapfile -t names <<<"$selected"
    tests+=("${names[@]/#/$1-}")
    mapfile -t purposes < <(tests/run/needs.py --packages "${names[@]}")
    deploy/install.sh "${purposes[@]}"
    mapfile -t helpers < <(tests/compat/tables.py helpers "$sources" "${names[@]}")
    release_build "$2" "${helpers[@]}" >/dev/null
    scripts=("${names[@]/#/--include=}") && scripts=("${scripts[@]/%/.sh}")
    # The Go clients are other projects' code, so this checkout's serve all releases.
    if grep -rq build/go "${scripts[@]}" "$sources/tests/e2e"; then make -s transit-clients kms-kmip-clients x509-verifier; fi
    if grep -rq ' go run ' "${scripts[@]}" "$sources/tests/e2e"; then runs_go=yes; fi

    mkdir -p "$copy/build/dev/tests"
    tar -C "$sources" --exclude=./build -cf - . | tar -C "$copy" -xf -
    cp VERSION "$copy"
    tests/compat/tables.py amend "$1" "$copy"
    # Links would not do, because ssh-agent and `ringkeep setup` resolve them, and the scripts compare the paths.
    for program in "$today"/{ringkeep*,libringkeep*,development}; do
        [[ $program == */ringkeep-@(bench*|sim|hsm-hooks) ]] || cp -a "$program" "$copy/build/dev"
    done
    cp -a "$today/tests/quick" "$copy/build/dev/tests"
    ln -s "$repo/build/go" "$copy/build"
    for helper in "${helpers[@]}"; do install -D "$sources/$helper" "$copy/$helper"; done
}
tests=() runs_go=
rm -rf build/compat
mkdir -p "$out"
for release in $releases; do prepare "${release%=*}" "${release#*=}"; done
[ ${#tests[@]} -gt 0 ] || fail "no public script of these releases has '$only' in its name; see tests/compat/private.txt"

export PATH=/usr/bin:$PATH
[ -z "$runs_go" ] || use_go
set +e
# shellcheck disable=SC2034 # tests/run/one_test.sh reads it
deadline_factor=${DEADLINE_FACTOR:-1}
# shellcheck source=tests/run/parallel.sh
. tests/run/parallel.sh
# shellcheck source=tests/run/one_test.sh
. tests/run/one_test.sh
released_script() { # RELEASE-NAME
    local release=${1%%-*} name=${1#*-}
    local copy=$repo/build/compat/$release
    run_for 1800 "$1" "${isolated[@]}" env -C "$copy" RINGKEEP_TEST_BUILD="$copy/build/dev" "$(cd "$copy" && find tests/e2e -name "$name.sh")"
    tests/compat/tables.py judge "$release" "$name" $? "$out/$1.log"
    count_lines "$1" $?
}
repetition() { echo "make compat-test FROM=${1%%-*} ONLY='^${1#*-}\$'"; }
parallel_open
for name in "${tests[@]}"; do parallel_run released_script "$name"; done
parallel_wait
grep -h '^# difference: ' "$out"/*.log | cut -c3- | sort -u
parallel_close repetition
