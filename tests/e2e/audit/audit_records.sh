#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Checks that every changing command is audited over the socket, SSH and REST, even when the log is full. Also tests
# cluster-wide audit classes, and export files that are moved or deleted.
# shellcheck source=tests/lib/ssh_users.sh
. "$(dirname "$0")/../../lib/ssh_users.sh"
ssh_users_alone "$0" "$@"
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
trap ssh_users_end EXIT
no_ssh=$(ssh_users_missing)
[ -n "$no_ssh" ] || t "the test gets a private Unix user database" ssh_users_machine
export URL=https://127.0.0.1:$((8443 + BASE))
po=(--po-pin-file "$(pin po)") co=(--co-pin-file "$(pin co)") LOG=$DIR/m1/audit
auditor() { admin "$@" --auditor-pin-file "$(pin auditor)"; }
table() { python3 "$here/tests/e2e/audit/audit_records.py" "$@"; }
recorded() { wait_ok 20 "a record: $1" grep -rqE -- "$1" "$LOG"; }
records() { grep -rhE -- "$1" "$LOG" | wc -l; }
audit_field() { admin "$1" --json audit status | json "d.get('$2')"; }
start() { start_member m1 && wait_ok 40 "its admin socket" admin m1 status; }

MEMBERS=2 t "two members are up" up
(umask 077 && echo password-of-the-auditor >"$(pin auditor)" && echo not-the-password >"$DIR/wrong")
configure() {
    admin m1 policy set --policy 60=1 --so-pin-file "$(pin so-m1)" && recorded 'command: policy set.*policy=60:1' &&
        printf '[rest]\nlisten = 127.0.0.1:%s\n' "$((8443 + BASE))" >>"$DIR/m1/ringkeepd.conf"
}
t "m1 gets REST and a small log" configure
# Restarts m1 once its log is exported, because a new size takes effect only when the core starts with an empty log.
small() {
    wait_ok 20 "all is exported" eval '[ "$(audit_field m1 kept_bytes)" = 0 ]' && stop_member m1 && start &&
        wait_ok 20 "the status" admin m1 audit status && is "$(audit_field m1 room_bytes)" 1048576
}
t "the new log size takes effect after a restart" retry_ok 60 "a small log" small
t "m1 is authorized after the restart" admin m1 cluster unseal "${co[@]}"
t "the export continues in the same file after a restart" is "$(find "$LOG" -name '*.log' | wc -l) $(audit_field m1 interrupted)" "1 None"

# -- commands ----------------------------------------------------------------------------------------
t "cluster creation is recorded" recorded '"what":"command: cluster create","result":"OK".*"account":"root"'
new_key() { make_key k && wait_ok 20 "its record at either member" grep -rq "key pair made" "$DIR"/m?/audit; }
t "key generation is recorded by default" new_key
monitor() {
    admin m1 account create mona monitor "${po[@]}" &&
        (umask 077 && admin m1 --json account add-token mona "${po[@]}" | json 'd["token"]' >"$DIR/mona.token")
}
t "a monitor account is created" monitor
t "account creation is recorded with role, caller and arguments" recorded 'command: account create","result":"OK","role":"po","account":"root".*account=mona role=monitor'
t "a duplicate account is refused" refused 6 admin m1 account create mona monitor "${po[@]}"
t "the duplicate account is recorded with result EXISTS" recorded 'command: account create","result":"EXISTS".*account=mona'
t "account deletion refuses a wrong password" refused 4 admin m1 account delete mona --po-pin-file "$DIR/wrong"
t "a wrong password is recorded with its command" recorded 'command: account delete","result":"PIN_INCORRECT".*account=mona'
t "every changing command over the socket leaves one record" table socket root
t "every changing command over REST leaves one record" table rest mona
ssh_ready() {
    ssh_users_sshd $((BASE + 99)) mona && admin m1 account add-key mona "$(cat "$DIR/own/mona.pub")" "${po[@]}" &&
        wait_ok 20 "the daemon to write her down" ssh_users_noted mona && ssh_users_users
}
if [ -z "$no_ssh" ]; then
    t "sshd lets the monitor in" ssh_ready
    t "every changing command over SSH leaves one record" table ssh mona
    t "a monitor's keyring deletion is refused before any password prompt" refused_text 1 "your role is monitor" ssh_users_desk mona keyring delete demo destroy
    t "the record of a refused deletion names the keyring" recorded 'command: keyring delete","result":"ROLE","account":"mona".*"keyring":"[0-9a-f]{32}".*keyring=demo'
else
    skip "every command over SSH" "$no_ssh"
fi
t "a dry run of keyring delete succeeds" admin m1 keyring delete demo delete --dry-run
t "a dry run is recorded as a dry run" recorded '"what":"dry run: keyring delete","result":"OK".*keyring=demo'
t "a dry run is not recorded as a change" is "$(records 'command: keyring delete","result":"OK"')" 0
t "the log contains no API token or invite" no_match -rhF -e "$(cat "$DIR/mona.token")" -e rk1- "$LOG"
backup() { mkdir "$DIR/shares" && admin m1 backup key 1 alice --out "$DIR/shares" "${po[@]}" && admin m1 backup create; }
t "a backup is created" backup
t "a backup job's outcome is recorded" recorded 'command: backup create","result":"OK","account":"root".*job=ended'

