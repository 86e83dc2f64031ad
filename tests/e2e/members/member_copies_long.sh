#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A copied member is kept out and reported while its original runs, but members can swap addresses.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/paths.sh
. "$here/tests/lib/paths.sh"
all=(m1 m2 m3) metrics=127.0.0.1:$((BASE + 9410))
alerts() { curl -fs --noproxy '*' "http://$metrics/metrics" | grep -x 'ringkeep_member_duplicate{member="m3"} 1'; }
kept_out() { member_is m4 sealed && listed_at m1 m3 m3; }
restart() { stop_member "$1" && start_member "$1" && wait_ok 30 "$1 to be unsealed" member_is "$1" authorized; }
t "three members are up" up
printf '[monitoring]\nlisten = %s\n' "$metrics" >>"$DIR/m1/ringkeepd.conf" && kill -HUP "$(member_pid m1)"
t "m3 is copied" copy_member m3 m4
t "all are healthy" become_healthy "${all[@]}"
t "the original gets ahead of its copy" make_key newer

copy=127.0.0.1:$((BASE + 9440))
unready() { curl -s --noproxy '*' -w ' %{http_code}' "http://$1/ready" | tr -d '\n' | grep "$2.* 503$"; }
printf '[monitoring]\nlisten = %s\n' "$copy" >>"$DIR/m4/ringkeepd.conf"
start_member m4
t "every member names the duplicate" come_to_report "m3 has a duplicate at 127.0.0.1:$(peer_port m4)" "${all[@]}"
t "the copy names the original" come_to_report "m3 is a duplicate: the original runs at 127.0.0.1:$(peer_port m3)" m4
t "the copy says to stop it" refused_text 0 'stop the copy of m3' admin m4 status
t "it advises neither unsealing nor a recovery" prints_no 'cluster (unseal|recover)' admin m4 --json status
t "its /ready gives the cause" wait_ok 10 "/ready" unready "$copy" 'a copy of a running member'
t "the alert's metric names the member" wait_ok 10 "the metric" alerts
t "the original restarts" restart m3
t "the copy is neither unsealed nor listed" throughout 3 kept_out
t "the original serves and votes" come_to_report '3 of 3 members serve; writes survive 1 failure' "${all[@]}"
t "nobody suspects a rollback" no_match 'rollback detected' "$DIR"/m[123]/log/ringkeepd.log
t "the copy stops" stop_member m4
t "all are healthy without it" become_healthy "${all[@]}"

for m in m2 m3; do t "$m stops" stop_member $m; done
place m2 m3 && place m3 m2 && start_member m2 && start_member m3
t "m2 is listed at the address of m3" wait_ok 30 "the move" listed_at m1 m2 m3
t "m3 is listed at the address of m2" wait_ok 30 "the move" listed_at m1 m3 m2
t "all are healthy after the swap" become_healthy "${all[@]}"
t "m1 stops" stop_member m1
t "the swapped members serve a client" make_key swapped

start_member m1
t "m1 returns" become_healthy "${all[@]}"
t "m1 is removed" admin m2 member remove m1 --po-pin-file "$(pin po)"
t "its /ready does not advise unsealing" wait_ok 20 "/ready" unready "$metrics" "does not have the cluster's keys"
e2e_finish
