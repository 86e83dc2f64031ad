#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs the commands of the README's quick start and of both tutorials, taken from the pages, and
# compares their output with what the pages show. A `sh` block holds commands, a `text` block after it
# their output, and a `c` block a source file. SHOW=1 prints the real output, to update a page from.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"

# The pages' commands assume the source directory. This tree mimics its layout with the test's own build and cluster.
tree=$DIR/tree
mkdir -p "$tree/build"
ln -s "$BUILD" "$tree/build/dev"
ln -s "$DIR" "$tree/run"
ln -s "$here/README.md" "$here/client" "$tree"
export HOME=$tree

# Replaces the commands that would install, build or run for minutes, and adapts others to ASan.
replace_commands() {
    apt-get() { :; }
    make() {
        case $1 in
            up) "$here/deploy/up.sh" && "$here/deploy/gateway.sh" ;;
            status | down) "$here/deploy/$1.sh" ;;
            *) grep -q "^$1:" "$here/Makefile" "$here"/{.,deploy,tests,bench}/*.mk ;;
        esac
    }
    # Lists have headers only on a terminal, which is where a reader sees them.
    ringkeep() { SHELL=$BASH script -qec "ringkeep ${*@Q} </dev/null 2>&3" /dev/null </dev/null 3>&2; }
    if [[ $BUILD == */asan ]]; then
        cc() { command cc -fsanitize=address,undefined "$@"; }
        pkcs11-tool() { foreign command pkcs11-tool "$@"; }
    fi
}

# split_page PAGE DIRECTORY: writes the Nth block of commands to N.sh and its output to N.text. A C
# block goes to the file that the text before it names.
split_page() {
    awk -v to="$2" -v tree="$tree" '
        /^```/ && inside { inside = 0; next }
        /^```/ {
            inside = 1
            kind = substr($0, 4)
            if (kind == "sh") n++
            file = kind == "c" ? tree "/" source : sprintf("%s/%02d.%s", to, n, kind)
            next
        }
        inside { print >file; next }
        match($0, /`run\/[a-z_]+\.c`/) { source = substr($0, RSTART + 1, RLENGTH - 2) }' "$1"
}

# Masks what differs between runs: ids, times, addresses, the leader and the width of columns. Counts
# and member names stay.
stable() {
    sed -E 's/\b[0-9a-f]{8,}\b/ID/g; s/[0-9]{4}-[0-9]{2}-[0-9]{2}([ T][0-9:]+Z?)?/DATE/g
            s/[0-9]+ s ago|\bnow\b/TIME/g; s/127\.0\.0\.1:[0-9]+/ADDRESS/g; s/\b(leader|follower)\b/VOTER/g
            s/[[:space:]]+/ /g; s/^ //; s/ $//' "$1" | grep -vxE '(\.\.\.)?'
}
# shows STEP: the output has every line that the page shows.
shows() {
    [ -e "$1.text" ] || return 0
    ! stable "$1.text" | grep -vxFf <(stable "$1.out") | sed 's/^/missing from the output: /' | grep .
}
# The status follows a change with a delay, so a block that ends with it repeats that command.
shows_in_time() {
    local last
    last=$(tail -n 1 "$1.sh")
    again() { $last >"$1.out" 2>&1 && shows "$1"; }
    shows "$1" || { [ "$last" = "admin status" ] && wait_ok 10 "the status on the page" again "$1"; } || shows "$1"
}

# follow PAGE: runs its blocks in one shell, as a reader does, and stops at the first failure.
follow() (
    steps=$(mktemp -d "$DIR/steps.XXXXXX")
    split_page "$here/$1" "$steps"
    replace_commands
    cd "$tree" || exit 1
    for block in "$steps"/*.sh; do
        step=${block%.sh} failed=
        trap 'failed=$BASH_COMMAND' ERR
        # `source` would hide a failure in the middle of the block from the trap.
        eval "$(cat "$block")" >"$step.out" 2>&1
        trap - ERR
        if [ -z "$failed" ] && shows_in_time "$step" >"$step.differences" 2>&1; then
            [ -z "${SHOW:-}" ] || cat "$step.out"
            echo "ok $1, block ${step##*/}"
            continue
        fi
        cat "$block" "$step.out"
        if [ -n "$failed" ]; then echo "failed: $failed"; else sort -u "$step.differences"; fi
        echo "not ok $1, block ${step##*/}"
        exit 1
    done
)

# The first page creates the cluster, and each of the others restarts it.
for page in ${PAGES:-docs/tutorials/first-cluster.md docs/tutorials/first-application.md README.md}; do
    follow "$page"
    # Not `follow || ...`: in a condition, the shell does not run the ERR trap.
    # shellcheck disable=SC2181
    [ $? -eq 0 ] || e2e_failed=1
done
e2e_finish
