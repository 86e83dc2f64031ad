#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `make bench-plot`: runs bench/peers.sh, saves its output in bench/results.txt and draws docs/reference/bench.svg.
# DRAW_ONLY=1 draws the existing results.
set -euo pipefail
cd "$(dirname "$0")/.."
if [ -z "${DRAW_ONLY:-}" ]; then
    bench/peers.sh | tee bench/results.new
    grep -q '^bench etcd_put_leader ' bench/results.new || { echo "error: the run was incomplete; make bench-peers says why" >&2; exit 1; }
    mv bench/results.new bench/results.txt
fi
data=$(mktemp)
trap 'rm -f "$data" bench/results.new' EXIT
python3 - bench/results.txt >"$data" <<'PY'
import re, sys
rows = {}
for l in open(sys.argv[1]):
    m = re.match(r"bench (\S+) (.*)", l)
    if m:
        f = dict(p.split("=", 1) for p in m[2].split())
        rows[m[1]] = (f["ops"], "%.2f" % sum(float(f[k]) for k in ("cpu_client_us", "cpu_daemon_us", "cpu_core_us")), f.get("base_cpu_us", "?"))
none = ("?", "?", "?")
best = max((n for n in rows if n.startswith("etcd_")), key=lambda n: int(rows[n][0]))
names = {"p256_sign": "P-256\\nsign", "rsa2048_sign": "RSA-2048\\nsign", "aes_gcm_1k": "AES-GCM\\n1 KiB", "create_p256": "P-256 pair\\ncreated"}
for w in names:
    us, soft = rows[w], rows.get("softhsm_" + w, none)
    etcd = rows[best] if w == "create_p256" else none
    print('"%s"' % names[w], us[0], soft[0], etcd[0], us[2], us[1], soft[1], etcd[1])
PY
title=$(sed -nE 's/^machine: //; T; s/; [0-9]{4}(-[0-9]{2}){2}//; p' bench/results.txt)
gnuplot -e "data='$data'; title='$title'; picture='docs/reference/bench.svg'" bench/plot.gp
echo "docs/reference/bench.svg"
