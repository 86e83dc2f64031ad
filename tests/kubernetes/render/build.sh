#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Builds build/go/render. The first run downloads Go modules, which the test's private network cannot.
# shellcheck source=tests/lib/go.sh
. "$(dirname "$0")/../../lib/go.sh"
use_go
cd "$(dirname "$0")"
CGO_ENABLED=0 go build -mod=readonly -buildvcs=false -gcflags=all='-N -l' -ldflags='-s -w' -o ../../../build/go/render . ||
    fail "cannot build the chart renderer: it needs access to Go modules"
