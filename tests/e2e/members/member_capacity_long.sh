#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Reaches the limit on members, which must be named in an error, in the log and in a finding. Each member joins without
# a vote and then stops, so that only two run at a time.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/capacity.sh
. "$here/tests/lib/capacity.sh"
# shellcheck source=tests/lib/scale.sh
. "$here/tests/lib/scale.sh"
MEMBERS=1 t "a member is up" up
cd "$DIR" || exit 1
limit='the cluster has reached its limit of 32 members'
join() { write_conf "m$1" "$1" && begin_join "m$1" --non-voting; }
join_and_stop() { join $(($1 + 1)) && end_member "m$(($1 + 1))"; }

t "31 more members join" times_of 31 join_and_stop @
t "the 33rd member is refused by name" refused_text 1 "$limit" join 33
t "the member that refused it logs the limit" grep " security .*class=\"join\".*$limit" m1/log/ringkeepd.log
t "a recovery key is refused by name" is_named "$limit" '32 of at most 32 members' po backup key 1 holder --out shares
e2e_finish
