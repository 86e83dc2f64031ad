#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `ringkeep apply` on three members: lost replies, an interrupted run, a full restart and lost volumes.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/apply.sh
. "$here/tests/lib/apply.sh"
for i in 1 2 3; do start_empty "$i"; done
{ declare_members prod m1 m2 m3 && declare_client; } >"$DIR/wanted.conf"

lossy="s|^socket = \(m.\)\(.*\)|via = python3 $here/tests/lib/lossy_relay.py $DIR/\1\2 reply $DIR/sent-\1"
lossy+=" 'cluster create' 'member join' 'keyring create' 'keyring assign' init|"
resumes() { # three losses in a row end a run
    for _ in 1 2 3 4; do # no retry: the relay loses the replies on purpose
        edited "$lossy" && return
        [ $? -eq 3 ] || return
    done
    return 1
}
t "apply resumes after each step's reply was lost" resumes
t "no step was repeated" is "$(cat "$DIR"/sent-m? | paste -sd,)" \
    'init,cluster create,keyring create,keyring assign,init,member join,init,member join'
t "the keyring works" make_key first
t "a second run changes nothing" runs '' apply
t "three members vote" wait_ok 30 "three voters" voters m1 3
t "a member is demoted" runs 'member demote' edited '/member m3/a voting = no'
t "a member is promoted" runs 'member promote' edited '/member m3/a voting = yes'
undoes_demotion() {
    admin m1 member demote m3 --po-pin-file "$(pin po)" && runs 'member promote' edited '/member m3/a voting = yes'
}
for i in 1 2 3; do t "apply undoes a demotion that has not taken effect yet ($i)" undoes_demotion; done
t "three members vote again" wait_ok 30 "three voters" voters m1 3
t "an HSM policy is set on every core" runs 'policy set,policy set,policy set' edited '/^label/a policy = 33=50'
sed -i '/^label/a policy = 33=50' "$DIR/wanted.conf"
unforced='/^label/a policy = force_change=0
s/ demo$/ plain/; s/ demo]/ plain]/'
t "a keyring needs no password change if the policy is off" \
    runs 'policy set,policy set,policy set,keyring create,keyring assign' edited "$unforced"
t "that keyring has the declared password" client key create plain --label k --pin-file "$(pin demo)"
sed -i '/^label/a policy = force_change=0' "$DIR/wanted.conf"

printf '%s\n' '[backup]' 'every_hours = 6' 'keep = 5' >>"$DIR/wanted.conf"
t "the cluster gets the backup schedule" runs 'backup schedule' apply
t "a recovery key is created" admin m1 backup key 1 alice --out shares --po-pin-file "$(pin po)"
t "a scheduled backup appears" wait_ok 30 "a backup" compgen -G "$DIR/m1/backup/*-scheduled-*.rkbackup"
t "keeping fewer backups is refused" refused_text 1 'backup schedule 6 4' edited 's/^keep.*/keep = 4/'
t "an invalid schedule is refused" refused_text 2 'give 0 to' admin m1 backup schedule 6 0

for m in m1 m2 m3; do stop_member "$m"; done
for m in m1 m2 m3; do start_member "$m"; done
t "a dry run does not unseal" refused_text 7 'cannot compare a sealed cluster' apply --dry-run
t "a wrong CO password stops the run" refused 4 edited s/co.pin$/wrong.pin/
t "it was tried once in all" is "$(tries_left m1 co) $(tries_left m2 co) $(tries_left m3 co)" '9 10 10'
t "one password unseals the cluster, and the schedule has survived" runs 'cluster unseal' apply

cp -a "$DIR/m3/core" "$DIR/earlier"
t "a tamper event is signaled" "$BUILD/ringkeep" tamper signal lid --dir "$DIR/m3"
is_marked() { admin m1 --json tamper show | grep -F '"member": "m3"'; }
t "the cluster marks the member" wait_ok 20 "the mark" is_marked
stop_member m3 && rm -r "$DIR/m3/core" && mv "$DIR/earlier" "$DIR/m3/core" && start_member m3
t "a disk image from before the event is not unsealed" refused_text 1 'stays sealed after a tamper event' apply
t "the mark remains" is_marked
t "the CO unseals it by hand" admin m3 cluster unseal --co-pin-file "$(pin co)"
t "unsealing twice is harmless, as when a peer is quicker" admin m3 cluster unseal --co-pin-file "$(pin co)"

start_empty 1
t "an empty first member beside a living cluster names the next step" refused_text 6 'member delete m1' apply
t "the empty member is untouched" member_is m1 uninitialised
t "the lost member is deleted" retry_ok 30 "the deletion" admin m2 member delete m1 --po-pin-file "$(pin po)"
t "the empty member joins" runs 'init,member join' apply
t "the key is still there" refused_text 0 first client key list demo --pin-file "$(pin demo)"

start_empty 3
declare_members prod m3 >"$DIR/other.conf"
t "another cluster is created" runs 'init,cluster create' apply_file other.conf
t "members of two clusters are refused" refused_text 2 'different clusters' apply
declare_client >>"$DIR/other.conf"
t "another cluster's client directory is kept" refused_text 6 'belongs to another cluster' apply_file other.conf
start_empty 3
t "a lost cluster is not replaced silently" refused_text 6 'earlier cluster' apply_file other.conf
e2e_finish
