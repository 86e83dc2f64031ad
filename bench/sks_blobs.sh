#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Part of `make bench-sks`: compares P-256 signing from BLOBS different blobs with signing by one stored key, and
# cloning CLONES key pairs with creating them. Variables: these two, and SECONDS_EACH.
# shellcheck source=bench/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/lib/blobs.sh
. "$here/tests/lib/blobs.sh"
measure() { "$BUILD/ringkeep-bench-blobs" "$1" "$DIR/client/ringkeep.conf" users "$DIR/secrets/demo.pin" "${@:2}"; }

echo "starting three members"
cluster_up
"$BUILD/ringkeep" domain create --out "$DIR/domain" >/dev/null
for keyring in users copies; do
    new_keyring "$keyring" private_masking=1 private_cloning=1 >/dev/null
    add_domain "$keyring" "$DIR/domain" >/dev/null
done
echo "machine: $(machine); $(date -u +%F); 64 calls in flight, three rounds of $SECONDS_EACH s each"
measure sign "${BLOBS:-100000}" "$SECONDS_EACH"
measure clone "${CLONES:-10000}" copies
