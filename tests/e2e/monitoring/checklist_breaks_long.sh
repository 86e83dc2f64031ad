#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Breaks the protections of the production checklist one by one, while their configuration stays in place. Each check
# must fail, and pass again after the command that it printed. The script has an /etc and a /mnt of its own.
# checklist_breaks_alone_long.sh has the checks that need a cluster of one.
# shellcheck disable=SC2317 # the printed fixes call functions
# shellcheck source=tests/lib/clock_shift.sh
. "$(dirname "$0")/../../lib/clock_shift.sh"
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=deploy/gateway_lib.sh
. "$here/deploy/gateway_lib.sh"
# shellcheck source=tests/lib/checklist.sh
. "$here/tests/lib/checklist.sh"
clock_shift_begin || { skip "the checklist" "it needs root and an overlay file system"; e2e_finish; }
cd "$DIR" || exit
as_po=(--po-pin-file "$(pin po)") as_auditor=(--auditor-pin-file "$(pin auditor)")
restart() { stop_member "$1" && start_member "$@" && wait_ok 60 "$1" all_connected; }
# shellcheck disable=SC2154 # paste_fix sets the place
systemctl() { if [ "$2" = ringkeep ]; then restart "$place"; else gateway_start "$place.run"; fi; }
new_clock() { head -c 8 /dev/zero >/etc/skew.new && chmod 644 /etc/skew.new && mv /etc/skew.new /etc/skew; } # for new processes
examined() { check_field "$1" examined | grep -E -- "$2"; }

# -- members --
t "three members are up" checklist_up
t "each check says what it examined" is "$(admin m1 --json status --production | json 'all(r["examined"] for r in d["rows"])')" True
t "the terminal shows that too" refused_text 8 '^    \(counted the voters' admin m1 status --production --verbose
t "a stopped member does not answer" breaks unchecked "m3 does not answer" stop_member m3
t "a stopped voter protects nothing" breaks members "without m2, the cluster cannot afford" stop_member m2
t "a changed policy differs" breaks hsm-policies "of m3 differ" \
    admin m3 policy set --policy keyrings=10 --so-pin-file "$(pin so-m3)" -- --so-pin-file "$(pin so-m3)"
t "a member's own Auditor is not the cluster's" breaks cluster-auditor "not the cluster's on m1" \
    admin m1 auditor init "${as_auditor[@]}" -- "${as_auditor[@]}"

drift() { new_clock && restart m3 && clock_shift 10; }
timedatectl() { clock_shift 0; }
t "a clock that drifts is found" breaks clocks "disagree" drift

# The MTK is on a medium of its own, which only looks read-only to the member.
mtk_apart() {
    mount -t tmpfs -o mode=755 tmpfs /mnt && mkdir -m 755 /mnt/{medium,key} && mount --bind -o ro /mnt/medium /mnt/key || return
    for m in m1 m2 m3; do
        install -g ringkeep-core -m 640 $m/core/mtk /mnt/medium/$m && rm $m/core/mtk && restart $m --mtk /mnt/key/$m || return
    done
    cp -p /mnt/medium/m2 mtk.copy
}
t "each MTK moves to another medium" mtk_apart
put_back='s|COPY FILE|mtk.copy /mnt/medium/m2|'
is_reported() { "$@" && reports m1 "the core would not start again"; }
FILL=$put_back t "a deleted MTK would not start its core" breaks mtk "missing or unreadable on m2" is_reported rm /mnt/medium/m2
FILL=$put_back t "a changed MTK would not start its core" breaks mtk "holds another key on m2" flip_byte /mnt/medium/m2 7
t "the core starts with the MTK that was put back" restart m2 --mtk /mnt/key/m2

# -- backups --
t "scheduled backups are off" admin m1 backup schedule 0
t "there is a recovery key" fixes recovery-key "${as_po[@]}"
t "a backup leaves the members" admin m1 backup create --out offsite.rkbackup
t "that passes" wait_ok 20 "the note" result_is backup passed
t "the check says that it read no file" examined backup "looked only at the cluster's record"
t "a backup stays on a member" admin m2 backup create
t "the check has read it" examined backup "verified its hash and signature \(m2\)"
damage_backups() { local file; for file in m2/backup/*.rkbackup; do flip_byte "$file" $(($(stat -c %s "$file") - 200)) || return; done; }
t "one changed byte is found" breaks backup "is damaged on m2" damage_backups
t "a truncated backup is found" breaks backup "is damaged on m2" eval 'truncate -s -1 m2/backup/*.rkbackup'
t "deleted backups are found" breaks backup "disappeared from their directory on m2" eval 'rm m2/backup/*.rkbackup'
replace_key() { mv shares shares.old && po m1 backup key 2 first,second,third --out shares; }
t "a new recovery key opens no backup" breaks recovery-key "does not open the backups on m2" replace_key

t "the cluster gets a schedule" fixes backup-schedule
t "m3 follows it" wait_ok 20 "its backup" compgen -G 'm3/backup/*scheduled*'
FILL='s|BACKUP_DIRECTORY|m3/backup|' t "a directory of root's takes no backup" breaks backup-schedule "Permission denied\) on m3" \
    eval 'chown root m3/backup && chmod 755 m3/backup'

write_kit() {
    mkdir -p kit && (umask 077 && for role in so-m1 po co domain auditor; do
        echo "${role%-m1} = $(<"$(pin $role)")"
    done >kit/cluster.secrets) && install -D -m 600 "$(pin demo)" kit/keyrings/demo.krco.pin &&
        rm -f last.rkbackup && admin m1 backup create --out last.rkbackup
}
new_po_password() {
    (umask 077 && echo another-po-password >new.pin) && po m1 po password --new-pin-file new.pin && mv new.pin "$(pin po)" && write_kit
}
with_kit='s/FILE/last.rkbackup/g; s/KIT/kit/; s|$| --share shares/share-1.txt --share shares/share-2.txt --share shares/share-3.txt|'
t "there is a kit" eval 'write_kit && drill_programs'
BUILD=$DIR/bin FILL=$with_kit t "a drill proves it" fixes drill
BUILD=$DIR/bin FILL=$with_kit t "a new password outdates the drill" breaks drill "update the recovery kit" new_po_password

# -- clients --
t "a keyring gets a key" make_key first
add() { po m1 app add "$1" --keyring demo --role krco --officer-file "$(pin demo)"; }
t "only gateways are officers" eval 'add gateway-a && add gateway-b && po m1 app remove demo-client'
remove_officer() { po m1 app remove batch; }
FILL="s/NAME/web/; s|FILE|$(pin demo)|" THEN=remove_officer t "an application that is the officer is found" \
    breaks app-roles "batch is the officer" add batch -- "${as_po[@]}"
t "gateways that never ran do not count" says gateways "is not connected to any member"
t "both gateways run" eval 'run_gateway gateway-a 1797 && run_gateway gateway-b 1807'
t "a stopped gateway does not count" breaks gateways "gateway-b is not connected" gateway_stop gateway-b.run
t "a member restarts" restart m1 --mtk /mnt/key/m1
t "the idle gateways still count" wait_ok 20 "their connections" result_is gateways passed
t "one gateway is revoked" po m1 client revoke gateway-b
t "the advice uses the kit" is "$(check_field gateways fix)" "ringkeep-gateway setup --address HOST --keyring demo --kit KIT"
e2e_finish
