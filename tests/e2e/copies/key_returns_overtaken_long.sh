#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A key that is still arriving takes a stricter state, and keeps its other guards in each way of arriving.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/key_arrivals.sh
. "$here/tests/lib/key_arrivals.sh"
# shellcheck source=tests/lib/approval.sh
. "$here/tests/lib/approval.sh"
# shellcheck source=tests/lib/stc.sh
. "$here/tests/lib/stc.sh"
cd "$DIR" && umask 077 || exit
t "a cluster is up" returns_up
t "commands can be interrupted" build_stopper
t "a key is copied while it is enabled" small_key
t "its versions work" usable_are 6

# -- a stricter state for a key that has not arrived yet --
lose_enabled() { state demo orders enabled && { key purge --all-objects --confirm demo; key destroy orders; } && { [ "$1" = undeletion ] || key purge --all-objects --confirm demo; }; }
overtaken() { # WAY: the command goes on after the key was disabled; an undeletion asks to be repeated
    stop_midway "$1" 1 || return
    state demo orders disabled || { kill -KILL "$midway"; return 1; }
    { step "$midway" 1 usable_are 0 || [ "$1" = undeletion ]; } && usable_are 0
}
for way in clone archive blob undeletion; do
    t "$way: the enabled key is destroyed" lose_enabled $way
    t "$way: its return is interrupted" limited 0 interrupt $way 1
    t "$way: it can be limited to decryption" state demo orders decrypt-only
    t "$way: no version signs" usable_are 0
    t "$way: it can be disabled" refused_text 0 '"being_restored": ?true' state demo orders disabled --json
    t "$way: that cannot be loosened" refused_text 1 'only a stricter' state demo orders decrypt-only
    t "$way: one version cannot be named" refused_text 1 'whole key' state demo orders disabled --key-version 3
    t "$way: the repeated command keeps it disabled" limited 0 arrives_disabled $way 1
    t "$way: the enabled key is destroyed again" lose_enabled $way
    t "$way: a running command brings no version that works" limited 4 overtaken $way
    [ $way != undeletion ] || t "$way: it is repeated" run_arrival $way
    t "$way: the key is whole and disabled" eval 'has_objects 9 && shows_disabled && usable_are 0'
done

# -- a trimmed version outlives its key --
t "two versions are trimmed, and the key is disabled" eval 'key purge --all-objects --confirm demo; lose_trimmed 3'
grace() { krso --policy key_grace_days --value "$1"; }
t "the key is destroyed without a grace period" eval 'grace 0 && key destroy orders --confirm orders && grace 7'
t "a trimmed version is undeleted" key undelete orders@2
t "it has the state that its key last had" eval 'objects_of demo | grep orders@2 && usable_are 0'
t "the key returns" run_arrival archive

# -- the other guards --
records() { grep -ah '"class":"signature"' m1/core/audit | grep -ac "$1"; }
arrives_recorded() { # a transaction that proves too large also leaves records of a start
    local started made
    started=$(records 'recording started') made=$(records 'signature made')
    limited "$2" run_arrival "$1" && [ "$(records 'recording started')" -ge $((started + 3)) ] && usable_are 6 &&
        is "$(records 'signature made')" $((made + 3))
}
arrives_protected() {
    key config orders --deletion allow && trim_key orders 3 && key config orders --deletion protect && limited "$2" run_arrival "$1" &&
        has_objects 9 && refused_text 0 '^protected +yes' key show orders && key config orders --deletion allow
}
t "the key is enabled, and records its signatures" key config orders --state enabled --record-signatures on
for limit in 0 1024; do
    for way in clone archive blob; do
        t "$way, limit $limit: the key is destroyed" erase orders
        t "$way, limit $limit: the older copy records signatures" arrives_recorded $way $limit
    done
    for way in versions clone archive blob; do
        t "$way, limit $limit: versions that return to a protected key are protected" arrives_protected $way $limit
    done
done

# -- a Secure Trusted Channel, and approvals --
t "a client has a Secure Trusted Channel" register_secure
secure() { CONF=$DIR/secure/ringkeep.conf "$@"; }
t "the key is disabled and destroyed" lose_disabled
t "it returns disabled through that channel" eval 'secure limited 0 run_arrival archive && shows_disabled && usable_are 0'
t "two versions are trimmed" lose_trimmed 3
t "they return disabled through that channel" eval 'secure limited 0 run_arrival versions && has_objects 9 && usable_are 0'
new_approver alice && new_approver bob
t "the key is guarded" po m1 approval rule key 2 alice.pub,bob.pub demo orders
t "it is destroyed" approved key destroy orders
t "its state needs an approval" limited 0 asks run_arrival archive
t "nothing has arrived" has_objects 0
t "one approval suffices" eval 'consent && limited 0 run_arrival archive && has_objects 9 && shows_disabled'
e2e_finish
