#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs a Go program that uses miekg/pkcs11. run.sh builds it first.
# shellcheck source=tests/clients/client.sh
. "$HERE/client.sh"
signer=$HERE/../../build/go/signer
t "the Go signer is built" test -x "$signer"
within "$signer" "$MODULE" "$TOKEN" "$PIN_FILE" check || e2e_failed=1
e2e_finish
