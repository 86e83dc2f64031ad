#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Multifactor quorum authentication on one member: enrollment, a cold start, a changed holder, and activation.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
# shellcheck source=tests/lib/ped.sh
. "$here/tests/lib/ped.sh"
MEMBERS=1 t "a cluster of one is up" up
t "a key is generated" make_key kept
t "three holders get PED keys protected by a PKCS#11 token" token_holders alice bob dave
t "a holder gets a PED key protected by a passphrase" ringkeep ped key create carol --out carol.ped --new-pin-file holder.pin

id=$(request half ped enroll co --need 2 {alice,bob,carol}.ped.pub --co-pin-file "$(pin co)" --out co.quorum)
t "only one of two required holders answers an enrollment" present "$id" alice
t "an incomplete enrollment leaves the password working" admin m1 cluster authorize --co-pin-file "$(pin co)"
t "the CO is enrolled" enroll co --co-pin-file "$(pin co)" --out co.quorum
t_output 4 "needs a quorum" admin m1 cluster authorize --co-pin-file "$(pin co)"

t "the member restarts sealed" restart m1 sealed
id=$(request cold cluster authorize --ped co)
t_output 0 "Allows: unseal this member" present "$id" alice
t_output 6 "this holder has already answered" present "$id" alice
t_output 4 "repeat this command when it is complete" admin m1 cluster authorize --ped co --ped-credential cold
t "one holder answering twice does not unseal the member" member_is m1 sealed
t "a second holder answers" present "$id" carol
t "two of three holders unseal the member" admin m1 cluster authorize --ped co --ped-credential cold
t_output 5 "has expired, was closed" present "$id" bob
t_output 0 "carol: cluster authorize" admin m1 audit search
t "the cluster has a leader" wait_ok 20 "a leader" leader

t "dave replaces carol as a key holder" quorum "alice bob" ped enroll co --need 2 alice bob dave.ped.pub --out co2.quorum
t_output 4 "was removed from the quorum" present "$(request later cluster authorize --ped co)" carol
t "the new holder takes part in a quorum" quorum "dave bob" keyring create web --ped co --password-pin-file other.pin

t "the KRCO is enrolled" enroll krco --keyring demo --pin-file "$(pin demo)"
t_output 1 CKR_USER_PIN_NOT_INITIALIZED p11_login "$(pin demo)"
t "the key holders activate the KRCO" quorum "alice bob" role activate demo krco --out challenge.pin
t "pkcs11-tool logs in with the challenge secret" p11_login challenge.pin
t "a key generated before the enrollment signs" client sign demo kept --in holder.pin --out signature --pin-file challenge.pin
t "the KRCO is deactivated" admin m1 role deactivate demo krco
t "pkcs11-tool cannot log in after deactivation" refused_text 1 CKR_USER_PIN_NOT_INITIALIZED p11_login challenge.pin
e2e_finish
