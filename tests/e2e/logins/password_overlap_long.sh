#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Old passwords and exemptions survive a failover, a restart and an SMK rollover, and old passwords a restore.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/overlap.sh
. "$here/tests/lib/overlap.sh"
co=(--co-pin-file "$(pin co)")
t "three members are up" up
new_pin second.pin
neighbors=(n1 n2 n3 n4 n5 n6 n7 n8 n9)
t "clients are registered" register web "${neighbors[@]}"
t "a client prefers m3" client_at m3
t "a recovery key is created" admin m1 backup key 1 alice --out shares "${po[@]}"
t "delays begin with the first failure" krso --policy max_failed=1
both_work() { log_in web demo && log_in web second && is "$(warnings)" 1; }
stay old at-m3 demo
t "an overlap begins" step rotate demo second
stay new at-m3 second
t "m1 lists the old login at m3" wait_ok 20 "the report" old_use_is at-m3 'open login'
t "a backup is created" admin m1 backup create --out "$DIR/all.rkbackup"
t "all clients log in" each log_in second web "${neighbors[@]}"
t "the neighbors fail" each is_wrong po "${neighbors[@]}"
t "m3 stops" stop_member m3
for name in old new; do t "the $name login fails over" keeps_signing "$name"; done
t "both passwords work without m3" both_work
start_member m3
t "m3 returns" wait_ok 60 "m3 authorized" member_is m3 authorized
t "its client is still exempt" log_in at-m3 second
roll_over() (
    # shellcheck source=tests/lib/rollover.sh
    . "$here/tests/lib/rollover.sh"
    start && wait_ok 60 "the resealing" field_is phase "ready to end" && end
)
t "the SMK is replaced" roll_over
t "both passwords work under the new SMK" both_work
t "the neighbors are still delayed" is_delayed n1 second
for name in old new; do t "the $name login stays" keeps_signing "$name"; done
leave old
t "a closed login is no longer listed" wait_ok 20 "the report" old_use_is at-m3 ''
stay late at-m3 demo
FOR=web t "the old password ends" step end-old second
t "its login ends at another member" is_logged_out late
t "the new one's login stays" keeps_signing new
leave late
leave new

restore() { admin m1 backup restore "$DIR/all.rkbackup" --share shares/share-1.txt --so-pin-file "$(pin so-m1)" "$@"; }
t "the keyring is destroyed" erase_keyring demo
t "it is restored" restore --keyring demo "${co[@]}" --pin-file "$(pin second)"
t "the restored keyring has both passwords" both_work
t "another backup is created" admin m1 backup create --out "$DIR/next.rkbackup"
mv next.rkbackup all.rkbackup
for member in m3 m2 m1; do t "$member is stopped" stop_member "$member"; done
rm -rf "$DIR"/m1/{store,raft,core,tls,backup,log,ctl,run.pid} "$DIR/secrets/cores"
start_member m1
t "a new core is initialized" init_core m1
t "the cluster is restored" restore
t "its member is authorized" wait_ok 20 "m1 authorized" member_is m1 authorized
t "the restored cluster has both passwords" both_work
t "the old one ends there" step end-old second
t "it no longer works" is_wrong web demo
e2e_finish
