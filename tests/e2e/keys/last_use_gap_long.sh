#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A crash leaves a bounded gap in the recorded uses. The listing states it, and selects keys unless it is long.
# shellcheck source=tests/lib/clock_shift.sh
. "$(dirname "$0")/../../lib/clock_shift.sh"
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/last_use.sh
. "$here/tests/lib/last_use.sh"
clock_shift_begin || { skip last_use_gap "it needs root, mount namespaces and a build without ASan"; e2e_finish; }
chmod 711 "$DIR"
cd "$DIR" || exit 1
answer_is() { is "$(keys list --json --unused "$1" | json "$2")" "$3"; } # PERIOD EXPRESSION VALUE
MEMBERS=1 t "a member is up" up
t "two keys are created" eval 'make_key busy && make_key idle'
stop_member m1 && clock_shift $((10 * 86400))
t "ten days pass" restart_only_member
t "a key signs, and the member reports that as it stops" eval 'sign_by busy && restart_only_member'
t "the answer has no gap" answer_is 9d '[r["label"] for r in d["rows"]], d["unknown"], d["gaps"]' "(['idle'], 0, [])"

t "the daemon is killed" kill -KILL "$(daemon_pid m1)"
t "the member restarts" restart_only_member
t "the idle key is still selected" unused_are idle 9d
t "its row is marked" refused_text 0 '^idle .* short_gap' keys list --unused 9d
t "the listing states the gap" refused_text 0 "gap: one member's uses from 20.* to 20.* may be missing" keys list --unused 9d
t "the JSON has the gap" answer_is 9d 'd["complete"], d["unknown_reasons"], [0 < g["to"] - g["from"] < 600 for g in d["gaps"]]' \
    "(True, {'short_gap': 1}, [True])"
t "the key does not pass for never used" use_is idle unknown
t "a short period is incomplete" left_out interrupted 1 60s

t "the daemon is killed again" kill -KILL "$(daemon_pid m1)"
stop_member m1 && clock_shift $((11 * 86400))
t "the member returns a day later" restart_only_member
t "that gap is too long for nine days" left_out interrupted 1 9d
e2e_finish
