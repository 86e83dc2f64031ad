#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A few trials of `make damage`, on one cluster.
cd "$(dirname "$0")/../../.." && exec tests/damage/cluster.sh 1 store_data/truncation/leader/running/1 raft_vote/flipped_bit/follower/stopped/1 \
    raft_open_segment/truncation/leader/stopped/1 tls_server_key/zeroed_page/follower/stopped/1 core_mtk/flipped_bit/follower/stopped/1
