#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Generates the tables of docs/reference/irreversible.md from proto/table/loss.def, and checks that
every command that DESTROYS has a row there.

loss_page.py          fails if a row is missing, or the page is out of date
loss_page.py --write  updates the page; text outside the "generated" markers is kept
"""
import re
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PAGE, TABLE = "docs/reference/irreversible.md", "proto/table/loss.def"
COMMANDS = ("proto/table/admin.def", "cli/local.def")
TEXT = r'"((?:[^"\\]|\\.)*)"'
COLUMNS = {"ANNOUNCED": 5, "FINAL": 3, "EVENT": 3, "REVERSIBLE": 1}


def rows_of(path, kinds):
    """Yields the kind, the strings and the text of each row."""
    source = re.sub(r'"\n +"', "", (ROOT / path).read_text())
    for row in re.finditer(rf"^({'|'.join(kinds)})\(.*?\)$", source, re.M | re.S):
        yield row[1], re.findall(TEXT, row[0]), row[0]


def problems(rows):
    commands = [row for path in COMMANDS for row in rows_of(path, ("ADMIN", "LOCAL", "CLIENT"))]
    declared = [texts[0] for kind, texts, _ in rows if kind != "EVENT"]
    known = {texts[0] for _, texts, _ in commands}
    yield from (f"'{t[0]}' lacks the columns that the head names" for kind, t, _ in rows if len(t) != COLUMNS[kind])
    yield from (f"'{name}' is no command" for name in declared if name not in known)
    yield from (f"'{name}' has several rows" for name in set(declared) if declared.count(name) > 1)
    for kind, texts, text in commands:
        if re.search(r"\bDESTROYS,", text) and texts[0] not in declared:
            yield f"'{texts[0]}' DESTROYS, and needs a row"
        announced = any(k == "ANNOUNCED" and t[0] == texts[0] for k, t, _ in rows)
        if kind == "ADMIN" and announced != ("loss_warning" in text):
            yield f"'{texts[0]}' must give loss_warning if it is ANNOUNCED, and only then"


def tables(rows):
    def table(kind, head, cells):
        lines = [head, ["---"] * len(head), *(cells(*texts) for k, texts, _ in rows if k == kind)]
        return "".join(f"|{'|'.join(line)}|\n" for line in lines)

    return {
        "announced": table("ANNOUNCED", ["Command", "What is lost", "It is announced if", "Way back"],
                           lambda command, _, *rest: [f"`{command}`", *rest]),
        "final": table("FINAL", ["Command", "What is lost", "Precaution"], lambda command, *rest: [f"`{command}`", *rest]),
        "events": table("EVENT", ["Cause", "What is lost", "Precaution"], lambda *texts: texts),
    }


def main():
    rows = list(rows_of(TABLE, COLUMNS))
    if found := [f"{TABLE}: {problem}" for problem in problems(rows)]:
        return "\n".join(found)
    current = expected = (ROOT / PAGE).read_text()
    for name, table in tables(rows).items():
        block = rf"(?<=<!-- generated: {name} -->\n).*?(?=<!-- end -->)"
        expected, blocks = re.subn(block, lambda _, table=table: table, expected, flags=re.S)
        if blocks != 1:
            return f"{PAGE} must have one generated block '{name}'"
    if sys.argv[1:] == ["--write"]:
        (ROOT / PAGE).write_text(expected)
    elif current != expected:
        return f"{PAGE} is out of date: run tests/lint/loss_page.py --write"
    return 0


sys.exit(main())
