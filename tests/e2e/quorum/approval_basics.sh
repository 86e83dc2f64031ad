#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Quorum approval on one member, with ssh-keygen as the approvers' tool: a guarded command, a guarded key, bad input.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/approval.sh
. "$here/tests/lib/approval.sh"
cd "$DIR" || exit 1
MEMBERS=1 t "a cluster starts" up
new_approver alice && new_approver bob ecdsa && new_approver carol && new_approver mallory
sed 's/$/\r/' carol.pub | iconv -t UTF-16 >windows.txt
three=alice.pub,bob.pub,carol=windows.txt

t "an unknown operation lists the known ones" refused_text 2 'one of: key invite' po m1 approval rule x 2 $three
t "a quorum larger than the number of approvers is refused" refused_text 2 'between 1 and' po m1 approval rule invite 4 $three
t "two approvers cannot share a key" refused_text 2 'same key' po m1 approval rule invite 2 a=alice.pub,b=alice.pub
t "a private key file is refused as an approver's key" refused_text 1 'is a private key' po m1 approval rule invite 1 alice
t "an RSA key of 2040 bits is generated" ssh-keygen -q -t rsa -b 2040 -N "" -f weak
t "an approver cannot have that key" refused_text 1 "is an RSA key of less than 2048 bits" po m1 approval rule invite 1 weak.pub
t "an account cannot have that key" refused_text 2 "RSA keys need at least 2048 bits" po m1 account add-key alice "$(<weak.pub)"
t "a request lifetime over seven days is refused" refused_text 2 'at most 7d' po m1 approval rule invite 2 $three --for 8d
t "removing a rule that does not exist is refused" refused_text 5 'there is no such rule' po m1 approval remove-rule invite
t "a 2-of-3 approval rule is set for invites" po m1 approval rule invite 2 $three

t "an invite opens an approval request" asks po m1 member invite
t "the request's text names the operation" shows '^Operation: invite a member'
t "a vote needs a signature" refused_text 2 'give one of --ssh-key FILE' admin m1 approval approve "$(request)"
t "a vote with a missing key file reports the ssh-keygen failure" refused_text 1 'ssh-keygen did not sign with' vote approve nobody
t "a vote without ssh-keygen names the package to install" refused_text 1 'install the package openssh-client' \
    env PATH=/nonexistent "$BUILD/ringkeep" --socket m1/ctl/admin.sock approval approve "$(request)" --ssh-key alice
t "a vote by a non-approver is refused" refused_text 1 'is not an approver' vote approve mallory
t "the first approver approves the invite" vote approve alice
t "the same approver does not count twice" refused_text 6 'this approver has already voted' vote approve alice
t "one approval is not enough" refused_text 1 "$(request) has 1 of 2" po m1 member invite
t "another approver rejects the invite" vote reject carol
t "an approver cannot reject twice" refused_text 6 'has already rejected the request' vote reject carol
t "the request shows who rejected it" shows 'rejected.by +carol'
admin m1 approval show "$(request)" --out text >/dev/null
sed 's/invite a/invite no/' text >altered
ssh-keygen -q -Y sign -n ringkeep-approve -f bob text altered
t "a signature of an altered text is refused" refused_text 1 'does not match' admin m1 approval approve "$(request)" --signature altered.sig
t "an approval signature cannot be used to reject" refused_text 1 'does not match' admin m1 approval reject "$(request)" --signature text.sig
t "a second approver approves with an offline signature" admin m1 approval approve "$(request)" --signature text.sig
t "two of three approvals suffice, despite a rejection" po m1 member invite
t "the audit log names the first approver" audited "$(request) approved by alice SHA256:"
t "the audit log names the second approver" audited "$(request) approved by bob SHA256:"
t "an approval cannot be used twice" refused_text 1 '0 of 2 approvals .the earlier request was used' po m1 member invite
t "a dry run of remove-rule names the rule" refused_text 0 "would remove the rule that invite requires" admin m1 approval remove-rule invite --dry-run
t "the PO alone cannot remove the rule" asks po m1 approval remove-rule invite

echo release >file && echo malware >other
t "a key is made" make_key ca
t "an approval rule for a public key is refused" refused_text 5 'no private or secret key' po m1 approval rule key 2 $three demo "$(object_id ca public)"
t "an approval rule is set for the private key" po m1 approval rule key 2 $three demo "$(object_id ca private)"
t "signing with a guarded key opens a request" asks user sign demo ca --in file --out sig
t "approve --in refuses a file that differs from the requested data" refused_text 1 'the request is not for the content of' vote approve alice --in other
t "approve --in reports a missing file" refused_text 70 'cannot read none' vote approve alice --in none
t "approve --in accepts the requested data" vote approve alice --in file
t "a second approver approves the signature" vote approve carol
t "an approval does not cover other data" asks user sign demo ca --in other --out sig
t "a guarded key signs the approved data" user sign demo ca --in file --out sig
t "the signature verifies" user verify demo ca --in file --signature sig
t "one approval allows only one signature" asks user sign demo ca --in file --out sig
t "approval list has the open request" refused_text 0 "$(request) .*pending" admin m1 approval list
t "the PO cancels the request" po m1 approval cancel "$(request)"
t "a cancelled request is no longer open" prints_no "$(request) .*pending" admin m1 approval list

partition() { admin m1 partition "$@" --co-pin-file "$(pin co)"; }
t "a partition is created" partition create shop --size 4K --password-pin-file "$(pin demo)"
t "an approval rule is set for the partition's policies" po m1 approval rule keyring-policy 2 $three shop
t "migrating a partition with guarded policies needs approval" approved partition migrate shop
e2e_finish
