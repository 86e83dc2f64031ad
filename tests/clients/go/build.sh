#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `build.sh [PROGRAM]` builds the signer, by default as build/go/signer. GOOS, GOARCH and CC select another system.
# The first run downloads a Go module, which the tests' private networks cannot.
# shellcheck source=tests/lib/go.sh
. "$(dirname "$0")/../../lib/go.sh"
use_go
CGO=1 go_build tests/clients/go "$(realpath -m "${1:-$repo/build/go/signer}")"
