# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Runs the commands of a page. A `sh` block holds commands, a `text` block after it their output, in which `...` matches
# anything, and a `c` block a source file. SHOW=1 prints the real output, to update a page from. Source it after e2e.sh.

# The pages' commands assume the source directory. This tree mimics its layout with the test's own build and cluster.
tree=$DIR/tree
mkdir -p "$tree/build"
ln -s "$BUILD" "$tree/build/dev"
ln -s "$DIR" "$tree/run"
ln -s "${here:?}/README.md" "$here/client" "$tree"
export HOME=$tree no_proxy=127.0.0.1

# Replaces the commands that would install, build or run for minutes, and adapts others to ASan.
replace_commands() {
    apt-get() { :; }
    make() {
        case $1 in
            up) "$here/deploy/up.sh" && "$here/deploy/gateway.sh" ;;
            status) "$here/deploy/trial/status.sh" ;;
            down) "$here/deploy/down.sh" ;;
            -f) MAKEFLAGS='' command make "$@" ;;
            *) grep -q "^$1:" "$here/Makefile" "$here"/{.,deploy/trial,deploy/package,tests,bench}/*.mk ;;
        esac
    }
    # Lists have headers only on a terminal, which is where a reader sees them.
    ringkeep() { SHELL=$BASH script -qec "ringkeep ${*@Q} </dev/null 2>&3" /dev/null </dev/null 3>&2; }
    if [[ $BUILD == */asan ]]; then
        cc() { command cc -fsanitize=address,undefined "$@"; }
        openssl() { foreign command openssl "$@"; }
        pkcs11-tool() { foreign command pkcs11-tool "$@"; }
    fi
}

# split_page PAGE DIRECTORY: writes the Nth block of commands to N.sh, its heading to N.heading and its output to N.text.
# A C block goes to the file that the text before it names.
split_page() {
    awk -v to="$2" -v tree="$tree" -v port=$((BASE + 1807)) '
        /^```/ && inside { inside = 0; next }
        /^```/ {
            inside = 1
            kind = substr($0, 4)
            if (kind !~ /^(sh|text|c)$/) exit 1
            if (kind == "sh") print heading >sprintf("%s/%02d.heading", to, ++n)
            file = kind == "c" ? tree "/" source : sprintf("%s/%02d.%s", to, n, kind)
            next
        }
        inside { gsub(/:8300/, ":" port); print >file; next }
        /^#/ { heading = $0 }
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
    local line code=0
    while read -r line; do
        stable "$1.out" | grep -qxP -- "\Q${line//.../\\E.*\\Q}\E" || { echo "missing from the output: $line" && code=1; }
    done < <(stable "$1.text")
    return "$code"
}
# The status follows a change with a delay, so a block that ends with it repeats that command.
shows_in_time() {
    local last
    last=$(tail -n 1 "$1.sh")
    again() { $last >"$1.out" 2>&1 && shows "$1"; }
    shows "$1" || { [ "$last" = "admin status" ] && wait_ok 10 "the status on the page" again "$1"; } || shows "$1"
}

# A script may replace these. Their argument is the path of the block's files, without the extension.
before_block() { :; }
after_block() { :; }

# follow PAGE: runs its blocks in this shell, as a reader does, and exits at the first failure.
follow() {
    steps=$(mktemp -d "$DIR/steps.XXXXXX")
    split_page "$here/$1" "$steps" || { echo "not ok $1 has a block that this test cannot run" && exit 1; }
    for block in "$steps"/*.sh; do
        step=${block%.sh} failed=
        before_block "$step"
        trap 'failed=$BASH_COMMAND' ERR
        # `source` would hide a failure in the middle of the block from the trap.
        eval "$(cat "$block")" >"$step.out" 2>&1
        trap - ERR
        if [ -z "$failed" ] && shows_in_time "$step" >"$step.differences" 2>&1; then
            [ -z "${SHOW:-}" ] || cat "$step.out"
            echo "ok $1, block ${step##*/}"
            after_block "$step"
            continue
        fi
        cat "$block" "$step.out"
        if [ -n "$failed" ]; then echo "failed: $failed"; else sort -u "$step.differences"; fi
        echo "not ok $1, block ${step##*/}"
        exit 1
    done
}

# follow_all PAGE...: follows the pages in a new shell. Not in a condition, where the shell does not run the ERR trap.
follow_all() {
    (
        replace_commands
        cd "$tree" || exit 1
        for page; do follow "$page"; done
    )
    # shellcheck disable=SC2181,SC2034
    [ $? -eq 0 ] || e2e_failed=1
}
