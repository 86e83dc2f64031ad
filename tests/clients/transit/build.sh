#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Builds the Go clients of tests/e2e/gateway_clients_long.sh into build/go. It needs the network, which tests lack.
# shellcheck source=tests/lib/go.sh
. "$(dirname "$0")/../../lib/go.sh"
use_go
cd "$(dirname "$0")"
GOBIN=$(cd ../../.. && pwd)/build/go
export GOBIN CGO_ENABLED=0
quick=(-gcflags=all='-N -l') # no optimization: compiling takes far longer than the tests
go build "${quick[@]}" -mod=readonly -o "$GOBIN/transit" . ||
    { echo "error: the clients need access to Go modules" >&2; exit 1; }
(cd ../keysutil && go build "${quick[@]}" -mod=readonly -o "$GOBIN/keysutil" .)
[ -x "$GOBIN/sops" ] || go install "${quick[@]}" github.com/getsops/sops/v3/cmd/sops@v3.13.3
