#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `status` reports a gateway that has gone or hangs and a rotation that is overdue, at every member, and nothing else of the kind.
# shellcheck source=tests/lib/clock_shift.sh
. "$(dirname "$0")/../../lib/clock_shift.sh"
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/gateway.sh
. "$here/tests/lib/gateway.sh"
# shellcheck source=tests/lib/combined.sh
. "$here/tests/lib/combined.sh"
clock_shift_begin && shifts=yes
MEMBERS=2 t "two members are up" up
cd "$DIR" || exit 1

finding() { admin "$1" --json status | json "''.join(f['${3:-subject}'] for f in d['findings'] if f['id'] == '$2')"; }
reports() { is "$(finding m1 "$1")/$(finding m2 "$1")" "$2/$2"; }
key() { client key "$@" --pin-file "$(pin demo)"; }
setup() {
    gateway "$1" setup --no-start --name "$2" --address "127.0.0.1:$((BASE + $3))" --keyring demo --pin-file "$(pin demo)" \
        --socket "$DIR/m1/ctl/admin.sock" --pins "$DIR/secrets/cores" --po-pin-file "$(pin po)" --co-pin-file "$(pin co)" </dev/null
}
po() { admin m1 "$@" --po-pin-file "$(pin po)"; }
only_at_m1() { po affinity create first && po affinity add first m1 && po client affinity east first; }

t "gateways may have any name" eval 'setup gateway east 1797 && setup gateway2 west 1807'
t "an application has a gateway's name" eval 'po client register gateway-app --out app && po keyring assign demo gateway-app'
t "one gateway uses only m1" only_at_m1
t "both start" eval 'gateway_start gateway && gateway_start gateway2'
presence() { is "$(admin m2 --json app list | json 'sorted(r["name"] + " " + r["presence"] for r in d["rows"] if "presence" in r)')" "$1"; }
t "m2 knows both" wait_ok 20 "the gateways" presence "['east connected', 'west connected']"
gateway_stop gateway2
t "both members report the stopped one, but not the idle one or the application" wait_ok 40 "the finding" reports start-gateways west
t "status --check passes" admin m2 status --check
gateway_stop gateway
restart() { stop_member m2 && start_member m2 && wait_ok 30 m2 member_is m2 authorized; }
t "a member restarts" restart
t "it reports both gateways" wait_ok 60 "the finding" reports start-gateways "east, west"
t "a gateway is retired" po client revoke west
t "the other starts" gateway_start gateway
t "that ends the finding" wait_ok 20 "its end" reports start-gateways ""
hung=$(gateway_pid gateway)
t "a gateway hangs" kill -STOP "$hung"
hang_is_reported() { # It takes a minute, during which the rotations are checked.
    t "both members report the hung gateway" wait_ok 90 "the finding" reports start-gateways east
    t "it still has a connection" eval 'ss -Htnp state established | grep -F "pid=$hung,"'
    kill -CONT "$hung"
    t "the finding ends when it continues" wait_ok 30 "its end" reports start-gateways ""
}

if [ -z "${shifts:-}" ]; then
    skip "overdue rotations" "the clock cannot be shifted here"
    hang_is_reported
    e2e_finish
fi
schedules() {
    for name in rotated unscheduled deleted last; do key create demo "$name" --type aes:256 --rotate-every 1h || return; done
    key create demo yearly --type aes:256 --rotate-every 1y && key config demo deleted --deletion allow
}
overdue() { finding m1 rotate-keys sentence | grep -F "(keys: $1, keyrings: 1)"; }
t "keys get schedules while no gateway runs" schedules
clock_shift 5400
sleep 5
t "an hourly timer may be late" reports rotate-keys ""
clock_shift 11000
t "both members report overdue rotations" wait_ok 20 "the finding" reports rotate-keys demo
t "the finding counts the keys" overdue 4
t "status --check still passes" wait_ok 20 "the members' heartbeats" admin m1 status --check
t "a key is rotated" retry_ok 20 "a login after the clock's step" key rotate demo rotated
t "one loses its schedule" key config demo unscheduled --rotate-every never
t "one is deleted" key destroy demo deleted
t "one remains overdue" wait_ok 20 "the count" overdue 1
t "the advised command rotates it" key rotate demo --if-due
t "that ends the finding" wait_ok 20 "its end" reports rotate-keys ""
clock_shift 22000
t "rotated keys are watched again" wait_ok 20 "the finding" overdue 2
t "the advised command rotates them" retry_ok 20 "a login after the clock's step" key rotate demo --if-due
t "the members have metrics" eval 'monitor m1 && monitor m2'
count() { sleep 2 && echo $(($(metric m1 'requests_total.kind="uses"') + $(metric m2 'requests_total.kind="uses"'))); } # The page is cached.
pass_costs() { local before; before=$(count) && key rotate demo --if-due && is $(($(count) - before)) "$1"; }
t "a pass with nothing to do lists the known schedules, and notes that they are complete" pass_costs 2
t "a scheduled key is undeleted" key undelete demo deleted
t "the next pass rotates it, and reports only that key, before and after" pass_costs 4
t "a key that is not due is undeleted" eval 'key destroy demo deleted && key undelete demo deleted'
t "the next pass reports only that key" pass_costs 3
t "the pass after it only lists them" pass_costs 1
hang_is_reported
e2e_finish
