#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Keeps the MTK in a software TPM: enrollment, restarts, changed PCRs, another TPM, decommissioning and setup.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/tamper.sh
. "$here/tests/lib/tamper.sh"
command -v swtpm >/dev/null || { skip "the MTK in a TPM" "there is no swtpm: deploy/install.sh sks"; e2e_finish; }
export TPM2TOOLS_TCTI=swtpm:path=$DIR/tpm.sock
tpm_off() { [ -z "${tpm:-}" ] || { kill "$tpm"; wait "$tpm"; tpm=; }; }
boot() { # boot NAME: restarts swtpm with that TPM's state; do not call inside t
    tpm_off
    mkdir -p "$DIR/tpm-$1"
    timeout 600 swtpm socket --tpm2 --tpmstate "dir=$DIR/tpm-$1" --flags not-need-init,startup-clear \
        --server "type=unixio,path=$DIR/tpm.sock" --ctrl "type=unixio,path=$DIR/tpm.sock.ctrl" >/dev/null 2>&1 &
    tpm=$!
    t "TPM $1 boots" wait_ok 10 swtpm tpm2_pcrread sha256:7
}
ln -s tpm.sock.ctrl "$DIR/relay.sock.ctrl"
"$here/tests/lib/tpm_relay.py" "$DIR/relay.sock" "$DIR/tpm.sock" "$DIR/fault" 2>/dev/null &
relay=$!
NV_UNDEFINE=122 NV_WRITE=137 NV_READ=14e PCR_CHANGED=128 NV_UNAVAILABLE=923
with_fault() { # with_fault COMMAND_CODE RESPONSE_CODE COMMAND...
    tpm2_flushcontext -l && echo "$1 $2" >"$DIR/fault" && "${@:3}" && [ ! -e "$DIR/fault" ]
}
trap 'kill "$relay"; tpm_off; e2e_end' EXIT
indexes() { is "$(tpm2_getcap handles-nv-index | wc -l)" "$1"; }
serves() { restart m1 && becomes m1 sealed && unseal m1 && retry_ok 10 "a signature" signs; }
fails_with() { stop_member m1 && : >"$DIR/m1/log/keeper.log" && start_member m1 && logs m1 "$1" keeper && logs m1 "not restarted" run && stop_member m1; }
extend() { tpm2_pcrextend "$1:sha256=$(printf '%064d' 1)"; }

MEMBERS=1 t "a member is up" up
t "a key is generated" make_key kept
cp "$DIR/m1/core/mtk" "$DIR/mtk"
t "tpm enroll refuses a running member" refused_text 1 "stop the member before moving its MTK" machine m1 hsm tpm enroll
t "the member is stopped" stop_member m1
t "tpm enroll refuses an invalid PCR number" refused_text 2 "up to eight PCRs from 0 to 23" machine m1 hsm tpm enroll 7,24
t "tpm remove is refused if the MTK is not in a TPM" refused_text 5 "MTK is not in a TPM" machine m1 hsm tpm remove
t "tpm enroll reports a missing TPM" refused_text 1 "TPM does not answer" machine m1 hsm tpm enroll
t "tpm enroll reports missing tpm2-tools" refused_text 1 "install tpm2-tools" env PATH="$DIR" "$BUILD/ringkeep" hsm tpm enroll --dir "$DIR/m1"
boot own
head -c 32 /dev/urandom >"$DIR/foreign"
t "tpm enroll refuses a file that is not the member's MTK" refused_text 1 "core/mtk" machine m1 hsm tpm enroll --mtk "$DIR/foreign"
t "refused enrollments leave the MTK file unchanged" cmp "$DIR/mtk" "$DIR/m1/core/mtk"
t "the member is enrolled, with a warning that PCR 7 is empty" refused_text 0 "ringkeep: warning: .*no boot measurement" machine m1 hsm tpm enroll 7
t "enrollment empties the MTK file" test ! -s "$DIR/m1/core/mtk"
t "the TPM's owner cannot read the MTK" refused_text 1 "authorization" tpm2_nvread -C o -s 32 "$(cut -d ' ' -f 1 "$DIR/m1/mtk.tpm")"
boot own
t "the member serves after a reboot" serves
t "status names the TPM" is "$(member_field m1 mtk)" "in the TPM"
t "the checklist says what it has not tried" wait_ok 20 "the check mtk" \
    refused_text 8 "has not tried the TPM" admin m1 --json status --production
