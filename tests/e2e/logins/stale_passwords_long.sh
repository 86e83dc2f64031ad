#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Repeats the example of every command that takes a password of the secrets file, twelve times at each of three members and
# at a new one, with a stale file and across a restart. No core is erased, no key is lost, and the right passwords work once
# the delays have passed. The commands come from the command tables, so a new one is tested without a change here.
# shellcheck source=tests/lib/clock_shift.sh
. "$(dirname "$0")/../../lib/clock_shift.sh"
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/stale.sh
. "$here/tests/lib/stale.sh"
# shellcheck source=tests/lib/module.sh
. "$here/tests/lib/module.sh"
clock_shift_begin || { skip "stale passwords" "the clock cannot be shifted past the delays"; e2e_finish; }
cd "$DIR" || exit 1
export HOME=$DIR RINGKEEP_CONF=$DIR/client/ringkeep.conf
po=(--po-pin-file "$(pin po)")

t "a cluster of three is up" up
clients_at m1 m2 m3
secret right.data the-data-of-this-year && secret old.data the-data-of-last-year && secret auditor.pin the-auditors-password
secret stale.pin a-password-of-last-year && secret new.pin a-password-for-next-year
secret stale.secrets {so,po,co,auditor,domain}' = a-password-of-last-year'
prepare() {
    mkdir safe && owned_key release && admin m1 auditor init --all-members --auditor-pin-file auditor.pin &&
        admin m1 backup key 2 a,b --out shares "${po[@]}" && admin m1 backup create --out prod.rkbackup &&
        admin m1 smk backup safe/prod "${po[@]}" && admin m1 --json member invite "${po[@]}" | json 'd["token"]' >token &&
        admin m1 app add shop "${po[@]}" --co-pin-file "$(pin co)" &&
        admin m1 partition create part --size 512K --co-pin-file "$(pin co)" --password-pin-file new.pin &&
        client domain create --out europe.domain && build_modules payment
}
t "it has a key, an Auditor, backups, an invite, an application and a partition" prepare
mkdir m4 && cp -p "$(pin so-m1)" "$(pin so-m4)"
printf '[member]\nname = m4\nclient = 127.0.0.1:%s\npeer = 127.0.0.1:%s\nadmin = 127.0.0.1:%s\n[paths]\nsocket = ctl/admin.sock\n' \
    $((BASE + 1822)) $((BASE + 1823)) $((BASE + 1825)) >m4/ringkeepd.conf
start_member m4
t "a fourth core is initialized" init_core m4

# The arguments of the commands whose examples name something that this cluster lacks.
shares='--share shares/share-1.txt --share shares/share-2.txt'
declare -A arguments=(
    ["backup key"]="2 a,b --out other-shares" ["backup restore"]="prod.rkbackup $shares" ["backup verify"]="prod.rkbackup $shares"
    ["cluster create"]=prod ["cluster unseal"]=" " ["hsm factory-reset"]=factory-reset ["hsm zeroize"]=zeroize
    ["member invite"]=" " ["member join"]=$(cat token) ["policy set"]="--policy keyrings=100"
    ["smk backup"]=safe/other ["smk restore"]=safe/prod ["co reset"]="--co-pin-file new.pin"
    ["account add-key"]="alice '$(cat publisher.pub)'" ["approval rule"]="invite 1 publisher.pub"
    ["app add"]=other ["domain add"]="demo europe --secret-pin-file europe.domain"
    ["domain remove"]="demo europe" ["keyring delete"]="demo delete" ["partition delete"]="part delete"
    ["member delete"]=m3 ["member demote"]=m3 ["member promote"]=m3
    ["module load"]="demo --in payment.rkm --publisher publisher.pub"
)
# These are refused before their password is compared, because they need a second cluster, a lost member or a lost SMK.
declare -A early=(["member delete"]=1 ["keyring export"]=1 ["keyring import"]=1 ["smk restore"]=1)
# These only set the passwords that they are given. `setup` also changes the machine, and runs the other commands.
declare -A sets=([setup]=1 [init]=1 ["po reset"]=1)
declare -A line checked
: >succeeded
while IFS=$'\t' read -r name example files; do
    [ -z "${sets[$name]:-}" ] || continue
    [ -z "${arguments[$name]:-}" ] || example="$name ${arguments[$name]}"
    line[$name]=${example/ --dry-run/}
    for option in $files; do
        [[ $example != *" --$option "* ]] || continue
        if [ "$option" = new-pin-file ]; then line[$name]+=" --$option new.pin"; else line[$name]+=" --$option stale.pin"; fi
    done
done < <("$BUILD/ringkeep" help --json | python3 -c 'import json, sys
kept = {f"{name}-pin-file" for name in ("so", "po", "co", "auditor", "domain")}
for row in json.load(sys.stdin)["rows"]:
    files = {o["name"] for o in row["options"] if o["name"].endswith("pin-file")}
    if files & kept:
        print(row["command"], row["example"], " ".join(sorted(files - kept)), sep="\t")')
t "the tables have the commands" test "${#line[@]}" -gt 70

# Exit code 4 shows that a command got as far as its password.
six_nights() {
    local name m code
    for name in "${!line[@]}"; do
        for m in m{1..4}{,,,,,}; do
            eval "admin $m ${line[$name]} --secrets stale.secrets" </dev/null >said 2>&1
            code=$?
            [ "$code" -ne 4 ] || checked[$name]=yes
            [ -n "${checked[$name]:-}" ] || [ "$m" = m4 ] || cp said "said.$name"
            [ "$code" -ne 0 ] || echo "$name at $m" >>succeeded
        done
    done
    for m in m{1..3}{,,,,,}; do t "$m refuses stale authorization data" refused 4 sign_with $m release old.data; done
}
reaches_password() { [ -n "${checked[$1]:-}" ] || { cat "said.$1"; return 1; }; }
six_nights
t "the members restart" restart_all m1 m2 m3
t "the fourth restarts" eval 'stop_member m4 && start_member m4 && wait_ok 30 "m4" member_is m4 initialised'
six_nights
for name in "${!line[@]}"; do
    [ -n "${early[$name]:-}" ] || t "$name reaches its password" reaches_password "$name"
done
t "no command succeeds" prints_nothing cat succeeded

clock_shift 1000
for m in m1 m2 m3; do
    t "$m keeps its keys" member_is $m authorized
    t "the HSM SO logs in at $m" so_login $m --so-pin-file "$(pin "so-$m")"
    t "the PO logs in at $m" admin $m affinity create "after-$m" "${po[@]}"
    t "the CO logs in at $m" admin $m cluster unseal --co-pin-file "$(pin co)"
    t "the Auditor logs in at $m" admin $m auditor status --auditor-pin-file auditor.pin
    t "the key signs at $m" sign_with $m release right.data
done
t "the HSM SO logs in at m4" so_login m4 --so-pin-file "$(pin so-m4)"
e2e_finish
