#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `make test-arm64`: runs the known-answer tests of the mechanisms and of the sealed formats under qemu-user, and
# checks that each program and library of the product loads. ONLY=a,b selects by name.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
build=build/arm64 only=${ONLY:-}
export QEMU_LD_PREFIX=$PWD/build/sysroot/arm64
mapfile -t names < <({
    awk -F', ' '/^KNOWN/ { print $3 }' tests/vectors/known_answers.def
    basename -s .c tests/unit/sks/*.c base_crypt base_digest hsm_streams
} | sort -u | grep -E "${only//,/|}")
[ ${#names[@]} -gt 0 ] || { echo "error: no test matches ONLY=$only" >&2; exit 2; }
programs=("${names[@]/#/$build/tests/emulated/}")
make -s -j"$(nproc)" MODE=arm64 "${programs[@]}" || exit 1

loads() { # the dynamic loader resolves every symbol of the file
    local out
    out=$(qemu-aarch64 -E LD_TRACE_LOADED_OBJECTS=1,LD_WARN=1,LD_BIND_NOW=1 "$QEMU_LD_PREFIX/lib/ld-linux-aarch64.so.1" "$1" 2>&1) &&
        ! grep -E 'not found|undefined symbol' <<<"$out"
}
{
    for file in "$build"/{ringkeep*,libringkeep*.so*}; do
        if loads "$file"; then echo "ok ${file##*/} loads"; else echo "not ok ${file##*/} loads"; fi
    done
    # shellcheck disable=SC2016
    printf '%s\n' "${programs[@]}" | xargs -P "$(nproc)" -n 1 sh -c 'qemu-aarch64 "$0" || echo "not ok $0 ended with status $?"'
} 2>&1 | tee "$build/test.log" | awk '
    /^ok / { passed++; next }
    /^not ok / { failed++ }
    /^skip / { skipped++ }
    !/ security ringkeep / { print } # hides the log lines of refusals that tests provoke
    END { printf "arm64: %d passed, %d failed, %d skipped\n", passed, failed, skipped; exit failed > 0 || passed == 0 }'
