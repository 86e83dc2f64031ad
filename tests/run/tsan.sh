#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `make tsan`: runs the multithreaded test programs under TSan (tests/build.mk: TSAN); a data race fails the test.
# Prints "ok NAME" or "not ok NAME" lines.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
mapfile -t programs < <(make -s --no-print-directory MODE=tsan tsan-list)
[ "${#programs[@]}" -gt 0 ] || { echo "not ok tsan: no programs"; exit 1; }
echo "building for TSan"
make -s --no-print-directory -j"$(nproc)" MODE=tsan tsan-build || { echo "not ok tsan: the programs do not build"; exit 1; }
failed=0
log=$(mktemp)
trap 'rm -f "$log"' EXIT
# TSan exits with 66 after reporting a race, which distinguishes it from a program's own failure.
export TSAN_OPTIONS="halt_on_error=0:exitcode=66:second_deadlock_stack=1:suppressions=$PWD/tests/run/tsan.supp"
for program in "${programs[@]}"; do
    name=$(basename "$program") arguments=()
    run=tests/standalone/$name.run
    [ ! -e "$run" ] || read -r -a arguments <"$run"
    if timeout -v -k 10 600 "$program" "${arguments[@]:1}" >"$log" 2>&1 && ! grep -q 'WARNING: ThreadSanitizer' "$log"; then
        echo "ok $name under TSan"
    else
        tail -n 60 "$log"
        echo "not ok $name under TSan"
        failed=1
    fi
done
exit "$failed"
