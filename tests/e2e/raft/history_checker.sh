#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The checker in tests/lib/history.py finds each planted violation, and accepts what a race allows.
cd "$(dirname "$0")/../../lib" && exec python3 -B - <<'PY'
import sys
from history import Call, violations

def use(start, end, result, key="k"):
    return Call("reader", "use", key, start, end, result)

def write(action, start, result, key="other"):
    return Call("writer", action, key, start, start + 1, result)

right = [write("create", 1, "ok", "k"), use(3, 4, "ok"), write("destroy", 10, "ok", "k"), use(12, 13, "missing")]
failed = False
for title, calls, expected in (
    ("a correct history passes", right, []),
    ("a confirmed key must be found", [*right, use(2.001, 3, "missing")], ["missed"]),
    ("the writer must find its own key", [*right, write("create", 1, "ok"), write("destroy", 3, "missing")], ["missed"]),
    ("a search may race with either write", [*right, use(1.9, 3, "missing"), use(9, 10.1, "missing")], []),
    ("a destroyed key may work for five seconds", [*right, use(15.9, 17, "ok")], []),
    ("a destroyed key must not work later", [*right, use(16.1, 17, "ok")], ["stale"]),
    ("an error needs a pause", [*right, use(5, 6, "0x30"), use(29, 31, "0x30"), use(41, 42, "0x30")], ["failed"] * 2),
    ("a pause excuses no wrong answer", [*right, use(31, 32, "ok")], ["stale"]),
    ("a failed creation promises nothing", [*right, write("create", 31, "0x30"), use(50, 51, "missing", "other")], []),
    ("a failed destruction promises nothing", [*right, write("create", 1, "ok"), write("destroy", 31, "0x30"), use(50, 51, "ok", "other")], []),
    ("a reader must have tried a destroyed key", right[:3], ["idle"]),
):
    found = [line.split(":")[0] for line in violations(calls, ["reader"], [(30, 40)])]
    failed |= found != expected
    print(f"ok {title}" if found == expected else f"not ok {title}: {found}")
sys.exit(failed)
PY
