#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A process gains nothing by lying to the agent, and survives an agent that lies. These are rows of `make attacks`.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/agent.sh
. "$here/tests/lib/agent.sh"
t "three members are up" up
t "an application with a strict keyring is added" new_application web --policy strict=2
t "the agent gets only the ticket" agent_case web no_secrets
t "a process leaves an agent with unsealed memory, false answers or none" agent_case web false_agent
t "a process leaves an agent of another user" agent_case web foreign_agent

start_agent web
t "only readers of the client's key can connect" agent_case web stranger
t "a process has its share of connections" agent_case web connections
t "the shared memory is sealed" agent_case web memory
t "a malformed request ends only its connection" agent_case web malformed
t "requests that change while they are read harm nobody" agent_case web scribbles
t "a false log index harms nobody" agent_case web false_position
t "no call is carried without a valid ticket" agent_case web no_login
t "no call is carried under another role's login" agent_case web other_role
t "no call is carried after its lease" agent_case web lease_ends
t "no call is carried under a newer password's login" agent_case web old_password "${at_m1[@]}" app rotate web "${po[@]}"
t "no call is carried for a revoked client" agent_case web revoked "${at_m1[@]}" client revoke web "${po[@]}"
stop_agent

t "an application whose logins end at a restart is added" new_application brief --policy auto_activation=0
start_agent brief
t "its logins are declined" agent_case brief declined
stop_agent

t "an application with a guarded key is added" new_application guarded
ssh-keygen -q -N '' -t ed25519 -f alice
guarded=$(as_officer guarded --json key list guarded | jq -r '.rows[] | select(.label == "tls" and (.class | contains("private"))).object')
t "the rule is set" admin m1 approval rule key 1 alice.pub --keyring guarded --key "$guarded" "${po[@]}"
has_rule() { admin "$1" approval rules | grep -q "${guarded:0:8}"; }
for m in $(members); do t "$m has the rule" wait_ok 5 "the rule" has_rule "$m"; done
start_agent guarded
t "logins to a keyring with an approval rule are declined" agent_case guarded declined
stop_agent
e2e_finish
