#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Rate limit quotas on two gateways, and the durations and key versions in the access log and the metrics.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/gateway.sh
. "$here/tests/lib/gateway.sh"
MEMBERS=1 gateways_up
checks quotas.py
audited() { cat "$DIR"/m1/audit/*.log | grep -E "\"manage\",\"what\":\"gateway quota $1\".*\"name=a\""; }
for change in created changed deleted; do
    t "the audit log has a quota that was $change" wait_ok 10 "the record" audited $change
done
e2e_finish
