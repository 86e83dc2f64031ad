#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests a first signature, and nginx with its keys in a keyring. tests/e2e/project/other_debian.sh runs this script in the
# other Debian release.
CORE=shipped
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
# shellcheck source=tests/clients/sides.sh
. "$here/tests/clients/sides.sh"
export HERE=$here/tests/clients
t "a cluster starts" clients_world
signs() { # generates a key, signs a file, and verifies the signature with openssl
    client key create demo --type ec:P-256 --label first --id 01 --pin-file "$(pin demo)" &&
        client sign demo first --mechanism ECDSA_SHA256 --in "$here/README.md" --out "$DIR/signature" --pin-file "$(pin demo)" &&
        client key export-public demo 01 --out "$DIR/public.pem" --pin-file "$(pin demo)" &&
        openssl dgst -sha256 -verify "$DIR/public.pem" -signature "$DIR/signature" "$here/README.md"
}
t "openssl verifies a signature made with a new P-256 key" signs
WORK=$DIR/ringkeep/nginx/work PORT=$((BASE + 1900))
export WORK PORT
mkdir -p "$WORK"
chmod 755 "$DIR" "$DIR/ringkeep" "$DIR/ringkeep/nginx" "$WORK"
if ringkeep_token nginx >"$DIR/token.log" 2>&1; then
    "$HERE/nginx.sh" || e2e_failed=1
else
    cat "$DIR/token.log"
    echo "not ok nginx has a keyring"
    e2e_failed=1
fi
e2e_finish
