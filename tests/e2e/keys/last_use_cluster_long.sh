#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Last uses in a cluster of three, whose members stop, are cut off, crash and are removed under a running application.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/current.sh
. "$here/tests/lib/current.sh"
# shellcheck source=tests/lib/last_use.sh
. "$here/tests/lib/last_use.sh"
cd "$DIR" || exit 1
stay_within_hour 180
t "three members are up" up
clients_at m3
worker app "$(at m3)"
for name in first alone cut lost idle; do t "the key $name is created" ask app make "$name"; done
start_all() {
    local m
    for m; do start_member "$m" || return; done
    wait_ok 60 "all members" all_connected
}

t "the application signs" says app True signs first
t "its member stops" stop_member m3
t "the others know the use" used_by first at-m3
t "the listing warns of the absent member" refused_text 0 'key uses may be missing, because 1 ' keys list --keys
t "key destroy warns of the absent member" refused_text 0 'recent uses of this key are unknown, because 1 ' keys destroy idle --dry-run
t "no key passes for never used" use_is idle unknown
t "no key passes for unused" left_out member_silent 4 0s
t "the listing counts those keys" refused_text 8 'for 4 of the keys, the records do not cover' keys list --unused 0s
t "it shows them on request" unused_are "alone cut idle lost" 0s --with-unknown
t "the member returns" start_all m3

t "the majority stops" eval 'stop_member m1 && stop_member m2'
t "a key signs without a majority" says app True signs alone
t "the last member stops" stop_member m3
t "it has saved the use" is "$(stat -c %s m3/tls/uses)" 104
t "m1 starts" eval 'start_member m1 && start_member m2 && wait_ok 60 m1 member_is m1 sealed'
t "m1 is unsealed" admin m1 cluster unseal --co-pin-file "$(pin co)"
t "the cluster is complete" start_all m3
t "the unreported use has survived" used_by alone at-m3
t "nothing was lost" use_is idle never

worker second "$(at m3)"
t "a second application finds its keys" eval 'says second True find cut && says second True find lost'
t "m3 is cut off, and serves a use" eval 'cut_off m3 && says second True signs cut'
not_unused() { { keys list --unused 0s >unused || [ $? = 8 ]; } && ! grep "^$1 " unused && [ "$(use_field "$1" use_state)" != never ]; }
t "that key does not pass for unused" not_unused cut
t "m3 is reconnected" eval 'reconnect && wait_ok 60 "all members" all_connected'
t "the use is known" used_by cut at-m3

before=$(use_field idle uses_known_since)
t "the application signs again" says second True signs lost
t "m3 crashes at once" kill -KILL "$(daemon_pid m3)"
m3_is_down() { local m; for m in m1 m2; do is "$(admin $m --json status | json 'sum(r["alive"] == "yes" for r in d["rows"])')" 2 || return; done; }
t "m3 is removed" eval 'stop_member m3 && wait_ok 30 "its absence" m3_is_down && await_role leader && as_po member delete m3'
mv m3 removed
knows_less() { [ "$(use_field idle uses_known_since)" -gt "$before" ]; }
nap 2 # what is known begins in the next second
t "uses are known only since the removal" knows_less
t "the key does not pass for never used" test "$(use_field lost use_state)" != never
t "the earlier uses outlast the member" eval 'used_by first at-m3 && used_by alone at-m3'
t "the first application still signs" says app True signs first
t "all members have the same state" digests_agree
e2e_finish
