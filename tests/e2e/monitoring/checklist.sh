#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs `status --production` on three members, pastes its fixes, and accepts and withdraws findings.
# checklist_long.sh covers the hosts, lapses, REST and restores, and checklist_breaks_long.sh breaks each protection.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/checklist.sh
. "$here/tests/lib/checklist.sh"
t "three members are up" checklist_up
t "they vote" wait_ok 30 "three voters" result_is members passed
t "a new cluster has findings" refused_text 8 "run: ringkeep --socket .* backup key" admin m1 status --production
t "members on one host are a finding" finds hosts "m1 m2 m3"
t "the fix creates a recovery key" fixes recovery-key --po-pin-file "$(pin po)"
t "the key has started backups" wait_ok 20 "the schedule" result_is backup-schedule passed
t "one of them exists" wait_ok 20 "the backup" result_is backup passed
damage() { local file=("$DIR"/m1/backup/*.rkbackup) && flip_byte "${file[0]}" $(($(stat -c %s "${file[0]}") - 200)); }
t "a changed byte in it is a finding" breaks backup "is damaged on m1" damage

t "one member gets another policy" admin m3 policy set --policy keyrings=10 --so-pin-file "$(pin so-m3)"
t "the next checklist names it" finds hsm-policies m3
AT=m3 t "the checklist at that member names it too" finds hsm-policies m3
t "plain status names it" status_has m1 "HSM policies of m3 differ"
t "status --check still passes" admin m1 status --check
t "the fix aligns the policies" fixes hsm-policies --so-pin-file "$(pin so-m3)"
t "one member gets an Auditor" admin m2 auditor init --auditor-pin-file "$(pin auditor)"
t "the others are a finding" finds auditor "m1 m3"
t "plain status reports them" status_has m1 "there is no Auditor on"

t "accepting needs the PO" refused 4 admin m1 status --accept auditor --po-pin-file "$(pin demo)"
t "an unknown check is refused" refused_text 2 "no check is named 'mkt'" po m1 status --accept auditor,mkt
t "health is refused" refused_text 2 "cannot be accepted" po m1 status --accept health
t "a reason of two lines is refused" refused_text 2 "must be one line" po m1 status --accept auditor --reason $'a\nb'
t "opposite options are refused" refused_text 2 "give either --accept or --withdraw" po m1 status --accept mtk --withdraw mtk
t "these changed nothing" result_is auditor finding
t "with all findings accepted, the exit code is 0" refused_text 0 ": 0 findings" \
    po m2 status --production --accept "$(open_findings)" --reason "a laboratory"
t "another member shows the acceptance" is "$(check_field auditor result accepted_by reason)" "accepted root a laboratory"
t "plain status is quiet about it" status_lacks m1 "no Auditor|MTK"
t "an acceptance is withdrawn" po m2 status --withdraw hosts
t "only that finding is open again" is "$(open_findings)" hosts
t "the acceptance is audited" refused_text 0 "status accept.*a.laboratory" admin m2 audit search status
t "the withdrawal is audited" refused_text 0 "status withdraw.*checks=hosts" admin m2 audit search status

t "a member stops" stop_member m3
t "a silent member is a finding" finds unchecked m3
t "what needs its answer does not pass" result_is hsm-policies unchecked
t "its vote protects nothing" wait_ok 20 "the finding" finds members m3
e2e_finish
