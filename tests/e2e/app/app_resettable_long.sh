#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Interrupts and repeats `ringkeep app add --resettable`.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/resets.sh
. "$here/tests/lib/resets.sh"
t "a cluster is up" resets_up
resumes() {
    local n
    for ((n = 1; ; n++)); do
        ASAN_OPTIONS=detect_leaks=0 strace -o /dev/null -e trace=connect -e "inject=connect:signal=KILL:when=$n" "$BUILD/ringkeep" \
            --socket m1/ctl/admin.sock --pins secrets/cores app add "a$n" --resettable "${po[@]}" "${co[@]}" </dev/null && break
        is $? 137 && add "a$n" --resettable && unspent "a$n" &&
            "$BUILD/ringkeep" --config "a$n/ringkeep.conf" role set "a$n" krco --pin-file "a$n.krso.pin" --new-pin-file "$(pin demo)" || return
    done
    [ "$n" -gt 10 ]
}
t "app add --resettable resumes after a kill at each connection" resumes
t "somebody else begins a dual keyring" admin m1 keyring create theirs --identity dual "${co[@]}" --password-pin-file "$(pin demo)"
t "app add does not guess its KRSO's password" refused_text 2 "is unfinished, and its KRSO" add theirs --resettable
t "passwords need no change" admin m1 policy set --policy force_change=0 --so-pin-file "$(pin so-m1)"
t "a resettable keyring is then set up directly" add direct --resettable --key tls
e2e_finish
