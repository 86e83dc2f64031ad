#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The short form of `make attacks`: the rows that a client tries, over both faces, at the
# leader, a follower and after a failover. The other rows are tests that run beside this.
cd "$(dirname "$0")/../.." || exit 1
SHORT=yes tests/attacks/run.sh | grep -vE '^[0-9]+ passed'
exit "${PIPESTATUS[0]}"
