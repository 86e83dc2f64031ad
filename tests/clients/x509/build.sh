#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Builds build/go/x509_verify. The first run may download Go, which the tests' private networks cannot.
# shellcheck source=tests/lib/go.sh
. "$(dirname "$0")/../../lib/go.sh"
use_go
go_build tests/clients/x509 "$repo/build/go/x509_verify"
