#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests what a cluster keeps about its backups while its members are replaced and it is restored: the schedule, the
# newest backup, and a drill that proves the recovery kit.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=deploy/trial/steps.sh
. "$here/deploy/trial/steps.sh"
set +e +o pipefail
cd "$DIR" || exit
MEMBERS=2 t "two members are up" up
t "both vote" wait_ok 30 "two voters" voters m1 2
po=(--po-pin-file "$(pin po)") share=(--share "$DIR/shares/share-1.txt")
has() { admin "$1" status --verbose | grep -E -- "$2"; }
shows() { wait_ok 20 "$2" has "$@"; }
has_scheduled() { admin "$1" backup list | grep -- -scheduled-; }
backs_up() { wait_ok 20 "a scheduled backup on $1" has_scheduled "$1"; }
metric() { curl -s --noproxy '*' "http://127.0.0.1:$((9410 + BASE))/metrics" | grep -Fx "ringkeep_backup_$1"; }
wipe() { stop_member "$1" && rm -rf "${DIR:?}/$1"/{store,raft,core,tls,ctl,backup,run.pid} && start_member "$1"; }
t "the cluster has its newest version" shows m1 '^cluster_last_backup +none'
t "a recovery key is made" admin m1 backup key 1 alice --out shares "${po[@]}"

t "the key starts daily backups" shows m2 '^backup_every_hours +24$'
for m in m1 m2; do t "$m takes one" backs_up $m; done
t "a dry run says what would end" refused_text 0 'its backup files.*audit files' admin m2 member remove m1 --dry-run

