#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `make bench-export KEYS="10000 100000"`: grows a keyring to each number of P-256 pairs, backs it up, and exports it for
# an RSA-4096 key. Prints a line for each size with the backup's bytes, and the export's seconds and peak memory.
# shellcheck source=bench/lib.sh
. "$(dirname "$0")/lib.sh"
read -ra sizes <<<"${KEYS:-10000 100000}"
[[ ${sizes[*]} =~ ^[0-9\ ]+$ ]] && printf '%s\n' "${sizes[@]}" | sort -nC || fail "KEYS is a list of ascending numbers, not '$KEYS'"
pin=$DIR/secrets/demo.pin

has_keys() { [ "$(grep -c '^acked' "$DIR/made")" -ge "$1" ]; }
grow_to() { # KEYS: may make a few more
    local maker
    rm -f "$DIR/enough"
    "$BUILD/tests/standalone/key_generator" "$DIR/client/ringkeep.conf" demo "$pin" 3600 16 "$DIR/enough" >>"$DIR/made" &
    maker=$! bench_pids=("$!")
    until has_keys "$1" || ! kill -0 "$maker" 2>/dev/null; do nap 0.05; done
    touch "$DIR/enough"
    wait "$maker" && has_keys "$1" || fail "the keys could not be made: $(tail -n 1 "$DIR/made")"
    bench_pids=()
}

CLUSTER_SIZE=1 cluster_up
admin m1 backup schedule 0 >/dev/null
admin m1 backup key 1 alice --out "$DIR/shares" --po-pin-file "$DIR/secrets/po.pin" >/dev/null 2>&1
openssl genpkey -quiet -algorithm RSA -pkeyopt rsa_keygen_bits:4096 | openssl pkey -pubout -out "$DIR/recipient.pub"
: >"$DIR/made"
for size in "${sizes[@]}"; do
    grow_to "$size"
    rm -rf "$DIR/backup" "$DIR/export"
    admin m1 backup create --out "$DIR/backup" >/dev/null
    /usr/bin/time -o "$DIR/cost" -f 'seconds=%e user_seconds=%U system_seconds=%S peak_kib=%M' "$here/export/ringkeep-export" wrap "$DIR/backup" \
        --share "$DIR/shares/share-1.txt" --keyring demo --pin-file "$pin" --to "$DIR/recipient.pub" --out "$DIR/export" --allow-swap >/dev/null
    keys=$(find "$DIR/export/keys" -type f | wc -l)
    [ "$keys" -eq "$(grep -c '^acked' "$DIR/made")" ] || fail "the export has $keys keys, but $(grep -c '^acked' "$DIR/made") were made"
    echo "bench-export keys=$keys bytes=$(stat -c %s "$DIR/backup") $(<"$DIR/cost")"
done
