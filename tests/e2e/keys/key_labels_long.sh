#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A new label lifts no deletion protection, a CU cannot reserve a name, and the gateway's rotations keep a key's guard.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/kms_kmip.sh
. "$here/tests/lib/kms_kmip.sh"
# shellcheck source=tests/lib/restore.sh
. "$here/tests/lib/restore.sh"
# shellcheck source=tests/lib/approval.sh
. "$here/tests/lib/approval.sh"
# shellcheck source=tests/lib/stc.sh
. "$here/tests/lib/stc.sh"
cd "$DIR" || exit 1
t "a cluster is up" backups_up
new_approver alice && new_approver bob
rule() { po m1 approval rule key 2 alice.pub,bob.pub demo "$1"; }
named_client() { "$BUILD/tests/standalone/named_client" "$1/ringkeep.conf" "$(pin demo)" "$2"; }

t "a version is relabeled" named_client client relabel
t "deletion protection covers its new label" refused_text 1 "'moved' is protected" key destroy alias
t "deletion protection covers its id" refused_text 1 "'moved' is protected" key destroy "$(object_id alias secret)"
t "deletion protection covers its extraction" refused_text 1 "'moved' is protected" key extract alias --out blob --destroy
t "an ordinary key is generated" key create --label spare
t "the ordinary key is not protected" key destroy spare
t "a rule for the name warns of relabeled versions" refused_text 0 relabeled rule moved
t "the list shows the partial guard" refused_text 0 'approval 2 of 2 \(some versions\)' key list --keys
t "deletion is allowed" key config moved --deletion allow
t "the relabeled version is destroyed" key destroy alias

(umask 077 && echo the-first-password >first)
t "a CU is created" user role set demo cu --new-pin-file first
t "the CU sets its password" client keyring password demo --role cu --pin-file first --new-pin-file "$(pin demo)"
t "a client with STC is registered" register_secure
t "ids that a CU takes over STC block no creation or rotation" named_client secure claim
new_public_key() { openssl genpkey -algorithm ec -pkeyopt ec_paramgen_curve:P-256 | openssl pkey -pubout -out foreign.pem; }
import_as_cu() { new_public_key && secure key import demo foreign.pem --label "$1" --role cu; }
signs() { user sign demo "$1" --in short --out signature && user verify demo "$1" --in short --signature signature; }
t "a CU cannot reuse a key's label over STC" refused_text 1 'another key has this label' import_as_cu claimed
for name in named ordinary; do t "a CU takes the unused label $name" import_as_cu $name; done
t "the named key is still created" key create named --type ecdsa-p256
t "an ordinary key does not share the label" refused_text 6 "a key with the label 'ordinary'" key create --label ordinary --type ec:P-256
t "the officer destroys the CU's key" key destroy ordinary
t "the ordinary key is generated" key create --label ordinary --type ec:P-256
t "a CU cannot reuse its label over STC" refused_text 1 'another key has this label' import_as_cu ordinary
for name in named ordinary; do
    t "the $name key verifies with its own public key" signs $name
    t "the $name key rotates" key rotate $name
    t "version 1 of the $name key still verifies" signs $name@1
    t "the $name key is deleted" delete_key $name
done

t "a gateway is up" both_up gateway $((BASE + 1797))
for name in by-name by-id; do t "the gateway creates $name" api transit/keys/$name '{}'; done
t "a rule covers a name" rule by-name
t "a rule covers an id" rule "$(object_id by-id secret)"
for name in by-name by-id; do
    t "the gateway rotates $name" api transit/keys/$name/rotate '{}'
    t "the new version of $name needs approval" asks encrypt $name@2 out
    t "transit cannot use the HMAC secret of $name" refused_text 22 approv api transit/hmac/$name '{"input": "YQ=="}'
done
e2e_finish
