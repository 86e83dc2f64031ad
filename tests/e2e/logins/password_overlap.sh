#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A role with two passwords, and a client beside neighbors that have a wrong one.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/overlap.sh
. "$here/tests/lib/overlap.sh"
MEMBERS=1 t "a member is up" up
for name in second third fourth; do new_pin "$name.pin"; done
neighbors=(n1 n2 n3 n4 n5 n6)
t "clients are registered" register web stale steady "${neighbors[@]}"
t "a replica logs in" log_in stale demo
stay old web demo
sed -i 's/^\[client\]$/&\nrelogin = yes/' "$DIR/steady/ringkeep.conf"
stay repeats steady demo
RINGKEEP_CONF=$DIR/steady/ringkeep.conf foreign python3 -B "$here/tests/lib/stale_parent.py" \
    "$BUILD/libringkeep-pkcs11.so" "$(pin demo)" &
forking=$!
t "a parent logs in" wait_ok 30 "its login" test -e parent.ready

t "app rotate refuses another role's password" refused_text 4 'the login to the keyring failed' step rotate po second
t "app end-old refuses another role's password" refused 4 step end-old po
t "app replace refuses another role's password" refused 4 step replace po second
ROLE=krso t "the KRSO is refused" refused_text 2 'role is cu, lco or krco' step rotate demo second
ROLE=lco t "a missing role is named" refused_text 5 'the keyring does not have this role' step rotate demo second
for round in begins "can be repeated"; do t "an overlap $round" step rotate demo second; done
t "a third password is refused" refused_text 6 'the role has two passwords already' step rotate second third
t "status warns" is "$(warnings)" 1
t "the earlier login stays" keeps_signing old
t "the old password logs in" log_in n1 demo
t "it changes no password" refused 4 as n1 demo keyring password demo --new-pin-file "$(pin third)"
t "its client is listed" wait_ok 10 "the member to notice the closed connection" old_use_is n1 'last login'
t "a client without a login is listed" old_use_is n2 unknown
t "the new password logs in" each log_in second "${neighbors[@]}"
t "that client is no longer listed" old_use_is n1 ''
stay new web second
t "an old login is listed beside a new one of the same client" wait_ok 20 "the report" old_use_is web 'open login'
t "the old password ends" step end-old second
t "its login ends" is_logged_out old
t "a process that repeats the ended password is refused" is_logged_out repeats
touch ended
wait "$forking"
t "a dozen children of such a process are refused" is $? 0
t "all these processes spend one attempt together" is "$(officer_attempts)" 9
leave repeats
t "the old password can be ended again" step end-old second
t "the new one's login stays" keeps_signing new
t "status no longer warns" is "$(warnings)" 0
leave old
stay other client second

t "delays begin with the first failure" as client second policy set --keyring demo --policy max_failed=1
t "each exempt neighbor has one wrong password checked" each is_wrong demo "${neighbors[@]}"
t "their exemptions have ended" each is_delayed second n1 n6
t "the ended password exempts nobody" is_delayed stale demo
t "the client with the right password logs in" log_in web second
user_pin_flags() { # COUNT_LOW, FINAL_TRY and LOCKED, as bits 0 to 2
    RINGKEEP_CONF=$DIR/$1/ringkeep.conf PYTHONPATH=$here/tests/lib foreign python3 -c \
        'import p11; print(p11.info("GetTokenInfo", p11.open_session("demo")[0])[98] & 7)' "$BUILD/libringkeep-pkcs11.so"
}
t "only the neighbor's token reports a locked PIN" is "$(user_pin_flags web) $(user_pin_flags n1)" '0 4'
t "its login cleared nothing" is_delayed n1 second
FOR=web t "its password can be replaced meanwhile" step replace second fourth
t "that ends the role's logins" is_logged_out other
leave other
leave new
t "the client logs in with the replacement" log_in web fourth
e2e_finish
