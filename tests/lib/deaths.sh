# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Finds Ringkeep processes that died of anything but a signal from the test. All launchers and gateways that a script
# starts report to one file, which outlives their directories.
RINGKEEP_DEATH_LOG=$(mktemp /tmp/ringkeep-deaths.XXXXXX)
export RINGKEEP_DEATH_LOG
deaths_awk=$(realpath "$(dirname "${BASH_SOURCE[0]}")/../../deploy/trial/deaths.awk")

# expect_death SIGNAL PID...: allows these processes to die of this signal. Use it if another program sends the signal.
expect_death() {
    local pid
    [ -w "${RINGKEEP_DEATH_LOG:-}" ] || return 0
    for pid in "${@:2}"; do echo "expected $pid $1" >>"$RINGKEEP_DEATH_LOG"; done
}
# Wraps kill so that the deaths it causes count as expected. It is exported to the scripts that the test runs.
kill() {
    case ${1:-} in
        -0 | -l) ;;
        -s | -n) expect_death "${@:2}" ;;
        -*) expect_death "${1#-}" "${@:2}" ;;
        *) expect_death TERM "$@" ;;
    esac
    builtin kill "$@"
}
export -f expect_death kill

# unexpected_deaths DIRECTORY: prints them. Also reads the run.log files below DIRECTORY, for launchers that do not
# write to RINGKEEP_DEATH_LOG.
unexpected_deaths() {
    local logs
    mapfile -t logs < <(find "$1" -type f -path '*/log/run.log' 2>/dev/null)
    awk -f "$deaths_awk" "$RINGKEEP_DEATH_LOG" "${logs[@]}" || echo "the logs are unreadable"
}
# deaths_end DIRECTORY: call it once, after everything has stopped. Reports each death as a failed test.
deaths_end() {
    local found
    for _ in {1..20}; do # watch.sh logs a death just after the process exits
        pgrep -f "/watch\.sh $1/" >/dev/null || break
        sleep 0.1
    done
    found=$(unexpected_deaths "$1" | sed 's/^/not ok no process dies unexpectedly: /')
    rm -f "$RINGKEEP_DEATH_LOG"
    [ -z "$found" ] || { echo "$found"; return 1; }
}
