#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs tests/clients/go/signer.go with four signing goroutines, one of which also creates and destroys key pairs.
# shellcheck source=tests/clients/client.sh
. "$HERE/client.sh"
await_start_signal "$1" || exit 1
"$HERE/../../build/go/signer" "$MODULE" "$TOKEN" "$PIN_FILE" loop "$KILLS_SECONDS"
