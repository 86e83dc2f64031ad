#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Generates the table of docs/operations/production-checklist.md from appliance/health/checklist/checks.def, and requires for
each check a test that breaks its protection (`breaks` in tests/lib/checklist.sh).

checklist_page.py          fails if the page is out of date, or a check lacks that test
checklist_page.py --write  updates the page; text outside the "generated" markers is kept
"""
import re
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PAGE, TABLE = "docs/operations/production-checklist.md", "appliance/health/checklist/checks.def"
BLOCK = re.compile(r"(?<=<!-- generated: checks -->\n).*?(?=<!-- end -->)", re.S)
ROW = re.compile(r'^CHECK\(\w+, "(.*?)", (\w+), \w+, \w+,\s+"(.*?)",\s+".*?",\s+".*?",\s+".*?"\)$', re.M)
WATCHED = {"ESSENTIAL": "", "ADVISED": "", "COMPARED": "differs", "REMEMBERED": "differs, lapses"}


def broken_in_tests():
    """The names that follow `breaks` in the code of the test scripts."""
    scripts = (re.sub(r"(?m)^\s*#.*", "", path.read_text()) for path in (ROOT / "tests/e2e").glob("*/*.sh"))
    return {name for text in scripts for name in re.findall(r"\bbreaks ([a-z-]+) [\"']", text)}


def main():
    source = re.sub(r'"\n +"', "", (ROOT / TABLE).read_text())
    rows = ROW.findall(source)
    if len(rows) != source.count("\nCHECK("):
        return f"{TABLE} has a row without the columns that its head names"
    table = "|Check|It passes if|Watched|\n|---|---|---|\n" + "".join(
        f"|`{name}`|{requirement}|{WATCHED[kind]}|\n" for name, kind, requirement in rows)
    current = (ROOT / PAGE).read_text()
    expected, blocks = BLOCK.subn(lambda _: table, current)
    if blocks != 1:
        return f"{PAGE} must have one generated block"
    if sys.argv[1:] == ["--write"]:
        (ROOT / PAGE).write_text(expected)
    elif current != expected:
        return f"{PAGE} is out of date: run tests/lint/checklist_page.py --write"
    elif untested := sorted({row[0] for row in rows} - broken_in_tests()):
        return f"{TABLE}: no script in tests/e2e has `breaks CHECK \"PATTERN\" ...` for: {', '.join(untested)}"
    return 0


sys.exit(main())
