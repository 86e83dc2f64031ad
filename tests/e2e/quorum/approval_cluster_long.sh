#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Quorum approval on three members: every key type and guarded operation, a CA, waiting, restarts, expiry and recovery.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/approval.sh
. "$here/tests/lib/approval.sh"
cd "$DIR" || exit 1
t "a cluster starts" up
new_approver alice && new_approver bob rsa -b 2048 && new_approver carol ecdsa -b 521 && new_approver dave ecdsa -b 384
three=alice.pub,bob.pub,carol.pub
co() { admin "$@" --co-pin-file "$(pin co)"; }
rule() { po m1 approval rule "$1" 2 $three "${@:2}"; }
fido() { /usr/bin/python3 "$here/tests/e2e/quorum/approval_fido.py" "$@"; }

t "an approval rule is set before any recovery key exists" rule member-remove --for 1m
t "removing a member opens a short-lived request" asks po m1 member remove m3
expiring=$(request)
t "a recovery key is made" po m1 backup key 2 x,y,z --out shares
shares=(shares/*)

# -- any member collects votes, one executes ---------------------------------------------------
fido key ed25519 >fido1.pub && fido key ecdsa >fido2.pub
t "a rule accepts approver keys of every type" po m1 approval rule invite 6 $three,dave.pub,fido1.pub,fido2.pub
t "an invite at m2 opens an approval request" asks po m2 member invite
t "m3 lists the request opened at m2" is "$(admin m3 approval list | grep -c "$(request) .*pending.* m2 ")" 1
AT=m3 t "Ed25519 and RSA keys vote at m3" consent
t "a P-521 key votes at m1" vote approve carol
AT=m2 t "a P-384 key votes at m2" vote approve dave
admin m1 approval show "$(request)" --out text >/dev/null
for kind in ed25519 ecdsa; do
    fido sign $kind 0 <text >untouched.sig && fido sign $kind 1 <text >fido.sig
    t "OpenSSH accepts the simulated FIDO $kind signature" ssh-keygen -Y check-novalidate -n ringkeep-approve -s fido.sig <text
    t "an untouched FIDO $kind key is refused" refused_text 1 'without being touched' admin m1 approval approve "$(request)" --signature untouched.sig
    t "a vote by a touched FIDO key is accepted" admin m1 approval approve "$(request)" "$(grep -v -- ----- fido.sig | tr -d '\n')"
done
t "only the member that opened a request executes it" refused_text 1 'for member m2 only' po m1 member invite
stop_member m2 && start_member m2
t "m2 restarts and unseals from a peer" wait_ok 60 "m2" member_is m2 authorized
t "an approved request survives a restart and executes" retry_ok 10 "the invite" po m2 member invite
t "a vote on a used request is refused" refused_text 1 'already used' vote reject alice
t "a second invite opens a new request" asks po m1 member invite
t "an approver rejects the new request" vote reject dave
t "the requester learns who rejected the request" refused_text 1 'rejected by dave' po m3 member invite
t "the PO cancels a request" po m2 approval cancel "$(request)"
t "a canceled request no longer exists" refused_text 5 'no request has this id' admin m1 approval show "$(request)"

# -- lost approver keys ------------------------------------------------------------------------
t "one of two required recovery shares cannot remove a rule" refused_text 4 'the shares do not form the recovery key' po m1 approval remove-rule invite --share "${shares[0]}"
t "a recovery key cannot remove a rule that predates it" refused_text 1 'before the present recovery key existed' \
    po m1 approval remove-rule member-remove --share "${shares[0]}" --share "${shares[1]}"
t "two recovery shares remove a rule" po m1 approval remove-rule invite --share "${shares[0]}" --share "${shares[2]}"
t "a rule's removal by recovery shares is audited" audited 'removed by recovery shares'
t "invites need no approval once the rule is removed" po m3 member invite

# -- a CA --------------------------------------------------------------------------------------
t "a CA key is generated" make_key ca
t "an unguarded key is generated" make_key plain
ca=$(object_id ca private)
t "the CA key is guarded" rule key demo "$ca"
head -c 200000 /dev/urandom >big
t "another key in the keyring signs without approval" user sign demo plain --in big --out sig
t "a draft needs no approval" user cert issue demo ca --self-signed --profile ca --subject /CN=root --draft --out draft.pem
openssl asn1parse -in draft.pem -strparse 4 -noout -out draft.tbs
t "signing a certificate with the guarded key needs approval" asks user cert sign demo ca --in draft.pem --out cert.pem
t "approvers can match the request to the draft certificate" admin m3 approval show "$(request)" --in draft.tbs
t "the approvers approve the certificate" consent
t "the certificate is signed" user cert sign demo ca --in draft.pem --out cert.pem
for round in 1 2 3; do
    t "the client finds the executing member, round $round" approved user sign demo ca --in big --out sig
done
t "a large file is recognized by its digest" admin m1 approval show "$(request)" --in big
t "a client is registered with a Secure Trusted Channel" po m1 client register secure --out secure --stc --keyring demo --pin-file "$(pin demo)"
t "an STC client signs after approval" approved "$BUILD/ringkeep" --config secure/ringkeep.conf sign demo ca --in text --out sig --pin-file "$(pin demo)"
p11_sign() {
    RINGKEEP_CONF=$DIR/client/ringkeep.conf foreign pkcs11-tool --module "$BUILD/libringkeep-pkcs11.so" --token-label demo \
        --login --pin "$(cat "$(pin demo)")" --sign -m ECDSA-SHA256 --id ca -i text -o p11.sig -f openssl
}
t "a key is generated for PKCS#11" user key create demo --label p11 --id ca
t "one rule guards the whole keyring" rule key demo
t "PKCS#11 returns CKR_FUNCTION_REJECTED without approval" refused_text 1 'FUNCTION_REJECTED|0x200' p11_sign
RINGKEEP_APPROVAL_WAIT=60 p11_sign >waiting 2>&1 &
waiter=$!
t "a waiting application names its request" wait_ok 20 "the request" grep -q 'waiting: request' waiting
grep -oE '[0-9a-f]{32}' waiting >request.id
t "the waiting application's request is approved" consent
wait $waiter
t "the waiting application gets a valid signature" user verify demo p11 --in text --signature p11.sig
t "a narrower rule needs the wider one's quorum" asks po m1 approval rule key 1 dave.pub demo "$(object_id plain private)"
t "destroying a guarded key needs approval" approved user key destroy demo "$ca"
t "the quorum removes a rule" approved po m1 approval remove-rule key demo
t "keys sign without approval once the rule is removed" user sign demo plain --in text --out sig

# -- the other operations ----------------------------------------------------------------------
for operation in keyring-policy hsm-policy smk-backup recovery-key keyring-delete; do
    t "an approval rule is set for $operation" rule $operation
done
t "a dry run needs no approval" krso --policy check_ecdsa=1 --dry-run
t "a keyring policy change needs approval" approved krso --policy check_ecdsa=1
t "the request names the policy being changed" shows '^Policy 54 .check_ecdsa.: 1'
t "an HSM policy change needs approval" approved admin m1 policy set --policy 43=0 --so-pin-file "$(pin so-m1)"
mkdir -m 700 hsm
t "an SMK backup needs approval" approved po m1 smk backup "$DIR/hsm/slot"
t "a new recovery key needs approval" approved po m1 backup key 1 w --out shares2
t "deleting a keyring needs approval" approved co m1 keyring delete demo delete

crowd=$(for i in $(seq 16); do printf '%032d=SHA256:%042dA\n' "$i" "$i"; done | paste -sd ,)
fill() {
    local operation
    for operation in invite keyring-export; do po m1 approval rule $operation 1 "$crowd" || return; done
    for i in 1 2 3 4 5 6; do
        co m1 keyring create "k$i" --password-pin-file "$(pin demo)" && po m1 approval rule key 1 "$crowd" "k$i" || return
    done
}
t "a rule is refused when the space for rules is full" refused_text 1 'has no space for this rule' fill
stop_member m3 && start_member m3
t "a member unseals when the space for rules is full" wait_ok 60 "m3" member_is m3 authorized

is_gone() { prints_no "$expiring" admin m1 approval list || { sleep 2; false; }; }
t "the short-lived request expires" wait_ok 70 "the expiry" is_gone
echo "$expiring" >request.id
late_vote() { ! vote approve alice 2>late && grep expired late; }
t "an expired request accepts no votes" late_vote
t "all members have the same state digest" wait_ok 20 "equal digests" digests_agree
e2e_finish
