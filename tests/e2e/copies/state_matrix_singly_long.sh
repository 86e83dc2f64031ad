#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs tests/e2e/copies/state_matrix.sh with the single writes of keys that exceed one transaction.
RINGKEEP_TEST_TRANSACTION_WRITES=0 exec "$(dirname "$0")/state_matrix.sh"
