#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `make compose-demo`: runs the certificates and TLS servers of `make demo` on the containerized cluster. Under load,
# it kills and restarts the leader's container, disconnects and reconnects the next leader, and joins m4. Every wait
# has a timeout, and the load lasts at most 300 s. PAUSE (5): seconds between steps.
# shellcheck source=deploy/compose/lib.sh
. "$(dirname "$0")/lib.sh"
PAUSE=${PAUSE:-5}
[[ $PAUSE =~ ^[0-9]{1,2}$ ]] || fail "PAUSE is a number of seconds to 99, not '$PAUSE'"
need_compose
[ -e "$DIR/made" ] || fail "no cluster in $DIR: run make compose-up first"
for m in $(members); do
    running "$m" || fail "$m is not running: run make compose-up first"
    member_is "$m" authorized || fail "$m is not authorized: run make compose-up first"
done
[ ! -d "$DIR/second" ] || exec "$repo/deploy/compose/group_demo.sh"
# shellcheck source=deploy/trial/steps.sh
. "$repo/deploy/trial/steps.sh"
# shellcheck source=deploy/trial/demo_steps.sh
. "$repo/deploy/trial/demo_steps.sh"

down=
cut=
restore() { # reconnects and restarts members, however the demo ends
    [ -z "$cut" ] || connect "$cut" 2>/dev/null || true
    [ -z "$down" ] || docker start "$(container "$down")" >/dev/null || true
    demo_end
}
trap restore EXIT
connect() { docker network connect --ip "$(address "$1")" --alias "$1" "$(network)" "$(container "$1")"; }
# find_leader_except MEMBER: sets `new` to a leader other than MEMBER. Fails while there is none, as during an election
# or after a member returns with a higher term.
find_leader_except() {
    local m
    for m in $(members); do
        [ "$m" != "$1" ] && [ "$(member_field "$m" role 2>/dev/null)" = leader ] && new=$m && return 0
    done
    return 1
}
# Succeeds if the leader sees the member alive, authorized and caught up: with the leader's digest, or at least at the
# applied index `then`. Digests differ during writes, and indexes alone are not enough because members may differ in
# whether they have counted empty entries.
is_back() { # is_back MEMBER
    local from
    from=$(leader) || return 1
    admin "$from" --json status | python3 -c '
import json, sys
rows = {r["name"]: r for r in json.load(sys.stdin)["rows"]}
own, leader = rows[sys.argv[1]], rows[sys.argv[2]]
has_all = own["digest"] == leader["digest"] or own["applied"] >= int(sys.argv[3])
sys.exit(not (own["alive"] == "yes" and own["state"] == "authorized" and has_all))' "$1" "$from" "$then"
}
know_applied() { find_leader_except "" && then=$(member_field "$new" applied) && [ -n "$then" ]; }
wait_back() {
    wait_for 20 "a leader" know_applied
    wait_for 60 "$1 to come back" is_back "$1"
}

make_certificates
echo "5. TLS handshakes at four openssl s_server while members fail and one is added"
start_servers
start_load 300
sleep "$PAUSE"
wait_for 20 "a leader" find_leader_except ""
down=$new
now "killing the container of $down, the leader (docker kill)"
docker kill "$(container "$down")" >/dev/null
wait_for 20 "another leader than $down" find_leader_except "$down"
now "$new leads"
sleep "$PAUSE"
docker start "$(container "$down")" >/dev/null
wait_back "$down"
now "$down is started again, authorized by the others and up to date"
down=
sleep "$PAUSE"

wait_for 20 "a leader" find_leader_except ""
cut=$new
now "cutting $cut, the leader, off its network (docker network disconnect)"
docker network disconnect "$(network)" "$(container "$cut")"
wait_for 20 "another leader than $cut" find_leader_except "$cut"
now "$new leads"
sleep "$PAUSE"
connect "$cut"
wait_back "$cut"
now "$cut is connected again and up to date"
cut=
sleep "$PAUSE"

if [ -e "$DIR/m4" ]; then
    echo "   m4 is a member already (an earlier demo added it)"
else
    now "adding m4"
    make_secrets 4
    compose up -d --no-build --no-recreate m4
    mkdir "$DIR/m4"
    wait_for 20 "the admin socket of m4" admin m4 --json status
    wait_for 20 "a leader" find_leader_except m4
    join_member m4 "$new"
    wait_back m4
    now "m4 serves"
fi
sleep "$PAUSE"
load_runs || fail "the load ended before the demo did"
stop_load
end_load
