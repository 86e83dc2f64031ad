# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Runs a program write by write. Source it after whole_changes.sh, and call build_stopper.
set_writes_left() { printf '%b\0\0\0\0\0\0\0' "\\0$(printf %o "$1")" 1<>"$DIR/left"; }
writes_left() { od -An -td8 "$DIR/left" | xargs; }
step_begin() { # step_begin N PROGRAM...: starts the process $stepped, which stops before its Nth write; 0 is never
    set_writes_left "$1"
    LD_PRELOAD=$DIR/stopper.so WRITES_LEFT=$DIR/left ASAN_OPTIONS=${ASAN_OPTIONS:-}:verify_asan_link_order=0 \
        "${@:2}" >"$DIR/stepped.log" 2>&1 </dev/null &
    stepped=$!
}
is_stopped() { [ "$(writes_left)" = 0 ] && [ "$(cut -d ' ' -f 3 "/proc/$stepped/stat")" = T ]; }
stops() { wait_ok 30 "the next write" is_stopped || { cat "$DIR/stepped.log"; return 1; }; }
kill_when() { # kill_when COMMAND...: kills the process before the first write at which the command succeeds
    while stops; do
        if "$@" >/dev/null 2>&1; then
            kill -KILL "$stepped"
            return
        fi
        set_writes_left 1 && kill -CONT "$stepped"
    done
    kill -KILL "$stepped"
    return 1
}
