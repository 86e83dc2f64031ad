#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The `app` commands lock no role, and wait for a role's other login attempts.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/app.sh
. "$here/tests/lib/app.sh"
MEMBERS=1 t "a member is up" up
for round in first second; do t "max_failed=1 is added a $round time" add web --key tls --policy max_failed=1; done
t "it signs" signs web
t "a keyring that locks at once is refused" refused_text 2 'one wrong password would lock a role' \
    add none --policy max_failed=1 --policy delay_lockout=0
t "nothing was created" refused 5 admin m1 keyring show none

t "a keyring locks at the second failure" add boss --key tls --role krco --policy max_failed=2 --policy delay_lockout=0
wrong=(boss --role krco --officer-file "$(pin demo)")
t "one wrong password is checked" refused_text 4 'wrong password' rotate "${wrong[@]}"
for command in rotate replace; do
    t "$command leaves the last attempt" refused_text 4 'too few attempts.*raise the policy max_failed' $command "${wrong[@]}"
done
t "the role is not locked" signs boss
wrong_at_once() {
    local copy pid pids=()
    for copy in e f g h; do
        mkdir $copy && refused 4 rotate "${wrong[@]}" --end-old --force --out $copy/boss &
        pids+=($!)
    done
    for pid in "${pids[@]}"; do wait "$pid" || return; done
}
t "simultaneous wrong passwords are refused" wrong_at_once
t "they lock no role either" signs boss
stage() { mkdir -m 700 "$1" && install -m 600 "$(pin demo)" "$1/pin"; } # what a killed command leaves
stage boss.replacing
t "a replacement that was never sent resumes without a guess" replace boss --role krco
rm boss/client.spki && mkdir boss/client.spki && cp boss/pin before.pin
t "another fails after the member's part" refused 70 replace boss --role krco
rmdir boss/client.spki
t "it resumes without a guess too" replace boss --role krco --officer-file before.pin
t "the replacement signs" signs boss

# The member finishes a killed command's request, so the repeated one runs beside it.
at_once() {
    local copy pid pids=() failed=0
    for copy in a b c d; do mkdir $copy && cp -a web $copy && stage $copy/web.rotating || return; done
    for copy in a b c d; do
        rotate web --out $copy/web &
        pids+=($!)
    done
    for pid in "${pids[@]}"; do wait "$pid" || failed=1; done
    return $failed
}
t "simultaneous repeats of one rotation all succeed" at_once
t "they spent no attempt" is "$(attempts web)" 'krso=1 krco=1 cu=1'
t "the new password signs" signs d/web web
e2e_finish
