#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs a Go program that uses Debian's package of miekg/pkcs11.
# shellcheck source=tests/clients/client.sh
. "$HERE/client.sh"
builds() { # offline, against Debian's copy of the library
    mkdir -p src/signer && cp "$HERE/go/signer.go" src/signer/ &&
        GO111MODULE=off GOPATH=$WORK:/usr/share/gocode GOCACHE=${CACHE:-$WORK/cache} GOFLAGS=-p=2 GOPROXY=off timeout -k 5 400 go build -o signer signer
}
t "the Go signer builds" builds
within ./signer "$MODULE" "$TOKEN" "$PIN_FILE" check || e2e_failed=1
e2e_finish
