#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests backups in daily use: missing-backup warnings, a failing schedule, retention, job ids, who may record a drill,
# backups by name and from standard input, and `client doctor` after a full restore.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
MEMBERS=1 t "a member is up" up
backups=$DIR/m1/backup po=(--po-pin-file "$(pin po)") share=(--share "$DIR/shares/share-1.txt")
so=(--so-pin-file "$(pin so-m1)")
restart() {
    stop_member m1 && start_member m1 && wait_ok 40 "its admin socket" admin m1 status &&
        admin m1 cluster unseal --co-pin-file "$(pin co)"
}
status_has() { admin m1 status --verbose | grep -E -- "$1"; }
metric() { curl -s --noproxy '*' "http://127.0.0.1:$((9410 + BASE))/metrics" | grep -Fx "ringkeep_backup_$1"; }
has_metric() { wait_ok 20 "$1" metric "$1"; }
rest() { # rest PATH [BODY], as an operator
    curl -s --noproxy '*' --cacert "$DIR/client/ca.crt" -H "Authorization: Bearer $(cat "$DIR/token")" \
        ${2:+-H 'Content-Type: application/json' -d "$2"} "https://127.0.0.1:$((8443 + BASE))/api/v1/$1"
}
names() { admin m1 --json backup list | json "' '.join(r['backup'] for r in d['rows'] if r['kind'] == '$1')"; }
count_is() { is "$(names "$1" | wc -w)" "$2"; }
printf '[monitoring]\nlisten = 127.0.0.1:%s\n[rest]\nlisten = 127.0.0.1:%s\n' $((9410 + BASE)) $((8443 + BASE)) >>"$DIR/m1/ringkeepd.conf"
cp "$DIR/m1/ringkeepd.conf" "$DIR/plain.conf"
schedule() { { cat "$DIR/plain.conf" && printf '[backup]\nevery_hours = 24\nkeep = 2\n'; } >"$DIR/m1/ringkeepd.conf"; }
no_schedule() { { cat "$DIR/plain.conf" && printf '[backup]\nevery_hours = 0\n'; } >"$DIR/m1/ringkeepd.conf"; }

# -- warnings -----------------------------------------------------------------------------------
schedule
t "the member restarts with a backup schedule but no recovery key" restart
t "status says why the schedule fails" wait_ok 20 "the failure" status_has '^backup_schedule +FAILING: .*no recovery key'
t "status --check fails while the backup schedule fails" refused_text 8 'backup schedule' admin m1 status --check
t "a metric reports the failing schedule" has_metric 'schedule_failing 1'
t "the backup age metric is infinite without a backup" has_metric 'age_seconds +Inf'
no_schedule
t "the schedule is turned off" restart
t "the cluster follows the edit" wait_ok 20 "no schedule" status_lacks m1 '^backup_schedule'
cp -a "$DIR/client" "$DIR/unaware"
t "a recovery key is made" admin m1 backup key 1 alice --out "$DIR/shares" "${po[@]}"
t "status warns of a recovery key without a backup" status_has 'recovery key but no backup'
t "a recovery key alone does not count as an SMK backup" status_has '^smk_backup +none: '
t "a metric says that the backup is missing" has_metric 'missing 1'
t "a backup stays on the member" admin m1 backup create
t "that ends the warning" status_lacks m1 'no backup'
t "the backup disappears" eval 'rm "$backups"/*.rkbackup && restart'
t "status warns again" wait_ok 20 "the warning" status_has 'recovery key but no backup'
t "the metric reports the lost backup" has_metric 'missing 1'
t "a backup goes to a file" admin m1 backup create --out "$DIR/one.rkbackup"
t "the missing-backup warning ends after a backup" status_lacks m1 'no backup'
recorded() { [ "$(admin m1 --json status | json 'd["applied"]')" -gt "$(admin m1 --json backup verify "$DIR/one.rkbackup" | json 'd["index"]')" ]; }
t "the backup is recorded in the Raft log" wait_ok 40 "the log entry" recorded
t "the member restarts after the backup" restart
t "the backup is remembered although the backup directory is empty" has_metric 'missing 0'

# -- retention ----------------------------------------------------------------------------------
schedule
t "the schedule is turned on" restart
t "the schedule creates a backup" wait_ok 20 "a scheduled backup" count_is scheduled 1
first=$(names scheduled)
t "status reports the schedule as on" status_has '^backup_schedule +on$'
t "the metric reports that the schedule works" has_metric 'schedule_failing 0'
manual() { admin m1 backup create && admin m1 backup create && admin m1 backup create && admin m1 backup create --out "$DIR/two.rkbackup"; }
t "four manual backups are made" manual
t "manual backups do not displace the scheduled one" is "$(names scheduled)" "$first"
t "all three manual backups in the directory are kept" count_is kept 3

