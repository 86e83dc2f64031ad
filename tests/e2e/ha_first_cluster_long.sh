#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Creates keys through an HA group whose first cluster is slow, or crashes. Each cluster is one member, so that a signal
# affects all of it.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
# shellcheck source=tests/lib/ha.sh
. "$here/tests/lib/ha.sh"
# shellcheck source=tests/lib/entries.sh
. "$here/tests/lib/entries.sh"
trap 'ha_end; e2e_end' EXIT
MEMBERS=1 t "two clusters start" two_clusters
t "the HA group is created" make_group
cd "$DIR" || exit 1

creates_at_slow_cluster() { # after the logins, pauses the first cluster at each of its replies, for longer than a key operation would wait
    local line logins=0 daemon reply
    daemon=$(daemon_pid m1) reply="at 127.0.0.1:$((1792 + BASE)): done"
    RINGKEEP_DEBUG=1 grouped key create demo-ha --label slow --type aes:256 --if-absent 2>&1 | while read -r line; do
        echo "$line"
        [[ $line != *' LOGIN at '* ]] || logins=$((logins + 1))
        [[ $logins -ge 2 && $line == *"$reply" ]] || continue
        kill -STOP "$daemon" && sleep 0.5
        while read -r -t 0 && read -r line; do echo "$line"; done
        kill -CONT "$daemon"
    done >requests
    cat requests && grep "GENERATE $reply" requests
}
t "a replica does not pass over a slow first cluster, where another may create the key" creates_at_slow_cluster
t "both clusters have that key once" both has slow 'secret key'

creates_despite_crash() { # kills the first cluster's daemon between the key's generation and its copying
    local line daemon other
    daemon=$(daemon_pid m1) other=$(second daemon_pid m1)
    { RINGKEEP_DEBUG=1 grouped key create demo-ha --label crash --type aes:256 2>&1; echo "exit $?"; } | while read -r line; do
        if [[ $line == *' GENERATE at '* ]]; then kill -STOP "$other" && kill -KILL "$daemon"; kill -CONT "$other"; fi
        echo "$line"
    done >requests
    cat requests && grep -x 'exit 0' requests && ! grep 'demo@1: ' requests
}
t "a creation outlasts a crash of the cluster that generated the key" creates_despite_crash
t "both clusters have that key at once" both has crash 'secret key'
e2e_finish
