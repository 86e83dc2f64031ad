#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""docs/internals/libraft-workarounds.md is the table raft-glue/workarounds/workarounds.def, and each test that a row names exists.
With --write the page is made anew."""
import fnmatch
import re
import subprocess
import sys

TABLE, PAGE = "raft-glue/workarounds/workarounds.def", "docs/internals/libraft-workarounds.md"
HEAD = """# The fences around libraft 0.15

This page lists libraft's faults and what keeps each from doing harm. Debian's libraft stays as it is; the
wrappers in `raft-glue/workarounds/` stand around it ([raft-engine.md](raft-engine.md)). Comments and tests name the faults by
these numbers.

| fault | libraft 0.15, with raft_uv | fixed in |
|---|---|---|
| B1 | appends nothing of its own at the start of a leadership and commits entries of older terms by counting (Raft, figure 8) | 0.17.1 |
| B2 | a follower acknowledges up to the end of its log, though its tail may be another leader's | cowsql 0.22 |
| B3 | a write that ends after the term has changed is acknowledged to the new leader | 0.17.1 |
| B4 | votes twice in a term during a transfer of leadership | cowsql 0.22 |
| B5 | cuts an open segment at the first damaged byte, with acknowledged entries behind it, and starts without a word | |
| B6 | a crash during an install leaves the old tail, which is numbered anew behind the snapshot | |
| B7 | goes on after failed writes and truncations, and after errors of its own; a leader whose disk answers nothing leads on | 0.16 to 0.18.1, in part |
| B8 | obeys an order to campaign while its tail is not on disk | 0.18 |
| B9 | acknowledges a snapshot that it failed to write; asks again for ever for one that cannot be read | cowsql 0.22, in part |
| B10 | campaigns in the middle of an install and then sends the answer through a wild pointer | 0.17.1 |
| B11 | campaigns with a tail that is not on disk | 0.18 |
| B12 | does not know after a start which configuration is uncommitted, and goes back to one whose entry is gone | 0.17.1 |
| B13 | commits only when a follower has the whole tail that was sent: so at most LIMIT_RAFT_BATCHES are on their way | 0.17.1 |
| B14 | removes segments for a snapshot and for a truncation at the same time | 0.18, in part |
| B15 | sends its whole tail in one message, without a bound to what is queued | cowsql 0.22, in part |
| B16 | uses memory that is gone while it is closed: it never is | 0.18 |
| B17 | appends entries from before the start of a cut log as new ones | |
| B18 | frees an entry twice that was truncated while in use and then came back | |
| B19 | writes heap bytes into barriers and behind configurations, which carry no index either | |
| B20 | lets nobody vote who does not yet know of its own promotion | |
| B21 | refuses a pre-vote without telling the newer term | |
| B22 | lets an only voter lead on in the term of before, without an election | |
| B23 | goes to whatever term it is told of; after the highest number nobody can be elected | |

C5, C12, C21 and C25 are no faults of libraft but rules of [replication.md](replication.md).

`tests/lint/workarounds.py --write` makes this page from `raft-glue/workarounds/workarounds.def`. `make workarounds` takes each fence out in turn, and
the unit tests in its last column must fail then. "How shown" says what happens without the fence:
- `real`: members over raft_uv and its files come to harm (`tests/standalone/provoke_*.c`);
- `simulated`: the simulator's checks see the harm (`make mutants`); "with" names others that must be out as well;
- `recorded`: a unit test plays messages to one libraft and shows what the fence does; no harm was provoked.

| fence | fault | what it does | how shown | its tests |
|---|---|---|---|---|
"""
ROW = re.compile(r'^X\((\w+), "(\w+)", "([^"]+)", "([^"]+)"\)$', re.M)
rows = ROW.findall(open(TABLE, encoding="utf-8").read())


# Which fences a seeded bug takes out together, where the simulator finds it.
budget = dict(re.findall(r"^X\((\w+), (\d+),", open("tests/sim/mutants.def", encoding="utf-8").read(), re.M))
hunted = [re.findall(r"WORKAROUND_(\w+)", fences) for mutant, fences in re.findall(
    r"\{ MUTANT_(\w+),\s+\d,\s+\{([^}]*)\}", open("tests/sim/mutants.c", encoding="utf-8").read()) if budget.get(mutant) != "0"]


def shown(name, tests):
    if "provoke_" in tests:
        return "real"
    groups = sorted((g for g in hunted if name in g), key=len)
    if not groups:
        return "recorded"
    others = [f"`{f}`" for f in groups[0] if f != name]
    return "simulated" + (f", with {' and '.join(others)}" if others else "")


page = HEAD + "".join(f"| `{n}` | {f} | {w} | {shown(n, t)} | {t} |\n" for n, f, w, t in rows)
if "--write" in sys.argv:
    open(PAGE, "w", encoding="utf-8").write(page)

bad = []
if len(rows) != open(TABLE, encoding="utf-8").read().count("\nX("):
    bad.append(f"{TABLE}: a row that cannot be read")
if open(PAGE, encoding="utf-8").read() != page:
    bad.append(f"{PAGE} is not {TABLE}: run tests/lint/workarounds.py --write")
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
