#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `porcupine.sh build` builds the history checker once, fetching its Go module, and Go if necessary.
# `porcupine.sh FILE` checks a history. Exit code 3 means that the checker is unavailable.
set -uo pipefail
cd "$(dirname "$0")/porcupine" || exit 1
BUILD=${BUILD:-$PWD/../../../build/dev}
case $BUILD in /*) ;; *) BUILD=$PWD/../../../$BUILD ;; esac
program=$BUILD/tests/chaos/porcupine
if [ ! -x "$program" ] || [ main.go -nt "$program" ] || [ go.mod -nt "$program" ]; then
    log=$(mktemp)
    trap 'rm -f "$log"' EXIT
    if ! ./build.sh "$program" >"$log" 2>&1; then
        tail -n 3 "$log"
        echo "porcupine cannot be had (Go, or its module), so no history is checked for linearizability"
        exit 3
    fi
fi
[ "$1" = build ] || exec "$program" "$1"
