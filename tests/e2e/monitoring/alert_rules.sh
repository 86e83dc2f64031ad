#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Checks that the files generated from the metrics table match it and pass promtool: each alert fires when it should
# and no earlier, and the dashboard's queries are valid and use metrics that exist.
set -uo pipefail
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/tally.sh
. tests/lib/tally.sh
queries=$(mktemp) copy=$(mktemp -d)
trap 'rm -rf "$queries" "$copy"' EXIT
t "the generated alerts, dashboard, MIB and docs match the metrics table" deploy/monitoring/make.py --check
t "the alert rules are well formed" promtool check rules deploy/monitoring/alerts.yml
t "each alert fires when it should" promtool test rules deploy/monitoring/alerts_test.yml
refuses_alert() { # refuses_alert METRIC TEST
    cp --parents deploy/monitoring/make.py {appliance/monitoring,gateway/common}/metric.def "$copy" &&
        echo "ALERT(Wrong, WARNING, $1, $2, 0, 0, \"Text\")" >>"$copy/gateway/common/metric.def" &&
        refused_text 1 "Wrong: use RISES for a counter" "$copy/deploy/monitoring/make.py" --queries
}
t "no alert can apply increase() to a gauge" refuses_alert ringkeep_keyrings_locked RISES
t "no alert can compare a counter with a bound" refuses_alert ringkeep_logins_refused_total ABOVE
dashboard() { deploy/monitoring/make.py --queries >"$queries" && promtool check rules "$queries"; }
t "the dashboard's queries are well formed" dashboard
refuses_panel() { # refuses_panel SED_SCRIPT MESSAGE
    cp --parents deploy/monitoring/make.py {appliance/monitoring,gateway/common}/metric.def "$copy" &&
        sed -i "$1" "$copy/gateway/common/metric.def" && refused_text 1 "$2" "$copy/deploy/monitoring/make.py" --queries
}
t "no panel can use a metric that is gone" refuses_panel /_memory_limit_bytes/d 'unknown metric ringkeep_gateway_memory_limit_bytes'
t "no panel can use a label that is gone" refuses_panel 's/"quota,result"/"name,result"/' 'uses the label quota'
ietf=(/usr/lib/erlang/lib/snmp-*/mibs) # Debian's only free copy of SNMPv2-SMI, -TC and -CONF
lint_mib() { SMIPATH=${ietf[0]} smilint -c /dev/null -l 6 -i namelength-32 deploy/monitoring/RINGKEEP-MIB.txt 2>&1; }
valid_mib() { prints_nothing lint_mib; }
if command -v smilint >/dev/null && [ -d "${ietf[0]}" ]; then
    t "smilint has no error and no warning for the MIB" valid_mib
else
    skip "smilint" "it needs smitools and erlang-snmp: deploy/install.sh test"
fi
e2e_finish
