#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs the commands of all tutorials, one after the other in one shell and on one cluster, and then those of the README's
# quick start. tutorial_years_long.sh has the one that needs a test clock.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/tutorial.sh
. "$here/tests/lib/tutorial.sh"

mapfile -t pages < <(grep -o 'tutorials/[a-z-]*\.md' "$here/docs/index.md" | awk '!seen[$0]++ { print "docs/" $0 }')
t "the index lists every tutorial" is "${#pages[@]}" "$(find "$here/docs/tutorials" -name '*.md' | wc -l)"
mapfile -t pages < <(printf '%s\n' "${pages[@]}" | grep -v keeping-an-application-running)
follow_all "${pages[@]}"
t "OpenSSL's engine accepts the first tutorial's PIN" foreign env RINGKEEP_CONF="$DIR/payments/ringkeep.conf" \
    PKCS11_MODULE_PATH="$BUILD/libringkeep-pkcs11.so" openssl dgst -sha256 -engine pkcs11 -keyform engine -out "$DIR/engine.sig" \
    -sign "pkcs11:token=payments;object=invoices;type=private;pin-source=file:$DIR/payments/pin" "$here/README.md" </dev/null
t "make down stops the transit tutorial's gateway" refused_text 0 'stopping gateway2' "$here/deploy/down.sh"
follow_all README.md
e2e_finish
