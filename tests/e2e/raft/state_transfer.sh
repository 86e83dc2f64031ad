#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests state transfer during key creation. A fourth member joins a cluster with 20,000 objects and a truncated log.
# A member that fell behind the start of the log catches up, even when its own daemon and then the source's are
# killed mid-transfer.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/scale.sh
. "$here/tests/lib/scale.sh"
export RINGKEEP_CONF=$DIR/client/ringkeep.conf
OBJECTS=${OBJECTS:-20000}
# Slows a transfer to about six seconds, which leaves time to kill a daemon during it.
slow=$(printf 'snapshot_threshold = 200\nsnapshot_trailing = 200\ntransfer_rate = 3145728')
for i in 1 2 3; do write_conf "m$i" "$i" "$slow"; done
t "a cluster of three is up" up
new_password() { (umask 077 && head -c 15 /dev/urandom | base64 | tr -d '\n' | tr '+/' 'ab' >"$DIR/secrets/bulk.pin"); }
new_password
t "a keyring for the bulk objects is created" admin m1 keyring create bulk --co-pin-file "$(pin co)" --password-pin-file "$(pin bulk)"
t "digests agree" digests_agree
t "each member gets $OBJECTS objects" fill_members bulk "$OBJECTS"
answer_all() { local m; for m in m1 m2 m3; do admin "$m" --json status >/dev/null || return 1; done; }
wait_ok 40 "the admin doors" answer_all
t "the CO authorizes m1" admin m1 cluster unseal --co-pin-file "$(pin co)"
t "all three members are authorized" wait_ok 60 "authorized" all_authorized
t "digests agree after the objects are added" digests_agree

# Keys are created throughout, because only writes cause log truncation. The limit of 250 keys per second keeps the
# store from growing as fast as it is transferred.
LOAD=${LOAD:-900}
("$BUILD/tests/standalone/key_generator" "$RINGKEEP_CONF" demo "$(pin demo)" "$LOAD" 4 "$DIR/enough" 15 | watch_writes "$DIR/writes") 2>"$DIR/errors" &
maker=$!
cut_past() { # cut_past INDEX: every running member has truncated its log beyond INDEX
    local m at
    for m in $(members); do
        member_pid "$m" >/dev/null || continue
        at=$(member_field "$m" snapshot 2>/dev/null)
        [ "${at:-0}" -gt $(($1 + 200)) ] || return 1
    done
}
t "the Raft logs are truncated while keys are created" wait_ok 60 "snapshots" cut_past 0

write_conf m4 4 "$slow"
t "a fourth member joins after the logs were truncated" begin_join m4
fetched() { [ "$(member_field "$1" fetches)" -ge "$2" ] && [ "$(member_field "$1" fetching)" = no ]; }
t "the new member fetches the state" wait_ok 60 "the state" fetched m4 1
t "the new member is authorized" wait_ok 40 "m4" member_is m4 authorized

away() { # away MEMBER: stops it, and waits until the other logs are truncated beyond its last entry
    local l last
    stop_member "$1" || return 1
    l=$(await_role leader) && last=$(member_field "$l" last) || return 1
    wait_ok 100 "the logs to be cut" cut_past "$last"
}
fetching() { [[ $(member_field "$1" fetching 2>/dev/null) =~ ^[1-9] ]]; }
near() { # near MEMBER: it has applied what the leader had just committed
    local l want
    l=$(leader) && want=$(member_field "$l" committed) && [ "$(member_field "$1" visible)" -ge "$want" ]
}
t "m3 stays down until the logs are truncated past its last entry" away m3
start_member m3
t "m3 starts fetching the state" wait_ok 40 "the fetch" fetching m3
kill_daemon() { local pid; pid=$(daemon_pid "$1") && kill -KILL "$pid"; }
t "m3's daemon is killed during the transfer" kill_daemon m3
t "m3 restarts and catches up" wait_ok 90 "m3" near m3

t "m3 falls behind the truncated logs again" away m3
start_member m3
t "m3 starts fetching the state again" wait_ok 40 "the fetch" fetching m3
kill_source() { local l; l=$(await_role leader) && kill_daemon "$l"; }
t "the source's daemon is killed during the transfer" kill_source
t "m3 catches up after losing its source" wait_ok 90 "m3" near m3

touch "$DIR/enough"
wait "$maker"
maker_code=$?
no_error() { [ "$maker_code" -eq 0 ] && [ ! -s "$DIR/errors" ] || { cat "$DIR/errors"; return 1; }; }
t "no creation saw an error" no_error
read -r writes gap _ <"$DIR/writes"
echo "   $writes keys made, longest gap $gap ms (the leader was killed once)"
enough() { [ "$writes" -gt 500 ] && [ "$gap" -lt 10000 ]; }
t "key creation never paused for 10 s" enough
t "digests of all four agree" digests_agree
holds() { [ "$(member_field m4 digest)" = "$(member_field m1 digest)" ]; }
t "m4 has the same digest as m1" wait_ok 20 "an equal digest" holds # periodic tasks may still write
bounded() { # a generous bound on snapshot_threshold, snapshot_trailing and entries kept for transfers
    local m
    for m in $(members); do [ "$(member_field "$m" log_entries)" -lt 100000 ] || return 1; done
}
t "the Raft logs stay bounded" bounded
e2e_finish
