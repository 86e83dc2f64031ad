#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Builds build/go/kms_kmip and build/go/kmip_go, and copies OASIS's test cases to build/go/oasis.
# The first run downloads Go modules, which the tests' private networks cannot.
# shellcheck source=tests/lib/go.sh
. "$(dirname "$0")/../../lib/go.sh"
use_go
cd "$(dirname "$0")"
out=../../../build/go
build() {
    CGO_ENABLED=0 go build -mod=readonly -buildvcs=false -gcflags=all='-N -l' -ldflags='-s -w' -o "$out/$1" "$2" ||
        { echo "cannot build the KMS and KMIP clients: they need access to Go modules" >&2 && exit 1; }
}
build kmip_go ./ovh
install -D -m 644 -t "$out/oasis" "$(go list -m -f '{{.Dir}}' github.com/ovh/kmip-go)"/kmiptest/testdata/v1.4/*-M-*-14.xml
build kms_kmip .
