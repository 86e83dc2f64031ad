#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Sequences of events with which `make lifecycle` has found faults of clients that follow the cluster.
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
exit "$status"
