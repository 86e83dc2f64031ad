#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Short form of `make attacks`: runs the attacks that a client can attempt, through both client interfaces, against
# the leader, against a follower and after a failover. Other tests cover the remaining rows of the catalog.
cd "$(dirname "$0")/../../.." || exit 1
SHORT=yes tests/attacks/run.sh | grep -vE '^[0-9]+ passed'
exit "${PIPESTATUS[0]}"
