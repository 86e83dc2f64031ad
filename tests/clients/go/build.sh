#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `build.sh [PROGRAM]` builds the signer, by default as build/go/signer. GOOS, GOARCH and CC select another system.
# The first run downloads a Go module, which the tests' private networks cannot.
# shellcheck source=tests/lib/go.sh
. "$(dirname "$0")/../../lib/go.sh"
use_go
program=$(realpath -m "${1:-$repo/build/go/signer}")
CGO_ENABLED=1 go build -C "$(dirname "$0")" -mod=readonly -buildvcs=false -o "$program" . ||
    fail "cannot build the Go signer: it needs a C compiler and access to Go modules"
