#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Sequences of events with which `make lifecycle` has found faults.
cd "$(dirname "$0")/../../.." || exit 1
status=0
replay() { tests/lifecycle/seed.sh "$@" || status=1; }

# Running clients accept the lower log index of a restored cluster.
replay 1 restore_cluster
# Clients follow a CA rotation after most members have changed.
replay 1 replace_two,ca_rotation
replay 1 recover,ca_rotation
# An activation after a recovery outlasts the CA rotation that was under way.
replay 1 ca_start,recover,ca_end
# An expelled member cannot replace the clients' membership list.
replay 1 replace_two,join,remove,theft
# Running clients learn new addresses.
replay 1 move_all
# A login skips a member whose key-holder activation was lost in a tamper event.
replay 1 tamper,clear
# A returning member gets the new SMK from peers that it has never met.
replay 1 tamper:m3,smk_rollover,replace_two,clear
# Members move while another is down, and none of them can be removed meanwhile.
replay 1 stop:m1,remove_needed_voter,move:m2,move:m3,start
# A key that was restored with its keyring no longer counts as destroyed.
replay 1 delete_key,restore_keyring:with-destroyed,restore_keyring:plain
# The core that an SMK restore created gets keys from its peers.
replay 1 restore_smk,join,move:m1,smk_rollover
# A sealed member does not hide that a blob is revoked.
replay 1 keyring_rollover_start,keyring_rollover_end,tamper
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
