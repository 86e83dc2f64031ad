#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Signs while members are paused, killed and partitioned in turn. No call may fail, and the longest call is printed
# for each fault. The goal is 200 ms on an idle machine; JUDGE_SPEED=yes (make soak) fails at 3 s. Then checks how
# affinity groups route the requests of a running client.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
export RINGKEEP_CONF=$DIR/client/ringkeep.conf
THREADS=${THREADS:-4}
BOUND_MS=3000

t "a cluster of three is up" up

exec 3>&1
mkfifo "$DIR/asked" "$DIR/told"
"$BUILD/tests/standalone/steer_gaps" "$RINGKEEP_CONF" demo "$(pin demo)" "$THREADS" <"$DIR/asked" >"$DIR/told" 2>&1 &
exec 7>"$DIR/asked" 8<"$DIR/told"
answer() { # reads one line from the load generator into $seen
    read -r -t 60 seen <&8
}
is_ready() { answer && [ "$seen" = ready ]; }
t "the signing threads start" is_ready

figures() { # reads the statistics since the last query into $seen
    echo figures >&7
    answer
}
field() { sed -n "s/.*\b$1=\([^ ]*\).*/\1/p" <<<"$seen"; }
judge() { # LABEL: requires no errors and, with JUDGE_SPEED, no call over BOUND_MS
    figures || return 1
    printf '# %s: %s\n' "$1" "$seen" >&3
    [ "$(field errors)" -eq 0 ] && [ "$(field calls)" -gt 0 ] && { [ -z "${JUDGE_SPEED:-}" ] || [ "$(field longest_ms)" -lt "$BOUND_MS" ]; }
}
undisturbed() { sleep 1; judge undisturbed; }
t "no call fails without faults" undisturbed

paused() { # MEMBER: pauses its daemon for two seconds
    local pid
    pid=$(daemon_pid "$1") || return 1
    kill -STOP "$pid"
    sleep 2
    kill -CONT "$pid"
    judge "paused $1"
}
killed() {
    local pid
    pid=$(daemon_pid "$1") || return 1
    kill -KILL "$pid"
    wait_for 60 "$1 back" member_is "$1" authorized || return 1
    judge "killed $1"
}
member_ports() {
    sed -n 's/^ *\(client\|peer\|admin\) *= *[^:]*:\([0-9]*\).*/\2/p' "$DIR/$1/ringkeepd.conf" | sort -u | paste -sd, -
}
# Drops all packets to and from the member's listeners for three seconds.
cut_off() {
    local ports
    ports=$(member_ports "$1") && [ -n "$ports" ] || return 1
    nft add table inet steer
    nft "add chain inet steer in { type filter hook input priority 0; }"
    nft "add rule inet steer in tcp dport { $ports } drop"
    nft "add rule inet steer in tcp sport { $ports } drop"
    sleep 3
    nft delete table inet steer
    judge "cut off $1"
}
settled() { wait_ok 60 "$1 well" member_is "$1" authorized; }
for m in m1 m2 m3; do t "no call fails while $m is paused" paused "$m"; settled "$m"; done
for m in m1 m2 m3; do t "no call fails when $m is killed" killed "$m"; done
for m in m1 m2 m3; do t "no call fails while $m is cut off" cut_off "$m"; settled "$m"; done
resumed() { figures && echo "$seen" && [ "$(field resumed)" -gt 0 ]; }
t "reconnections resume their TLS sessions" resumed
# Faults must add little load: at most 5 % hedged requests and 10 % retries, plus their burst allowances.
within_budget() {
    figures || return 1
    echo "$seen"
    [ "$(field hedges)" -le $(($(field total) * 5 / 100 + 64)) ] && [ "$(field retries)" -le $(($(field total) * 10 / 100 + 256 + 20 * SECONDS)) ]
}
t "hedged requests and retries stay within their budgets" within_budget

# Affinity changes must take effect in the running client.
po() { admin m2 "$@" --po-pin-file "$(pin po)"; }
members_line() { # reads the requests per member since the last query into $seen
    echo members >&7
    answer
}
requests() { sed -n "s/.* $1=\([0-9]*\).*/\1/p" <<<"$seen"; }
only_at() { # MEMBER...: waits until exactly these members receive requests
    local m end=$((SECONDS + 60 * WAIT_FACTOR)) good
    while [ "$SECONDS" -lt "$end" ]; do
        members_line
        sleep 0.5
        members_line || return 1
        good=yes
        for m in m1 m2 m3; do
            case " $* " in
                *" $m "*) [ "$(requests "$m")" -gt 0 ] || good=no ;;
                *) [ "$(requests "$m")" -eq 0 ] || good=no ;;
            esac
        done
        [ "$good" = no ] || return 0
    done
    echo "$seen"
    return 1
}
groups_made() {
    po affinity create near && po affinity add near m1 && po affinity add near m2 standby && po affinity create far &&
        po affinity rename far remote && refused 6 po affinity create near && refused 5 po affinity add far m1 &&
        refused 2 po affinity add near m1 sometimes
}
t "affinity groups are set up, and invalid changes are refused" groups_made
t "all members serve a client without an affinity group" only_at m1 m2 m3
t "the client is given an affinity group" po client affinity "$(admin m2 --json client list | python3 -c 'import json,sys; print(json.load(sys.stdin)["rows"][0]["name"])')" near
t "the running client sends requests only to the group's active member" only_at m1
listed() { admin m3 affinity list | tee /dev/stderr | grep -E 'near +m1 m2\(standby\) +1' >&2; }
t "affinity list shows the group's members and client count" listed
stop_m1() { kill -STOP "$(daemon_pid m1)"; }
t "no call failed during the affinity change" judge "with a group"
t "the group's only active member is paused" stop_m1
t "the group standby takes over" only_at m2
t "no call failed during the failover to the group standby" judge "standby serves"
stop_m2() { kill -STOP "$(daemon_pid m2)"; }
t "the group standby is paused" stop_m2
t "requests leave the group when all its members are down" only_at m3
t "no call failed during the failover out of the group" judge "others serve"
kill -CONT "$(daemon_pid m2)" "$(daemon_pid m1)"
t "requests return to the active member when it resumes" only_at m1
for m in m1 m2 m3; do settled "$m"; done
t "m3 is added to the group" po affinity add near m3
t "a member added to the group receives requests" only_at m1 m3
t "m1 is removed from the group" po affinity remove near m1
t "a member removed from the group receives no requests" only_at m3
t "the group is deleted" po affinity delete near
t "all members serve once the group is deleted" only_at m1 m2 m3
t "no call failed while the group was changed and deleted" judge "with others"
registered_with() {
    po affinity create here && po affinity add here m2 &&
        po client register second --affinity here --out "$DIR/second" && wait_ok 30 "seen at m1" second_prefers
}
second_prefers() { admin m1 client list | grep -E '^second .* here( |$)'; }
t "a client is registered with a group" registered_with
exec 7>&-
e2e_finish
