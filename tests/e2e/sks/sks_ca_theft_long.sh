#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Follows the runbook for a stolen member in docs/operations/ca-rotation.md until every exposed secret is replaced.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/ca.sh
. "$here/tests/lib/ca.sh"
# shellcheck source=tests/lib/blobs.sh
. "$here/tests/lib/blobs.sh"
# shellcheck source=tests/lib/approval.sh
. "$here/tests/lib/approval.sh"
t "a cluster of three is up" up
t "a key is generated" new_key
for c in idle revoked; do t "client $c is registered" register $c; done
for d in europe fresh; do t "domain secret $d is generated" client domain create --out $d; done
furnish() { new_keyring "$1" private_masking=1 && add_domain "$1" "$2" && as_user key create "$1" --label k && as_user key extract "$1" k --out "$1.blob"; }
for k in users deleted; do t "keyring $k has a domain and a masking key" furnish $k europe; done
t "one keyring is soft-deleted" admin m1 keyring delete deleted delete "${co[@]}"
t "a routine rotation is under way" rotate start
new_approver alice && new_approver bob
t "an approval rule guards CA rotations" po m1 approval rule ca-rotate 2 alice.pub,bob.pub

t "m3 stops, as if stolen" stop_member m3
t "removing a member for cause advises a CA rotation" wait_ok 20 "a leader" refused_text 0 'ca rotate start --for-cause' po m1 member remove m3 --for-cause
t "a CA rotation for cause requires an SMK rollover first" refused_text 1 'smk rollover start --for-cause' rotate start --for-cause
t "an SMK rollover for cause starts" retry_ok 20 "the start" start --for-cause
t "the SMK rollover finishes" finish
t "status advises a CA rotation for cause" status_has m1 'ca rotate start --for-cause'
coproc app { foreign "$BUILD/tests/standalone/p11_stays" "$BUILD/libringkeep-pkcs11.so" demo "$(pin demo)"; }
call() { echo "$1" >&"${app[1]}" && read -r -t 60 said <&"${app[0]}"; }
read -r -t 60 said <&"${app[0]}" && call sign
t "an application signs" is "$said" 0x0
cp -r client stale
rm -f stale/*.members && sed -i "/:$((BASE + 1812))$/d" stale/ringkeep.conf # otherwise the client retries m3 for 20 s
t "the rotation is approved and starts" approved rotate start --for-cause
t "the approval request shows that the rotation is for cause" shows '^For cause: yes'
t "the members renew their certificates" members_renew m1 m2
t "a rotation for cause issues no link certificate" holds m1/tls/server.crt 1
t "clients do not adopt the new CA automatically after a rotation for cause" refused_text 3 'client trust' as idle slots
cp m1/tls/ca.crt stale/
without_writes() (trap '' XFSZ && ulimit -f 0 && "$@") # the client cannot store a new certificate
t "a client certificate from the old CA is refused" refused_text 4 certificate without_writes as stale slots
t "a client that has the new CA replaces that certificate" eval 'as stale slots && openssl verify -CAfile m1/tls/ca.crt stale/client.crt'
t "a client is revoked" po m1 client revoke revoked
t "a revoked client gets no new certificate" refused_text 4 'register this client again' as revoked client trust "$(ca_field ca_fingerprint)"
for c in client idle; do t "$c trusts the new CA by its fingerprint" as $c client trust "$(ca_field ca_fingerprint)"; done
t "the client that missed two CAs signs" signs idle
call sign
t "the application's login has ended" is "$said" 0x101
call login
t "the application logs in again without a restart" is "$said" 0x0

for row in '.cluster. +po password' '.cluster. +co password' 'demo +krco password' 'users +domain europe' 'users +masking key' \
    'deleted +domain europe +keyring undelete' 'deleted +masking key' 'deleted +krso password'; do
    t "the exposed secrets include $row" lists "$row"
done
t "status advises replacing the exposed secrets" status_has m2 'replace the passwords, cloning secrets and masking keys'
t "the rotation cannot end while exposed secrets remain" refused_text 1 'exposed secrets remain' rotate end
t "a new keyring gets a domain and a masking key" furnish later fresh
t "the new keyring's secrets are not listed as exposed" omits later
replace_domain() { admin m1 domain remove "$1" europe "${co[@]}" && add_domain "$1" "$2"; }
t "the exposed domain secret is removed and added again" replace_domain users europe
t "the re-added domain secret is still listed as exposed" lists 'users +domain europe'
t "the soft-deleted keyring is undeleted" admin m1 keyring undelete deleted "${co[@]}"
for k in users deleted; do
    t "$k: the domain secret is replaced" replace_domain $k fresh
    t "$k: a masking key rollover starts" as_user keyring rollover start $k
    t "$k: the old masking key is listed until the rollover ends" lists "$k +masking key"
    t "$k: the masking key rollover ends" as_user keyring rollover end $k --confirm $k
done
(umask 077 && echo another-password >new.pin)
for k in demo users deleted; do t "$k: the keyring password is changed" as_user keyring password $k --new-pin-file new.pin; done
t "only the two officers' passwords remain exposed" ca_reaches secrets_waiting 2
for role in po co; do t "$role: the officer's password is changed" admin m1 $role password "--$role-pin-file" "$(pin $role)" --new-pin-file new.pin; done
t "the rotation ends" ca end --po-pin-file new.pin
for text in 'new CA generated' 'CA rotation ended'; do t "audited: $text" audited "$text"; done
e2e_finish
