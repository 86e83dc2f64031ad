#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `make compat-test [ONLY=a,b]`: runs the last release's end-to-end scripts, and with them its tutorials,
# against this build's programs. The helper programs that they use are the release's own, like its users' applications.
# private.txt lists the scripts that are left out, and differences.txt the checks and assertions that differ. Logs are in
# build/compat/results.
# shellcheck source=deploy/lib.sh
. "$(dirname "$0")/../../deploy/lib.sh"
# shellcheck source=tests/lib/release_build.sh
. "$repo/tests/lib/release_build.sh"
cd "$repo"
only=${ONLY:-} today=$BUILD release=$repo/build/compat/release out=build/compat/results
unset ONLY DIR MEMBERS BUILD BIN FULL # each script chooses its own
sources=$(release_tree "$LAST_RELEASE")
selected=$(tests/compat/tables.py select "$sources" "$only")
mapfile -t names <<<"$selected"
mapfile -t purposes < <(tests/run/needs.py --packages "${names[@]}")
deploy/install.sh "${purposes[@]}"
mapfile -t helpers < <(tests/compat/tables.py helpers "$sources" "${names[@]}")
release_build "$LAST_RELEASE" "${helpers[@]}" >/dev/null
# The Go clients are other projects' code, so this checkout's serve both releases.
if (cd "$sources/tests/e2e" && grep -q build/go "${names[@]/%/.sh}"); then make -s transit-clients kms-kmip-clients; fi

# A copy of the release's sources, in whose build directory this build has taken the place of the product.
rm -rf build/compat
mkdir -p "$out" "$release/build/dev/tests"
tar -C "$sources" --exclude=./build -cf - . | tar -C "$release" -xf -
cp VERSION "$release"
tests/compat/tables.py amend "$release"
# Links would not do, because ssh-agent and `ringkeep setup` resolve them, and the scripts compare the paths.
for program in "$today"/{ringkeep*,libringkeep*,development}; do
    [[ $program == */ringkeep-@(bench*|sim|hsm-hooks) ]] || cp -a "$program" "$release/build/dev"
done
cp -a "$today/tests/quick" "$release/build/dev/tests"
ln -s "$repo/build/go" "$release/build"
for helper in "${helpers[@]}"; do install -D "$sources/$helper" "$release/$helper"; done

set +e
export RINGKEEP_TEST_BUILD=$release/build/dev PATH=/usr/bin:$PATH
# shellcheck disable=SC2034 # tests/run/one_test.sh reads it
deadline_factor=${DEADLINE_FACTOR:-1}
# shellcheck source=tests/run/parallel.sh
. tests/run/parallel.sh
# shellcheck source=tests/run/one_test.sh
. tests/run/one_test.sh
released_script() { # NAME
    run_for 1800 "$1" "${isolated[@]}" env -C "$release" "tests/e2e/$1.sh"
    tests/compat/tables.py judge "$1" $? "$out/$1.log"
    count_lines "$1" $?
}
parallel_open
for name in "${names[@]}"; do parallel_run released_script "$name"; done
parallel_wait
grep -h '^# difference: ' "$out"/*.log | cut -c3-
parallel_close