t "moving the MTK into the TPM is audited" audited m1 "MTK moved.*to TPM index"
t "PCR 7 changes" extend 7
t "the core does not start with changed PCRs, and logs why" fails_with "PCRs have changed"
t "tpm remove fails with changed PCRs" refused_text 1 "PCRs have changed" machine m1 hsm tpm remove
boot other
t "the core does not start with another TPM" fails_with "it is another TPM"
boot own
t "tpm remove moves the MTK back to its file" machine m1 hsm tpm remove
t "the MTK returned by the TPM is unchanged" cmp "$DIR/mtk" "$DIR/m1/core/mtk"
t "tpm remove leaves no NV index" indexes 0
claim() { python3 -Sc "import os, sys; os.$1xattr(sys.argv[1], 'user.ringkeep.member.1.1', $2)" "$DIR/m1/core/mtk"; }
claim set "b'elsewhere:/data'"
t "tpm enroll spares a file that another member uses" refused_text 0 "was not erased, because it is also the MTK of the member at elsewhere" machine m1 hsm tpm enroll
t "the shared file keeps its MTK" cmp "$DIR/mtk" "$DIR/m1/core/mtk"
claim remove ''
in_memory=$(mktemp /dev/shm/ringkeep-mtk.XXXXXX)
if [ "$(stat -f -c %T "$DIR")" != tmpfs ]; then
    t "tpm remove refuses a file in memory" refused_text 1 "is in memory.*name a file on a disk" machine m1 hsm tpm remove --mtk "$in_memory"
fi
rm "$in_memory"
t "the MTK returns to the shared file" machine m1 hsm tpm remove
boot own # frees the sessions, as a resource manager would
t "a simulated firmware update changes PCR 7" extend 7
advises() { admin m1 --json status | grep -F "$1"; }
no_warning() { admin m1 --json status >"$DIR/status" && ! grep "hsm tpm" "$DIR/status"; }
enroll() { stop_member m1 && tpm2_flushcontext -l && machine m1 hsm tpm enroll "$@" && tpm2_flushcontext -l; }
t "the member is bound to PCR 7" enroll 7
rm "$DIR/m1/mtk.tpm.chosen" # as release 1.0.0 left it
t "a binding that nobody chose stays" refused_text 0 'pcrs +7$' enroll
t "its member serves" serves
t "status offers to end it" advises "hsm tpm enroll none"
t "the binding is ended" refused_text 0 'pcrs +none' enroll none
t "another update changes PCR 7" extend 7
t "the member survives that" serves
t "status has nothing more to offer" no_warning
t "the owner names PCR 7" enroll 7
t "that member serves" serves
t "status accepts that choice" no_warning
t "the member is re-enrolled with more PCRs" enroll 0,7
t "re-enrollment leaves one NV index" indexes 1
t "the key still signs after re-enrollment" serves
t "status has no warning about measured PCRs" no_warning

# -- a TPM that fails once --------------------------------------------------------------------
export TPM2TOOLS_TCTI=swtpm:path=$DIR/relay.sock
stop_member m1
t "enrollment survives the extension of another PCR" with_fault $NV_WRITE $PCR_CHANGED machine m1 hsm tpm enroll
t "a start survives the extension of another PCR" with_fault $NV_READ $PCR_CHANGED serves
t "a start waits for a TPM that is not ready" with_fault $NV_READ $NV_UNAVAILABLE serves
leaves_copy() { stop_member m1 && with_fault $NV_UNDEFINE $NV_UNAVAILABLE refused_text 1 "may still hold a copy of the MTK" machine m1 hsm tpm "$1"; }
t "a removal that cannot erase the index fails" leaves_copy remove
t "the member serves after the failed removal" serves
t "status reports the leftover copy of the MTK in the TPM" advises "copy of the MTK in the TPM"
stop_member m1
t "the failed tpm remove can be repeated" machine m1 hsm tpm remove
t "the repeated removal erases the index" indexes 0
t "an enrollment that cannot write fails" with_fault $NV_WRITE $NV_UNAVAILABLE refused_text 1 "cannot write TPM index" machine m1 hsm tpm enroll
t "the failed enrollment leaves no index" indexes 0

