#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Builds build/go/kms_kmip. The first run downloads Go modules, which the tests' private networks cannot.
# shellcheck source=tests/lib/go.sh
. "$(dirname "$0")/../../lib/go.sh"
cd "$(dirname "$0")"
CGO_ENABLED=0 go build -mod=readonly -buildvcs=false -gcflags=all='-N -l' -ldflags='-s -w' -o ../../../build/go/kms_kmip . ||
    { echo "cannot build the KMS and KMIP clients: they need access to Go modules" >&2 && exit 1; }
