#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Deleted keys take no quota. Their own space drops the shortest-lived, and spares those with an approval rule.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/blobs.sh
. "$here/tests/lib/blobs.sh"
# shellcheck source=tests/lib/approval.sh
. "$here/tests/lib/approval.sh"
# shellcheck source=tests/lib/undelete.sh
. "$here/tests/lib/undelete.sh"
# shellcheck source=tests/lib/combined.sh
. "$here/tests/lib/combined.sh"
MEMBERS=1 t "a cluster is up" up
cd "$DIR" && umask 077 || exit
new_approver alice && new_approver bob && echo the-first-password >first
R=small
small_partition() {
    admin m1 partition create small --size 4K --policy key_grace_days=7 --co-pin-file "$(pin co)" --password-pin-file first &&
        po m1 keyring assign small demo-client &&
        client keyring password small --role krso --pin-file first --new-pin-file "$(pin demo)" &&
        user role set small krco --new-pin-file first && client keyring password small --pin-file first --new-pin-file "$(pin demo)"
}
shown() { admin m1 --json keyring show small | jq ".$1"; }
job() { key create --type aes:256 --label job && key destroy job; }
many_jobs() { for _ in {1..24}; do job || return; done; }
guarded() {
    key create --type aes:256 --label "$1" &&
        po m1 approval rule key 2 alice.pub,bob.pub small "$(key list --json | jq -r ".rows[] | select(.label == \"$1\") | .object")"
}
rotate_old() { key rotate old && key config old --deletion allow; }
has_aged() { [ "$SECONDS" -ge $((created + 6)) ]; }
t "the member serves metrics" monitor m1
t "a small partition is created" small_partition
t "it gets a key pair" key create --type ec:P-256 --label old
created=$SECONDS
t "a short-lived key gets an approval rule" guarded brief
t "that key is destroyed" approved key destroy brief
t "the pair grows older than any job" wait_ok 10 "six seconds" has_aged
t "it gets a version and a record, which are young" rotate_old
parts=$(shown objects)
RINGKEEP_TEST_TRANSACTION_WRITES=0 t "its objects are destroyed one by one" key destroy old
t "jobs that hold one key at a time never fill the partition" many_jobs
t "they displace only each other" is "$(deleted 'select(.label != "job") | .label' | tr ' ' '\n' | sort | paste -sd ' ')" "brief old"
t "keyring show counts every object" is "$(shown 'objects_in_grace + .objects_dropped')" $((parts + 25))
t "some of them were dropped" test "$(shown objects_dropped)" -gt 0
t "the metrics agree" is "$(metric m1 objects_in_grace) $(metric m1 objects_dropped_total)" "$(shown objects_in_grace) $(shown objects_dropped)"
t "the drops are audited" audited 'command: key drop.*"result":"OK".*objects=[1-9][0-9]* longest_lived=[0-9a-f]{32}'
t "the pair returns" key undelete old
t "it has all its objects" is "$(shown objects)" "$parts"
e2e_finish
