#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests repeated SMK rollovers: keyrings that stay unused through five of them, delegation tokens, the schedule,
# --for-cause, and restoring backups made before, during and after a rollover.
# shellcheck source=tests/lib/clock_shift.sh
. "$(dirname "$0")/../../lib/clock_shift.sh"
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/rollover.sh
. "$here/tests/lib/rollover.sh"
clock_shift_begin && shifts=yes
share=$DIR/shares/share-1.txt
second() { python3 "$here/tests/lib/rollover.py" "$@" "$share"; }
backup() { admin m1 backup create --out "$DIR/$1"; }
restore() { admin m1 backup restore "$DIR/$1" --share "$share" --so-pin-file "$(pin so-m1)" "${co[@]}" "${@:2}"; }
new_core() { rm -f "$DIR/secrets/cores" && wait_ok 20 "the member" admin m1 --json status && admin m1 init m1 --so-pin-file "$(pin so-m1)"; }
MEMBERS=1 t "a cluster of one is up" up
for k in unused deleted gone; do t "keyring $k has a key" add_keyring "$k"; done
t "keyring demo has a key" make_key key
t "keyring demo gets a second key" client key create demo --type ec:P-256 --label lost --id 0a "${krco[@]}"
t "scheduled backups are off" admin m1 backup schedule 0
t "a recovery key is created" admin m1 backup key 1 alice --out "$DIR/shares" "${po[@]}"
t "a backup is created before any rollover" backup before
t "an SMK backup is created before any rollover" admin m1 smk backup "$DIR/smk-before" "${po[@]}"
t "a keyring is soft-deleted" admin m1 keyring delete deleted delete "${co[@]}"
t "a keyring is destroyed" erase_keyring gone
t "a key is destroyed" client key destroy demo 0a "${krco[@]}"
for role in po co; do
    (umask 077 && admin m1 --json "$role" delegate root 2d "--$role-pin-file" "$(pin "$role")" | json 'd["power"]' >"$DIR/token.$role")
done
tokens=(--po-pin-file "$DIR/token.po" --co-pin-file "$DIR/token.co")

t "rollover 1 starts" start
t "a backup is created while the SMK is distributed" backup distributing
has_switched() { prints_no distributing field phase; }
t "the cluster switches to the new SMK" wait_ok 20 "the switch" has_switched
t "a backup is created while records are resealed" retry_ok 20 "a backup" backup resealing
t "rollover 1 ends" finish
t "the demo key signs after rollover 1" sign demo key
t "delegation tokens cannot start a rollover for cause" refused_text 1 'password' rollover start --for-cause "${tokens[@]}"
t "delegation tokens cannot set a rollover schedule" refused_text 1 'password' rollover schedule 1d "${tokens[@]}"
t "delegation tokens issued before rollover 1 start rollover 2" rollover start "${tokens[@]}"
t "rollover 2 ends" finish
t "a backup is created after rollover 2" backup second
t "a rollover started without passwords keeps the CUK" is "$(second cuk "$DIR/resealing" "$DIR/second")" kept
for n in 3 4; do t "rollover $n completes" roll; done
version=$(member_field m1 login_key_version)
coproc app { foreign "$BUILD/tests/standalone/p11_stays" "$BUILD/libringkeep-pkcs11.so" demo "$(pin demo)"; }
exec {calls}>&"${app[1]}" {answers}<&"${app[0]}"
returns() { local said && echo "$1" >&"$calls" && read -r -t 60 said <&"$answers" && is "$said" "$2"; }
t "an application logs in" read -r -t 60 -u "$answers" _
t "the application signs" returns sign 0x0
t "rollover 5 is for cause" start --for-cause
# no retry: it waits for the refusal
t "starting a rollover for cause ends the application's login" wait_ok 10 "CKR_USER_NOT_LOGGED_IN" returns sign 0x101
t "rollover 5 ends" finish
t "the key handle is invalid after the login ended" returns sign 0x60
t "the application logs in again" returns login 0x0
input=${app[1]}
exec {calls}>&- {answers}<&- {input}>&-
t "the rollover for cause replaced the login key" test "$(member_field m1 login_key_version)" -gt "$version"
t "the rollover for cause invalidated the delegation tokens" refused_text 4 'delegation token' rollover start "${tokens[@]}"
t "rollover status advises undeleting or destroying the soft-deleted keyring" refused_text 0 'deleted .*undelete or destroy' rollover status
t "a keyring unused through five rollovers still signs" sign unused key
t "the soft-deleted keyring is undeleted" admin m1 keyring undelete deleted "${co[@]}"
t "the undeleted keyring signs" sign deleted key

