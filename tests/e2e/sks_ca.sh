#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A routine rotation of the CA on three members, while an application signs with one login.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
# shellcheck source=tests/lib/ca.sh
. "$here/tests/lib/ca.sh"
t "the known answers are the second implementation's" cmp <(python3 "$here/tests/lib/ca_rotation.py") "$here/tests/vectors/ca_rotation.inc"
t "a cluster of three is up" up
t "with a key" new_key
for c in short idle; do t "and the client $c" register $c; done
t "there is nothing to end" refused_text 1 'no rotation of the CA is in progress' rotate end
t "the CO starts nothing" refused 4 ca start --po-pin-file "$(pin co)"
old=$(fingerprint client/ca.crt) version=$(member_field m1 login_key_version)

application_begin "$BUILD/libringkeep-pkcs11.so" echo between # a login that stays idle ends with the rotation
AT=m2 t "a rotation starts" refused_text 0 'phase +overlap' rotate start
t "but no second one" refused_text 1 'is in progress' rotate start
t "every member renews its certificate" members_renew m1 m2 m3
t "which the old CA still verifies" openssl verify -trusted idle/ca.crt -untrusted m1/tls/server.crt m1/tls/server.crt
t "the running application reports the new CA" ca_reaches clients_waiting 2
t "and has renewed its certificate" is_renewed client client.crt
follows() { as short slots && ca_is clients_waiting 1; }
t "so does a short command" wait_ok 20 "its report" follows
t "status names the idle client" status_has m1 'clients without the new CA (1): idle'
t "for which the end waits" refused_text 1 'clients without the new CA remain' rotate end
# A login moves to the new ticket key LIMIT_CA_SPREAD_S after its client learns of it. Calls are 20 ms apart or more.
calls() { grep -c 0x "application.$1"; }
have_called() { [ "$(calls signs)" -gt "$1" ] && [ "$(calls parts)" -gt "$2" ]; }
t "the logins are used during the overlap" wait_ok 90 "400 calls" have_called $(($(calls signs) + 400)) $(($(calls parts) + 400))
t "unless it is forced" refused_text 0 'phase +ended' rotate end --force
has_ended() { is "$(member_field "$1" login_key_version)" $((version + 1)) && holds "$1/tls/server.crt" 1; }
for m in m1 m2 m3; do t "$m has the new login key, and no link" wait_ok 20 "$m" has_ended $m; done
t "the application drops the old CA" wait_ok 20 "its ca.crt" holds client/ca.crt 1
application_end
t "a new login signs" signs short

t "the idle client is told what to do" refused_text 3 'client trust' as idle client doctor
t "a cut fingerprint is refused" refused_text 2 '64 hexadecimal digits' as idle client trust "${old:3}"
t "and so is another CA's" refused_text 1 'nothing was changed' as idle client trust "$old"
t "which leaves ca.crt alone" is "$(fingerprint idle/ca.crt)" "$old"
t "the right one is accepted" as idle client trust "$(fingerprint m1/tls/ca.crt)"
t "the client signs" signs idle
t "nobody waits" ca_is clients_waiting 0
t "the digests agree" digests_agree
e2e_finish
