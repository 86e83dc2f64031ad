#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# In an HA group, a destruction in one keyring never wins against a protection in another.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/ha_outage.sh
. "$here/tests/lib/ha_outage.sh"
group_up
for k in root earlier leaked lifted spare; do t "the group has the key $k" as_user key create both --type ec:P-256 --label $k; done
t "one has a certificate" eval 'as_user cert issue both root --self-signed --profile ca --subject /CN=root --out root.crt && as_user cert import both root.crt'
for k in orders trimmed; do t "the group has three versions of $k" three_versions both $k; done
t "one key is protected everywhere" as_user key config both lifted --deletion protect

t "east is away" away east
t "a key is destroyed before its protection" as_user key destroy both earlier
t "a key is disabled" misses east leaked --state disabled
t "it is destroyed" as_user key destroy both leaked
t "a protection is lifted" misses east lifted --deletion allow
t "that key is destroyed" as_user key destroy both lifted
t "only east is reachable" only east
for k in root earlier leaked orders trimmed; do t "$k is protected there" misses west $k --deletion protect; done
t "only west is reachable again" only west
t "PKCS#11 destroys its unprotected copy" tool --token-label both --login --pin "$(<"$(pin demo)")" --delete-object --type privkey --label root
t "the command line destroys the rest" as_user key destroy both root
t "a named key is destroyed there" eval 'as_user key config west orders --deletion allow && as_user key destroy west orders'
t "another is trimmed" eval 'as_user key config west trimmed --min-decryption 3 --min-encryption 3 && as_user key trim west trimmed 3'
t "an unprotected key is destroyed" as_user key destroy both spare

t "both are reachable" back east
for k in root earlier; do t "the group uses $k before any synchronization" signs_in both $k; done
t "it uses the named key too" opens both orders orders.1
t "it refuses to destroy the key again" refused_text 1 'is protected' as_user key destroy both root
for k in leaked lifted spare; do t "it does not use $k" refused_text 5 "$k" signs_in both $k; done
as_user hagroup synchronize both >synchronized 2>&1
t "the synchronization has left something out" is $? 8
t "that is the key whose protection was lifted" is "$(grep -oP "refused '\K[^']+" synchronized | sort -u)" lifted
t "it names the keys that return" is "$(grep -oP "'\K[^']+(?=' is protected, so it returns)" synchronized | sort -u | xargs)" "earlier leaked orders root trimmed"
for k in root earlier; do t "west has $k again" signs_in west $k; done
for k in root earlier leaked orders trimmed; do t "west protects $k" shows west $k .protected true; done
t "the certificate is back" refused_text 0 'certificate.*root|root.*certificate' as_user key list west
t "the minimum that was raised for the trim holds" refused_text 1 'too old' opens both trimmed trimmed.1
for k in east west; do t "$k lowers it" as_user key config $k trimmed --min-decryption 1; done
for k in east west; do
    t "$k has every version" eval "opens $k orders orders.{1,3} && opens $k trimmed trimmed.{1,3}"
    t "the disabled key is disabled in $k" disabled signs_in $k leaked
    t "the unprotected key is gone in $k" prints_no spare as_user key list $k
done
t "east has kept the key that is still protected there" signs_in east lifted
t "its protection is lifted there too" as_user key config east lifted --deletion allow
t "the destruction then spreads" synchronizes
t "that key is gone" prints_no lifted as_user key list east
t "tombstones are left" refused_text 0 ha-destroyed as_user key list west
t "pruning succeeds" as_user hagroup synchronize both --prune
t "no tombstone or last state is left" prints_no ha-destroyed as_user key list west
e2e_finish
