#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Upgrades two members that have their own backup schedules. The pair keeps its one voter, and the cluster's schedule
# covers both members'.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
has() { admin "$1" status --verbose | grep -E -- "$2"; }
shows() { wait_ok 30 "$2" has "$@"; }
upgrade() { stop_member "$1" && start_member "$1" && wait_ok 60 "$1" member_is "$1" authorized; }
BIN=$BUILD/tests/older MEMBERS=2 t "two members of the earlier version are up" up
t "they have that version" shows m2 '^cluster_last_backup'
t "a recovery key is made" admin m1 backup key 1 alice --out "$DIR/shares" --po-pin-file "$(pin po)"
t "m1 backs up often" admin m1 backup schedule 6 4
printf '[backup]\nevery_hours = 168\nkeep = 8\n' >>"$DIR/m2/ringkeepd.conf"
t "m2 is upgraded" upgrade m2
t "it keeps its own schedule meanwhile" has m2 '^backup_every_hours +168$'
t "m1 is upgraded" upgrade m1
for m in m1 m2; do
    t "$m keeps eight weeks of backups" shows $m '^backup_keep +224$'
    t "it takes one every six hours" has $m '^backup_every_hours +6$'
done
t "one member still votes" voters m1 1
t "the schedule is turned off" admin m2 backup schedule 0
t "m1 restarts" upgrade m1
t "the cluster writes" retry_ok 30 "a key" make_key later
t "its former schedule stays off" status_lacks m1 '^backup_schedule'
e2e_finish
