#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# One of two members loses a role's activation. Logins and running applications use the other.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/ped.sh
. "$here/tests/lib/ped.sh"
# shellcheck source=tests/lib/tamper.sh
. "$here/tests/lib/tamper.sh"
# shellcheck source=tests/lib/running.sh
. "$here/tests/lib/running.sh"
logs_in() { for _ in $(seq 12); do ringkeep --config "$1/ringkeep.conf" key list demo --pin-file "$(pin demo)" || return; done; }
lapse() { machine "$1" tamper signal door && shows "$1" locked && retry_ok 20 "the clearing" as_so "$1" tamper clear && becomes "$1" authorized; }
MEMBERS=2 t "a cluster of two is up" up
clients_at m2
balancer_start $((BASE + 1792)) $((BASE + 1802))
t "three key holders get PED keys" token_holders alice bob carol
t "the KRCO is enrolled" enroll krco --keyring demo --pin-file "$(pin demo)"
t "the KRCO is activated" quorum "alice bob" role activate demo krco --new-pin-file "$(pin demo)"
app_start at-m2
nap 2
t "m2 loses the activation" lapse m2
t "an application that prefers m2 keeps its login" app_signs 20
for c in at-m2 balanced; do t "every login of $c succeeds" logs_in $c; done
t "m1 also loses the activation" lapse m1
t "the application's login ends when no member has the activation" app sign 0x101
t "the refused login suggests role activate" refused_text 4 'role activate' logs_in client
e2e_finish
