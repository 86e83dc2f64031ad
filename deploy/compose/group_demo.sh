#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `make compose-demo` with two clusters: kills every container of the serving cluster under TLS load, creates a key
# meanwhile, and lets the cluster catch up. demo.sh has checked the first cluster.
# shellcheck source=deploy/compose/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=deploy/trial/steps.sh
. "$repo/deploy/trial/steps.sh"
# shellcheck source=deploy/trial/demo_steps.sh
. "$repo/deploy/trial/demo_steps.sh"
# shellcheck source=deploy/trial/ha_steps.sh
. "$repo/deploy/trial/ha_steps.sh"
export RINGKEEP_CONF=$HA_CONF DEMO_TOKEN=demo-ha
PAUSE=${PAUSE:-5}
grouped hagroup synchronize demo-ha >/dev/null || fail "both clusters must be running: run make compose-up first"
each_container() { local m; for m in $(members); do docker "$1" "$(container "$m")" >/dev/null; done; }
trap 'each_container start || true; demo_end' EXIT

make_certificates
echo "5. TLS handshakes at four openssl s_server while a whole cluster fails"
start_servers
start_load 300
sleep "$PAUSE"
now "killing every container of the first cluster"
each_container kill
sleep "$PAUSE"
late=$(printf %016x "$(date +%s)") # a CKA_ID, because a label needs every cluster
now "creating the key $late without it"
grouped key create demo-ha --id "$late" >/dev/null
grouped hagroup list
now "starting the first cluster again"
each_container start
serve
wait_for 60 "the first cluster to catch up" grouped hagroup list demo-ha --check
quietly keyring key export-public demo "$late" --pin-file "$HA_PIN"
now "it has caught up by itself, and holds $late"
sleep "$PAUSE"
load_runs || fail "the load ended before the demo did"
stop_load
end_load
