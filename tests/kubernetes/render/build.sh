#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Builds build/go/render. The first run downloads Go modules, which the test's private network cannot.
# shellcheck source=tests/lib/go.sh
. "$(dirname "$0")/../../lib/go.sh"
use_go
go_build tests/kubernetes/render "$repo/build/go/render" "${GO_UNOPTIMIZED[@]}"
