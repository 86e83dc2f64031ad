#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# With 35,000 keyrings, each assigned to a client, `status --production` takes at most twice as long as `keyring list`.
# The limits on keyrings and on a client's keyrings are named in an error, in the log and in a finding.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/checklist.sh
. "$here/tests/lib/checklist.sh"
count=${KEYRINGS:-35000}
assign_all() { # a client has at most 3,500 keyrings
    local n pids=()
    for n in $(seq 10); do
        po m1 client register "app$n" --out "$DIR/app$n" || return
        seq -f "keyring assign tenant-%.0f app$n --po-pin-file $(pin po)" "$n" 10 $((count - 1)) | admin m1 shell >/dev/null &
        pids+=($!)
    done
    for n in "${pids[@]}"; do wait "$n" || return; done
}
time_ms() { # time_ms EXIT_CODE COMMAND...
    local began=${EPOCHREALTIME/[.,]/}
    "${@:2}" >/dev/null
    [ $? -eq "$1" ] && echo $(((${EPOCHREALTIME/[.,]/} - began) / 1000))
}
measure() {
    for _ in $(seq 9); do
        time_ms 0 admin m1 keyring list >>"$DIR/list" && time_ms 8 admin m1 status --production >>"$DIR/checklist" || return
    done
}
median() { sort -n "$DIR/$1" | sed -n 5p; }
t "three members are up" checklist_up
t "the keyrings are created" admin m1 keyring create tenant --count $((count - 1)) --co-pin-file "$(pin co)" --password-pin-file "$(pin demo)"
create() { admin m1 keyring create "$@" --co-pin-file "$(pin co)" --password-pin-file "$(pin demo)"; }
is_named() { # LIMIT FINDING COMMAND...
    refused_text 1 "$1" "${@:3}" && grep " warn .*$1" "$DIR/m1/log/ringkeepd.log" && admin m1 --json status | grep "$2"
}
if [ "$count" -eq 35000 ]; then
    t "one more is refused by name" is_named 'limit of 35000 keyrings' '35000 of at most 35000 keyrings' create last
    t "a batch of keyrings is refused by name" refused_text 1 'limit of 35000 keyrings' create more --count 2
fi
t "they are assigned" assign_all
t "the checklist reads each assignment once" refused_text 0 "\($count such assignments" check_field app-roles problem
t "every member answers" result_is unchecked passed
t "both commands are timed" measure
echo "# medians with $count keyrings: keyring list $(median list) ms, status --production $(median checklist) ms"
t "the checklist takes at most twice as long" test "$(median checklist)" -le $((2 * $(median list)))
if [ "$count" -eq 35000 ]; then
    full='client app1 has reached its limit of 3500 keyrings'
    t "a client's 3,501st keyring is refused by name" is_named "$full" "$full" po m1 keyring assign demo app1
fi
e2e_finish
