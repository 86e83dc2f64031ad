#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Administrative commands and joins get through the switch of an SMK rollover.
export MEMBERS=1
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/rollover.sh
. "$here/tests/lib/rollover.sh"
# shellcheck source=tests/lib/audit_encryption.sh
. "$here/tests/lib/audit_encryption.sh"
t "a cluster of one is up" up
cd "$DIR" || exit 1

# Creates and assigns keyrings without a pause, and records each failure.
administer() { # PREFIX
    local n=0
    until [ -e "$DIR/end" ] || [ ! -d "$DIR" ]; do
        n=$((n + 1))
        { admin m1 keyring create "$1$n" "${co[@]}" --password-pin-file "$(pin po)" && admin m1 keyring assign "$1$n" demo-client "${po[@]}"; } \
            >/dev/null 2>"$DIR/$1.said" && echo "$n" >>"$DIR/$1.done" || cat "$DIR/$1.said" >>"$DIR/failures"
    done
}
: >failures
administer a &
first=$!
administer b &
second=$!
for n in 1 2 3 4; do t "rollover $n ends while two administrators work" roll; done
touch end
wait "$first" "$second"
t "both administrators got work done" test "$(wc -l <a.done)" -ge 4 -a "$(wc -l <b.done)" -ge 4
t "no command failed during a switch" is "$(cat failures)" ""

invite() { admin m1 --json member invite "${po[@]}" | json 'd["token"]'; }
joins() { admin "$1" member join "$2" --so-pin-file "$(pin "so-$1")" --domain-pin-file "$(pin domain)"; }
for n in 2 3 4; do t "the core of m$n is initialized" new_member "$n"; done
early=$(invite) later=$(invite) cancelled=$(invite)
t "an invite is cancelled before a rollover" admin m1 invite cancel "$cancelled" "${po[@]}"
t "a rollover starts with two invites open" start
t "a member joins during the switch" joins m2 "$early"
t "the rollover ends with the new member" finish
t "the cancelled invite stays invalid after the rollover" refused_text 4 'cancelled' joins m3 "$cancelled"
t "the used invite stays invalid after the rollover" refused_text 4 'already used' joins m3 "$early"
t "an invite from before the rollover admits a member after it" joins m3 "$later"
t "all three members serve" wait_ok 30 "three members" refused_text 0 '3 of 3 members serve' admin m3 status
stolen=$(invite)
t "a rollover for cause ends" roll --for-cause
t "a rollover for cause cancels open invites" refused_text 4 'rollover' joins m4 "$stolen"
e2e_finish
