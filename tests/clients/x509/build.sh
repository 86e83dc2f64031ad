#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Builds build/go/x509_verify. The first run may download Go, which the tests' private networks cannot.
# shellcheck source=tests/lib/go.sh
. "$(dirname "$0")/../../lib/go.sh"
use_go
CGO_ENABLED=0 go build -C "$(dirname "$0")" -mod=readonly -buildvcs=false -o "$repo/build/go/x509_verify" .
