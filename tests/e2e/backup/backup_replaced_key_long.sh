#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A repeated `backup key` says what it does. Until a drill has proved the new shares, `status` asks for one, and retention
# keeps a backup that the old shares open.
# shellcheck source=tests/lib/clock_shift.sh
. "$(dirname "$0")/../../lib/clock_shift.sh"
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
clock_shift_begin || { skip "a replaced recovery key" "it needs root and an overlay file system"; e2e_finish; }
MEMBERS=1 t "a member is up" up
cd "$DIR" || exit 1
issue() { admin m1 backup key 1 alice --out "$@" --po-pin-file "$(pin po)" 2>&1; }
drill() { BUILD=$DIR/bin admin m1 backup drill "$1" --share "$2/share-1.txt"; }
scheduled() { find m1/backup -name '*-scheduled-*' -printf '%f\n' | sort; }
newest() { scheduled | tail -n 1; }
has_new() { [ "$(newest)" != "$1" ] && prints_no "under way" admin m1 backup progress; }
# The member is stopped while the clock is set, because retention pauses after a jump.
take_scheduled() { # take_scheduled DAY
    local last
    last=$(newest)
    stop_member m1 && clock_shift $(($1 * 90000)) && start_member m1 && wait_ok 20 "the member" member_is m1 sealed &&
        admin m1 cluster unseal --co-pin-file "$(pin co)" && wait_ok 10 "a scheduled backup" has_new "$last"
}
drill_programs
t "one daily backup is kept" admin m1 backup schedule 24 1 --all-members
t "the first key replaces nothing" prints_no replace issue old
t "a backup is scheduled" wait_ok 10 "a scheduled backup" has_new ""
first=$(newest)
t "status asks for no drill" status_lacks m1 'backup drill'
t "a repetition says what it has done" refused_text 0 'the recovery key was replaced.*backup drill' issue lost
t "the JSON result reports a replacement" refused_text 0 '"replaced": ?true' issue new --json
t "status asks for a drill" status_has m1 'the recovery key was replaced'
t "a backup with the new key is scheduled" take_scheduled 1
t "a drill of the old backup succeeds" drill "$first" old
t "it proves nothing about the new shares" status_has m1 'the recovery key was replaced'
t "a drill with the wrong shares fails" refused_text 4 'share' drill "$(newest)" lost
t "another backup is scheduled" take_scheduled 2
t "retention has kept the old key's backup and the newest" is "$(scheduled | xargs)" "$first $(newest)"
t "a drill proves the new shares" drill "$(newest)" new
t "status asks for nothing more" status_lacks m1 'backup drill'
t "one more backup is scheduled" take_scheduled 3
t "retention has deleted the old key's backup" is "$(scheduled)" "$(newest)"

# -- a check of the shares that meets a scheduled backup --
is_slowed() { prints_no '^TracerPid:\s*0$' cat "/proc/$(daemon_pid m1)/status"; }
is_written() { [ "$(newest)" != "$last" ]; }
last=$(newest)
cp "m1/backup/$last" last.rkbackup
stop_member m1 && clock_shift $((4 * 90000)) && start_member m1 && wait_ok 20 "the member" member_is m1 sealed
strace -qq -o /dev/null -f -p "$(daemon_pid m1)" -P "$DIR/m1/backup" -e trace=fsync -e inject=fsync:delay_enter=5s &
tracer=$!
t "the backup directory is slow" wait_ok 10 "strace" is_slowed
t "the member is unsealed" admin m1 cluster unseal --co-pin-file "$(pin co)"
t "a scheduled backup waits for the directory" wait_ok 10 "the backup" is_written
t "a verification waits for it" admin m1 backup verify last.rkbackup --share new/share-1.txt \
    --so-pin-file "$(pin so-m1)" --co-pin-file "$(pin co)"
kill "$tracer"
wait "$tracer"
e2e_finish
