#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A member that was down during two joins forms a majority with the joiners, even while all three are sealed.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/paths.sh
. "$here/tests/lib/paths.sh"
# shellcheck source=deploy/trial/steps.sh
. "$here/deploy/trial/steps.sh"
set +e +o pipefail
export WORKERS=1
t "three members are up" up
t "m3 stops" stop_member m3
for m in m4 m5; do t "$m joins" add_placed $m; done
for m in m4 m5; do t "$m knows five voters" wait_ok 30 "the voters" voters $m 5; done
t "a key is created" make_key before
for m in m1 m2 m4 m5; do t "$m stops" stop_member $m; done
for m in m3 m4 m5; do start_member $m; done
t "three of five voters elect a leader" await_role leader
t "m3 has verified a joiner" logs m3 'accepted by a newer signed membership list'
t "m3 learns of five voters" wait_ok 30 "the voters" voters m3 5
t "the CO unseals a joiner" admin m5 cluster unseal --co-pin-file "$(pin co)"
t "all three serve" come_to_report '3 of 5 members serve; one more failure stops writes' m3 m4 m5
t "a write succeeds" make_key after
t "m3 did not take its member records for damaged" no_match damaged "$DIR/m3/log/ringkeepd.log"
e2e_finish
