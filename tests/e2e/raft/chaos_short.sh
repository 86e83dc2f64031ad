#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs a short `make chaos` with its own seed. Then proves that the checkers work by corrupting the recorded history
# with a lost acknowledged write, a duplicated object and a stale read.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
if [[ $BUILD == */asan ]]; then
    skip chaos "the test's daemon puts its own clock and disk calls where the sanitizer's stand"
    e2e_finish
fi
if ! unshare -n -m true 2>/dev/null; then
    skip chaos "no namespaces for networks and mounts can be made here: not root, or a folder used as root"
    e2e_finish
fi
SEED=${SEED:-106} # fixed here; `make chaos` picks a random seed
record=$DIR/record
LASTING=cut_inbound CHAOS_SAVE=$record CHAOS_SECONDS=${CHAOS_SECONDS:-40} SEED=$SEED "$here/tests/chaos/run.sh" >"$DIR/out" 2>&1
code=$?
cat "$DIR/out"
is_right() { [ "$code" -eq 0 ] || [ "$code" -eq 3 ] || { tail -n 15 "$DIR/out"; return 1; }; }
t "the chaos run with seed $SEED finds no violation" is_right
several() { grep -qE '^fault kinds ([5-9]|1[0-9]), ' "$DIR/out"; }
t "at least five kinds of fault were injected" several

changed() { # changed KIND: copies the run's record and plants one violation
    rm -rf "$DIR/changed" && cp -r "$record" "$DIR/changed"
    python3 - "$DIR/changed" "$1" <<'PY'
import json, sys
where, what = sys.argv[1], sys.argv[2]
def lines(name): return [json.loads(l) for l in open(f"{where}/{name}")]
def write(name, rows): open(f"{where}/{name}", "w").writelines(json.dumps(r, separators=(",", ":")) + "\n" for r in rows)
if what in ("lost", "twice"):
    rows = lines("scan.demo")
    one = next(r for r in rows if r["op"] == "scan" and r["o"].startswith("k."))
    write("scan.demo", [r for r in rows if r is not one] if what == "lost" else rows + [one])
elif what == "used":  # a use in the strict keyring after another client destroyed the key
    calls = [c for n in "cd" for c in lines(f"history/{n}")]
    gone = next(c for c in calls if c["op"] == "destroy" and c["r"] == "ok")
    other = "d" if gone["p"] == "c" else "c"
    write(f"history/{other}", lines(f"history/{other}") + [{**gone, "p": other, "op": "use", "s": gone["f"] + 1, "f": gone["f"] + 2}])
else:
    rows = lines("history.json")
    one = [r for r in rows if r["op"] == "get" and r["r"] == "ok"][-1]
    one["v"] += 1
    write("history.json", rows)
PY
}
finds() { # finds WHAT TEXT
    changed "$1"
    refused_text 1 "$2" python3 "$here/tests/chaos/check.py" "$DIR/changed" c d
}
t "the checker detects a lost write" finds lost 'error: lost: k\.'
t "the checker detects a duplicated object" finds twice 'error: duplicates: k\.'
t "the checker detects a use of a destroyed key in the strict keyring" finds used 'error: stale: .* strict keyring'
unchanged() { python3 "$here/tests/chaos/check.py" "$record" c d; }
t "the checker accepts the unmodified record" unchanged
if [ "$code" -eq 3 ]; then
    skip linearizable "porcupine cannot be had here"
else
    t "each object's history is linearizable" grep -q '^linearizable: ' "$DIR/out"
    changed stale
    t "porcupine detects a stale read" refused_text 1 'not linearizable' "$here/tests/chaos/porcupine.sh" "$DIR/changed/history.json"
fi
e2e_finish
