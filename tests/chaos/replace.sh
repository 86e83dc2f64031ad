#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# replace.sh m2 m1 [HOLDER]: replaces m2 after all its processes were killed. Its directory is discarded, m1 deletes
# the member, and a new machine with the same name and address joins under a new id. Run by nemesis.py.
# shellcheck source=deploy/lib.sh
. "$(dirname "$0")/../../deploy/lib.sh"
# shellcheck source=deploy/trial/steps.sh
. "$repo/deploy/trial/steps.sh"
# shellcheck source=tests/lib/tally.sh
. "$repo/tests/lib/tally.sh"
# shellcheck source=tests/chaos/members.sh
. "$repo/tests/chaos/members.sh"
find "${DIR:?}/$1" -mindepth 1 -delete # keep the directory, which may be a mount point
rm -f "$DIR/secrets/cores" # the new core's name is pinned to the old core's key
delete() { admin "$2" member delete "$1" --po-pin-file "$(pin po)"; }
retry_ok 30 "$1 to be deleted" delete "$1" "$2"
begin_member "${1#m}" "${3:-}"
wait_for 20 "the admin socket of $1" admin "$1" --json status
join_member "$1" "$2"
admin "$2" affinity add "at-$1" "$1" --po-pin-file "$(pin po)"
# Wait until all members vote, so that the next fault cannot remove the majority.
all_vote() {
    [ "$(admin "$2" --json member list | python3 -c 'import json,sys; print(sum(r["vote"] == "voter" for r in json.load(sys.stdin)["rows"]))')" -eq "$(members | wc -l)" ]
}
wait_for 60 "$1 to vote" all_vote "$1" "$2"
