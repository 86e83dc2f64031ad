#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `make bench-peers`: runs the workloads of bench-quick, then the same on in-process SoftHSM (two threads, token
# objects) and on a three-member cluster of Debian's etcd (puts of the size that a key creation writes). Prints lines
# as bench-quick does, then a table.
# shellcheck source=bench/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=bench/etcd.sh
. "$here/bench/etcd.sh"
SOFTHSM=${SOFTHSM:-/usr/lib/softhsm/libsofthsm2.so}
out=$DIR/lines
works="p256_sign rsa2048_sign aes_gcm_1k create_p256"

softhsm_up() {
    mkdir -p "$DIR/softhsm/tokens"
    printf 'directories.tokendir = %s\nobjectstore.backend = file\nlog.level = ERROR\n' "$DIR/softhsm/tokens" >"$DIR/softhsm/conf"
    export SOFTHSM2_CONF=$DIR/softhsm/conf
    softhsm2-util --init-token --free --label bench --so-pin 12345678 --pin 123456 >/dev/null
}
softhsm_figure() { # measures SoftHSM against the baseline of Ringkeep's result in this run
    local base cpu figure
    base=$(sed -n "s/^bench $1 .* base=\([0-9]*\) .*/\1/p" "$out")
    cpu=$(sed -n "s/^bench $1 .* base_cpu_us=\([0-9.]*\) .*/\1/p" "$out")
    figure=$("$BUILD/ringkeep-bench-peers" softhsm "$SOFTHSM" 123456 "$1" "$SECONDS_EACH") || fail "SoftHSM: $1 was not measured"
    line "softhsm_$1" "$base" "${cpu:-0}" "$figure"
}

etcd_figures() { # measures puts spread over all three members, then sent only to the leader
    local base figure
    base=$(sed -n "s/^bench create_p256 .* base=\([0-9]*\) .*/\1/p" "$out")
    figure=$(etcd_puts "$DIR/notes" all)
    line etcd_put "$base" 0 "$figure"
    figure=$(etcd_puts "$DIR/notes" leader)
    line etcd_put_leader "$base" 0 "$figure"
    echo "etcd: values of $(created_size "$DIR/notes") bytes, gRPC on one clear HTTP/2 connection a member; ours: TLS, two objects a creation" >&2
}
table() {
    python3 - "$out" <<'PY'
import re, sys
ops = {}
for l in open(sys.argv[1]):
    m = re.match(r"bench (\S+) ratio=\S+ ops=(\d+) p50_us=(\d+) p99_us=(\d+)", l)
    if m:
        ops[m[1]] = tuple(map(int, m.groups()[1:]))
def cell(name):
    return "%8d/s %7d us" % ops[name][:2] if name in ops else ""
print("%-14s %-22s %-22s %-22s %s" % ("", "ringkeep (p50)", "softhsm (p50)", "etcd, leader (p50)", "factor"))
for w in "p256_sign rsa2048_sign aes_gcm_1k create_p256".split():
    etcd = max((n for n in ("etcd_put", "etcd_put_leader") if n in ops), key=lambda n: ops[n][0], default="") if w == "create_p256" else ""
    peers = [n for n in ("softhsm_" + w, etcd) if n in ops]
    print("%-14s %-22s %-22s %-22s %s" % (w, cell(w), cell("softhsm_" + w), cell(etcd), " ".join("%.1fx" % (ops[w][0] / ops[n][0]) for n in peers)))
PY
}

echo "starting three members"
cluster_up
echo "machine: $(machine); $DEPTH calls in flight, SoftHSM two threads, $SECONDS_EACH s each"
: >"$out"
for name in $works; do figure "$name" 2> >(tee -a "$DIR/notes" >&2) | tee -a "$out"; done
"$here/deploy/down.sh" >/dev/null
softhsm_up
for name in $works; do softhsm_figure "$name" | tee -a "$out"; done
etcd_up
etcd_figures | tee -a "$out"
etcd_down
table
