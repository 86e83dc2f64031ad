#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Backups in daily use: warnings until there is one, a schedule that fails, retention, job ids, who may
# record a drill, backups by name and from standard input, and the doctor after a full restore.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
MEMBERS=1 t "a member is up" up
folder=$DIR/m1/backup po=(--po-pin-file "$(pin po)") share=(--share "$DIR/shares/share-1.txt")
so=(--so-pin-file "$(pin so-m1)")
restart() {
    stop_member m1 && start_member m1 && wait_ok 40 "its admin socket" admin m1 status &&
        admin m1 cluster authorize --co-pin-file "$(pin co)"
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
no_schedule() { cat "$DIR/plain.conf" >"$DIR/m1/ringkeepd.conf"; }

# -- warnings -----------------------------------------------------------------------------------
schedule
t "it has a schedule but no recovery key" restart
t "status says why the schedule fails" wait_ok 20 "the failure" status_has '^backup_schedule +FAILING: .*no recovery key'
t "status --check fails" refused_text 8 'backup schedule' admin m1 status --check
t "a metric says so" has_metric 'schedule_failing 1'
t "and the age of the backup is infinite" has_metric 'age_seconds +Inf'
no_schedule
t "the schedule is turned off" restart
cp -a "$DIR/client" "$DIR/unaware"
t "a recovery key is made" admin m1 backup key 1 alice --out "$DIR/shares" "${po[@]}"
t "status still warns" status_has 'recovery key but no backup'
t "and claims no backup of the SMK" status_has '^smk_backup +none: '
t "a metric says that the backup is missing" has_metric 'missing 1'
t "a backup goes to a file" admin m1 backup create --out "$DIR/one.rkbackup"
t "the warning ends" status_lacks m1 'no backup'
recorded() { [ "$(admin m1 --json status | json 'd["applied"]')" -gt "$(admin m1 --json backup verify "$DIR/one.rkbackup" | json 'd["index"]')" ]; }
t "the cluster records it" wait_ok 40 "the log entry" recorded
t "so after a restart" restart
t "it is still known, with an empty directory" has_metric 'missing 0'

# -- retention ----------------------------------------------------------------------------------
schedule
t "the schedule is turned on" restart
t "and makes a backup" wait_ok 20 "a scheduled backup" count_is scheduled 1
first=$(names scheduled)
t "it is reported as working" status_has '^backup_schedule +on$'
t "also by the metric" has_metric 'schedule_failing 0'
manual() { admin m1 backup create && admin m1 backup create && admin m1 backup create && admin m1 backup create --out "$DIR/two.rkbackup"; }
t "four manual backups are made" manual
t "the scheduled one is still there" is "$(names scheduled)" "$first"
t "and so are those in the directory" count_is kept 3

# A scheduled backup of two days ago, or of next month: the head is edited and signed by another key.
dated() { # dated SECONDS_FROM_NOW
    python3 - "$folder/$first" "$1" <<'END'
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
three_old() { dated -172800 && dated -259200 && dated 2592000 && mv "$folder/$first" "$DIR" && count_is scheduled 3 && restart; }
t "three scheduled backups are old or dated in the future" three_old
t "the next one is made, and two stay" wait_ok 20 "retention" count_is scheduled 2
first=$(admin m1 --json backup list | json "max((r['index'], -r['time'], r['backup']) for r in d['rows'] if r['kind'] == 'scheduled')[2]")
t "the new one is among them" test "$first" '<' "$(date -u -d tomorrow +%Y%m%d)"
t "retention left the manual ones" count_is kept 3

# -- job ids ------------------------------------------------------------------------------------
operator() { admin m1 account create otto operator "${po[@]}" && admin m1 --json account add-token otto "${po[@]}" | json 'd["token"]' >"$DIR/token"; }
t "there is an operator" operator
job_done() { rest "backup/progress?job_id=$1" | grep '"state": "done"'; }
job_file() { rest "backup/progress?job_id=$1" | json 'd["backup"]'; }
two_jobs() {
    local a b
    a=$(rest backup/create '{}' | json 'd["job_id"]') && wait_ok 20 "job $a" job_done "$a" &&
        b=$(rest backup/create '{}' | json 'd["job_id"]') && wait_ok 20 "job $b" job_done "$b" &&
        [ "$(job_file "$a")" != "$(job_file "$b")" ] && [ -f "$folder/$(job_file "$a")" ]
}
t "a job's result outlives the next job" two_jobs
unknown_job() { rest 'backup/progress?job_id=0123' | grep 'knows no job with this id'; }
t "an unknown id is refused" unknown_job
at_once() { # each waits for its turn, and ends with a file of its own
    local n pids=()
    create() { until admin m1 backup create --out "$DIR/at-once-$1" 2>"$DIR/err-$1"; do grep -q 'in progress' "$DIR/err-$1" || return; done; }
    for n in 1 2 3 4; do create $n & pids+=($!); done
    for n in "${pids[@]}"; do wait "$n" || { cat "$DIR"/err-*; return 1; }; done
    is "$(sha256sum "$DIR"/at-once-? | cut -c1-64 | sort -u | wc -l)" 4
}
t "four commands at once get four backups" at_once

# -- drills -------------------------------------------------------------------------------------
forged() { rest backup/drilled '{"well": "yes", "opened": 9, "objects": 9}' | grep 'only root on this member can record a drill'; }
t "an operator cannot report a drill" forged
t "so there was none" status_has '^last_drill +none'

# -- names and standard input -------------------------------------------------------------------
t "verify takes a listed name" admin m1 backup verify "$first"
t "a name that is nowhere" refused_text 2 'the member has no backup of this name' admin m1 backup verify nothing.rkbackup
t "or at no member" refused_text 2 'no member is reachable to look for' "$BUILD/ringkeep" --socket "$DIR/nowhere" backup verify nothing.rkbackup
piped() { admin m1 backup create --out - | admin m1 backup verify - "$@"; }
t "verify reads a pipe, also to open the backup" piped "${share[@]}" "${so[@]}"
t "a pipe with a name" admin m1 backup verify <(cat "$DIR/two.rkbackup")
cut_off() { head -c -200 "$DIR/two.rkbackup" | admin m1 backup verify -; }
t "a stream that is cut off" refused_text 1 'standard input: .*truncated' cut_off
t "an endless stream of something else" refused_text 1 'not a Ringkeep backup' admin m1 backup verify /dev/zero
from_file() { admin m1 backup "$@" <"$DIR/two.rkbackup"; }
t "standard input serves once" refused_text 2 'is a terminal or carries a share' from_file verify - --share -
TMPDIR=$DIR/nowhere t "the copy needs a directory" refused_text 70 'cannot make a temporary copy of standard input' from_file verify -

# -- the doctor after a full restore ------------------------------------------------------------
pinned() { client key list demo --pin-file "$(pin demo)" && has_pinned_recovery_key; }
t "one copy of the client learns the recovery key" wait_ok 20 "the client to pin it" pinned
t "the member is lost" stop_member m1
rm -rf "$DIR"/m1/{store,raft,core,tls,log,ctl,run.pid} "${folder:?}"/* "$DIR/secrets/cores"
start_member m1
t "it starts empty" wait_ok 20 "the admin socket of m1" admin m1 status
t "its core is new" admin m1 init m1 "${so[@]}"
t "restore reads standard input" from_file restore - "${share[@]}" "${so[@]}"
t "the doctor passes the client that can log in" wait_ok 30 "the doctor" client client doctor
t "which does" client key list demo --pin-file "$(pin demo)"
unaware() { "$BUILD/ringkeep" --config "$DIR/unaware/ringkeep.conf" "$@"; }
t "the other copy learns the recovery key from the membership history" unaware client doctor
flip_byte "$DIR/unaware/login.state" 80 # the key of the only member that it knows
t "a copy that knows no member cannot log in" refused_text 4 'register this client again' unaware key list demo --pin-file "$(pin demo)"
t "the doctor fails it" refused_text 4 'FAIL +login +applications cannot log in' unaware client doctor
t "and names the remedy" refused_text 4 'client revoke NAME; ringkeep client register NAME' unaware client doctor
remedy() {
    rm -r "$DIR/unaware" && admin m1 client revoke demo-client "${po[@]}" &&
        admin m1 client register demo-client --out "$DIR/unaware" "${po[@]}" && admin m1 keyring assign demo demo-client "${po[@]}" &&
        unaware client doctor && unaware key list demo --pin-file "$(pin demo)"
}
t "which works" remedy

# -- another cluster with the same directory ----------------------------------------------------
t "the restored cluster makes its own scheduled backup" wait_ok 20 "a scheduled backup" count_is scheduled 1
theirs=$(names scheduled)
# A drill starts the programs beside the command, and its core must be of this cluster's kind.
mkdir "$DIR/bin" && cp "$BUILD/ringkeep" "$BUILD/ringkeep-run" "$DIR/bin" && ln -s "$BIN"/ringkeep[d-]* "$DIR/bin" 2>/dev/null
drill() { BUILD=$DIR/bin admin m1 backup drill "$theirs" "${share[@]}"; }
t "a drill takes a listed name" drill
t "and root's report counts" status_has '^last_drill .*: well'
another_cluster() {
    stop_member m1 && rm -rf "$DIR"/m1/{store,raft,core,tls,log,ctl,run.pid} "$DIR"/{secrets,client} && MEMBERS=1 up &&
        admin m1 backup key 1 bob --out "$DIR/other-shares" "${po[@]}"
}
t "another cluster starts on the directory" another_cluster
t "it makes its own backup" wait_ok 20 "a scheduled backup" count_is scheduled 1
t "and lists the other's as such" is "$(names 'other cluster')" "$theirs"
delete_theirs() {
    admin m1 account create ada admin "${po[@]}" && admin m1 --json account add-token ada "${po[@]}" | json 'd["token"]' >"$DIR/token" &&
        rest backup/delete "{\"backup\": \"$theirs\"}" | grep 'belongs to another cluster' && [ -f "$folder/$theirs" ]
}
t "which its accounts cannot delete" delete_theirs
replaced() {
    rest backup/put "{\"offset\": 0, \"data\": \"$(hex <"$folder/$theirs")\"}" | grep '"ok": true' &&
        rest backup/open '{"kind": "look", "backup_id": "00"}' | grep 'another command replaced the uploaded backup'
}
t "an upload that is not the expected one is not opened" replaced
t "a drill of the other's backup" refused_text 0 'the member has not recorded this drill' drill
t "neither drill counts here" status_has '^last_drill +none'
e2e_finish
