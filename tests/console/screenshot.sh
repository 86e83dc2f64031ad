#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Makes the screenshots in docs/ from a real cluster, after a PKCS#11 application has signed for MINUTES
# (5 fill the graphs). On a busy machine, PAUSE adds that many seconds after each second of signing.
# Requires `make bench-build`.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
# shellcheck source=tests/lib/browser.sh
. "$here/tests/lib/browser.sh"
# shellcheck source=tests/lib/gateway.sh
. "$here/tests/lib/gateway.sh"

work() {
    local end=$((SECONDS + 60 * ${MINUTES:-5}))
    while [ "$SECONDS" -lt "$end" ]; do
        RINGKEEP_CONF=$DIR/client/ringkeep.conf "$BUILD/ringkeep-bench-p11" "$BUILD/libringkeep-pkcs11.so" demo "$(pin demo)" 8 1 || return
        sleep "${PAUSE:-0}"
    done
}
applications() (
    officers=(--po-pin-file "$(pin po)" --co-pin-file "$(pin co)") transit=(--transit --gateway gateway/gateway.conf)
    cd "$DIR" && admin m1 app add web --key tls "${officers[@]}" &&
        "$BUILD/ringkeep-gateway" --config gateway/gateway.conf setup --no-start --name gateway --address "127.0.0.1:$((BASE + 1797))" \
            --socket "$DIR/m1/ctl/admin.sock" --pins "$DIR/secrets/cores" --pin-file "$(pin demo)" "${officers[@]}" &&
        "$BUILD/ringkeep" app add shop --key orders "${transit[@]}" &&
        "$BUILD/ringkeep" app add billing --key invoices --type ec:P-256 "${transit[@]}"
)
t "a cluster with a console starts" up
t "an administrator account is created" admin m1 account create alice admin --po-pin-file "$(pin po)"
t "a recovery key is created" admin m1 backup key 2 ann,ben,cem --out shares --po-pin-file "$(pin po)"
t "applications are added" applications
t "the gateway starts" gateway_start gateway
t "an application signs" work
t "the screenshots are saved" in_browser screenshot "$here/docs"
e2e_finish