# Copies the first scheduled backup with another timestamp, and signs the edited header with a new key.
dated() { # dated SECONDS_FROM_NOW
    python3 - "$backups/$first" "$1" <<'END'
import os, struct, sys, time
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat
path, at, key = sys.argv[1], int(time.time()) + int(sys.argv[2]), Ed25519PrivateKey.generate()
data, st = bytearray(open(path, "rb").read()), os.stat(path)
data[72:104], data[144:152] = key.public_key().public_bytes(Encoding.Raw, PublicFormat.Raw), struct.pack("<Q", at)
data[-64:] = key.sign(b"ringkeep/1/backup" + bytes(data[8:24] + data[40:56] + data[-152:-64]))
new = os.path.join(os.path.dirname(path), time.strftime("%Y%m%d-%H%M%S", time.gmtime(at)) + os.path.basename(path)[15:])
open(new, "wb").write(data)
os.chown(new, st.st_uid, st.st_gid)
END
}
three_old() { dated -172800 && dated -259200 && dated 2592000 && mv "$backups/$first" "$DIR" && count_is scheduled 3 && restart; }
t "three scheduled backups are old or dated in the future" three_old
t "retention keeps two scheduled backups" wait_ok 20 "retention" count_is scheduled 2
first=$(admin m1 --json backup list | json "max((r['index'], -r['time'], r['backup']) for r in d['rows'] if r['kind'] == 'scheduled')[2]")
t "retention keeps the new backup despite a future-dated one" test "$first" '<' "$(date -u -d tomorrow +%Y%m%d)"
t "retention deletes no manual backup" count_is kept 3

# -- job ids ------------------------------------------------------------------------------------
operator() { admin m1 account create otto operator "${po[@]}" && admin m1 --json account add-token otto "${po[@]}" | json 'd["token"]' >"$DIR/token"; }
t "an operator account with an API token is created" operator
job_done() { rest "backup/progress?job_id=$1" | grep '"state": "done"'; }
job_file() { rest "backup/progress?job_id=$1" | json 'd["backup"]'; }
two_jobs() {
    local a b
    a=$(rest backup/create '{}' | json 'd["job_id"]') && wait_ok 20 "job $a" job_done "$a" &&
        b=$(rest backup/create '{}' | json 'd["job_id"]') && wait_ok 20 "job $b" job_done "$b" &&
        [ "$(job_file "$a")" != "$(job_file "$b")" ] && [ -f "$backups/$(job_file "$a")" ]
}
t "a job's result outlives the next job" two_jobs
unknown_job() { rest 'backup/progress?job_id=0123' | grep 'knows no job with this id'; }
t "an unknown job id is refused" unknown_job
at_once() { # each command retries while another backup is in progress
    local n pids=()
    # no retry: the refusal while another backup runs is the tested behavior, and any other failure ends the loop
    create() { until admin m1 backup create --out "$DIR/at-once-$1" 2>"$DIR/err-$1"; do grep -q 'in progress' "$DIR/err-$1" || return; done; }
    for n in 1 2 3 4; do create $n & pids+=($!); done
    for n in "${pids[@]}"; do wait "$n" || { cat "$DIR"/err-*; return 1; }; done
    is "$(sha256sum "$DIR"/at-once-? | cut -c1-64 | sort -u | wc -l)" 4
}
t "four commands at once get four backups" at_once

# -- drills -------------------------------------------------------------------------------------
forged() { rest backup/drilled '{"well": "yes", "opened": 9, "objects": 9}' | grep 'only root on this member can record a drill'; }
t "an operator cannot report a drill" forged
t "a refused drill report is not recorded" status_has '^last_drill +none'

# -- names and standard input -------------------------------------------------------------------
t "verify accepts a name from backup list" admin m1 backup verify "$first"
t "verify reports an unknown backup name" refused_text 2 'the member has no backup of this name' admin m1 backup verify nothing.rkbackup
t "verify by name reports that no member is reachable" refused_text 2 'no member is reachable to look for' "$BUILD/ringkeep" --socket "$DIR/nowhere" backup verify nothing.rkbackup
piped() { admin m1 backup create --out - | admin m1 backup verify - "$@"; }
t "verify reads and decrypts a backup from standard input" piped "${share[@]}" "${so[@]}"
t "verify reads a pipe given by path" admin m1 backup verify <(cat "$DIR/two.rkbackup")
cut_off() { head -c -200 "$DIR/two.rkbackup" | admin m1 backup verify -; }
t "verify detects a truncated stream" refused_text 1 'standard input: .*truncated' cut_off
t "verify refuses an endless stream that is not a backup" refused_text 1 'not a Ringkeep backup' admin m1 backup verify /dev/zero
from_file() { admin m1 backup "$@" <"$DIR/two.rkbackup"; }
t "standard input cannot carry both the backup and a share" refused_text 2 'is a terminal or carries a share' from_file verify - --share -
TMPDIR=$DIR/nowhere t "verify from standard input reports an unusable TMPDIR" refused_text 70 'cannot make a temporary copy of standard input' from_file verify -

