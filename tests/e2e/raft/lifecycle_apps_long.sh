#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Sequences of events with which `make lifecycle` has found faults of applications and their logins.
cd "$(dirname "$0")/../../.." || exit 1
status=0
replay() { tests/lifecycle/seed.sh "$@" || status=1; }

# An application is maintained across other procedures, and an administrator leaves.
replay 1 app_rotate,smk_rollover,app_end_old,renew_certificate,delete_by_mistake,cold_start,undelete_key,app_replace,administrator_leaves
# A backup keeps a deleted key and both passwords.
replay 1 delete_by_mistake,app_rotate,restore_cluster,undelete_key,ca_rotation,app_end_old
# An application that was added after a move follows a restore to an address in its configuration.
replay 1 move:m1,renew_certificate,restore_cluster
# An HA group logs in again at its only up-to-date keyring.
replay 1 group_login_ends
# A login in the first seconds of a CA rotation outlasts it.
replay 1 ca_start:with-login,ca_end,cold_start
# A copied machine and a one-way cut disturb no application, and a healthy cluster can spare a member.
replay 1 copy_machine,trust_verdict
[ "$EUID" -ne 0 ] || replay 1 block_peer_port:m3,block_peer_port:m1
exit "$status"
