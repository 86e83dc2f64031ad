#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Makes each check of `status --production` fail and pass, and follows lapses and acceptances through a restore. The
# script has an /etc of its own.
# shellcheck source=tests/lib/clock_shift.sh
. "$(dirname "$0")/../../lib/clock_shift.sh"
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/checklist.sh
. "$here/tests/lib/checklist.sh"
# shellcheck source=tests/lib/auto_unseal.sh
. "$here/tests/lib/auto_unseal.sh"
# shellcheck source=tests/lib/rsyslog.sh
. "$here/tests/lib/rsyslog.sh"
{ command -v rsyslogd >/dev/null && clock_shift_begin; } || { skip "the checklist" "it needs rsyslogd, root and an overlay file system"; e2e_finish; }
trap 'stop_service; rsyslog_end; e2e_end' EXIT
cd "$DIR" || exit
as_po=(--po-pin-file "$(pin po)") as_auditor=(--auditor-pin-file "$(pin auditor)")
restart() { stop_member "$1" && start_member "$@" && wait_ok 60 "$1" all_connected; }
configure() { printf '%b\n' "$2" >>"$1/ringkeepd.conf" && kill -HUP "$(member_pid "$1")"; }
scrape() { curl -fsS --noproxy '*' "http://127.0.0.1:$((BASE + 1791 + 10 * $1))/metrics"; }
lapses_are() { scrape 2 >/dev/null && scrape 3 >/dev/null && scrape 1 | grep -x "ringkeep_protections_lapsed $1"; }
t "three members are up" checklist_up
t "their cores have their own user" result_is core-user passed

# -- hosts --
t "no member serves metrics" finds monitoring "m1 m2 m3"
for n in 1 2 3; do configure "m$n" "[monitoring]\nlisten = 127.0.0.1:$((BASE + 1791 + 10 * n))"; done
t "what was never set up has not lapsed" wait_ok 20 "the metric" lapses_are 0
t "all members have been scraped" result_is monitoring passed
configure m2 "nonsense"
t "a problem that only m2 sees is found from m1" wait_ok 20 "the reload" finds health m2
sed -i '$d' m2/ringkeepd.conf && configure m2 ""

enable() { mkdir -p "/etc/systemd/system/$1.wants" && ln -sf /etc/passwd "/etc/systemd/system/$1.wants/$2.service"; }
umask 022 && chmod a+x "$DIR" && mkdir -p /etc/rsyslog.d /etc/ringkeep
rm -f /etc/systemd/system/multi-user.target.wants/rsyslog.service
forward_all() { log_server_certificate localhost && log_server && forward_member m1 && forward_member m2 && forward_member m3; }
t "each member has an rsyslog" forward_all
t "an rsyslog that does not start at boot is a finding" finds audit-forwarding "m1 m2 m3"
enable multi-user.target rsyslog
t "with rsyslog the check passes" wait_ok 60 "its statistics" result_is audit-forwarding passed
sed -i 's/^input/#&/' /etc/rsyslog.d/m3.conf
t "status names the member that stopped forwarding" reports m2 "forward the audit log on m3, unlike on other members"
t "the alert's metric counts it" wait_ok 20 "the metric" lapses_are 1
forward_member m3

applied=$(member_field m1 applied)
has_advanced() { [ "$(member_field m1 applied)" -gt "$applied" ]; }
own_machine && machine_member m2 && store_by_hand co
t "a password without its service unseals nothing" finds auto-unseal "m1 m2 m3"
enable ringkeep.service ringkeep-authorize
t "the service starts" run_service
t "the service unseals only the machine's member" wait_ok 20 "a key" finds auto-unseal "m1 m3"
t "the cluster notes that" wait_ok 20 "a command" has_advanced

mv m3/core/mtk m3/mtk
t "a member restarts with its MTK in another directory" restart m3 --mtk "$DIR/m3/mtk"
t "that is still a finding" finds mtk "m1 m2 m3"
t "the fix that names the default file is not for that member" is "$(check_field mtk fix_on | tr -d ,)" "m1 m2"
mount -t tmpfs -o mode=755 tmpfs /mnt && mv m3/mtk /mnt/mtk
new_clock() { head -c 8 /dev/zero >/etc/skew.new && mv /etc/skew.new /etc/skew; } # for new processes
new_clock
t "it restarts with its MTK in memory" restart m3 --mtk /mnt/mtk
t "every member reports that" reports m1 "the MTK of m3 is in memory"
chown root:ringkeep-core /mnt/mtk && chmod 640 /mnt/mtk && mount -o remount,ro /mnt
t "it restarts with its MTK in a mounted secret" restart m3 --mtk /mnt/mtk
t "that member passes" finds mtk "m1 m2"
t "the clocks agree" result_is clocks passed
clock_shift 10
t "a clock that is ten seconds ahead is a finding" result_is clocks finding
clock_shift 0
stop_service && rm /etc/systemd/system/ringkeep.service.wants/ringkeep-authorize.service
t "a protection that no member has any more has lapsed" reports m1 "so this protection has lapsed"
t "the PO accepts one of two lapses" po m1 status --accept mtk
t "the metric counts the other" wait_ok 20 "the metric" lapses_are 1

