#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Approval rules and module bindings cover all versions of a key, one approval covers one command, and a CU's objects
# cannot pass for parts of a key.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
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
is_current() { [ "$(admin m1 --json status | json 'd["cluster_version"]')" -ge 7 ]; }
t "it reaches version 7" wait_ok 30 "version 7" is_current
new_approver alice && new_approver bob && echo text >file && echo more >other
xz -dc "$here/tests/vectors/release-55745ca/ringkeep.xz" >released && chmod +x released
old() { ./released --config client/ringkeep.conf "$@" --pin-file "$(pin demo)"; }
rule() { po m1 approval rule "$1" 2 alice.pub,bob.pub "${@:2}"; }
rotated() { user key create demo "$1" && user key rotate demo "$1"; }
use() { # use LABEL
    if [[ $1 == */hmac ]]; then user sign demo "$1" --in file --out out; else user encrypt demo "$1" --in file --out out; fi
}

cu() { user "$@" --role cu; }
(umask 077 && echo the-first-password >first)
t "a CU is created" user role set demo cu --new-pin-file first
t "with its password" client keyring passwd demo --role cu --pin-file first --new-pin-file "$(pin demo)"
t "public objects block no name or rotation" "$BUILD/tests/standalone/named_client" client/ringkeep.conf "$(pin demo)" occupy
t "a key pair" user key generate demo --label ca --id c0ffee
user key export-public demo ca --out own.pem >/dev/null
openssl genpkey -algorithm ec -pkeyopt ec_paramgen_curve:P-256 | openssl pkey -pubout -out foreign.pem
t "loses its public key" user key destroy demo "$(object_id ca public)"
t "a CU cannot reuse its label" refused_text 1 'another key has this label' cu key import demo foreign.pem --label ca
t "nor its CKA_ID" refused_text 1 'another key has this label' cu key import demo foreign.pem --label x --id c0ffee
t "nor the label of a later version" refused_text 1 role cu key import demo foreign.pem --label ca@2
t "it stores the true public key" cu key import demo own.pem --label ca
t "and a duplicate" cu key import demo own.pem --label ca --id 02
t "which blocks no signature" user sign demo ca --in file --out out
t "and no verification" user verify demo ca --in file --signature out
t "it stores other keys, also with 0.4.0" old key import demo foreign.pem --label peer --role cu

for key in orders single bound; do t "key $key" rotated $key; done
t "a client with STC" register_secure
t "a misspelled name is refused" refused_text 5 'no named key' rule key demo order
t "a rule for a name" refused_text 0 'demo +orders' rule key demo orders
t "0.4.0 rotates the key" old key rotate demo orders
for label in orders@1 orders@1/hmac orders orders@3/hmac; do t "it covers $label" asks use $label; done
t "a rule for one version" rule key demo single@1
t "covers it" asks use single@1
t "and no other" use single
t "an ordinary key" user key generate demo --label plain --type aes:256
t "a rule for its object id" rule key demo "$(object_id plain secret)"
for who in old old secure; do t "a rotation by the $who client" $who key rotate demo plain; done
for label in plain@1/hmac plain@2 plain@3 plain@4 plain@4/hmac; do t "$label inherits the rule" asks use $label; done

t "encrypt opens a request" asks use orders
t "which names the file" vote approve alice --in file
t "and is approved" vote approve bob
t "for no other file" asks user encrypt demo orders --in other --out out
t "but for this one" use orders
t "and only once" asks use orders
t "the file decrypts" approved user decrypt demo orders --in out --out back
t "to its content" cmp file back
t "the same works through STC" approved secure encrypt demo orders --in file --out out

t "a module is built" build_modules probe
t "enabled" set_policy_50 1
t "and loaded" po m1 module load demo --in probe.rkm --publisher publisher.pub --password-pin-file "$(pin demo)"
t "one version is bound" user module bind demo probe bound@1
t "and no other" use bound
t "the key is bound" user module bind demo probe bound
t "0.4.0 rotates it" old key rotate demo bound
for label in bound@{1,2,3}{,/hmac}; do t "$label is bound" refused_text 1 'bound to a module' use "$label"; done
t "one approval binds a guarded key" approved user module bind demo probe plain
t "it showed all objects" shows '^Objects in all: 8$'

t "old versions are retired" user key config demo orders --min-decryption 3 --min-encryption 3 --deletion allow
t "one approval trims them" approved user key trim demo orders 3
t "it showed their objects" shows '^Objects in all: 4$'
t "a destruction opens a request" asks user key destroy demo orders
t "which is approved" consent
t "a version is added" user key rotate demo orders
t "so it needs another approval" approved user key destroy demo orders
t "the key is gone" refused 5 use orders
t "its rule is removed by name" approved po m1 approval remove-rule key demo orders

t "a key gets a second rule" rule key demo single
t "and may be deleted" user key config demo single --deletion allow
for round in 1 2; do
    for try in {1..6}; do t "its destruction needs approval $round at any member ($try)" asks user key destroy demo single; done
    t "which is given" consent
done
t "both together destroy it" user key destroy demo single

t "a domain" client domain new europe
for keyring in many standby; do
    t "keyring $keyring" new_keyring $keyring private_cloning=1 secret_cloning=1 secret_masking=1
    t "joins it" add_domain $keyring europe
done
fill() { user key create many big --type ed25519 && for _ in {1..45}; do user key rotate many big || return; done; }
t "a key that needs several transfers" fill
t "signs" user sign many big --in file --out out
t "a rule for cloning" rule clone many
mkdir -m 700 hsm
t "one approval covers an archive" approved user partition archive backup many "$DIR/hsm/one"
t "with all objects" shows '^Objects in all: 139$'
t "and no second one" asks user partition archive backup many "$DIR/hsm/two"
t "one approval covers a clone" approved user key clone many big --to standby --target-pin-file "$(pin demo)"
t "which verifies" user verify standby big --in file --signature out
e2e_finish
