#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Quorum approval on three members: every key type and guarded operation, a CA, waiting, restarts, expiry and recovery.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
# shellcheck source=tests/lib/approval.sh
. "$here/tests/lib/approval.sh"
cd "$DIR" || exit 1
t "a cluster starts" up
t "it reaches version 6" wait_ok 30 "version 6" has_annex
new_approver alice && new_approver bob rsa -b 2048 && new_approver carol ecdsa -b 521 && new_approver dave ecdsa -b 384
three=alice.pub,bob.pub,carol.pub
co() { admin "$@" --co-pin-file "$(pin co)"; }
rule() { po m1 approval rule "$1" 2 $three "${@:2}"; }
fido() { /usr/bin/python3 "$here/tests/e2e/approval_fido.py" "$@"; }

t "a rule from before the recovery key" rule member-remove --for 1m
t "removing a member opens a short-lived request" asks po m1 member remove m3
expiring=$(request)
t "a recovery key is made" po m1 backup key 2 x,y,z --out shares
shares=(shares/*)

# -- any member collects votes, one executes ---------------------------------------------------
fido key ed25519 >fido1.pub && fido key ecdsa >fido2.pub
t "a rule with every key type" po m1 approval rule invite 6 $three,dave.pub,fido1.pub,fido2.pub
t "a request at m2" asks po m2 member invite
t "m3 lists it" is "$(admin m3 approval list | grep -c "$(request) .*pending.* m2 ")" 1
AT=m3 t "Ed25519 and RSA keys vote at m3" consent
t "P-521 at m1" vote approve carol
AT=m2 t "P-384 at m2" vote approve dave
admin m1 approval show "$(request)" --out text >/dev/null
for kind in ed25519 ecdsa; do
    fido sign $kind 0 <text >untouched.sig && fido sign $kind 1 <text >fido.sig
    t "OpenSSH accepts the simulated FIDO $kind signature" ssh-keygen -Y check-novalidate -n ringkeep-approve -s fido.sig <text
    t "an untouched FIDO $kind key is refused" refused_text 1 'without being touched' admin m1 approval approve "$(request)" --signature untouched.sig
    t "a touched one counts" admin m1 approval approve "$(request)" "$(grep -v -- ----- fido.sig | tr -d '\n')"
done
t "another member does not execute it" refused_text 1 'for member m2 only' po m1 member invite
stop_member m2 && start_member m2
t "m2 restarts and unseals from a peer" wait_ok 60 "m2" member_is m2 authorized
t "the request survives and runs" retry_ok 10 "the invite" po m2 member invite
t "a late vote is told so" refused_text 1 'already used' vote reject alice
t "a new request" asks po m1 member invite
t "is rejected" vote reject dave
t "the requester learns by whom" refused_text 1 'rejected by dave' po m3 member invite
t "the PO cancels it" po m2 approval cancel "$(request)"
t "and it is gone" refused_text 5 'no request has this id' admin m1 approval show "$(request)"

# -- lost approver keys ------------------------------------------------------------------------
t "one share removes no rule" refused_text 4 'the shares do not form the recovery key' po m1 approval remove-rule invite --share "${shares[0]}"
t "a later recovery key removes none" refused_text 1 'before the present recovery key existed' \
    po m1 approval remove-rule member-remove --share "${shares[0]}" --share "${shares[1]}"
t "two shares do" po m1 approval remove-rule invite --share "${shares[0]}" --share "${shares[2]}"
t "which is audited" audited 'removed by recovery shares'
t "invites are free again" po m3 member invite

# -- a CA --------------------------------------------------------------------------------------
t "a CA key" make_key ca
t "and another key" make_key plain
ca=$(object_id ca private)
t "the CA key is guarded" rule key demo "$ca"
head -c 200000 /dev/urandom >big
t "its neighbor is not" user sign demo plain --in big --out sig
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout draft.key -subj /CN=sub -out draft.pem 2>/dev/null
openssl asn1parse -in draft.pem -strparse 4 -noout -out draft.tbs
t "a certificate needs approval" asks user cert sign demo ca --in draft.pem --out cert.pem
t "approvers can tie it to the draft" admin m3 approval show "$(request)" --in draft.tbs
t "they approve" consent
t "the certificate is signed" user cert sign demo ca --in draft.pem --out cert.pem
for round in 1 2 3; do
    t "the client finds the executing member, round $round" approved user sign demo ca --in big --out sig
done
t "a large file is recognized by its digest" admin m1 approval show "$(request)" --in big
t "a client with a Secure Trusted Channel" po m1 client register secure --out secure --stc --keyring demo --pin-file "$(pin demo)"
t "gets its approval the same way" approved "$BUILD/ringkeep" --config secure/ringkeep.conf sign demo ca --in text --out sig --pin-file "$(pin demo)"
p11_sign() {
    RINGKEEP_CONF=$DIR/client/ringkeep.conf foreign pkcs11-tool --module "$BUILD/libringkeep-pkcs11.so" --token-label demo \
        --login --pin "$(cat "$(pin demo)")" --sign -m ECDSA-SHA256 --id ca -i text -o p11.sig -f openssl
}
t "a key for PKCS#11" user key generate demo --label p11 --id ca
t "one rule guards the whole keyring" rule key demo
t "PKCS#11 reports the refusal" refused_text 1 'FUNCTION_REJECTED|0x200' p11_sign
RINGKEEP_APPROVAL_WAIT=60 p11_sign >waiting 2>&1 &
waiter=$!
t "a waiting application names its request" wait_ok 20 "the request" grep -q 'waiting: request' waiting
grep -oE '[0-9a-f]{32}' waiting >request.id
t "it is approved meanwhile" consent
wait $waiter
t "and the application has its signature" user verify demo p11 --in text --signature p11.sig
t "a narrower rule needs the wider one's quorum" asks po m1 approval rule key 1 dave.pub demo "$(object_id plain private)"
t "destroying a guarded key needs approval" approved user key destroy demo "$ca"
t "the quorum removes a rule" approved po m1 approval remove-rule key demo
t "the keys are free again" user sign demo plain --in text --out sig

# -- the other operations ----------------------------------------------------------------------
for operation in keyring-policy hsm-policy smk-backup recovery-key keyring-delete; do
    t "a rule for $operation" rule $operation
done
t "a dry run needs no approval" krso --policy check_ecdsa=1 --dry-run
t "a keyring policy" approved krso --policy check_ecdsa=1
t "was shown by name" shows '^Policy 54 .check_ecdsa.: 1'
t "an HSM policy" approved admin m1 policy set --policy 43=0 --so-pin-file "$(pin so-m1)"
mkdir -m 700 hsm
t "an SMK backup" approved po m1 smk backup "$DIR/hsm/slot"
t "a recovery key" approved po m1 backup key 1 w --out shares2
t "deleting a keyring" approved co m1 keyring delete demo delete

crowd=$(for i in $(seq 16); do printf '%032d=SHA256:%042dA\n' "$i" "$i"; done | paste -sd ,)
fill() {
    local operation
    for operation in invite keyring-export; do po m1 approval rule $operation 1 "$crowd" || return; done
    for i in 1 2 3 4 5 6; do
        co m1 keyring create "k$i" --password-pin-file "$(pin demo)" && po m1 approval rule key 1 "$crowd" "k$i" || return
    done
}
t "rules are bounded" refused_text 1 'has no space for this rule' fill
stop_member m3 && start_member m3
t "a member unseals with that many" wait_ok 60 "m3" member_is m3 authorized

is_gone() { prints_no "$expiring" admin m1 approval list || { sleep 2; false; }; }
t "the short-lived request expires" wait_ok 70 "the expiry" is_gone
echo "$expiring" >request.id
late_vote() { ! vote approve alice 2>late && grep expired late; }
t "and takes no more votes" late_vote
t "the members agree" wait_ok 20 "equal digests" digests_agree
e2e_finish