# -- the doctor after a full restore ------------------------------------------------------------
t "one copy of the client learns the recovery key" repeat_until 20 "the client to pin it" has_pinned_recovery_key client key list demo --pin-file "$(pin demo)"
t "the member is stopped to be wiped" stop_member m1
rm -rf "$DIR"/m1/{store,raft,core,tls,log,ctl,run.pid} "${backups:?}"/* "$DIR/secrets/cores"
start_member m1
t "the wiped member starts" wait_ok 20 "the admin socket of m1" admin m1 status
t "the wiped member's core is initialized" admin m1 init m1 "${so[@]}"
t "restore reads standard input" from_file restore - "${share[@]}" "${so[@]}"
t "client doctor passes after the restore" retry_ok 30 "the doctor" client client doctor
t "the client logs in after the restore" client key list demo --pin-file "$(pin demo)"
unaware() { "$BUILD/ringkeep" --config "$DIR/unaware/ringkeep.conf" "$@"; }
t "a client that never pinned the recovery key learns it from the membership history" unaware client doctor
flip_byte "$DIR/unaware/login.state" 80 # corrupts the only pinned member key
t "a client with a corrupted member pin cannot log in" refused_text 4 'register this client again' unaware key list demo --pin-file "$(pin demo)"
t "client doctor reports the failing login" refused_text 4 'FAIL +login +applications cannot log in' unaware client doctor
t "client doctor advises registering the client again" refused_text 4 'client revoke NAME; ringkeep client register NAME' unaware client doctor
remedy() {
    rm -r "$DIR/unaware" && admin m1 client revoke demo-client "${po[@]}" &&
        admin m1 client register demo-client --out "$DIR/unaware" "${po[@]}" && admin m1 keyring assign demo demo-client "${po[@]}" &&
        unaware client doctor && unaware key list demo --pin-file "$(pin demo)"
}
t "registering the client again fixes its login" remedy

# -- another cluster with the same directory ----------------------------------------------------
t "the restored cluster makes its own scheduled backup" wait_ok 20 "a scheduled backup" count_is scheduled 1
theirs=$(names scheduled)
drill_programs
drill() { BUILD=$DIR/bin admin m1 backup drill "$theirs" "${share[@]}"; }
t "a drill accepts a name from backup list" drill
t "a drill run by root is recorded" status_has '^last_drill .*: well'
another_cluster() {
    stop_member m1 && rm -rf "$DIR"/m1/{store,raft,core,tls,log,ctl,run.pid} "$DIR"/{secrets,client} && MEMBERS=1 up &&
        admin m1 backup key 1 bob --out "$DIR/other-shares" "${po[@]}"
}
t "another cluster starts with the same backup directory" another_cluster
t "the new cluster creates its own scheduled backup" wait_ok 20 "a scheduled backup" count_is scheduled 1
t "backup list marks the previous cluster's backup" is "$(names 'other cluster')" "$theirs"
delete_theirs() {
    admin m1 account create ada admin "${po[@]}" && admin m1 --json account add-token ada "${po[@]}" | json 'd["token"]' >"$DIR/token" &&
        wait_ok 20 "the new cluster's certificate" rest status && rest backup/delete "{\"backup\": \"$theirs\"}" | grep 'belongs to another cluster' && [ -f "$backups/$theirs" ]
}
t "an account cannot delete another cluster's backup" delete_theirs
replaced() {
    rest backup/put "{\"offset\": 0, \"data\": \"$(hex <"$backups/$theirs")\"}" | grep '"ok": true' &&
        rest backup/open '{"kind": "look", "backup_id": "00"}' | grep 'another command replaced the uploaded backup'
}
t "backup open refuses an upload with an unexpected id" replaced
t "a drill of another cluster's backup is not recorded" refused_text 0 'the member has not recorded this drill' drill
t "the new cluster reports no drill" status_has '^last_drill +none'
e2e_finish
