#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs the conformance suite and miekg/pkcs11 on the DLL.
# shellcheck source=tests/windows/lib.sh
. "$(dirname "$0")/lib.sh"
wine_begin
t "a cluster of three is up" up
if openssl_has_ml_kem; then # the mechanism list must not grow while the suite runs
    t "the members report their post-quantum algorithms" wait_ok 60 "the reports" members_report "ML-KEM ML-DSA SLH-DSA"
fi
use_config "$DIR/client/ringkeep.conf"
run() {
    win "$WINDOWS/$1" "$DLL" demo "$(pin demo)" "${@:2}"
    t "$* succeeds" is $? 0
}
run conformance.exe
if printf '3.2\n%s\n' "$(openssl version | cut -d' ' -f2)" | sort -CV; then export CONFORMANCE_EDDSA_FORMS=yes; fi
run conformance.exe parameters
[ -e "$DRIVE_C/windows/system32/bcryptprimitives.dll" ] || cp "$WINDOWS/go/bcryptprimitives.dll" "$DRIVE_C/windows/system32"
run go/signer.exe check
e2e_finish