# -- classes -----------------------------------------------------------------------------------------
classes_are() { is "$(audit_field "$1" classes)" "$2"; }
warns() { admin "$1" status --verbose | grep -F "audit classes of $2 differ"; }
agree() { status_lacks m1 'audit classes of m2 differ' && status_lacks m2 'audit classes of m1 differ'; }
few=access,manage,logmanage,failure,success
t "both members have the same auditor" eval 'auditor m1 auditor init && auditor m2 auditor init'
t "one command sets the cluster's audit classes" auditor m1 audit classes "$few"
t "the new audit classes apply to the other member" classes_are m2 "$few"
t "a note is refused when its audit class is off" refused_text 1 "the note was not recorded: it requires the audit classes" admin m2 audit note lost
t "audit classes refuses an extra argument" refused_text 2 "only 'local' may follow them" auditor m1 audit classes access manage
t "audit classes can be set for one member only" auditor m2 audit classes "$few,external" local
t "status warns when members' audit classes differ" wait_ok 20 "the warning" warns m1 m2
t "the audit classes are set for all members again" auditor m2 audit classes "$few,external"
t "the warning ends when the audit classes agree" wait_ok 20 "no warning" agree
if [ -n "${FULL:-}" ]; then
    mkdir "$DIR/m3" # otherwise up keeps the size of the cluster
    MEMBERS=3 t "a third member joins" eval 'up && member_is m3 authorized'
    t "a new member adopts the cluster's audit classes" wait_ok 30 "its classes" classes_are m3 access,manage,external,logmanage,failure,success
fi

# -- a full log --------------------------------------------------------------------------------------
t "the Auditor holds the log" auditor m1 audit classes "$few,external,hold" local
t "the held audit log fills up" table fill
t "another member reports m1's full audit log" wait_ok 20 "the problem" refused_text 8 "m1 refuses changes: its audit log is full" admin m2 status --check
t "no changing command succeeds while the log is full" table full
t "an authorized keyring deletion is refused while the log is full" refused_text 3 "did not run.*audit log is full" admin m1 keyring delete demo delete "${co[@]}"
t "account creation is refused while the log is full" refused_text 3 "audit log is full" admin m1 account create eve admin "${po[@]}"
t "a command refused for a full log is still recorded" recorded 'command: account create","result":"AUDIT_FULL".*account=eve'
frees() { auditor m1 audit rotate && admin m1 keyring delete demo delete "${co[@]}"; }
t "the keyring can be deleted once the Auditor frees the log" frees
t "the keyring deletion is recorded" recorded 'command: keyring delete","result":"OK","role":"co".*"keyring":"[0-9a-f]{32}".*keyring=demo word=delete'
t "the Auditor releases the hold" auditor m1 audit classes "$few,external" local

# -- files -------------------------------------------------------------------------------------------
noted() { admin m1 audit note "$1" && recorded "$1"; }
settled() { noted "$1" && wait_ok 20 "all is released" eval '[ "$(audit_field m1 kept_bytes)" = 0 ]'; }
all_verify() { admin m1 --json audit heads >"$DIR/heads" && cat "$DIR"/archive/* "$LOG"/*.log >"$DIR/all" && admin m1 audit verify --in "$DIR/all" --heads "$DIR/heads"; }
mkdir "$DIR/archive"
archive() { # archive NUMBER COMMAND..: copies the files, then runs the command on them
    settled "before-$1" && cat "$LOG"/*.log >"$DIR/archive/$1" && "${@:2}" "$LOG"/*.log && noted "after-$1"
}
t "the export continues after its files are truncated" archive 1 truncate -s 0
t "the export continues after its files are deleted" archive 2 rm
t "the export continues after its files are moved" archive 3 mv -t "$(mktemp -d "$DIR/moved.XXX")"
t "audit status reports the interrupted export" eval 'audit_field m1 interrupted | grep "was moved, deleted or changed"'
t "the log records that an export file was moved" recorded 'export file was moved'
t "the archived and current files form a complete log" wait_ok 20 "a whole log" all_verify

unchanged() { (cd "$LOG" && sha256sum -c "$DIR/sums"); }
restart_with() { # restart_with COMMAND..: runs it while the member is down
    stop_member m1 && (cd "$LOG" && sha256sum ./*.log) >"$DIR/sums" && "$@" && start
}
put_back() { rm -r "$DIR/m1/core" && mv "$DIR/core.old" "$DIR/m1/core"; }
exports() { [ "$(audit_field m1 kept_bytes)" = 0 ] && [ "$(audit_field m1 export)" = "goes on" ]; }
t "the core's directory is saved" restart_with cp -a "$DIR/m1/core" "$DIR/core.old"
t "a note is recorded after the core's directory was copied" settled after-the-copy
t "m1 restarts with the older core directory" restart_with put_back
t "the export continues after the core is rolled back" noted after-putting-back
t "a core rollback changes no existing export file" unchanged
t "m1 restarts without its core directory" restart_with rm -r "$DIR/m1/core"
t "the new core's log is exported" wait_ok 20 "the export" exports
t "a new core changes no existing export file" unchanged
