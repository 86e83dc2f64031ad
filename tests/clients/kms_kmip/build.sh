#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Builds build/go/kms_kmip and build/go/kmip_go, and copies OASIS's test cases to build/go/oasis.
# The first run downloads Go modules, which the tests' private networks cannot.
# shellcheck source=tests/lib/go.sh
. "$(dirname "$0")/../../lib/go.sh"
use_go
out=$repo/build/go
go_build tests/clients/kms_kmip/ovh "$out/kmip_go" "${GO_UNOPTIMIZED[@]}"
library=$(go list -C "$repo/tests/clients/kms_kmip" -m -f '{{.Dir}}' github.com/ovh/kmip-go)
install -D -m 644 -t "$out/oasis" "$library"/kmiptest/testdata/v1.4/*-M-*-14.xml
go_build tests/clients/kms_kmip "$out/kms_kmip" "${GO_UNOPTIMIZED[@]}"
