# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Runs each test program named in elsewhere.txt once and reports the result for each row. Source after
# tests/lib/e2e.sh, from the top of the source tree.

# elsewhere_unit PROGRAM PATTERN: succeeds if at least one test matches and none fails.
elsewhere_unit() {
    local json=$DIR/unit.json p f
    timeout 300 "$BUILD/tests/unit/$1" --filter "$2" --json="$json" >"$DIR/unit.log" 2>&1 || { tail -n 20 "$DIR/unit.log"; return 1; }
    read -r p f _ < <(python3 tests/run/criterion_counts.py "$json")
    [ "$p" -gt 0 ] && [ "$f" -eq 0 ]
}
# elsewhere_once NAME COMMAND...: runs the command on the first call only, and saves its output in $DIR/once.NAME.
elsewhere_once() {
    [ -e "$DIR/once.$1" ] || timeout -k 10 900 "${@:2}" </dev/null >"$DIR/once.$1" 2>&1
    return 0
}
# elsewhere_result NAME PATTERN: returns 0 if a matching test passed and none failed, or 2 if the program skipped.
elsewhere_result() {
    grep -E '^not ok ' "$DIR/once.$1" | grep -qE -- "$2" && { tail -n 30 "$DIR/once.$1"; return 1; }
    grep -E '^ok ' "$DIR/once.$1" | grep -qE -- "$2" && return 0
    grep -qE '^skip ' "$DIR/once.$1" && return 2
    tail -n 30 "$DIR/once.$1"
    return 1
}
elsewhere_plain() {
    local arguments=""
    [ ! -e "tests/standalone/$1.run" ] || read -r _ arguments <"tests/standalone/$1.run"
    # shellcheck disable=SC2086
    elsewhere_once "$1" "$BUILD/tests/standalone/$1" $arguments
    elsewhere_result "$1" "$2"
}
# Runs an end-to-end script with a clean environment, so that it gets its own cluster and ports.
elsewhere_e2e() {
    local enter=()
    # hybrid_cluster_long needs the host's network to install Debian 13 from the mirror.
    [ "$1" != hybrid_cluster_long ] || [ -z "${ATTACKS_HOST_NETWORK:-}" ] || enter=(nsenter --net="$ATTACKS_HOST_NETWORK")
    elsewhere_once "$1" "${enter[@]}" env -u BASE -u DIR -u BIN -u RINGKEEP_CONF RINGKEEP_TEST_BUILD="$BUILD" tests/e2e/*/"$1.sh"
    elsewhere_result "$1" "$2"
}
elsewhere_fuzz() {
    elsewhere_once fuzz-build env -u BUILD -u DIR make -s -j"$(nproc)" MODE=fuzz fuzz-build
    [ -x "build/fuzz/tests/fuzz/$1" ] || { tail -n 30 "$DIR/once.fuzz-build"; return 1; }
    elsewhere_once "$1" env -u BUILD ONLY="$1" tests/fuzz/run.sh "${SECONDS_EACH:-5}"
    elsewhere_result "$1" "fuzz ${1#fuzz_}"
}
elsewhere() {
    local row name kind what pattern code
    while IFS='|' read -r row name kind what pattern <&9; do
        case $row in '' | \#*) continue ;; esac
        [ -z "${ROW:-}" ] || [ "$ROW" = "$row" ] || continue
        if [ "$kind" = skip ]; then
            echo "skip attack row $row $name: $what"
            continue
        fi
        "elsewhere_$kind" "$what" "$pattern"
        code=$?
        case $code in
        0) echo "ok attack row $row $name ($what $pattern)" ;;
        2) echo "skip attack row $row $name: $what skips here" ;;
        *) echo "not ok attack row $row $name ($what $pattern)" ;;
        esac
    done 9<tests/attacks/elsewhere.txt
}
