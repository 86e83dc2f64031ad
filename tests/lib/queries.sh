# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Helpers that query a test's cluster. Part of tests/lib/e2e.sh.

# await_role ROLE: prints a member with this Raft role. It waits, because a busy machine can cause an election at any
# time.
await_role() {
    local end=$((SECONDS + 30 * WAIT_FACTOR))
    until in_role "$1"; do
        [ "$SECONDS" -lt "$end" ] || { echo "no member is $1" >&2; return 1; }
        nap 0.2
    done
}
no_leader() { ! leader; }
no_daemon() { ! daemon_pid "$1"; }
all_authorized() { local m; for m in $(members); do member_is "$m" authorized || return 1; done; }
# Every member sees all members alive and authorized. Peers learn of a restart later than the member itself.
all_connected() {
    local m
    for m in $(members); do
        is "$(admin "$m" --json status | json '{(r["alive"], r["state"]) for r in d["rows"]} == {("yes", "authorized")}')" True || return
    done
}
status_has() { admin "$1" status --verbose | tee /dev/stderr | grep -qF -- "$2"; } # status_has MEMBER TEXT
status_lacks() { prints_no "$2" admin "$1" status --verbose; } # status_lacks MEMBER PATTERN
reports_no_smk() { wait_ok 20 "the status of $1" admin "$1" status && prints_no '^authorized$' member_field "$1" state; }
log_has() { grep -q -- "$2" "$DIR/$1/log/${3:-ringkeepd}.log"; } # log_has MEMBER PATTERN [PROCESS]
# Like log_has, but waits: an event's effects can be visible before its log line is written.
logs() { wait_ok 20 "a line of $1: $2" log_has "$@"; }
voters() { # voters OBSERVER COUNT
    [ "$(admin "$1" --json member list | json 'sum(r["vote"] == "voter" for r in d["rows"])')" -eq "$2" ]
}
votes() { # votes OBSERVER "m1 voter" "m4 reader" ...: OBSERVER's member list has these entries
    admin "$1" --json member list | python3 -c '
import json, sys
has = {r["name"] + " " + r["vote"] for r in json.load(sys.stdin)["rows"]}
print(sorted(has))
sys.exit(not set(sys.argv[1:]) <= has)' "${@:2}"
}
# Waits up to two minutes for all members to report the same applied index and state digest.
digests_agree() {
    local end=$((SECONDS + 120)) seen=""
    while [ "$SECONDS" -lt "$end" ]; do
        seen=$(for m in $(members); do member_field "$m" applied digest; done | sort -u)
        [[ $seen =~ ^[0-9]+\ [0-9a-f]+$ ]] && return 0
        nap 0.2
    done
    printf '%s\n' "$seen"
    return 1
}
