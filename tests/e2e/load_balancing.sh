#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Signs while members are paused, killed and partitioned in turn. No call may fail, and the longest call is printed
# for each fault. The goal is 200 ms on an idle machine; JUDGE_SPEED=yes (make soak) fails at 3 s. Then checks how
# affinity groups route the requests of a running client.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
export RINGKEEP_CONF=$DIR/client/ringkeep.conf
THREADS=${THREADS:-4}
BOUND_MS=3000

t "a cluster of three is up" up

exec 3>&1
mkfifo "$DIR/asked" "$DIR/told"
"$BUILD/tests/standalone/steer_gaps" "$RINGKEEP_CONF" demo "$(pin demo)" "$THREADS" <"$DIR/asked" >"$DIR/told" 2>&1 &
exec 7>"$DIR/asked" 8<"$DIR/told"
answer() { # one line of the load, into $seen
    read -r -t 60 seen <&8
}
is_ready() { answer && [ "$seen" = ready ]; }
t "threads sign" is_ready

figures() { # since the last time
    echo figures >&7
    answer
}
field() { sed -n "s/.*\b$1=\([^ ]*\).*/\1/p" <<<"$seen"; }
judge() { # WHAT: no error; where speed is judged, nobody waited for long
    figures || return 1
    printf '# %s: %s\n' "$1" "$seen" >&3
    [ "$(field errors)" -eq 0 ] && [ "$(field calls)" -gt 0 ] && { [ -z "${JUDGE_SPEED:-}" ] || [ "$(field longest_ms)" -lt "$BOUND_MS" ]; }
}
undisturbed() { sleep 1; judge undisturbed; }
t "nothing fails where nothing happens" undisturbed

paused() { # MEMBER: its daemon stands still for two seconds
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
# All that reaches or leaves the member's doors is dropped, as by a pulled cable.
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
t "connections go on with their TLS sessions" resumed
# A client in trouble asks little more than one that is not: 5 % second tries, 10 % retries, what may be saved up besides.
within_budget() {
    figures || return 1
    echo "$seen"
    [ "$(field hedges)" -le $(($(field total) * 5 / 100 + 64)) ] && [ "$(field retries)" -le $(($(field total) * 10 / 100 + 256 + 20 * SECONDS)) ]
}
t "second tries and retries kept to their budgets" within_budget

# Affinity groups, at the running client.
po() { admin m2 "$@" --po-pin-file "$(pin po)"; }
members_line() { # into $seen: what went where since the last time
    echo members >&7
    answer
}
requests() { sed -n "s/.* $1=\([0-9]*\).*/\1/p" <<<"$seen"; }
only_at() { # MEMBER...: after a while all requests go there, and there alone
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
t "groups are made, members put in" groups_made
t "no preference: all members serve" only_at m1 m2 m3
t "the client prefers a group" po client affinity "$(admin m2 --json client list | python3 -c 'import json,sys; print(json.load(sys.stdin)["rows"][0]["name"])')" near
t "its requests go to the group's member, at once" only_at m1
listed() { admin m3 affinity list | tee /dev/stderr | grep -E 'near +m1 m2\(standby\) +1' >&2; }
t "the list says so" listed
stop_m1() { kill -STOP "$(daemon_pid m1)"; }
t "no call failed meanwhile" judge "with a group"
t "its only active member is paused" stop_m1
t "the standby serves" only_at m2
t "no call failed for that" judge "standby serves"
stop_m2() { kill -STOP "$(daemon_pid m2)"; }
t "the standby is paused, too" stop_m2
t "outside the group when all of it is down" only_at m3
t "no call failed for that, either" judge "others serve"
kill -CONT "$(daemon_pid m2)" "$(daemon_pid m1)"
t "back when one returns" only_at m1
for m in m1 m2 m3; do settled "$m"; done
t "a member moves into the group" po affinity add near m3
t "and serves" only_at m1 m3
t "one leaves it" po affinity remove near m1
t "and serves no more" only_at m3
t "the group is deleted" po affinity delete near
t "all members serve again" only_at m1 m2 m3
t "no call failed until here" judge "with others"
registered_with() {
    po affinity create here && po affinity add here m2 &&
        po client register second --affinity here --out "$DIR/second" && wait_ok 30 "seen at m1" second_prefers
}
second_prefers() { admin m1 client list | grep -E '^second .* here( |$)'; }
t "a client is registered with a group" registered_with
exec 7>&-
e2e_finish
