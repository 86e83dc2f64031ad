#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Sequences of events with which `make lifecycle` has found faults of members and their keys.
cd "$(dirname "$0")/../../.." || exit 1
status=0
replay() { tests/lifecycle/seed.sh "$@" || status=1; }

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
exit "$status"
