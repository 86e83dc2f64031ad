#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The runbook of docs/operations/ca-rotation.md after a theft, until nothing exposed is left.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
# shellcheck source=tests/lib/ca.sh
. "$here/tests/lib/ca.sh"
# shellcheck source=tests/lib/blobs.sh
. "$here/tests/lib/blobs.sh"
# shellcheck source=tests/lib/approval.sh
. "$here/tests/lib/approval.sh"
t "a cluster of three is up" up
t "with a key" new_key
for c in idle revoked; do t "and the client $c" register $c; done
for d in europe fresh; do t "domain secret $d" client domain new $d; done
furnish() { new_keyring "$1" private_masking=1 && add_domain "$1" "$2" && as_user key generate "$1" --label k && as_user key extract "$1" k --out "$1.blob"; }
for k in users deleted; do t "keyring $k has a domain and a masking key" furnish $k europe; done
t "one is soft-deleted" admin m1 keyring delete deleted delete "${co[@]}"
t "a routine rotation is under way" rotate start
new_approver alice && new_approver bob
t "further ones require approval" po m1 approval rule ca-rotate 2 alice.pub,bob.pub

t "m3 is gone" stop_member m3
t "its removal advises the rotation" wait_ok 20 "a leader" refused_text 0 'ca rotate start --for-cause' po m1 member remove m3 --for-cause
t "which requires a new SMK" refused_text 1 'smk rollover start --for-cause' rotate start --for-cause
t "the SMK is replaced" retry_ok 20 "the start" start --for-cause
t "and erased" finish
t "status advises the rotation" status_has m1 'ca rotate start --for-cause'
coproc app { foreign "$BUILD/tests/standalone/p11_stays" "$BUILD/libringkeep-pkcs11.so" demo "$(pin demo)"; }
call() { echo "$1" >&"${app[1]}" && read -r -t 60 said <&"${app[0]}"; }
read -r -t 60 said <&"${app[0]}" && call sign
t "an application signs" is "$said" 0x0
cp -r client stale
rm -f stale/*.members && sed -i "/:$((BASE + 1812))$/d" stale/ringkeep.conf # or it retries m3 for 20 s
t "the rotation is approved and starts" approved rotate start --for-cause
t "the approvers saw its kind" shows '^For cause: yes'
t "the members renew their certificates" members_renew m1 m2
t "without a link" holds m1/tls/server.crt 1
t "a client does not follow by itself" refused_text 3 'client trust' as idle slots
xz -dc "$here/tests/vectors/release-4db5461/ringkeep.xz" >released && chmod +x released && cp m1/tls/ca.crt stale/
CLI=./released t "an old certificate gets no service" refused_text 4 'not known here' as stale slots
t "a client is revoked" po m1 client revoke revoked
t "and gets no new certificate" refused_text 4 'register this client again' as revoked client trust "$(ca_field ca_fingerprint)"
for c in client idle; do t "$c takes the fingerprint" as $c client trust "$(ca_field ca_fingerprint)"; done
t "the one that missed two CAs signs" signs idle
call sign
t "the application's login has ended" is "$said" 0x101
call login
t "it logs in without a restart" is "$said" 0x0

for row in '.cluster. +po password' '.cluster. +co password' 'demo +krco password' 'users +domain europe' 'users +masking key' \
    'deleted +domain europe +keyring undelete' 'deleted +masking key' 'deleted +krso password'; do
    t "status lists $row" lists "$row"
done
t "plain status points to them" status_has m2 'replace the passwords, domain secrets and masking keys'
t "the end waits for them" refused_text 1 'exposed secrets remain' rotate end
t "a later keyring has secrets too" furnish later fresh
t "which are not listed" omits later
replace_domain() { admin m1 domain remove "$1" europe "${co[@]}" && add_domain "$1" "$2"; }
t "the same secret is added again" replace_domain users europe
t "and stays listed" lists 'users +domain europe'
t "the deleted keyring returns" admin m1 keyring undelete deleted "${co[@]}"
for k in users deleted; do
    t "$k: a new domain" replace_domain $k fresh
    t "$k: a new masking key" as_user keyring rollover start $k
    t "$k: the old one is still listed" lists "$k +masking key"
    t "$k: it is erased" as_user keyring rollover end $k
done
(umask 077 && echo another-password >new.pin)
for k in demo users deleted; do t "$k: a new password" as_user keyring passwd $k --new-pin-file new.pin; done
t "only the officers are left" ca_reaches secrets_waiting 2
for role in po co; do t "$role: a new password" admin m1 $role password "--$role-pin-file" "$(pin $role)" --new-pin-file new.pin; done
t "the rotation ends" ca end --po-pin-file new.pin
for text in 'new CA generated' 'CA rotation ended'; do t "audited: $text" audited "$text"; done
e2e_finish
