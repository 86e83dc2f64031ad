#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The Auditor, the audit classes and the HSM policies are set once, and outlive every member.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/audit_encryption.sh
. "$here/tests/lib/audit_encryption.sh"
# shellcheck source=tests/lib/rollover.sh
. "$here/tests/lib/rollover.sh"
cd "$DIR" || exit
t "three members are up" up
new_pin auditor && new_pin changed && new_pin other && new_pin same
chosen=access,manage,usage,external,logmanage,failure,success
audit_is() { is "$(admin "$1" --json audit status | json "d['$2']")" "$3"; }
inherits() { wait_ok 20 "the classes of $1" audit_is "$1" classes "$chosen" && audit_is "$1" cluster_auditor yes && auditor "$1" auditor status; }
policy_is() { is "$(admin "$1" --json policy list | json "[r['value'] for r in d['rows'] if r['name'] == '$2'][0]")" "$3"; }
attempts_are() { is "$(admin "$1" --json hsm roles | json 'd["rows"][0]["tries_left"]')" "$2"; }
set_all() { admin "$1" policy set --all-members --policy "$2" --so-pin-file "$(pin "${PIN:-same}")" "${@:3}"; }
same_so() { admin "$1" hsm password --so-pin-file "$(pin "so-$1")" --new-pin-file "$(pin same)"; }

# -- HSM policies --
t "m1 gets an HSM SO password that the others lack" same_so m1
PIN=other t "a wrong password stops at this member" refused_text 4 'm2: .*No further member was tried, and 0 of 3' set_all m2 keyrings=50
t "it cost the others no attempt" eval 'attempts_are m1 3 && attempts_are m2 2 && attempts_are m3 3'
t "m3 has a failed login too" refused 4 admin m3 hsm clock --so-pin-file "$(pin other)"
t "another member cannot use up the attempts" refused_text 4 'the password was not tried.* 1 of 3' set_all m1 keyrings=50
t "they are unchanged" eval 'attempts_are m2 2 && attempts_are m3 2'
for m in m2 m3; do t "the HSM SO of $m logs in" admin $m hsm clock --so-pin-file "$(pin so-$m)"; done
t "one core's HSM SO does not change another core" refused_text 4 '2 attempts left.* 1 of 3' set_all m1 keyrings=50
t "only one other core saw the password" eval 'attempts_are m2 3 || attempts_are m3 3'
t "the others keep their policy" eval 'policy_is m2 keyrings 35000 && policy_is m3 keyrings 35000'
for m in m2 m3; do t "$m gets the same password" same_so $m; done
t "a dry run names the members" refused_text 0 'm3: would change' set_all m1 keyrings=50 --dry-run
t "one command sets the policies" set_all m1 keyrings=50,audit_full=2
for m in m1 m2 m3; do t "$m has them" policy_is $m audit_full 2; done
t "the other core records the change" refused_text 0 'command: policy set","result":"OK"' admin m3 audit search member=m3 policy
t "a destructive change is refused" refused_text 1 'the change is destructive at' set_all m1 non_fips=0
t "it cannot be confirmed" refused_text 2 'sets HSM policies with a password' set_all m1 non_fips=0 --confirm 00000000

# -- the Auditor --
t "m1 has an Auditor" auditor m1 auditor init
PIN=other t "m3 has an Auditor of its own" auditor m3 auditor init
stop_member m3
t "policies need every member" refused_text 3 'no member was changed, because m3 cannot be read.*the other member did not answer' set_all m1 keyrings=60
t "no member changed" policy_is m1 keyrings 50
t "the Auditor of m1 becomes the cluster's" refused_text 0 'm2 +yes' auditor m1 auditor init --all-members
t "the command can be repeated" auditor m2 auditor init --all-members
t "a script may still create the Auditor on each member" auditor m2 auditor init
PIN=other t "another password does not replace it" refused_text 4 '9 attempts left' auditor m2 auditor init --all-members
t "the classes are chosen" auditor m2 audit classes "$chosen"
t "m1 has them" inherits m1
t "the password is changed once" refused_text 0 'take a backup' auditor m2 auditor password --new-pin-file "$(pin changed)"
start_member m3
t "m3 unseals" wait_ok 60 "m3" member_is m3 authorized
t "status names it" wait_ok 20 "the advice" refused_text 0 "m3 .* the cluster's Auditor" admin m1 status --verbose
PIN=other t "its Auditor cannot take over" refused_text 4 'the cluster already has another Auditor' auditor m3 auditor init --all-members
PIN=other t "its Auditor changes to the cluster's password" auditor m3 auditor password --new-pin-file "$(pin changed)"
t "the old password has ended" refused 4 auditor m1 auditor status
export PIN=changed
t "m3 follows the cluster" inherits m3
t "encryption is turned on" encryption m3 on --out first.key
t "it reaches a member that has not seen the new password" hides m1 hidden

# -- new members --
t "an SMK rollover starts" start
t "it has switched" reaches phase "ready to end"
chosen=access,manage,keymanage,usage,external,logmanage,failure,success
t "the classes change meanwhile" auditor m1 audit classes "$chosen"
t "the rollover ends" end
t "a fourth member is initialized" new_member 4
PIN=other t "its administrator creates an Auditor first" auditor m4 auditor init
t "it has the cluster's policies" admin m4 policy set --policy keyrings=50,audit_full=2 --so-pin-file "$(pin so-m4)"
invite=$(admin m1 --json member invite "${po[@]}" | json 'd["token"]')
t "it joins" admin m4 member join "$invite" --so-pin-file "$(pin so-m4)" --domain-pin-file "$(pin domain)"
t "it has the cluster's Auditor and classes" inherits m4
t "a recovery key is created" admin m4 backup key 1 alice --out shares "${po[@]}"
t "a backup is created" admin m4 backup create --out backup
for m in m1 m2 m3 m4; do stop_member $m & done
wait

restore() { admin "$1" backup restore backup --share shares/share-1.txt --so-pin-file "$(pin "so-$1")"; }
t "a fifth member is initialized" new_member 5
t "its HSM SO chooses one policy" admin m5 policy set --policy keyrings=70 --so-pin-file "$(pin so-m5)"
t "it restores the backup" restore m5
t "the Auditor and the classes return" inherits m5
t "the policies return, except for that choice" eval 'policy_is m5 audit_full 2 && policy_is m5 keyrings 70'
t "a sixth member is initialized" new_member 6
invite=$(admin m5 --json member invite "${po[@]}" | json 'd["token"]')
t "it joins the restored cluster" admin m6 member join "$invite" --so-pin-file "$(pin so-m6)" --domain-pin-file "$(pin domain)"
t "it inherits without any original member" inherits m6

# -- a lost password --
t "a seventh member is initialized" new_member 7
PIN=other
t "it gets an Auditor before the restore" auditor m7 auditor init
t "it restores the backup" restore m7
t "key use is still audited" wait_ok 20 "the classes" refused_text 0 usage admin m7 audit status
t "that Auditor takes over" refused_text 0 'm7 +yes' auditor m7 auditor init --all-members
e2e_finish
