#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A repeated `client doctor` or `ringkeep-gateway check` spends no login attempts, and the advice for an address fits
# whether its member is down or deleted.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/ha_outage.sh
. "$here/tests/lib/ha_outage.sh"
# shellcheck source=deploy/gateway_lib.sh
. "$here/deploy/gateway_lib.sh"
t "a cluster of three is up" up
cd "$DIR" && umask 077 || exit
for k in east west; do t "keyring $k joins a domain" domain_keyring $k; done
t "the keyrings form a group" as_user hagroup create both east west
left() { admin m1 --json keyring roles "$1" | json "[r['tries_left'] for r in d['rows'] if r['role'].lower() == 'krco'][0]"; }
is_older() { [ "$(stat -c %Z "$1")" -lt "$(date +%s)" ]; }
holds_password() { cp "$2" "$1" && wait_ok 5 "the next second" is_older "$1"; } # FILE SOURCE
echo 'the-password-of-last-month' >outdated
echo 'the-password-of-next-month' >future

doctor() { client client doctor both --pin-file timer.pin; }
t "a timer has an outdated password file" holds_password timer.pin outdated
t "client doctor finds that the password is wrong" refused 4 doctor
spent="$(left east) $(left west)"
for n in 1 2 3; do t "repetition $n of client doctor names the file" refused_text 4 'as the last check found; correct timer.pin' doctor; done
t "the repetitions of client doctor cost no attempt" is "$(left east) $(left west)" "$spent"
t "client doctor passes at once with a corrected file" eval 'cp "$(pin demo)" timer.pin && doctor'
t "a successful login removes the note of the refusal" is "$(find client -name '*.refused-*')" ""

t "a gateway is configured" gateway_configure gateway $((BASE + 1807))
sed -i 's|^pin_file *=.*|pin_file = ../gateway.pin|' gateway/gateway.conf
t "the gateway has the next password too early" holds_password gateway.pin future
before=$(left demo)
t "the gateway's check finds that the password is wrong" refused_text 1 'password' gateway gateway check
for n in 1 2 3; do t "repetition $n of the gateway's check names the file" refused_text 1 'correct .*gateway.pin' gateway gateway check; done
t "four checks of the gateway cost one attempt" is "$(left demo)" $((before - 1))
t "the keyring gets the gateway's password" client keyring password demo --pin-file "$(pin demo)" --new-pin-file future
t "the gateway's check then passes with the unchanged file" gateway gateway check

t "m3 stops" stop_member m3
t "client doctor advises starting a member that is down" refused_text 0 'start the member' client client doctor
t "m3 is deleted" admin m1 member delete m3 --po-pin-file "$(pin po)"
advises_removal() { refused_text 0 'no member with this address: remove it' client client doctor; }
t "client doctor advises removing a deleted member's address" wait_ok 20 "the new member list" advises_removal
t "client doctor does not advise starting a deleted member" wait_ok 20 "the new member list" prints_no 'start the member' client client doctor
e2e_finish
