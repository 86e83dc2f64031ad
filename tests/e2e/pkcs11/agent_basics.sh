#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `ringkeep agent` carries an application's calls.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/agent.sh
. "$here/tests/lib/agent.sh"
MEMBERS=1 t "a member is up" up
t "an application is added" new_application web
agent_finding() { "$BUILD/ringkeep" --config web/ringkeep.conf --json client doctor | jq -r '.rows[] | select(.subject == "agent").grade'; }
t "the doctor warns of a missing agent" is "$(agent_finding)" warn
start_agent web
t "the doctor finds the agent" is "$(agent_finding)" ok
t "the agent signs, verifies, encrypts and decrypts" agent_case web operations
t "a logout ends the connection" agent_case web logout
t "a forked child of another user has a connection of its own" agent_case web fork
stop_agent
e2e_finish