# -- the drill ----------------------------------------------------------------------------------
drill_programs
mkdir -p kit/keyrings drills
secrets() { for line; do echo "${line%=*} = $(cat "$(pin "${line#*=}")")"; done | install -m 600 /dev/stdin kit/cluster.secrets; }
bare_drill() { BUILD=$DIR/bin admin "$1" backup drill "$2" "${share[@]}" --dir "$DIR/drills" "${@:3}"; }
drill() { bare_drill "$@" --secrets kit/cluster.secrets; }
finding() { admin "$1" --json status --production | json "[r for r in d['rows'] if r['check'] == 'drill']" | grep -E -- "$2"; }
attempts() { admin m1 hsm roles && admin m1 keyring roles demo; }
echo Another-password-1 | install -m 600 /dev/stdin "$(pin other)"
t "the cluster gets an Auditor" admin m1 auditor init --all-members --auditor-pin-file "$(pin other)"
t "a backup is made" admin m1 backup create --out one.rkbackup
before=$(attempts)
secrets auditor=po po=other co=other domain=other
install -m 600 "$(pin other)" kit/keyrings/demo.krco.pin
t "a drill names each wrong secret" refused_text 4 'would not work after a restore.*: domain .wrong., auditor .wrong., po .wrong., co .wrong., demo.krco.pin .wrong.;' drill m1 one.rkbackup
t "the cluster has lost no attempt" is "$(attempts)" "$before"
t "the temporary member's log is kept" grep 'restored as the first member' drills/ringkeep-drill.*.log
t "the other member reports the failure" shows m2 'the last restore drill failed.* --secrets '
t "a drill without the kit succeeds" bare_drill m1 one.rkbackup
t "the kit's failure remains" has m1 '^drill_due +the recovery kit failed.* --secrets '
rm drills/*.log
secrets so=other auditor=other po=po co=co domain=domain
install -m 600 "$(pin demo)" kit/keyrings/demo.krco.pin
t "a drill proves the kit without the SO's password" refused_text 0 'secrets_proved +domain, auditor, po, co, demo.krco.pin$' drill m1 one.rkbackup
t "a successful drill leaves nothing" prints_nothing ls drills
t "no drill is due" status_lacks m1 drill_due
t "the checklist counts the kit as proved" finding m1 passed
t "a keyring is added, with its passwords in the kit" admin m1 app add web --kit kit
t "the proof does not cover it" finding m1 'a keyring .* is new'
t "a backup has that keyring" admin m1 backup create --out web.rkbackup
t "a drill proves the larger kit" drill m1 web.rkbackup
t "the checklist agrees" finding m1 passed
rm kit/keyrings/web.krco.pin
t "a user's password does not replace the officer's" refused_text 0 'keyrings_not_in_kit +web$' drill m1 web.rkbackup
t "an incomplete kit is a finding" finding m1 incomplete

# -- replacing the members ----------------------------------------------------------------------
t "the member that created the key is removed" admin m2 member remove m1 "${po[@]}"
t "the other is healthy alone" wait_ok 20 "a healthy member" admin m2 status --check
t "the drill outlives its member" has m2 '^last_drill .*: well'
printf '[monitoring]\nlisten = 127.0.0.1:%s\n' $((9410 + BASE)) >>m1/ringkeepd.conf
t "the removed member is wiped" wipe m1
t "it joins again" join_member m1 m2
t "the cluster gets another schedule" admin m2 backup schedule 12 5
t "the other member follows it" shows m1 '^backup_every_hours +12$'
t "it takes backups" backs_up m1
t "its metric says that they have not stopped" wait_ok 20 "the metric" metric 'stopped 0'
t "the member that set the schedule is removed" admin m1 member remove m2 "${po[@]}"
printf '[backup]\nevery_hours = 1\nkeep = 99\n' >>m2/ringkeepd.conf
t "that member is wiped" wipe m2
t "a new member joins" join_member m2 m1
t "the new member takes backups" backs_up m2
t "its configuration has not overruled the command" has m2 '^backup_keep +5$'

# -- password changes ---------------------------------------------------------------------------
t "the CO password changes" admin m1 co password --co-pin-file "$(pin co)" --new-pin-file "$(pin other)"
t "status asks for a drill" shows m2 '^drill_due +a password'
rm kit/keyrings/*
t "a drill names a keyring that the kit lacks" refused_text 0 'keyrings_not_in_kit +demo$' drill m2 one.rkbackup
t "a drill of the old backup is not enough" has m2 '^drill_due +a password'
t "a new backup is made" admin m2 backup create --out two.rkbackup
t "it passes a drill without the kit" bare_drill m2 two.rkbackup
t "that is not enough either" has m2 '^drill_due +a password'
secrets co=other domain=domain
t "a drill names a secret that the kit lacks" refused_text 0 'secrets_missing +auditor, po$' drill m2 two.rkbackup
t "a drill of the new backup is enough" status_lacks m2 drill_due
t "a new client is registered" client_at m2
t "a keyring's password changes" "$BUILD/ringkeep" --config "$(at m2)" keyring password demo --pin-file "$(pin demo)" --new-pin-file "$(pin other)"
t "status asks for a drill again" shows m1 '^drill_due +a password'

# -- a restore ----------------------------------------------------------------------------------
lose_all() { stop_member m2 && wipe m1 && init_core m1; }
t "all members are lost" lose_all
t "a restore reports a wrong CO password" refused_text 4 'is restored.*did not accept the CO password' \
    admin m1 backup restore two.rkbackup "${share[@]}" --so-pin-file "$(pin so-m1)" --co-pin-file "$(pin co)"
t "the right password works" admin m1 cluster unseal --co-pin-file "$(pin other)"
t "the restored cluster takes backups" backs_up m1
t "it has the old retention" has m1 '^backup_keep +5$'
t "the schedule is turned off" admin m1 backup schedule 0 --all-members
t "that is no lapse" status_lacks m1 '^backup_schedule|have stopped'
rejoin() { wipe m2 && join_member m2 m1; }
cp "$(pin other)" "$(pin co)"
t "a member joins the restored cluster" rejoin
t "it asks for the review of the restore" shows m2 '^unreviewed_since'
t "its shell confirms the review" admin m2 shell <<<"status --accept restore --po-pin-file $(pin po)"
t "it has left the schedule off" status_lacks m2 '^backup_schedule'
t "the other member drops the item" wait_ok 20 "no item" status_lacks m1 unreviewed_since
e2e_finish
