#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# No request for a data key or with a derived key fails during an SMK rollover, or when an HA group loses a cluster.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/gateway.sh
. "$here/tests/lib/gateway.sh"
# shellcheck source=tests/lib/ha.sh
. "$here/tests/lib/ha.sh"
# shellcheck source=tests/lib/rollover.sh
. "$here/tests/lib/rollover.sh"
trap 'ha_end; e2e_end' EXIT
WORKERS=1 gateways_up
cd "$DIR" && umask 077 || exit

# under_load COMMAND...: the check begins the outage once its clients run, and then waits for the command.
mkfifo begun ended
under_load() {
    local load status=1
    OUTAGE='echo >begun; read -r <ended' /usr/bin/python3 -B "$here/tests/clients/transit/envelope.py" data_keys_survive_a_failover &
    load=$!
    if read -r -t 90 <>begun; then
        "$@"
        status=$?
        echo >ended
    fi
    wait $load && return $status
}
t "no request fails during a rollover" under_load roll
roll_for_cause() { roll --for-cause && nap 1.1; } # a worker caches a login's keys for a second
t "none fails during a rollover that ends all logins" under_load roll_for_cause

join_second() { share_secrets && second start_cluster && both allow_cloning && write_group_conf && make_group; }
t "a second cluster joins an HA group" join_second
t "the first, which stores the tokens, is its standby" grouped hagroup standby demo-ha demo@0 on
mount_group() { # ROLE
    gateway_stop gateway2 && gateway_stop gateway &&
        sed -i -e '/^role =/d' -e "s/^keyring = .*/keyring = demo-ha\nrole = $1/" -e 's/ringkeep\.conf/group.conf/' gateway/gateway.conf &&
        gateway_start gateway
}
synchronize() { grouped hagroup synchronize demo-ha; }
t "the group is synchronized" synchronize
t "the gateway switches to the group" mount_group krco
t "none fails when the active cluster stops answering" under_load second signal_cluster STOP
t "that cluster continues" second signal_cluster CONT
t "the gateway starts again" mount_group krco
t "none fails when that cluster dies" under_load second kill_cluster
e2e_finish
