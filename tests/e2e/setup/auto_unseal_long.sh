#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs the commands of ringkeep-authorize's units with outdated, wrong and damaged credentials, a software TPM, and a copied
# member. tests/e2e/setup/systemd_service.sh runs them under systemd.
# shellcheck source=tests/lib/clock_shift.sh
. "$(dirname "$0")/../../lib/clock_shift.sh"
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/paths.sh
. "$here/tests/lib/paths.sh"
# shellcheck source=tests/lib/checklist.sh
. "$here/tests/lib/checklist.sh"
# shellcheck source=tests/lib/auto_unseal.sh
. "$here/tests/lib/auto_unseal.sh"
{ clock_shift_begin && own_machine; } || { skip "automatic unsealing" "it needs root and an overlay file system"; e2e_finish; }
cd "$DIR" || exit
comes_to_say() { wait_ok 20 "the finding" says auto-unseal "$1"; }
passes() { wait_ok 20 "a pass" result_is auto-unseal passed; }
mends() { with_systemd breaks auto-unseal "$1" "${@:2}" -- --co-pin-file "$(pin co)"; } # mends PATTERN COMMAND...
unseals() { restart_sealed m1 && run_service && member_is m1 authorized; }
one_member() { MEMBERS=1 up && machine_member m1 && new_pin second && new_pin third; }
t "one member is up" one_member
t "the modes exclude each other" refused_text 2 "give only one of" admin m1 cluster unseal --watch --unattended
t "they cannot be sealed" refused_text 2 "takes neither --unattended" admin m1 seal cluster unseal --unattended
t "the test needs a credential" refused_text 2 "needs root, on a member" run_timer

# -- a credential without notes, as release 0.7.0 leaves it --
store_by_hand po && with_systemd systemctl enable ringkeep-authorize.service
t "its files prove nothing" comes_to_say "no login has proved"
t "status reports a service that has never passed" reports m1 "no login has proved the password of automatic unsealing on m1"
t "another password file unseals" admin m1 cluster unseal --unattended --co-pin-file "$(pin co)"
t "that proves nothing about the credential" says auto-unseal "no login has proved"
t "the service tries a wrong password" refused 4 run_service
t "the check reports the refusal" comes_to_say "has refused the password"
t "the member restarts" restart_sealed m1
t "the service remembers the refusal" refused_text 4 "is not tried again; run: ringkeep cluster unseal &&" run_service
t "it has used one attempt" co_attempts_are m1 9
store_by_hand co
t "the service unseals with a correct password" run_service
t "the check then passes" passes
t "a mistyped password is not stored" refused 4 set_up m1 po
t "the stored one still passes" result_is auto-unseal passed
mistype() { for _ in $(seq "$1"); do refused 4 admin m1 cluster unseal --co-pin-file "$(pin po)" || return; done; }
t "a proved password may use the last attempts" eval 'mistype 5 && unseals'
rm /var/lib/ringkeep-authorize/login
t "a password without a note may use the very last" eval 'mistype 9 && unseals'

# -- changes of the password --
t "the PO's password changes" admin m1 po password --po-pin-file "$(pin po)" --new-pin-file "$(pin third)"
cp "$(pin third)" "$(pin po)"
t "that concerns no credential" result_is auto-unseal passed
t "a change in the shell names the member" refused_text 0 "previous CO password on m1" \
    admin m1 shell <<<"co password --co-pin-file $(pin co) --new-pin-file $(pin second)"
t "a change with --json does too" refused_text 0 '"next": "automatic unsealing still has' \
    admin m1 --json co password --co-pin-file "$(pin second)" --new-pin-file "$(pin co)"
t "a password to which the CO has returned still unseals" unseals
t "the check then passes again" passes
t "the password changes for good" change_co co second
outages() { for _ in 1 2 3; do restart_sealed m1 && refused 4 run_service || return; done; }
t "three outages leave the member sealed" outages
t "they have cost one attempt" co_attempts_are m1 9
t "the CO unseals" admin m1 cluster unseal --co-pin-file "$(pin second)"
t "the CO returns to the first password" change_co second co
t "it is stored" set_up m1 co
t "it is outdated again, and one attempt is left" eval 'change_co co second && mistype 9 && restart_sealed m1'
t "the service does not lock the CO" refused_text 1 "attempts left, which" run_service
t "the CO stores the first password again" eval 'admin m1 cluster unseal --co-pin-file "$(pin second)" && change_co second co && set_up m1 co'

# -- the service and its timer --
expire() { sed -i 's/^until_ms = .*/until_ms = 1/' /run/ringkeep-authorize/trial; }
t "an expired result is no pass" mends "timer has not tested" expire
t "a result from before a reboot is none" mends "timer has not tested" rm -r /run/ringkeep-authorize
t "a replaced credential is noticed" mends "no login has proved" store_by_hand po
ln -s /dev/null /etc/systemd/system/ringkeep-authorize.service
t "a masked service is noticed" comes_to_say "is not set up"
rm /etc/systemd/system/ringkeep-authorize.service /var/lib/ringkeep-authorize/login && mkdir /var/lib/ringkeep-authorize/login
t "the member restarts again" restart_sealed m1
t "a note that cannot be written does not keep it sealed" refused_text 0 "cannot record this login" run_service
rmdir /var/lib/ringkeep-authorize/login

