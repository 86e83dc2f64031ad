#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Multifactor quorum authentication on one member: enrollment, a cold start, a changed holder, and activation.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/ped.sh
. "$here/tests/lib/ped.sh"
MEMBERS=1 t "a cluster of one is up" up
t "a key is generated" make_key kept
t "three holders get PED keys protected by a PKCS#11 token" token_holders alice bob dave
t "a holder gets a PED key protected by a passphrase" ringkeep ped key create carol --out carol.ped --new-pin-file holder.pin
t "that key is duplicated" ringkeep ped key duplicate carol.ped --out spare.ped --pin-file holder.pin --new-pin-file other.pin
t "the duplicate opens with its own passphrase" ringkeep ped key check spare.ped --pin-file other.pin --out checked.pub
t "the duplicate has the holder's public key" cmp checked.pub carol.ped.pub

id=$(request half ped enroll co --need 2 {alice,bob,carol}.ped.pub --co-pin-file "$(pin co)" --out co.quorum)
t "only one of two required holders answers an enrollment" present "$id" alice
t "an incomplete enrollment leaves the password working" admin m1 cluster unseal --co-pin-file "$(pin co)"
t "the CO is enrolled" enroll co --co-pin-file "$(pin co)" --out co.quorum
t "its stamp ends, so no stored password passes for current" prints_no co_password_stamp admin m1 --json status
t_output 4 "needs a quorum" admin m1 cluster unseal --co-pin-file "$(pin co)"

t "the member restarts sealed" restart m1 sealed
id=$(request cold cluster unseal --ped co)
t_output 0 "Allows: unseal this member" present "$id" alice
t_output 6 "this holder has already answered" present "$id" alice
t_output 4 "repeat this command when it is complete" admin m1 cluster unseal --ped co --ped-credential cold
t "one holder answering twice does not unseal the member" member_is m1 sealed
t "ped show names who has not answered" is "$(admin m1 ped show "$id" | awk '/ awaited/ { print $1 }' | xargs)" "bob carol"
t "ped list has the open request" refused_text 0 "$id" admin m1 ped list
t "a second holder answers" present "$id" carol
t "two of three holders unseal the member" admin m1 cluster unseal --ped co --ped-credential cold
t_output 5 "has expired, was closed" present "$id" bob
t_output 0 "carol: cluster authorize" admin m1 audit search
t "the cluster has a leader" wait_ok 20 "a leader" leader

t "dave replaces carol as a key holder" quorum "alice bob" ped enroll co --need 2 alice bob dave.ped.pub --out co2.quorum
t_output 4 "was removed from the quorum" present "$(request later cluster unseal --ped co)" carol
t "the new holder takes part in a quorum" quorum "dave bob" keyring create web --ped co --password-pin-file other.pin

t "the KRCO is enrolled" enroll krco --keyring demo --pin-file "$(pin demo)"
t_output 1 CKR_USER_PIN_NOT_INITIALIZED p11_login "$(pin demo)"
t "the key holders activate the KRCO" quorum "alice bob" role activate demo krco --out challenge.pin
t "pkcs11-tool logs in with the challenge secret" p11_login challenge.pin
t "a key generated before the enrollment signs" client sign demo kept --in holder.pin --out signature --pin-file challenge.pin
t "the KRCO is deactivated" admin m1 role deactivate demo krco
t "pkcs11-tool cannot log in after deactivation" refused_text 1 CKR_USER_PIN_NOT_INITIALIZED p11_login challenge.pin

t "ped holders names the role's holders" is "$(admin m1 ped holders krco --keyring demo | grep -owE 'alice|bob|carol|dave' | xargs)" "alice bob carol"
id=$(request unwanted ped login demo krco --new-pin-file other.pin)
t "a request is cancelled" admin m1 ped cancel "$id"
t "a cancelled request takes no answer" refused_text 5 "was closed" present "$id" alice
t "the key holders log the KRCO in" quorum "alice bob" ped login demo krco --out login.pin
t "the password of that login signs" client sign demo kept --in holder.pin --out signature --pin-file login.pin
t "the key holders return the KRCO to a password" quorum "alice bob" ped remove krco --keyring demo --new-pin-file other.pin
t "the new password signs without a quorum" client sign demo kept --in holder.pin --out signature --pin-file other.pin
e2e_finish
