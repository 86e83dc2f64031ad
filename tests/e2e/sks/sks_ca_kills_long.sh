#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Kills every kind of process right after a rotation of the CA starts and ends. A member misses whole rotations, another
# joins during one, and an application keeps its login through new connections.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/scale.sh
. "$here/tests/lib/scale.sh"
# shellcheck source=tests/lib/ca.sh
. "$here/tests/lib/ca.sh"
t "a cluster of three is up" up
t "a key is generated" new_key
same_key() { is "$(member_field "$1" login_key_version)" "$(member_field m1 login_key_version)"; }

application_begin "$BUILD/libringkeep-pkcs11.so"
t "a rotation starts" rotate start
write_conf m4 4
t "a member joins" begin_join m4
t "all members have a certificate from the new CA" members_renew m1 m2 m3 m4
sleep 8 # the application refreshes its ticket LIMIT_CA_SPREAD_S after it hears of the rotation
t "the rotation ends" rotate end --force --confirm "$(cluster_label)"
for m in m1 m2 m3 m4; do t "the daemon of $m restarts, dropping its connections" restart_daemon $m; done
touch end && wait "$signer" "$application"
t "the busy application never had to log in again" is "$(sort -u application.signs | xargs)" "0x0 ready"

are_gone() { ! ps -o stat= -p "$1" | grep -v Z; }
# interrupted KIND PHASE COMMAND...: runs the rotation command, and kills m2's KIND process once PHASE is reached.
interrupted() {
    local run pids
    run=$(member_pid m2) || return 1
    case $1 in
        launcher) pids=$run,$(pgrep -d, -P "$run") ;;
        daemon) pids=$(daemon_pid m2) ;;
        *) pids=$(pgrep -o -P "$run" -f "ringkeep-hsm $1") ;;
    esac
    AT=m2 rotate "${@:3}" &
    ca_reaches phase "$2" && kill -KILL "${pids%%,*}" && wait_ok 20 "the end of $pids" are_gone "$pids" || return 1
    wait $!
    [ "$1" != launcher ] || start_member m2
    wait_ok 30 m2 member_is m2 authorized
}
t "m4 stops" stop_member m4
for kind in worker keeper daemon launcher; do
    t "m2 recovers when its $kind is killed as a rotation starts" interrupted $kind overlap start
    t "m2 renews its certificate after the kill" members_renew m2
    t "the client adopts the new CA" repeat_until 20 "its report" 'ca_is clients_waiting 0' signs client
    t "m2 recovers when its $kind is killed as a rotation ends" interrupted $kind ended end --force
    t "m2 has the new login key after the kill" wait_ok 30 "m2" same_key m2
done
start_member m4
t "m4 catches up with four rotations" members_renew m4
t "m4 gets the current login key" wait_ok 30 "m4" same_key m4
t "the client signs" signs client
t "the digests agree" digests_agree
e2e_finish
