#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A routine rotation of the CA on three members, while an application signs with one login.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/ca.sh
. "$here/tests/lib/ca.sh"
t "the CA rotation test vectors match the independent implementation" cmp <(python3 "$here/tests/lib/ca_rotation.py") "$here/tests/vectors/ca_rotation.inc"
t "a cluster of three is up" up
t "a key is generated" new_key
for c in short idle; do t "client $c is registered" register $c; done
t "ca rotate end is refused without a rotation" refused_text 1 'no rotation of the CA is in progress' rotate end
t "the CO password cannot start a CA rotation" refused 4 ca start --po-pin-file "$(pin co)"
old=$(fingerprint client/ca.crt) version=$(member_field m1 login_key_version)

application_begin "$BUILD/libringkeep-pkcs11.so" echo between # a login that stays idle ends with the rotation
AT=m2 t "a rotation starts" refused_text 0 'phase +overlap' rotate start
t "a second CA rotation is refused during the first" refused_text 1 'is in progress' rotate start
t "every member renews its certificate" members_renew m1 m2 m3
t "a renewed member certificate still chains to the old CA" openssl verify -trusted idle/ca.crt -untrusted m1/tls/server.crt m1/tls/server.crt
t "the running application reports the new CA" ca_reaches clients_waiting 2
t "the running application renews its certificate" is_renewed client client.crt
t "a short CLI command also adopts the new CA" repeat_until 20 "its report" 'ca_is clients_waiting 1' as short slots
t "status names the idle client" status_has m1 'clients without the new CA (1): idle'
t "the rotation cannot end while a client lacks the new CA" refused_text 1 'clients without the new CA remain' rotate end
# A login moves to the new ticket key LIMIT_CA_SPREAD_S after its client learns of it. Calls are 20 ms apart or more.
calls() { grep -c 0x "application.$1"; }
have_called() { [ "$(calls signs)" -gt "$1" ] && [ "$(calls parts)" -gt "$2" ]; }
t "the logins are used during the overlap" wait_ok 90 "400 calls" have_called $(($(calls signs) + 400)) $(($(calls parts) + 400))
t "--force ends the rotation despite the idle client" refused_text 0 'phase +ended' rotate end --force --confirm "$(cluster_label)"
has_ended() { is "$(member_field "$1" login_key_version)" $((version + 1)) && holds "$1/tls/server.crt" 1; }
for m in m1 m2 m3; do t "$m has the new login key and no link certificate" wait_ok 20 "$m" has_ended $m; done
t "the application drops the old CA" wait_ok 20 "its ca.crt" holds client/ca.crt 1
application_end
t "a new login signs" signs short

t "client doctor tells the idle client to run client trust" refused_text 3 'client trust' as idle client doctor
t "client trust refuses a truncated fingerprint" refused_text 2 '64 hexadecimal digits' as idle client trust "${old:3}"
t "client trust refuses the old CA's fingerprint" refused_text 1 'nothing was changed' as idle client trust "$old"
t "a refused client trust leaves ca.crt unchanged" is "$(fingerprint idle/ca.crt)" "$old"
t "client trust accepts the new CA's fingerprint" as idle client trust "$(fingerprint m1/tls/ca.crt)"
t "the idle client signs after trusting the new CA" signs idle
t "no client is left without the new CA" ca_is clients_waiting 0
t "the digests agree" digests_agree
e2e_finish
