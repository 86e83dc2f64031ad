#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The DLL maintains its directory: it saves its slots, follows a rotation of the CA, and renews its certificate.
# shellcheck source=tests/lib/clock_shift.sh
. "$(dirname "$0")/../lib/clock_shift.sh"
# shellcheck source=tests/windows/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/lib/unattended.sh
. "$here/tests/lib/unattended.sh"
# shellcheck source=tests/lib/ca.sh
. "$here/tests/lib/ca.sh"
wine_begin
export MEMBERS=1
t "a cluster is up" up
t "a key is created" make_key signer
own="$DIR/my ключ"
mv client "$own" && rm -f "$own"/login.state.slots
use_config "$own/ringkeep.conf"
dll_signs() { is "$(signer demo threads <<<'')" signing; }

sed -i -E "s/127\.0\.0\.1:/localhost:/; s|^key *=.*|key = Z:$own/client.key|" "$own/ringkeep.conf"
t "the configuration has a host name and an absolute path" is "$(grep -cE 'localhost:|= Z:' "$own/ringkeep.conf")" 2
t "the DLL signs" dll_signs
t "it saves its slots" grep -q demo "$own/login.state.slots"
chmod o+w "$own/login.state"
RINGKEEP_DEBUG=1 t "a login.state that others can write is refused" refused_text 1 'writable by others' signer demo rate
chmod o-w "$own/login.state"

threads_begin demo
t "16 threads sign" threads_sign
t "a rotation of the CA starts" rotate start
t "the running application reports the new CA" ca_reaches clients_waiting 0
t "it has replaced ca.crt and client.crt" is_renewed "$own" client.crt
t "the threads continue" threads_sign
threads_end
t "the member renews its certificate" members_renew m1
t "the rotation ends" rotate end --force --confirm "$(cluster_label)"
drops_old_ca() { dll_signs && holds "$own/ca.crt" 1; }
t "the DLL drops the old CA" wait_ok 30 "its ca.crt" drops_old_ca

lasts() { openssl x509 -in "$own/client.crt" -checkend $((820 * 86400)); }
t "two years pass" pass 17520
t "the certificate has aged" refused 1 lasts
t "the DLL still signs" dll_signs
t "it has renewed its certificate" lasts
t "the new certificate works" dll_signs
t "no temporary file remains" prints_nothing find "$own" -name '.*'
t "login.state is still private" prints_nothing find "$own/login.state" -perm /o=rw

stop_member m1
t "the saved slots are listed in an outage" refused_text 0 'token label +: demo' pkcs11_tool --list-slots
e2e_finish
