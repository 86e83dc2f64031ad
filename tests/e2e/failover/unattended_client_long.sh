#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Automatic logins with STC, HA groups and refusals, a confined worker's failover, and a shared certificate.
# shellcheck source=tests/lib/clock_shift.sh
. "$(dirname "$0")/../../lib/clock_shift.sh"
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/unattended.sh
. "$here/tests/lib/unattended.sh"
# shellcheck source=tests/lib/ha.sh
. "$here/tests/lib/ha.sh"
# shellcheck source=tests/lib/stc.sh
. "$here/tests/lib/stc.sh"
# shellcheck source=tests/lib/ped.sh
. "$here/tests/lib/ped.sh"
trap 'ha_end; e2e_end' EXIT
printf '127.0.0.1 localhost one.test\n' >hosts && mount --bind hosts /etc/hosts
by_name() { sed -i -e 's/^member = 127.0.0.1/member = one.test/' -e 's/^id = .*/&\ndiscovery = no/' "$1"; }
WORKERS=1 t "a cluster of three is up" up
t "that cluster gets a key" make_key k
by_name client/ringkeep.conf
only() { local m; for m in m1 m2 m3; do [ "$m" = "$1" ] || kill -STOP "$(daemon_pid "$m")"; done && kill -CONT "$(daemon_pid "$1")"; }
t "a confined worker fails over to every member, by DNS names" \
    lives load login fork chroot setuid load login sign 'only m1' sign 'only m2' sign 'only m3' sign
signal_cluster CONT && "$here/deploy/down.sh" >/dev/null && rm -r m[123] client secrets made

t "two clusters start" two_clusters
[ -e "$HA_CONF" ] || exit 1
t "a key is generated" make_key k
t "the HA group is created" make_group
t "a client with STC is registered" register_secure
for file in "$HA_CONF" {client,secure}/ringkeep.conf; do set_relogin "$file"; done
in_group() { RINGKEEP_CONF=$HA_CONF TOKEN=demo-ha lives "$@"; }
idles=(load login make_session_key 'pass 13' sign use_session_key 'pass 13' make_session_key 'pass 13' find sign)
RINGKEEP_CONF=$DIR/secure/ringkeep.conf t "a login with STC is repeated" lives "${idles[@]}"
t "a group's logins are repeated" in_group "${idles[@]}"
t "a changed PIN replaces the kept one" lives load login reverse_pin 'pass 13' sign reverse_pin
t "a forked child locks its password" lives load login fork load login has_locked_memory
change() { client keyring password demo --pin-file "$1" --new-pin-file "$2" "${@:3}"; }
attempts_left() { is "$(admin m1 --json keyring roles demo | jq '[.rows[].tries_left] | min')" "$1"; }
# The command's last login leaves a reservation for a moment. A jump of the clock would expire it, which counts as a failure.
outdate() { change "$(pin demo)" other.pin && wait_ok 20 "the reservation's withdrawal" attempts_left 10 && pass 13; }
change_back() { change other.pin "$(pin demo)"; }
end_sessions() { change "$(pin demo)" other.pin --end-sessions && change_back && pass 0; }
t "ending all sessions ends session keys, but not the application" lives load login make_session_key end_sessions sign lost_session_key
end_logins() { # removing a role ends all logins, and leaves the password as it is
    client role set demo cu --pin-file "$(pin demo)" --new-pin-file "$(pin po)" && client role remove demo cu --pin-file "$(pin demo)" && pass 0
}
t "session keys that are generated after a repeated login work" lives load login keep_making_keys end_logins each_lost_one_key_at_most
t "an outdated password is tried once, and forgotten" lives load login outdate logged_out 'attempts_left 9' change_back logged_out
t "a group also tries it once" in_group load login outdate sign 'pass 0' 'pass 0' sign 'pass 0' 'pass 0' sign 'attempts_left 9' change_back

# -- confined workers --
t "a worker that only changes its user signs" lives load login fork setuid load login sign
t "a worker that is confined before its login signs" lives load fork load chroot setuid login sign
by_name "$HA_CONF"
t "a confined worker fails over and reconnects, by DNS names" in_group load login fork chroot setuid load login sign \
    kill_cluster sign start_cluster 'second kill_cluster' sign 'second start_cluster'
t "a worker's login to a group is deferred while its clusters are down" \
    in_group load login fork load 'both kill_cluster' only_login 'both start_cluster' find sign
t "the real slots are hidden" grouped hagroup only on
t "a group's module loads promptly while its clusters hang" \
    in_group 'both signal_cluster STOP' load_promptly 'both signal_cluster CONT' login sign
t "the module loads promptly while its cluster hangs" lives 'signal_cluster STOP' load_promptly 'signal_cluster CONT' login sign
truncate -s -9 client/login.state.slots
t "a damaged slot list is replaced" lives 'client slots' kill_cluster load_promptly start_cluster login sign
t "a login after a start in an outage saves the current slots" \
    lives kill_cluster load start_cluster 'rm client/login.state.slots' login 'test -s client/login.state.slots'

# -- certificates --
renew_once() {
    pass 2400 || return
    for _ in {1..8}; do RINGKEEP_DEBUG=1 client slots 2>>debug & done
    wait
    is "$(grep -ci ' RENEW at' debug)" 1
}
t "of eight processes, one renews the certificate" renew_once
t "an idle process takes the certificate that another has renewed" \
    lives load login 'pass 12000' 'both client slots' 'pass 12000' 'both client slots' kill_cluster start_cluster sign
load_begin
is_fresh() { openssl x509 -in "$DIR/client/client.crt" -checkend $((820 * 86400)); }
pass 2400
t "a busy C application renews for both clusters" wait_ok 20 "the renewals" both is_fresh
load_end
t "the application's calls and queue have not failed" load_says 'first=[1-9]'
t "a gateway starts" "$here/deploy/gateway.sh"
pass 2400
t "the idle gateway renews its certificate" wait_ok 20 "the renewal" is_fresh
t "the clusters restart without the gateway" eval 'kill_cluster && start_cluster'

# -- where no password is kept --
t "activation=0 ends a login whose password was kept" lives load login 'krso --policy activation=0' 'pass 13' logged_out
keeps_none() { RINGKEEP_DEBUG=1 "$@" load login sign 'pass 13' logged_out 2>debug && no_match 'logging in again' debug; }
t "with activation=0, no password is kept" keeps_none lives
t "the second cluster gets activation=0" second krso --policy activation=0
t "a group then keeps none either" keeps_none in_group
t "activation is allowed again" krso --policy activation=1
t "three holders get PED keys" token_holders alice bob carol
t "the KRCO is enrolled" enroll krco --keyring demo --pin-file "$(pin demo)"
rm "$(pin demo)"
t "the key holders activate the KRCO" quorum "alice bob" role activate demo krco --out "$(pin demo)"
t "a challenge secret is not kept" keeps_none lives
e2e_finish