t "a key is restored from a backup made under the first SMK" restore before --keyring demo --key lost "${krco[@]}"
t "the restored key signs" sign demo lost
t "a destroyed keyring is restored from the first backup" restore before --keyring gone
t "the restored keyring signs" sign gone key
t "a keyring copy is restored from a backup made during a rollover" restore resealing --keyring demo --label copy "${krco[@]}"
t "the restored copy is assigned to the client" admin m1 keyring assign copy demo-client "${po[@]}"
t "the restored copy signs" sign copy key
t "everything is resealed" reaches keyrings_waiting 0

t "a schedule needs a valid interval" refused_text 2 'give an interval of at most' rollover schedule soon "${po[@]}" "${co[@]}"
t "the officers set a rollover schedule" refused_text 0 'every 14h' rollover schedule 14h "${po[@]}" "${co[@]}"
if [ -n "${shifts:-}" ]; then
    smk=$(field smk_id)
    clock_shift $((13 * 3600))
    back_up_later() { sleep 2 && backup later; }
    has_no_shares() { is "$(second shares "$DIR/later")" "0 0 0 0 0"; }
    t "after 12 hours no keyring record keeps a share for an old SMK" repeat_until 10 "the shares to go" has_no_shares back_up_later
    t "the schedule is not due yet" field_is smk_id "$smk"
    clock_shift $((15 * 3600))
    has_rolled() { prints_no "$smk" field smk_id && field_is phase ended; }
    t "a scheduled rollover starts and ends automatically" wait_ok 20 "a scheduled rollover" has_rolled
else
    skip "the schedule runs" "the clock cannot be shifted here"
fi
t "the schedule is turned off" refused_text 0 'schedule +off' rollover schedule off "${po[@]}" "${co[@]}"
t "the audit log has the rollovers" refused_text 0 'switched to the new SMK' admin m1 audit search

t "status asks for an SMK backup" status_has m1 'the SMK backup is from before the rollover'
t "a new SMK backup is created" admin m1 smk backup "$DIR/smk-after" "${po[@]}"
t "a backup is created after all rollovers" backup after
smk_restore() { admin m1 smk restore "$DIR/$1" --so-pin-file "$(pin so-m1)" --domain-pin-file "$(pin domain)" "${co[@]}"; }
t "the core is zeroized" admin m1 hsm zeroize zeroize --confirm m1 --so-pin-file "$(pin so-m1)"
t "the core is initialized again" new_core
t "the old SMK backup is refused" refused_text 1 'from after the last rollover' smk_restore smk-before
t "the new SMK backup is restored" smk_restore smk-after

new_client() {
    rm -rf "$DIR/client" && admin m1 client register later --out "$DIR/client" "${po[@]}" && admin m1 keyring assign unused later "${po[@]}"
}
for file in before distributing resealing after; do
    stop_member m1 && rm -rf "$DIR"/m1/{store,raft,core,tls,audit,backup,ctl,run.pid}
    start_member m1
    t "$file: an empty member is initialized" new_core
    t "$file: the original share restores the cluster" restore "$file"
    t "$file: a client is registered" new_client
    case $file in
        distributing) field_is phase aborted && t "$file: another rollover succeeds" roll ;;
        resealing) t "$file: the rollover continues" finish ;;
    esac
    t "$file: the key signs" retry_ok 20 "a signature" sign unused key
done
e2e_finish
