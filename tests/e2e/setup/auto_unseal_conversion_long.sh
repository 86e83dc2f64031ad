#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# ringkeep-authorize.service uses a stored CO password while the cluster version is held, and converts it when the version rises.
# shellcheck source=tests/lib/clock_shift.sh
. "$(dirname "$0")/../../lib/clock_shift.sh"
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/checklist.sh
. "$here/tests/lib/checklist.sh"
# shellcheck source=tests/lib/auto_unseal.sh
. "$here/tests/lib/auto_unseal.sh"
{ clock_shift_begin && own_machine; } || { skip "automatic unsealing" "it needs root and an overlay file system"; e2e_finish; }
cd "$DIR" || exit
advice="no member stores the CO password any more"
severity() { admin m1 --json status | json '[f["severity"] for f in d["findings"] if f["id"] == "auto-unseal"]'; }
comes_back() { restart_sealed m1 && wait_ok 30 "m1 to unseal itself" member_is m1 authorized; }
is_converted() { logs "deleted the stored CO password" && test ! -e /etc/ringkeep/co.cred; }
BIN=$BUILD/tests/older MEMBERS=1 t "a member of the previous version is up" up
t "it is upgraded under a hold" eval 'po m1 cluster hold && restart_sealed m1 && admin m1 cluster unseal --co-pin-file "$(pin co)" && machine_member m1 && new_pin second'

# -- under the hold --
printf '[way a]\nencrypt = a\ndecrypt = b\n' | install -m 644 /dev/stdin /etc/ringkeep/unseal.conf
t "a named way is refused" refused_text 1 "need an unseal key, and so cluster version" set_up m1 co
rm /etc/ringkeep/unseal.conf
t "a wrong password is not stored" eval 'refused 4 set_up m1 po && test ! -e /etc/ringkeep/co.cred'
t "setup stores the password" refused_text 0 "stores the CO password until the cluster version" set_up m1 co
t "that is a finding" comes_to_say "still stores the CO password on m1"
t "status has it as advice" is "$(severity)" "['advice']"
t "it advises no new password" status_lacks m1 "$advice"
t "the password unseals" comes_back
t "the CO changes it" change_co co second
t "the outdated password is a finding" comes_to_say "the stored CO password was refused"
t "a step is due" is "$(severity)" "['todo']"
t "the member restarts" restart_sealed m1
t "status says why it stays sealed" reports m1 "leaves this member sealed: the stored CO password was refused"
t "all that has cost one attempt" eval 'sleep 8 && co_attempts_are m1 9'
t "the CO unseals, and stores the new password" eval 'admin m1 cluster unseal --co-pin-file "$(pin second)" && set_up m1 second'
rm /var/lib/credential.secret && run_service
t "a credential that does not open is a finding" comes_to_say "systemd cannot decrypt the stored CO password"
mkdir /var/lib/credential.secret
t "a password that systemd cannot encrypt is reported" refused_text 70 "systemd cannot encrypt the CO password" set_up m1 second
rmdir /var/lib/credential.secret
t "it is stored again" eval 'set_up m1 second && comes_to_say "still stores"'

# -- the version rises --
service=$(</run/ringkeep-authorize.pid)
mount --bind /etc/ringkeep/co.cred /etc/ringkeep/co.cred
t "the finding's fix ends the hold" paste_fix auto-unseal --po-pin-file "$(pin po)"
t "a password that cannot be deleted is a finding" comes_to_say "cannot delete the stored CO password"
umount /etc/ringkeep/co.cred
t "the service converts the password" is_converted
t "it has not restarted" kill -0 "$service"
t "the check passes" passes
t "status now advises a new password" reports m1 "$advice"
t "the advice ends with the change" eval 'change_co second co && wait_ok 20 "its end" status_lacks m1 "$advice"'
t "the key unseals" unseals

# -- a TPM --
tpm_stop() { kill "$(<tpm.pid)" && wait_ok 10 "the TPM's end" test ! -e tpm.pid; }
tpm_boot() { # tpm_boot STATE_DIRECTORY MEASUREMENT: a reboot, with that Secure Boot database
    stop_service && { [ ! -e tpm.pid ] || tpm_stop; } || return
    mkdir -p "$1"
    timeout 900 swtpm socket --tpm2 --tpmstate "dir=$1" --pid "file=$DIR/tpm.pid" --flags not-need-init,startup-clear \
        --server "type=tcp,port=$((BASE + 1))" --ctrl "type=tcp,port=$((BASE + 2))" >/dev/null 2>&1 &
    wait_ok 10 swtpm tpm2_pcrread sha256:7 && tpm2_pcrextend "7:sha256=$(printf '%064d' "$2")"
}
mends() { comes_to_say "$1" && with_systemd fixes auto-unseal --co-pin-file "$(pin co)"; }
if command -v swtpm >/dev/null && [ -x /usr/bin/systemd-creds ]; then
    export SYSTEMD_TPM2_DEVICE=swtpm:host=127.0.0.1,port=$((BASE + 1))
    export TPM2TOOLS_TCTI=$SYSTEMD_TPM2_DEVICE
    [ -s /etc/machine-id ] || printf '%032d\n' 1 >/etc/machine-id
    t "a TPM boots" tpm_boot tpm 1
    rm /var/lib/ringkeep-authorize/unseal-key-* && : >service.log
    t "a password that is bound to PCR 7 is converted" eval 'store_by_hand co --tpm2-pcrs=7 && run_service && is_converted'
    t "the key keeps that binding, until setup replaces it" mends "bound to boot measurements"
    t "the Secure Boot database is updated" eval 'tpm_boot tpm 2 && run_service'
    t "the member still unseals itself" unseals
    t "the TPM is cleared" eval 'tpm_boot cleared 2 && run_service'
    t "that is noticed" mends "the way systemd fails"
    t "the TPM stops" tpm_stop
    key=$(member_field m1 unseal_key)
    t "setup fails without its TPM" refused_text 1 "the way systemd cannot encrypt" set_up m1 co
    t "it keeps the key" is "$(member_field m1 unseal_key)" "$key"
else
    skip "a credential in a TPM" "it needs systemd-creds and swtpm"
fi
e2e_finish
