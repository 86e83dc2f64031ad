#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The short form of `make fuzz`: every target from its seeds for a few seconds.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
if [[ ${RINGKEEP_TEST_BUILD:-} == */asan ]]; then
    echo "skip fuzz: the targets are built with sanitizers anyway; make test runs them"
    exit 0
fi
export FUZZ_BUILD=build/fuzz-short
nice -n 5 make -s -j"$(nproc)" MODE=fuzz BUILD=$FUZZ_BUILD FUZZ_LEVEL=-O0 fuzz-build || { echo "not ok fuzz: the targets do not build"; exit 1; }
tests/fuzz/run.sh "${SECONDS_EACH:-3}" | grep -vE '^[0-9]+ passed'
[ "${PIPESTATUS[0]}" -eq 0 ]
