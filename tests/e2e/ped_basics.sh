#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Multifactor quorum authentication on one member: enrollment, a cold start, a changed holder, and activation.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
# shellcheck source=tests/lib/ped.sh
. "$here/tests/lib/ped.sh"
MEMBERS=1 t "a cluster of one is up" up
t "with a key" make_key kept
t "holders have keys on a token" token_holders alice bob dave
t "and under a passphrase" ringkeep ped key create carol --out carol.ped --new-pin-file holder.pin

id=$(request half ped enroll co --need 2 {alice,bob,carol}.ped.pub --co-pin-file "$(pin co)" --out co.quorum)
t "an enrollment stops half-way" present "$id" alice
t "and leaves the password working" admin m1 cluster authorize --co-pin-file "$(pin co)"
t "the CO is enrolled" enroll co --co-pin-file "$(pin co)" --out co.quorum
says 4 "needs a quorum" admin m1 cluster authorize --co-pin-file "$(pin co)"

t "the member starts cold" restart m1 sealed
id=$(request cold cluster authorize --ped co)
says 0 "Allows: unseal this member" present "$id" alice
says 6 "this holder has already answered" present "$id" alice
says 4 "repeat this command when it is complete" admin m1 cluster authorize --ped co --ped-credential cold
t "one holder twice unseals nothing" member_is m1 sealed
t "a second holder answers" present "$id" carol
t "two of three unseal it" admin m1 cluster authorize --ped co --ped-credential cold
says 5 "has expired, was closed" present "$id" bob
says 0 "carol: cluster authorize" admin m1 audit search
t "it has a leader" wait_ok 20 "a leader" leader

t "dave replaces carol" quorum "alice bob" ped enroll co --need 2 alice bob dave.ped.pub --out co2.quorum
says 4 "was removed from the quorum" present "$(request later cluster authorize --ped co)" carol
t "and takes part" quorum "dave bob" keyring create web --ped co --password-pin-file other.pin

t "the KRCO is enrolled" enroll krco --keyring demo --pin-file "$(pin demo)"
says 1 CKR_USER_PIN_NOT_INITIALIZED p11_login "$(pin demo)"
t "its holders activate it" quorum "alice bob" role activate demo krco --out challenge.pin
t "pkcs11-tool logs in with the challenge secret" p11_login challenge.pin
t "the key from before signs" client sign demo kept --in holder.pin --out signature --pin-file challenge.pin
t "it is deactivated" admin m1 role deactivate demo krco
t "pkcs11-tool logs in no more" refused_text 1 CKR_USER_PIN_NOT_INITIALIZED p11_login challenge.pin
e2e_finish
