#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Commands for one member: its load, console sessions, backup schedule and TPM, and its transport to another address.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/tamper.sh
. "$here/tests/lib/tamper.sh"
# shellcheck source=tests/lib/rollover.sh
. "$here/tests/lib/rollover.sh"
CONSOLE=1 MEMBERS=2 t "two members are up" up
cd "$DIR" || exit 1

t "a key is generated" make_key counted
has_operations() { [ "$(admin m1 --json cluster load | json 'sum(r["operations"] for r in d["rows"])')" -gt 0 ]; }
t "cluster load counts the operations" wait_ok 20 "the load" has_operations

sessions() { admin m1 --json console sessions | json 'len(d["rows"])'; }
t "the console's links are ended" admin m1 console end all
t "no link is listed afterward" is "$(sessions)" 0
t "a link is made" admin m1 console
t "the new link is listed" is "$(sessions)" 1

t "a recovery key is made" admin m1 backup key 1 alice --out shares "${po[@]}"
t "backups are scheduled" admin m1 backup schedule 24 2
t "the schedule makes a backup" wait_ok 20 "the backup" refused_text 0 scheduled admin m1 backup list

# A rollover waits for every core, so a paused one keeps the new SMK out of use.
smk=$(field smk_id) keymgr=$(pgrep -o -P "$(member_pid m2)" -f 'ringkeep-hsm keeper')
start_with_paused_core() { # refused if the cluster notices the pause before the command arrives
    kill -STOP "$keymgr" && start && return
    kill -CONT "$keymgr"
    wait_ok 20 "m2" member_is m2 authorized
    return 1
}
t "a rollover starts" retry_ok 30 "the start" start_with_paused_core
t "the rollover is aborted" rollover abort "${po[@]}"
kill -CONT "$keymgr"
t "the aborted rollover leaves the SMK unchanged" is "$(field phase) $(field smk_id)" "aborted $smk"

# -- transport --
verification=$(machine m2 stm transport --out string --json | json 'd["verification"]')
t "the member is in transport" shows m2 transport
t "its recovery prints the same verification string" refused_text 0 "${verification:?}" machine m2 stm recover --pin-file string
t "the HSM SO accepts the member" as_so m2 tamper clear
t "the recovered member serves" becomes m2 authorized

# -- both members move, and one keeps its MTK in a TPM --
for m in m1 m2; do
    t "$m stops" stop_member $m
    awk -F: -v OFS=: '/^peer = / { $2 += 50 } 1' $m/ringkeepd.conf >moved && cat moved >$m/ringkeepd.conf
done
export TPM2TOOLS_TCTI=swtpm:path=$DIR/tpm.sock
mkdir tpm && cp m2/core/mtk mtk
swtpm socket --tpm2 --tpmstate "dir=$DIR/tpm" --flags not-need-init,startup-clear \
    --server "type=unixio,path=$DIR/tpm.sock" --ctrl "type=unixio,path=$DIR/tpm.sock.ctrl" >/dev/null 2>&1 &
tpm=$!
trap 'kill "$tpm"; e2e_end' EXIT
t "a software TPM starts" wait_ok 10 swtpm tpm2_pcrread sha256:7
t "the MTK moves into the TPM" machine m2 hsm tpm enroll
t "its file is empty" test ! -s m2/core/mtk
t "a Secure Boot update changes PCR 7" tpm2_pcrextend "7:sha256=$(printf %064d 1)"
for m in m1 m2; do
    start_member $m
    t "$m starts sealed" becomes $m sealed
done
t "the CO unseals m1" unseal m1
t "a sealed member asks its peers for the SMK" refused_text 0 'SMK was requested' admin m2 cluster unseal-from-peer
t "it finds none at their old addresses" member_is m2 sealed
t "it is told the new address" admin m2 member address m1 "$(sed -n 's/^peer = //p' m1/ringkeepd.conf)"
t "the peer at the new address unseals it" becomes m2 authorized
t "m2 stops again" stop_member m2
t "the MTK leaves the TPM" machine m2 hsm tpm remove
t "the TPM has returned the same MTK" cmp mtk m2/core/mtk
e2e_finish