# -- the fixes --
t "one member gets an Auditor of its own" admin m3 auditor init --auditor-pin-file "$(pin demo)"
t "the fix creates the cluster's" fixes auditor "${as_auditor[@]}"
t "status names the other Auditor" reports m1 "m3 does not have the cluster's Auditor"
t "the fix makes it the cluster's" fixes cluster-auditor --auditor-pin-file "$(pin demo)" --new-pin-file "$(pin auditor)"
t "one member records more" admin m2 audit classes access,usage,success local "${as_auditor[@]}"
t "it is named" finds audit-classes m2
t "the fix aligns the classes" fixes audit-classes "${as_auditor[@]}"
t "it has removed no class" refused_text 0 "keymanage.*usage" admin m3 audit status
FILL=s/NAME/alice/ t "the first fix creates an account" paste_fix accounts "${as_po[@]}"
t "the second gives it a credential" fixes accounts "${as_po[@]}"
t "a keyring gets a key" make_key first
officer=$(admin m1 --json client list | json 'd["rows"][0]["name"]')
FILL="s/NAME/web/; s|FILE|$(pin demo)|" t "the fix adds a Crypto User" paste_fix app-roles "${as_po[@]}"
t "the officer's client is removed" po m1 app remove "$officer"
gateway() { po m1 app add "$1" --keyring demo --role krco --officer-file "$(pin demo)"; }
t "without gateways, the check claims no connections" is "$(check_field gateways examined)" "found no keyring that is assigned to a gateway"
t "a gateway's client is added" gateway gateway-a
t "no application is an officer" result_is app-roles passed
t "one gateway is a finding" finds gateways
t "a second is added" gateway gateway-b
while_both_run() (
    # shellcheck source=deploy/gateway_lib.sh
    . "$here/deploy/gateway_lib.sh"
    run_gateway gateway-a 1797 && run_gateway gateway-b 1807 && "$@" && gateway_stop gateway-a.run && gateway_stop gateway-b.run
)
t "two gateways pass" while_both_run result_is gateways passed
t "the fix creates a recovery key" fixes recovery-key "${as_po[@]}"
t "the key has started backups" wait_ok 20 "the backup" result_is backup passed
drill() {
    admin m1 backup create --out first.rkbackup && drill_programs && mkdir kit && (umask 077 && for role in so-m1 po co domain auditor; do
        echo "${role%-m1} = $(<"$(pin $role)")"
    done >kit/cluster.secrets) && install -D -m 600 "$(pin demo)" kit/keyrings/demo.krco.pin &&
        BUILD=$DIR/bin FILL='s/FILE/first.rkbackup/g; s/KIT/kit/; s|$| --share shares/share-1.txt --share shares/share-2.txt|' fixes drill
}
t "the fix runs a drill" drill

# -- REST and the shell --
configure m1 "[rest]\nlisten = 127.0.0.1:$((BASE + 1798))"
token() { po m1 --json account add-token "$1" | json 'd["token"]' >"$1.token"; }
rest() { # rest ACCOUNT ROUTE [CURL_OPTION...]
    curl -sS --noproxy '*' --cacert client/ca.crt -H "Authorization: Bearer $(<"$1.token")" -w '%{http_code}' "${@:3}" \
        "https://127.0.0.1:$((BASE + 1798))/api/v1/$2"
}
post() { po m1 seal status "--$2" "${@:3}" >body && rest "$1" "status/$2" -H 'Content-Type: application/json' --data-binary @body; }
accounts() {
    po m1 account create mona monitor && po m1 account define-role decider 'status accept' && po m1 account create dora decider &&
        token alice && token mona && token dora && wait_ok 20 "REST" rest mona status
}
t "REST has accounts" accounts
t "a monitor reads the checklist" refused_text 0 '"ready": "no"' rest mona status/production
t "a monitor cannot accept" refused_text 0 '403$' post mona accept hosts
t "an administrator accepts" refused_text 0 '200$' post alice accept hosts,clocks --reason "one rack"
t "a custom role withdraws" refused_text 0 '200$' post dora withdraw clocks
t "the shell shows who accepted" refused_text 8 "accepted by alice: one rack" admin m2 shell <<<"status --production"
t "a backup is taken" admin m1 backup create --out last.rkbackup

t "the schedule is turned off" admin m2 backup schedule 0
t "the fix turns it on" fixes backup-schedule

# -- a restore --
empty_members() { rsyslog_end; "$here/deploy/down.sh" && rm -rf m2 m3 m1/{store,raft,core,tls,backup,audit,ctl} secrets/cores; }
restore() {
    empty_members && start_member m1 && init_core m1 &&
        admin m1 backup restore last.rkbackup --share shares/share-1.txt --share shares/share-2.txt --so-pin-file "$(pin so-m1)"
}
t "the cluster is restored" restore
t "acceptances are restored" is "$(check_field hosts accepted_by reason)" "alice one rack"
t "the lapse is still reported" reports m1 "automatic unsealing is not set up on m1, so this protection has lapsed"
t "one member is too few" finds members
e2e_finish
