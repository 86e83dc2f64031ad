#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Compares the callers in the audit log with what was done through two gateways, by transit and KMIP.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/kmip_apps.sh
. "$here/tests/lib/kmip_apps.sh"
MEMBERS=1 t "a member is up" up
cd "$DIR" || exit 1
t "a gateway serves transit and KMIP" kmip_setup gateway 1 --pin-file "$(pin demo)" --kmip-pin-file "$(pin demo)"
t "a second gateway serves transit" gateway_setup gateway2 2 --pin-file "$(pin demo)"
t "there is a root token" gateway_write_env gateway
t "an application is added" lines db.py add db --fetch-keys
t "a second application is added" lines web.py add web --fetch-keys
export DIR BUILD TRANSIT_PORT=$((BASE + 1797))
steps() { timeout 300 /usr/bin/python3 -B -W ignore "$here/tests/e2e/audit/audit_callers.py" "$@" || e2e_failed=1; }
steps transit kmip
kill -KILL "$(gateway_pid gateway2)"
steps killed flood
gateway_stop gateway
steps stopped
t "the log verifies" admin m1 audit verify
e2e_finish
