#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks that every test named in raft-glue/workarounds/workarounds.def exists. --list prints each workaround with the
evidence for it."""
import fnmatch
import re
import subprocess
import sys

TABLE = "raft-glue/workarounds/workarounds.def"
ROW = re.compile(r'^X\((\w+), "(\w+)", "([^"]+)", "([^"]+)"\)$', re.M)
rows = ROW.findall(open(TABLE, encoding="utf-8").read())


# The workarounds that each seeded bug disables together, for the bugs that the simulator finds.
budget = dict(re.findall(r"^X\((\w+), (\d+),", open("tests/sim/mutants.def", encoding="utf-8").read(), re.M))
hunted = [re.findall(r"WORKAROUND_(\w+)", disabled) for mutant, disabled in re.findall(
    r"\{ MUTANT_(\w+),\s+\d,\s+\{([^}]*)\}", open("tests/sim/mutants.c", encoding="utf-8").read()) if budget.get(mutant) != "0"]


def shown(name, tests):
    if "provoke_" in tests:
        return "real"
    groups = sorted((g for g in hunted if name in g), key=len)
    if not groups:
        return "recorded"
    others = [f"`{f}`" for f in groups[0] if f != name]
    return "simulated" + (f" with {' and '.join(others)}" if others else "")


if "--list" in sys.argv:
    print("\n".join(f"{n} ({f}, {shown(n, t)}): {w}" for n, f, w, t in rows))

bad = []
if len(rows) != open(TABLE, encoding="utf-8").read().count("\nX("):
    bad.append(f"{TABLE}: a row that cannot be read")
files = subprocess.run(["git", "ls-files", "tests/unit/*.c"], capture_output=True, text=True, check=True).stdout.split()
known = [f"{s} {n}" for f in files for s, n in re.findall(r"^Test\((\w+),\s*(\w+)", open(f, encoding="utf-8").read(), re.M)]
provoking = subprocess.run(["git", "ls-files", "tests/standalone/provoke_*.run"], capture_output=True, text=True, check=True).stdout.split()
for suite in (p.removeprefix("tests/standalone/").removesuffix(".run") for p in provoking):
    known += [f"{suite} {n}" for n in re.findall(r'^    \{ "(\w+)",', open(f"tests/standalone/{suite}.c", encoding="utf-8").read(), re.M)]
for name, _, _, tests in rows:
    for test in tests.split("; "):
        if test not in ("sim", "-") and not fnmatch.filter(known, test):
            bad.append(f"{TABLE}: {name}: there is no test {test}")
for name, _, _, tests in rows:
    if ("sim" in tests.split("; ")) != any(name in group for group in hunted):
        bad.append(f"{TABLE}: {name}: what it says of the simulator is not what tests/sim/mutants.* hunt")
print("\n".join(bad))
sys.exit(1 if bad else 0)
