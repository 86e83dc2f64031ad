#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Transactions on an HA group, at a frozen member, in a strict keyring, across an SMK rollover, and with an approval.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/ha.sh
. "$here/tests/lib/ha.sh"
# shellcheck source=tests/lib/transactions.sh
. "$here/tests/lib/transactions.sh"
# shellcheck source=tests/lib/whole_changes.sh
. "$here/tests/lib/whole_changes.sh"
# shellcheck source=tests/lib/stepping.sh
. "$here/tests/lib/stepping.sh"
# shellcheck source=tests/lib/approval.sh
. "$here/tests/lib/approval.sh"
# shellcheck source=tests/lib/rollover.sh
. "$here/tests/lib/rollover.sh"
trap 'ha_end; e2e_end' EXIT
MEMBERS=3 t "two clusters start" two_clusters
t "the HA group is created" make_group
on_group() { CONF=$HA_CONF SLOT=demo-ha "$@"; }
versions() { is "$(as_user key list demo --linearizable | grep -cw "$1")" "$2"; }
t "a group's staged writes take effect together or not at all" on_group transact ruled rules
t "both keyrings have the remaining versions" both versions ruled 3
t "a key is created" on_group transact shared rotate
on_group watch_begin shared
unchanged() { both versions shared 1; }
t "no keyring shows a version before the commit" on_group interrupted shared unchanged
t "both have it afterwards" both versions shared 2
freeze() { kill -STOP "$(daemon_pid "$1")"; }
t "another member builds the change if the first freezes" refused_text 0 'version=3 marks=0 builds=[2-9]' on_group interrupted shared freeze
signal_cluster CONT
t "the frozen member's commit has no effect" both versions shared 3
void_checks() { second krso --policy 62=9; }
t "a keyring that loses the staged writes is synchronized" refused_text 0 'version=4 marks=0 builds=1' on_group interrupted shared void_checks
t "both keyrings have that version" both versions shared 4
leave() { second kill_cluster; }
t "a cluster that dies before the first commit stops the change" refused_text 1 'needs every member' on_group interrupted shared leave
MEMBERS=3 t "that cluster starts again" second start_cluster
t "neither keyring has that version" both versions shared 4
t "the library that stops writes is built" build_stopper
leaves_between_commits() {
    step_begin 1 "$BUILD/tests/standalone/transaction_client" "$HA_CONF" demo-ha "$(pin demo)" shared rotate
    while stops && ! versions shared 5 >/dev/null; do set_writes_left 1 && kill -CONT "$stepped"; done
    leave && set_writes_left 0 && kill -CONT "$stepped"
    ! wait "$stepped" && grep 'has the change.*hagroup synchronize' "$DIR/stepped.log"
}
t "a cluster that dies before its commit is reported" leaves_between_commits
MEMBERS=3 t "it returns" second start_cluster
t "the next change succeeds" on_group transact shared rotate
t "it has brought the missed version too" both versions shared 6

watch_end 6

race() {
    local pids=() pid
    for _ in 1 2 3; do
        (for _ in 1 2 3 4; do grouped key rotate demo-ha raced || exit; done) &
        pids+=($!)
    done
    for pid in "${pids[@]}"; do wait "$pid" || return; done
}
raced() { as_user key list demo --linearizable | grep -o 'raced@[0-9]*' | sort -u | wc -l; }
t "a key is created for a race" grouped key create demo-ha --type aes:256 --label raced
t "three processes rotate it four times each" race
t "both keyrings have all 13 versions" is "$(raced) $(second raced)" "13 13"
t "both keyrings have the same key" is "$(echo data | as_user encrypt demo raced --in - --out - | second as_user decrypt demo --in - --out -)" data

t "the second cluster stops" second kill_cluster

# -- an SMK rollover between staging and commit --
roll_over() { start && wait_ok 60 "the resealing" field_is phase "ready to end" && end; }
uses_all() { is "$(transact "$1" watch </dev/null | xargs)" "$2"; }
t "a key is created before a rollover" transact rolled rotate
t "writes that were staged under the retired SMK are built again" refused_text 0 'version=2 marks=0 builds=[2-9]' interrupted rolled roll_over
t "both versions work" uses_all rolled "1 2"
t "the next rollover reseals every object" roll_over
t "both versions still work" uses_all rolled "1 2"

# -- an approved destruction that meets a conflict --
new_approver alice && new_approver bob
approve_destruction() { # NAME
    user key create demo "$1" && user key config demo "$1" --deletion allow &&
        po m1 approval rule key 2 alice.pub,bob.pub demo "$(object_id "$1" secret)" && asks user key destroy demo "$1" && consent
}
destroy_until() { step_begin "$1" "$BUILD/ringkeep" --config "$DIR/client/ringkeep.conf" --pin-file "$(pin demo)" key destroy demo "$2"; }
overtaken() { # the twin shows how many writes lead to the commit
    local writes code
    destroy_until 0 twin && wait "$stepped" || return
    writes=$((-$(writes_left)))
    destroy_until "$writes" guarded && stops && user key config demo guarded --min-encryption 1
    code=$?
    kill -CONT "$stepped"
    wait "$stepped" || code=$?
    cat "$DIR/stepped.log"
    is "$code" 0 && [ "$(writes_left)" -le "-$writes" ] # it has made all its writes again
}
for key in twin guarded; do t "the destruction of the key '$key' is approved" approve_destruction "$key"; done
t "after a conflict at its commit, it succeeds with the same approval" overtaken
t "the key is gone" lacks guarded

# -- strict keyrings --
clients_at m1 m2 m3
destroys_past_paused() {
    local leader other=m1
    leader=$(await_role leader) || return
    [ "$leader" != m1 ] || other=m2
    "$BUILD/tests/standalone/strict_races" --transaction demo "$(pin demo)" "5:$(daemon_pid "$other")" "$(at "$leader")" "$(at "$other")"
}
for mode in 1 2; do
    t "the keyring gets strict mode $mode" krso --policy "strict=$mode"
    t "a member that was paused uses no key that a transaction destroyed" refused_text 0 '^stale 0 races 5 refused [1-5]' destroys_past_paused
done
e2e_finish
