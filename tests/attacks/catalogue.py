#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks the attack catalog in rows.def and elsewhere.txt. Every claimed row is tested, at most five are skipped, every
named test exists, and so does the code that broken.sh removes."""
import fnmatch
import pathlib
import re
import sys

TOP = pathlib.Path(__file__).resolve().parents[2]
CLAIMED = [*range(1, 61), *range(63, 68), *range(70, 90), *range(100, 105), *range(110, 117), *range(120, 126),
           *range(130, 134), *range(140, 150), *range(160, 168), *range(170, 179),
           *range(180, 186), *range(190, 196)]


def rows_of_faces():
    text = (TOP / "tests/attacks/rows.def").read_text()
    return {int(n) for n in re.findall(r'^ROW\((\d+),', text, re.M)}


def rows_elsewhere():
    lines = (TOP / "tests/attacks/elsewhere.txt").read_text().splitlines()
    return [tuple(s for s in line.split("|", 4)) for line in lines if line and not line.startswith("#")]


def unit_exists(program, pattern):
    source = next((TOP / "tests/unit").rglob(f"{program}.c"), TOP / "tests/unit/none")
    names = re.findall(r"^(?:Test\(\w+, |ATTACK\()(\w+)", source.read_text(), re.M) if source.exists() else []
    return any(fnmatch.fnmatch("x/" + name, pattern) for name in names)


def exists(kind, what, pattern):
    if kind == "unit":
        return unit_exists(what, pattern)
    paths = {"plain": f"tests/standalone/{what}.c", "e2e": f"tests/e2e/*/{what}.sh", "fuzz": f"tests/fuzz/{what}.c"}
    return any(TOP.glob(paths[kind]))


def taken_out():
    """Returns (row, program, pattern, file, removed text) for each entry of broken.sh."""
    text = (TOP / "tests/attacks/broken.sh").read_text()
    return re.findall(r"^broken (\d+) (\w+) '([^']+)' (\S+) \\\n +'([^']+)'", text, re.M)


def main():
    faces, others, wrong = rows_of_faces(), rows_elsewhere(), []
    tested = faces | {int(o[0]) for o in others}
    wrong += [f"row {n} is nowhere" for n in CLAIMED if n not in tested]
    wrong += [f"row {n} is not in the catalogue" for n in tested if n not in CLAIMED]
    wrong += [f"row {o[0]}: there is no {o[2]} {o[3]} {o[4]}" for o in others if o[2] != "skip" and not exists(*o[2:])]
    wrong += [f"tests/attacks/broken.sh, row {n}: {path} has no '{text}', or {program} no such test"
              for n, program, pattern, path, text in taken_out()
              if (TOP / path).read_text().count(text) != 1 or not unit_exists(program, pattern)]
    if sum(o[2] == "skip" for o in others) > 5:
        wrong.append("more than five rows are skipped")
    for line in wrong:
        print(f"error: {line}", file=sys.stderr)
    return 1 if wrong else 0


sys.exit(main())