# -- a TPM without SHA-256 PCRs ---------------------------------------------------------------
boot sha1
t "only the SHA-1 bank is enabled" tpm2_pcrallocate sha1:all+sha256:none+sha384:none+sha512:none
boot sha1
t "enrollment without the SHA-256 bank is refused" refused_text 1 "SHA-256 bank lacks" machine m1 hsm tpm enroll
t "the refusal leaves the MTK in its file" cmp "$DIR/mtk" "$DIR/m1/core/mtk"
enroll_unbound() { # enrolls without an effective PCR binding, as release 0.4.0 could
    tpm2_createpolicy --policy-pcr -l sha256:7 -L "$DIR/policy" &&
        tpm2_nvdefine 0x01000001 -C o -s 32 -L "$DIR/policy" -a 'policyread|policywrite|writeall|writedefine' &&
        tpm2_nvwrite 0x01000001 -P pcr:sha256:7 -i "$DIR/mtk" &&
        echo "0x01000001 7 $TPM2TOOLS_TCTI" >"$DIR/m1/mtk.tpm" && : >"$DIR/m1/core/mtk"
}
t "the MTK is enrolled without a binding" enroll_unbound
t "a member with an unbound MTK serves" serves
t "status warns of the unbound MTK" advises "not bound to its PCRs"
t "the log warns of the unbound MTK" logs m1 "not bound to its PCRs" run
stop_member m1
t "the unbound MTK can be removed" machine m1 hsm tpm remove

# -- decommissioning --------------------------------------------------------------------------
boot own
t "the member is enrolled in its original TPM again" machine m1 hsm tpm enroll
t "an enrollment that cannot erase the former index fails" leaves_copy enroll
t "two indexes hold the MTK" indexes 2
t "the member serves from the new index" serves
mkdir "$DIR/image" && cp -a "$DIR/m1/core" "$DIR/m1/mtk.tpm" "$DIR/image"
t "the HSM SO allows decommissioning" as_so m1 policy set --policy 46=0
tpm_off
t "decommission reports that it cannot erase the TPM index" refused_text 70 "cannot erase TPM index" machine m1 hsm decommission decommission --confirm "$DIR/m1"
boot own
t "decommission succeeds once the TPM is back" machine m1 hsm decommission decommission --confirm "$DIR/m1"
t "decommissioning erases both NV indexes" indexes 0
t "the member is stopped" stop_member m1
rm "$DIR/m1/core.hold" && cp -a "$DIR/image/." "$DIR/m1"
t "a disk image from before decommissioning is unreadable" fails_with "the index was erased"

set_up() {
    "$here/tests/lib/typist.py" "MTK=tpm" -- "$BUILD/ringkeep" setup m2 --dir "$DIR/m2" --address "127.0.0.1:$((BASE + 41))" \
        --cluster trial --policy 15=1 --policy 40=1 --invites 0 --pins "$DIR/cores" --domain-out "$DIR/domain" \
        --so-pin-file "$(pin so-m1)" --po-pin-file "$(pin po)" --co-pin-file "$(pin co)" &
    local asks=$!
    wait_ok 10 "the enrollment" test -e "$DIR/m2/mtk.tpm" && flock -w 30 "$DIR/m2" true && start_member m2
    wait "$asks"
}
t "setup offers the TPM" refused_text 0 "This machine has a TPM" set_up
t "the member set up with a TPM is authorized" becomes m2 authorized
t "setup with a TPM creates no MTK file" test ! -e "$DIR/m2/core/mtk"
t "policy 40 spares the only copy of an SMK" refused_text 0 locked machine m2 tamper signal lid
t "the only holder of the SMK is locked instead of decommissioned" shows m2 locked
t "the locked member keeps its NV index" indexes 1
e2e_finish
