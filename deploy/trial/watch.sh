#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# watch.sh DIRECTORY PROGRAM ARGUMENT...: runs a launcher or a gateway without a service manager, and logs a death by
# signal in the format of hsm-sim/launcher/run_deaths.h. WATCH_PID_FILE names a file for the program's pid.
(
    [ -z "${WATCH_PID_FILE:-}" ] || echo "$BASHPID" >"$WATCH_PID_FILE"
    exec "${@:2}"
) &
pid=$!
wait "$pid" 2>/dev/null
code=$?
if [ "$code" -gt 128 ]; then
    line="$EPOCHSECONDS death of ${2##*/} pid $pid by SIG$(kill -l "$code") in $1"
    [ ! -w "${RINGKEEP_DEATH_LOG:-}" ] || echo "$line" >>"$RINGKEEP_DEATH_LOG"
    echo "$line" >&2
fi
exit "$code"
