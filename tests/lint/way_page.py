#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Generates the table of docs/reference/restrictions.md from proto/table/way.def.

way_page.py          fails if a row is inconsistent, or the page is out of date
way_page.py --write  updates the page; text outside the "generated" markers is kept
"""
import re
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PAGE, TABLE = "docs/reference/restrictions.md", "proto/table/way.def"
HEAD = ["Way", "Protected", "Decrypt-only", "Disabled", "Signatures recorded", "A later change", "Remark"]
GUARD = {"INHERITED": "inherited", "REFUSED": "refused", "NAMED": "named", "EXEMPT": "-"}
LATER = {"INHERITED": "reaches it", "NAMED": "named", "LISTED": "listed", "EXEMPT": "-"}


def main():
    lines = [HEAD, ["---"] * len(HEAD)]
    for words, texts in re.findall(r'^WAY\(([\w, ]+),\s+(".*?")\)$', (ROOT / TABLE).read_text(), re.M | re.S):
        name, *guards, later, _ = words.split(", ")
        way, unreached, remark = re.findall(r'"([^"]*)"', texts)
        if (later == "NAMED") != (unreached != "") or ("NAMED" in guards and later != "NAMED"):
            return f"{TABLE}: {name} must say what is unreached if anything is NAMED, and only then"
        lines.append([way, *(GUARD[rule] for rule in guards), LATER[later], remark])
    table = "".join(f"|{'|'.join(line)}|\n" for line in lines)
    current = (ROOT / PAGE).read_text()
    expected, blocks = re.subn(r"(?<=<!-- generated: ways -->\n).*?(?=<!-- end -->)", lambda _: table, current, flags=re.S)
    if blocks != 1:
        return f"{PAGE} must have one generated block 'ways'"
    if sys.argv[1:] == ["--write"]:
        (ROOT / PAGE).write_text(expected)
    elif current != expected:
        return f"{PAGE} is out of date: run tests/lint/way_page.py --write"
    return 0


sys.exit(main())
