#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Creates and copies keys through an HA group whose first cluster is slow, or crashes. Each cluster is one member, so that a
# signal affects all of it.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/ha.sh
. "$here/tests/lib/ha.sh"
# shellcheck source=tests/lib/entries.sh
. "$here/tests/lib/entries.sh"
# shellcheck source=tests/lib/stopper.sh
. "$here/tests/lib/stopper.sh"
# shellcheck source=tests/lib/stepping.sh
. "$here/tests/lib/stepping.sh"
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

# One outage serves all cases: each command runs once for each of its writes, and is stopped before that write.
MAX_WRITES=60
runs=()
stopped_or_done() { is_stopped || [ ! -e "/proc/$stepped" ]; }
stop_before_each_write() { # CASE PREPARATION ARGUMENT...: the preparation gets the run's name, which also replaces {}
    local n name arguments=("${@:3}")
    for ((n = 1; n <= MAX_WRITES; n++)); do
        name=$1-$n
        # Each run has its own client directory, because a hagroup command locks it.
        cp -a client "$name" && ln -s ../stopper.so "$name" && "$2" "$name" >/dev/null || return
        DIR=$DIR/$name step_begin "$n" "$BUILD/ringkeep" --config "$name/group.conf" --pin-file "$HA_PIN" "${arguments[@]//\{\}/$name}"
        DIR=$DIR/$name wait_ok 30 "write $n" stopped_or_done || return
        if [ ! -e "/proc/$stepped" ]; then
            wait "$stepped" && [ "$n" -gt 1 ] && return
            break
        fi
        runs+=("$name") ha_pids+=("$stepped")
    done
    cat "$name/stepped.log"
    return 1
}
shared_key() { grouped key create demo-ha "$1"; }
first_named_key() { ring key create "$1"; }
first_object() { ring key create --label "$1" --type aes:256; }
build_stopper &&
    stop_before_each_write configured shared_key key config demo-ha {} --rotate-every 90d &&
    stop_before_each_write missed-key first_named_key hagroup synchronize demo-ha &&
    stop_before_each_write missed-object first_object hagroup synchronize demo-ha &&
    stop_before_each_write created true key create demo-ha --label {} --type aes:256
t "each command is stopped before each of its writes" is $? 0
t "only the first cluster gets another key" first_object unseen
t "the first cluster goes down" kill_cluster
kill -CONT "${ha_pids[@]}"
for i in "${!runs[@]}"; do
    wait "${ha_pids[i]}"
    echo "${runs[i]} exit $?: $(paste -sd' ' "${runs[i]}/stepped.log")"
done >results
ha_pids=()

copied_if_succeeded() {
    local name
    while read -r name _; do second has "$name" 'secret key' || return; done < <(grep '^created-.* exit 0' results)
}
same_objects() { diff <(objects | jq .label | sort) <(second objects | jq .label | sort); }
t "a creation without a copy reports an unknown outcome" grep '^created-.* exit 3: .*unknown; demo@0 failed after the write.* synchronize demo-ha$' results
t "a creation that succeeds has its copy" copied_if_succeeded
t "a change of settings names the cluster that failed" grep '^configured-.* exit 3: .*group member demo@0: ' results
t "a synchronization names the source that failed" grep '^missed-.* exit 3: .*group member demo@0: .*source keyring' results
t "no command blames the healthy cluster" no_match 'member demo@1' results
t "no command names a keyring twice" no_match 'group member.*group member' results
create_again() { grouped key create demo-ha --label unseen --type aes:256 --if-absent; }
t "--if-absent stores nothing while the absent cluster may have the key" refused_text 3 'demo@0: .*may already have' create_again
MEMBERS=1 t "the first cluster returns" start_cluster
t "the group is synchronized" grouped hagroup synchronize demo-ha
t "both clusters have the same objects" same_objects
t "its next run finds the key" refused_text 0 'no key was generated' create_again

# A second wait for the source would take the command to 40 seconds.
gives_up_on_frozen_source() {
    local daemon code
    daemon=$(daemon_pid m1)
    step_begin 2 "$BUILD/ringkeep" --config "$HA_CONF" --pin-file "$HA_PIN" key create demo-ha --label frozen --type aes:256
    stops && kill -STOP "$daemon" && kill -CONT "$stepped" && timeout 35 tail --pid "$stepped" -f /dev/null
    kill -CONT "$daemon"
    wait "$stepped"
    code=$?
    cat stepped.log && is "$code" 3
}
t "a creation waits only once for a frozen source" gives_up_on_frozen_source

t "the group is synchronized only by hand" grouped hagroup recover demo-ha manual
t "the second keyring goes away" second away demo
t "it misses a destruction" grouped key destroy demo-ha slow
t "it returns" second back demo
load_begin
t "the first cluster goes down again" kill_cluster
t "running applications learn why the second keyring does not take over" wait_ok 30 "the refusal" load_says 'demo@1 is behind, and cannot take over'
load_end
e2e_finish
