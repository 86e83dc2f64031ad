#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Members that went down before their promotion do not keep the others from voting.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/paths.sh
. "$here/tests/lib/paths.sh"
# shellcheck source=deploy/trial/steps.sh
. "$here/deploy/trial/steps.sh"
set +e +o pipefail
export WORKERS=1
MEMBERS=1 t "one member is up" up
t "a second member would not vote" admin m1 cluster pair off --po-pin-file "$(pin po)"
for m in m2 m3; do t "$m joins, and stops as a standby" eval "add_placed $m && stop_member $m"; done
t "m4 joins" add_placed m4
t "two live members have one voter" voters m1 1
t "m5 joins" add_placed m5
t "the three live members vote" wait_ok 30 "the voters" voters m1 3
t "a key is created" make_key before
t "m1 stops" stop_member m1
t "the other two elect a leader" await_role leader
for m in m1 m2 m3; do start_member $m; done
t "all five vote once they are back" wait_ok 30 "the voters" voters m4 5
e2e_finish
