#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests state transfer during key creation. A fourth member joins a cluster with 20,000 objects and a truncated log.
# A member that fell behind the start of the log catches up, even when its own daemon and then the source's are
# killed mid-transfer.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
# shellcheck source=tests/lib/scale.sh
. "$here/tests/lib/scale.sh"
export RINGKEEP_CONF=$DIR/client/ringkeep.conf
OBJECTS=${OBJECTS:-20000}
# About six seconds for one transfer, so that there is something to kill.
slow=$(printf 'snapshot_threshold = 200\nsnapshot_trailing = 200\ntransfer_rate = 3145728')
for i in 1 2 3; do write_conf "m$i" "$i" "$slow"; done
t "a cluster of three is up" up
new_password() { (umask 077 && head -c 15 /dev/urandom | base64 | tr -d '\n' | tr '+/' 'ab' >"$DIR/secrets/bulk.pin"); }
new_password
t "a keyring for many objects" admin m1 keyring create bulk --co-pin-file "$(pin co)" --password-pin-file "$(pin bulk)"
t "digests agree" digests_agree
t "each member gets $OBJECTS objects" fill_members bulk "$OBJECTS"
answer_all() { local m; for m in m1 m2 m3; do admin "$m" --json status >/dev/null || return 1; done; }
wait_ok 40 "the admin doors" answer_all
t "the Crypto Officer authorizes one" admin m1 cluster authorize --co-pin-file "$(pin co)"
t "all three serve" wait_ok 60 "authorized" all_authorized
t "digests agree with the objects" digests_agree

# Until all is done: logs are cut by writes alone. At most 250 keys a second, or the store
# would grow as fast as it moves.
LOAD=${LOAD:-900}
("$BUILD/tests/standalone/key_generator" "$RINGKEEP_CONF" demo "$(pin demo)" "$LOAD" 4 "$DIR/enough" 15 | watch_writes "$DIR/writes") 2>"$DIR/errors" &
maker=$!
cut_past() { # cut_past INDEX: every running member's log begins after it
    local m at
    for m in $(members); do
        member_pid "$m" >/dev/null || continue
        at=$(member_field "$m" snapshot 2>/dev/null)
        [ "${at:-0}" -gt $(($1 + 200)) ] || return 1
    done
}
t "logs are cut while keys are made" wait_ok 60 "snapshots" cut_past 0

write_conf m4 4 "$slow"
t "a fourth member joins behind a cut log" begin_join m4
fetched() { [ "$(member_field "$1" fetches)" -ge "$2" ] && [ "$(member_field "$1" fetching)" = no ]; }
t "it fetched the state" wait_ok 60 "the state" fetched m4 1
t "it serves" wait_ok 40 "m4" member_is m4 authorized

away() { # away m3: stopped until every log begins after its own end, which is no later than the leader's
    local l last
    stop_member "$1" || return 1
    l=$(await_role leader) && last=$(member_field "$l" last) || return 1
    wait_ok 100 "the logs to be cut" cut_past "$last"
}
fetching() { [[ $(member_field "$1" fetching 2>/dev/null) =~ ^[1-9] ]]; }
near() { # near m3: it has what the leader had a moment before
    local l want
    l=$(leader) && want=$(member_field "$l" committed) && [ "$(member_field "$1" visible)" -ge "$want" ]
}
t "m3 is away for longer than the log" away m3
start_member m3
t "it fetches the state" wait_ok 40 "the fetch" fetching m3
kill_daemon() { local pid; pid=$(daemon_pid "$1") && kill -KILL "$pid"; }
t "its daemon is killed in the middle" kill_daemon m3
t "it comes back and catches up" wait_ok 90 "m3" near m3

t "m3 is away once more" away m3
start_member m3
t "it fetches the state again" wait_ok 40 "the fetch" fetching m3
kill_source() { local l; l=$(await_role leader) && kill_daemon "$l"; }
t "the source's daemon is killed in the middle" kill_source
t "m3 catches up from another" wait_ok 90 "m3" near m3

touch "$DIR/enough"
wait "$maker"
maker_code=$?
no_error() { [ "$maker_code" -eq 0 ] && [ ! -s "$DIR/errors" ] || { cat "$DIR/errors"; return 1; }; }
t "no creation saw an error" no_error
read -r writes gap _ <"$DIR/writes"
echo "   $writes keys made, longest gap $gap ms (the leader was killed once)"
enough() { [ "$writes" -gt 500 ] && [ "$gap" -lt 10000 ]; }
t "keys were made all the while" enough
t "digests of all four agree" digests_agree
holds() { [ "$(member_field m4 digest)" = "$(member_field m1 digest)" ]; }
t "the fourth holds the same" wait_ok 20 "an equal digest" holds # a member's own duties write now and then
bounded() { # no log is longer than threshold, trailing and what a lease kept
    local m
    for m in $(members); do [ "$(member_field "$m" log_entries)" -lt 100000 ] || return 1; done
}
t "logs are bounded" bounded
e2e_finish
