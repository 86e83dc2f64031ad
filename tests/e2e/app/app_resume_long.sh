#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Kills `ringkeep app add` before each of its connections and file syncs in turn, and repeats it.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/app.sh
. "$here/tests/lib/app.sh"
MEMBERS=1 t "a member is up" up
resumes() { # resumes SYSTEM_CALL
    local n name saved
    for ((n = 1; ; n++)); do
        name=$1$n
        ASAN_OPTIONS=detect_leaks=0 strace -o /dev/null -e "trace=$1" -e "inject=$1:signal=KILL:when=$n" "$BUILD/ringkeep" \
            --socket m1/ctl/admin.sock --pins secrets/cores app add "$name" --key tls "${po[@]}" "${co[@]}" </dev/null && break
        is $? 137 || return
        saved=$(cat "$name.officer.pin" "$name/pin" 2>/dev/null)
        add "$name" --key tls && [[ $(cat "$name.officer.pin" "$name/pin") == "$saved"* ]] && unspent "$name" && signs "$name" &&
            is "$(app show "$name" --json | jq '.rows[0].objects')" 2 || return
    done
    echo "# $((n - 1)) interruptions at $1" >>counts
    [ "$n" -gt 10 ]
}
for call in connect fsync; do
    t "killed at each $call, it keeps its passwords, spends no attempt and makes one key" resumes "$call"
done
cat counts
t "passwords need no change" admin m1 policy set --policy force_change=0 --so-pin-file "$(pin so-m1)"
t "they are then set directly" runs 'client register,keyring create,keyring assign,role set' add direct
e2e_finish
