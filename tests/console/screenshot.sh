#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Makes the README's docs/console.png from a real cluster, after a PKCS#11 application has signed for MINUTES
# (9 fill the graphs). On a busy machine, PAUSE adds that many seconds after each second of signing.
# Requires `make bench-build`.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
# shellcheck source=tests/lib/browser.sh
. "$here/tests/lib/browser.sh"

work() {
    local end=$((SECONDS + 60 * ${MINUTES:-9}))
    while [ "$SECONDS" -lt "$end" ]; do
        RINGKEEP_CONF=$DIR/client/ringkeep.conf "$BUILD/ringkeep-bench-p11" "$BUILD/libringkeep-pkcs11.so" demo "$(pin demo)" 8 1 || return
        sleep "${PAUSE:-0}"
    done
}
t "a cluster with a console starts" up
t "an administrator account is created" admin m1 account create alice admin --po-pin-file "$(pin po)"
t "a recovery key is created" admin m1 backup key 2 ann,ben,cem --out shares --po-pin-file "$(pin po)"
t "an application signs" work
t "the screenshot is saved" in_browser screenshot "$here/docs/console.png"
e2e_finish
