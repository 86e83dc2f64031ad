#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `ringkeep agent` carries an application's calls.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/agent.sh
. "$here/tests/lib/agent.sh"
MEMBERS=1 t "a member is up" up
t "an application is added" new_application web
doctor_says() { refused_text 0 "$1" "$BUILD/ringkeep" --config web/ringkeep.conf client doctor; }
t "the doctor warns of a missing agent" doctor_says 'warn +agent .*so each process calls the members itself'
start_agent web
t "the doctor finds the agent" doctor_says 'ok +agent +listens at'
t "the agent signs, verifies, encrypts and decrypts" agent_case web operations
t "a logout ends the connection" agent_case web logout
t "a forked child of another user has a connection of its own" agent_case web fork
stop_agent
e2e_finish
