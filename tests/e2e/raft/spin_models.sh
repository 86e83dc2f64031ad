#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Checks the models in tests/models exhaustively with Spin. No forbidden state may be reachable, and each bug that a
# model lists must make one reachable. WIDE=1 (make models) explores more states and takes several minutes. A
# counterexample is printed above its "not ok" line; D_STEPn refers to line n of the model.
set -uo pipefail
cd "$(dirname "$0")/../../.." || exit 1
command -v spin >/dev/null || { echo "skip models: no spin here"; exit 0; }
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
status=0

report() { # report EXPECTED FOUND NAME
    if [ "$1" = "$2" ]; then echo "ok $3"; else
        echo "not ok $3"
        status=1
    fi
}
build() ( # build MODEL
    cp "$1" "$work/model" && cd "$work" && spin -a model && gcc -O2 -w -DSAFETY -DCOLLAPSE -DNOREDUCE -DMEMLIM=8000 -o pan pan.c
)
# Prints 1 if a forbidden state is reachable, 0 if none is, or "unknown" if the search was incomplete.
search() (
    cd "$work" && ./pan -E -m100000 -w22 >out 2>&1
    if grep -q 'errors: 0' out && grep -q 'not completed' out; then echo "unknown"; else sed -n 's/.*errors: //p' out; fi
)

for model in tests/models/*.pml; do
    name=$(basename "$model" .pml)
    while read -r file; do
        [ -e "$file" ] || report "there" "gone" "$name describes $file"
    done < <(grep -oE '[a-z-]+(/[a-z_0-9-]+)+\.[a-z]+' "$model" | sort -u)
    build "$model" || { report built "" "$name"; continue; }
    found=$(search)
    [ "$found" = 0 ] || (cd "$work" && cat out && ./pan -r)
    report 0 "$found" "$name: $(sed -n 's/^ *\([0-9.e+]*\) states, stored.*/\1/p' "$work/out") states"
    while read -r bug number; do
        report 1 "$(unset WIDE; BROKEN=$number search)" "$name: $bug is found"
    done < <(sed -nE 's/^#define ([a-z_]+) ([0-9]+) +\/\*.*/\1 \2/p' "$model")
done
exit $status
