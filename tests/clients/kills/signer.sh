#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs tests/clients/go/signer.go with four signing goroutines, one of which also creates and destroys key pairs.
# shellcheck source=tests/clients/client.sh
. "$HERE/client.sh"
mkdir -p src/signer && cp "$HERE/go/signer.go" src/signer/ || exit 1
GO111MODULE=off GOPATH=$WORK:/usr/share/gocode GOCACHE=${CACHE:-$WORK/cache} GOPROXY=off go build -o signer signer || exit 1
await_start_signal "$1" || exit 1
./signer "$MODULE" "$TOKEN" "$PIN_FILE" loop "$KILLS_SECONDS"
