#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Generates the table of docs/operations/production-checklist.md from appliance/checklist/checks.def.

checklist_page.py          fails if the page is out of date
checklist_page.py --write  updates the page; text outside the "generated" markers is kept
"""
import re
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PAGE, TABLE = "docs/operations/production-checklist.md", "appliance/checklist/checks.def"
BLOCK = re.compile(r"(?<=<!-- generated: checks -->\n).*?(?=<!-- end -->)", re.S)
ROW = re.compile(r'^CHECK\(\w+, "(.*?)", (\w+), \w+, \w+,\s+"(.*?)",\s+".*?",\s+"(.*?)",\s+"(.*?)"\)$', re.M)
WATCHED = {"ESSENTIAL": "", "ADVISED": "", "COMPARED": "differs", "REMEMBERED": "differs, lapses"}


def main():
    source = re.sub(r'"\n +"', "", (ROOT / TABLE).read_text())
    rows = ROW.findall(source)
    if len(rows) != source.count("\nCHECK("):
        return f"{TABLE} has a row without the columns that its head names"
    table = "|Check|It passes if|What the check did|Usual fix|Watched|\n|---|---|---|---|---|\n" + "".join(
        f"|`{name}`|{requirement}|{examined}|`{fix}`|{WATCHED[kind]}|\n" for name, kind, requirement, fix, examined in rows)
    current = (ROOT / PAGE).read_text()
    expected, blocks = BLOCK.subn(lambda _: table, current)
    if blocks != 1:
        return f"{PAGE} must have one generated block"
    if sys.argv[1:] == ["--write"]:
        (ROOT / PAGE).write_text(expected)
    elif current != expected:
        return f"{PAGE} is out of date: run tests/lint/checklist_page.py --write"
    return 0


sys.exit(main())
