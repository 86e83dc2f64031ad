#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Approval rules and module bindings cover all versions of a key, one approval covers one command, and a CU's objects
# cannot pass for parts of a key.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/module.sh
. "$here/tests/lib/module.sh"
# shellcheck source=tests/lib/approval.sh
. "$here/tests/lib/approval.sh"
# shellcheck source=tests/lib/blobs.sh
. "$here/tests/lib/blobs.sh"
# shellcheck source=tests/lib/stc.sh
. "$here/tests/lib/stc.sh"
cd "$DIR" || exit 1
t "a cluster starts" up
new_approver alice && new_approver bob && echo text >file && echo more >other
rule() { po m1 approval rule "$1" 2 alice.pub,bob.pub "${@:2}"; }
rotated() { user key create demo "$1" && user key rotate demo "$1"; }
use() { # use LABEL
    if [[ $1 == */hmac ]]; then user sign demo "$1" --in file --out out; else user encrypt demo "$1" --in file --out out; fi
}

cu() { user "$@" --role cu; }
(umask 077 && echo the-first-password >first)
t "a CU is created" user role set demo cu --new-pin-file first
t "the CU changes its initial password" client keyring password demo --role cu --pin-file first --new-pin-file "$(pin demo)"
t "public objects cannot block a key's name or rotation" "$BUILD/tests/standalone/named_client" client/ringkeep.conf "$(pin demo)" occupy
t "a key pair is generated" user key create demo --label ca --id c0ffee
user key export-public demo ca --out own.pem >/dev/null
openssl genpkey -algorithm ec -pkeyopt ec_paramgen_curve:P-256 | openssl pkey -pubout -out foreign.pem
t "the pair's public key is destroyed" user key destroy demo "$(object_id ca public)"
t "a CU cannot give a foreign public key the pair's label" refused_text 1 'another key has this label' cu key import demo foreign.pem --label ca
t "a CU cannot give a foreign public key the pair's CKA_ID" refused_text 1 'another key has this label' cu key import demo foreign.pem --label x --id c0ffee
t "a CU cannot take the label of a later key version" refused_text 1 role cu key import demo foreign.pem --label ca@2
t "a CU can import the pair's real public key" cu key import demo own.pem --label ca
t "a CU can import a duplicate of the real public key" cu key import demo own.pem --label ca --id 02
t "a duplicate public key does not block signing" user sign demo ca --in file --out out
t "a duplicate public key does not block verification" user verify demo ca --in file --signature out
t "a CU imports an unrelated public key" cu key import demo foreign.pem --label peer

for key in orders single bound; do t "key $key is created and rotated" rotated $key; done
t "an STC client is registered" register_secure
t "a rule for a misspelled key name is refused" refused_text 5 'no named key' rule key demo order
t "an approval rule is set by key name" refused_text 0 'demo +orders' rule key demo orders
t "the guarded key is rotated" user key rotate demo orders
for label in orders@1 orders@1/hmac orders orders@3/hmac; do t "the rule for the key's name covers $label" asks use $label; done
t "an approval rule is set for one key version" rule key demo single@1
t "the guarded version needs approval" asks use single@1
t "the key's other version needs no approval" use single
t "an ordinary key is generated" user key create demo --label plain --type aes:256
t "an approval rule is set by object id" rule key demo "$(object_id plain secret)"
for who in user user secure; do t "the $who client rotates the guarded ordinary key" $who key rotate demo plain; done
for label in plain@1/hmac plain@2 plain@3 plain@4 plain@4/hmac; do t "$label inherits the rule" asks use $label; done

t "encrypt opens a request" asks use orders
t "the encryption request matches its input file" vote approve alice --in file
t "a second approver approves the encryption" vote approve bob
t "the approval does not cover another file" asks user encrypt demo orders --in other --out out
t "the approved file is encrypted" use orders
t "the encryption approval works only once" asks use orders
t "the file is decrypted after approval" approved user decrypt demo orders --in out --out back
t "the decrypted file matches the original" cmp file back
t "an STC client encrypts after approval" approved secure encrypt demo orders --in file --out out

t "a module is built" build_modules probe
t "modules are enabled by policy 50" set_policy_50 1
t "the module is loaded" po m1 module load demo --in probe.rkm --publisher publisher.pub --password-pin-file "$(pin demo)"
t "one key version is bound to the module" user module bind demo probe bound@1 --confirm bound@1
t "the key's other version is still usable directly" use bound
t "all versions of the key are bound to the module" user module bind demo probe bound --confirm bound
t "the bound key is rotated" user key rotate demo bound
for label in bound@{1,2,3}{,/hmac}; do t "$label is bound to the module" refused_text 1 'bound to a module' use "$label"; done
t "one approval binds a guarded key" approved user module bind demo probe plain --confirm plain
t "the binding request counts all eight objects" shows '^Objects in all: 8$'

t "one approval retires old versions" approved user key config demo orders --min-decryption 3 --min-encryption 3 --deletion allow
t "one approval trims both old versions" approved user key trim demo orders 3
t "the trim request counts all four objects" shows '^Objects in all: 4$'
t "a destruction opens a request" asks user key destroy demo orders
t "the destruction is approved" consent
t "a version is added after the approval" user key rotate demo orders
t "the destruction needs a new approval after a rotation" approved user key destroy demo orders
t "the destroyed key is not found" refused 5 use orders
t "a destroyed key's rule is removed by name" approved po m1 approval remove-rule key demo orders

t "a key gets a second rule" rule key demo single
t "deletion of the key with two rules is allowed" user key config demo single --deletion allow
for round in 1 2; do
    for try in {1..6}; do t "destroying a key with two rules needs approval $round at any member ($try)" asks user key destroy demo single; done
    t "one of the two destruction requests is approved" consent
done
t "the key is destroyed once both rules are satisfied" user key destroy demo single

t "a domain secret is generated" client domain create --out europe
for keyring in many standby; do
    t "keyring $keyring is created" new_keyring $keyring private_cloning=1 secret_cloning=1 secret_masking=1
    t "the keyring joins the domain" add_domain $keyring europe
done
fill() { user key create many big --type ed25519 && for _ in {1..45}; do user key rotate many big || return; done; }
t "a key is rotated until cloning it needs several transfers" fill
t "the 46-version key signs" user sign many big --in file --out out
t "an approval rule is set for cloning" rule clone many
mkdir -m 700 hsm
t "one approval covers an archive" approved user partition archive backup many "$DIR/hsm/one"
t "the archive request counts all 139 objects" shows '^Objects in all: 139$'
t "a second archive needs a new approval" asks user partition archive backup many "$DIR/hsm/two"
t "one approval covers a clone" approved user key clone many big --to standby --target-pin-file "$(pin demo)"
t "the clone verifies the original's signature" user verify standby big --in file --signature out
e2e_finish
