#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Builds the Go clients of tests/e2e/gateway/gateway_clients_long.sh into build/go. It needs the network, which tests lack.
# shellcheck source=tests/lib/go.sh
. "$(dirname "$0")/../../lib/go.sh"
use_go
out=$repo/build/go
for program in transit keysutil; do go_build "tests/clients/$program" "$out/$program" "${GO_UNOPTIMIZED[@]}"; done
[ -x "$out/sops" ] || GOBIN=$out CGO_ENABLED=0 go install "${GO_UNOPTIMIZED[@]}" github.com/getsops/sops/v3/cmd/sops@v3.13.3
