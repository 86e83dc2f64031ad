#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Compares the time of `keyring create --count KEYRINGS` with that of its password hashes alone on two threads. Each
# keyring takes two hashes. With the one that exists, the default gives 3,500 keyrings.
# shellcheck source=bench/lib.sh
. "$(dirname "$0")/lib.sh"
count=${KEYRINGS:-3499}
cluster_up
echo "machine: $(machine); $(date -u +%F)"
began=$EPOCHREALTIME
admin m1 keyring create many --count "$count" --co-pin-file "$DIR/secrets/co.pin" --password-pin-file "$DIR/secrets/demo.pin" >/dev/null
/usr/bin/python3 - "$count" "$began" "$EPOCHREALTIME" <<'PY'
import hashlib, sys, time
from concurrent.futures import ThreadPoolExecutor
count, took, began = int(sys.argv[1]), float(sys.argv[3]) - float(sys.argv[2]), time.monotonic()
with ThreadPoolExecutor(2) as pool:
    list(pool.map(lambda _: hashlib.scrypt(b"password", salt=bytes(32), n=1 << 15, r=8, p=1, maxmem=1 << 28), range(2 * count)))
alone = time.monotonic() - began
print(f"create {count} keyrings: {took:.1f} s; hashes alone: {alone:.1f} s; ratio {took / alone:.2f}")
PY
