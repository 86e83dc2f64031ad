#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A repeated `backup key` says what it does. Until a drill has proved the new shares, `status` asks for one, and retention
# keeps a backup that the old shares open.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
MEMBERS=1 t "a member is up" up
cd "$DIR" || exit 1
issue() { admin m1 backup key 1 alice --out "$@" --po-pin-file "$(pin po)" 2>&1; }
drill() { BUILD=$DIR/bin admin m1 backup drill "$1" --share "$2/share-1.txt"; }
scheduled() { find m1/backup -name '*-scheduled-*' -printf '%f\n' | sort; }
# A backup that is renamed does not count as scheduled, so the schedule takes another when the member starts.
take_scheduled() {
    local name before
    before=$(scheduled)
    stop_member m1 && for name in $before; do mv "m1/backup/$name" "m1/backup/$name.away"; done
    start_member m1 && wait_ok 40 "the member" member_is m1 sealed || return
    for name in $before; do mv "m1/backup/$name.away" "m1/backup/$name"; done
    has_new() { newest=$(scheduled | grep -vxF "${before:-none}") && admin m1 backup progress | prints_no running cat; }
    admin m1 cluster unseal --co-pin-file "$(pin co)" && wait_ok 40 "a scheduled backup" has_new
}
drill_programs
t "the cluster has its version" wait_ok 30 "the version" admin m1 backup schedule 24 1 --all-members
t "the first key replaces nothing" prints_no replace issue old
t "a backup is scheduled" take_scheduled
first=$newest
t "status asks for no drill" status_lacks m1 'backup drill'
t "a repetition says what it has done" refused_text 0 'the recovery key was replaced.*backup drill' issue lost
t "the JSON result reports a replacement" refused_text 0 '"replaced": ?true' issue new --json
t "status asks for a drill" status_has m1 'the recovery key was replaced'
t "a backup with the new key is scheduled" take_scheduled
t "a drill of the old backup succeeds" drill "$first" old
t "it proves nothing about the new shares" status_has m1 'the recovery key was replaced'
t "a drill with the wrong shares fails" refused_text 4 'share' drill "$newest" lost
t "another backup is scheduled" take_scheduled
t "retention has kept the old key's backup and the newest" is "$(scheduled | xargs)" "$first $newest"
t "a drill proves the new shares" drill "$newest" new
t "status asks for nothing more" status_lacks m1 'backup drill'
t "one more backup is scheduled" take_scheduled
t "retention has deleted the old key's backup" is "$(scheduled)" "$newest"
e2e_finish