# -- a TPM --
tpm_stop() { kill "$(<tpm.pid)" && wait_ok 10 "the TPM's end" test ! -e tpm.pid; }
tpm_boot() { # tpm_boot STATE_DIRECTORY MEASUREMENT: a reboot, with that Secure Boot database
    [ ! -e tpm.pid ] || tpm_stop || return
    mkdir -p "$1"
    timeout 900 swtpm socket --tpm2 --tpmstate "dir=$1" --pid "file=$DIR/tpm.pid" --flags not-need-init,startup-clear \
        --server "type=tcp,port=$((BASE + 1))" --ctrl "type=tcp,port=$((BASE + 2))" >/dev/null 2>&1 &
    wait_ok 10 swtpm tpm2_pcrread sha256:7 && tpm2_pcrextend "7:sha256=$(printf '%064d' "$2")"
}
bind_to_pcr_7() { store_by_hand co --tpm2-pcrs=7 && refused_text 0 "is bound to boot measurements" run_service; }
clear_tpm() { tpm_boot cleared 2 && refused_text 1 "cannot decrypt the stored" run_timer; }
if command -v swtpm >/dev/null && [ -x /usr/bin/systemd-creds ]; then
    export SYSTEMD_TPM2_DEVICE=swtpm:host=127.0.0.1,port=$((BASE + 1))
    export TPM2TOOLS_TCTI=$SYSTEMD_TPM2_DEVICE
    [ -s /etc/machine-id ] || printf '%032d\n' 1 >/etc/machine-id
    t "a TPM boots" tpm_boot tpm 1
    t "the password is stored with it" set_up m1 co
    t "a credential that is bound to PCR 7 is noticed" mends "Secure Boot or firmware update" bind_to_pcr_7
    t "the Secure Boot database is updated" tpm_boot tpm 2
    t "the member still unseals itself" unseals
    t "a cleared TPM is noticed" mends "cannot decrypt" clear_tpm
    t "the TPM stops" tpm_stop
    cp /etc/ringkeep/co.cred before
    t "setup fails without its TPM" refused 70 set_up m1 co
    t "it keeps the credential" cmp before /etc/ringkeep/co.cred
    unset SYSTEMD_TPM2_DEVICE
else
    skip "a credential in a TPM" "it needs systemd-creds and swtpm"
fi

# -- a locked CO, and a reset --
new_cluster() { "$here/deploy/down.sh" && find "$DIR" -mindepth 1 -delete; }
resettable() {
    new_cluster && mkdir m1 && install -d -m 700 secrets && new_pin co && new_pin second && new_pin third &&
        printf '[member]\nname = m1\nclient = 127.0.0.1:%s\npeer = 127.0.0.1:%s\nadmin = 127.0.0.1:%s\n[paths]\nsocket = ctl/admin.sock\n' \
            $((BASE + 1792)) $((BASE + 1793)) $((BASE + 1795)) >m1/ringkeepd.conf && new_pin so && new_pin po &&
        start_member m1 && wait_ok 20 "the core" member_is m1 uninitialised &&
        admin m1 init m1 --so-pin-file "$(pin so)" --policy so_reset=1 --policy luna_lockout=1 &&
        po m1 cluster create one --so-pin-file "$(pin so)" --co-pin-file "$(pin co)" --domain-out domain && machine_member m1
}
t "a new cluster allows resets" resettable
t "the credential of the earlier core proves nothing" comes_to_say "no login has proved"
t "setup replaces it" with_systemd "$BUILD/ringkeep" --pins "$DIR/pins" setup --auto-unseal --co-pin-file "$(pin co)"
t "the service trusts the new core" unseals
for _ in $(seq 10); do admin m1 cluster unseal --co-pin-file "$(pin po)" 2>/dev/null; done
t "a locked CO is a finding" comes_to_say "the CO is locked on m1"
t "the fix resets the password, and names the member" refused_text 0 "previous CO password on m1; once the CO has chosen" \
    paste_fix auto-unseal --po-pin-file "$(pin po)" --co-pin-file "$(pin second)"
t "the CO chooses a password" change_co second third
t "the next fix stores it" with_systemd fixes auto-unseal --co-pin-file "$(pin third)"

# -- three members, and a copy --
three_members() { new_cluster && up && new_pin second && machine_member m3 && set_up m3 co; }
t "m3 of three members unseals itself" three_members
t "the others do not" wait_ok 20 "the finding" finds auto-unseal "m1 m2"
t "a change at m1 names m3" refused_text 0 "previous CO password on m3;" change_co co second
t "status at m2 reports it" reports m2 "outdated CO password on m3"
t "m3 gets the password" set_up m3 second
t "m3 is copied" copy_member m3 m4
t "all are healthy" become_healthy m1 m2 m3
t "the copy starts" eval 'machine_member m4 && start_member m4 && wait_ok 30 m4 member_is m4 sealed'
t "the service leaves it sealed" refused_text 7 "is a copy of a running member.*run: ringkeep cluster unseal" run_service
t "its status says why" refused_text 0 "automatic unsealing leaves this copy sealed" admin m4 status --verbose
t "it is sealed" member_is m4 sealed
t "the CO can unseal it by hand" admin m4 cluster unseal --co-pin-file "$(pin second)"
for m in m4 m1 m2 m3; do stop_member "$m"; done
t "only the original returns from a power failure" eval 'machine_member m3 && restart_sealed m3'
t "it unseals itself without a majority" eval 'run_service && member_is m3 authorized'
e2e_finish
