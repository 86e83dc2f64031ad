#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Generates docs/reference/transit-routes.md from the gateway's tables of routes and fields.

route_page.py          fails if the page is out of date
route_page.py --write  updates the page; text outside the "generated" markers is kept
route_page.py --json   prints each route's methods, path and fields
"""
import json
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

ROOT = Path(__file__).resolve().parents[2]
PAGE = "docs/reference/transit-routes.md"
BLOCK = re.compile(r"(<!-- generated -->\n).*?(<!-- end -->)", re.S)
STRING = r'"(?:\\.|[^"\\])*"'
TABLE = re.compile(r"const struct (?:route|setting|field_rule) (\w+)\[\] = \{(.*?)\};", re.S)
SECTIONS = (("transit_routes", "MOUNT/", "Keys"), ("below_sys", "sys/", "System"),
            ("below_auth", "auth/", "Tokens"), ("below_login", "auth/", "Logins"))
METHODS = {"read": "GET", "update": "PUT", "delete": "DELETE", "list": "LIST"}
PLACEHOLDERS = str.maketrans({"+": "NAME", "#": "PATH", "?": "[/OPTION]"})

Row = dict[int | str, str]  # an initializer's values, by position or by member


class Field(NamedTuple):
    kind: str
    names: list[str]
    notes: str


class Route(NamedTuple):
    methods: list[str]
    path: str
    right: str
    fields: list[Field]


def read_row(text: str) -> Row:
    row: Row = {}
    for position, cell in enumerate(re.findall(rf'(?:{STRING}|[^,"])+', text)):
        member = re.match(r"\s*\.(\w+) =", cell)
        value = cell[member.end() if member else 0:].strip(" \n()")
        if value.startswith('"'):
            value = "".join(json.loads(part) for part in re.findall(STRING, value))
        if value != "NULL":
            row[member[1] if member else position] = value
    return row


def read_tables() -> dict[str, list[Row]]:
    """Expands each file's own macros. Without the headers, all constants keep their names."""
    tables = {}
    for path in sorted(ROOT.glob("gateway/*/*.c")):
        source = re.sub(r"(?m)^#include.*", "", path.read_text(encoding="utf-8"))
        if TABLE.search(source):
            for name, body in TABLE.findall(subprocess.check_output(["cpp", "-P"], input=source, text=True)):
                rows = re.findall(rf'\{{((?:{STRING}|[^{{}}"])*)\}}', body)
                tables[name] = [read_row(row) for row in rows if row.strip() != "0"]
    return tables


TABLES = read_tables()
NAMES = dict(re.findall(r'FIELD\((\w+), "(\w+)"', (ROOT / "gateway/api/fields.def").read_text(encoding="utf-8")))


def choices(text: str) -> str:
    return "=" + "/".join(f"`{word}`" if word else "empty" for word in text.split("|"))


def transit_field(row: Row) -> Field:
    names = [NAMES[row[0].removeprefix("FIELD_")]]
    if "refusal" in row:
        return Field("refused", names, "")
    values = row.get("choices") or row.get("otherwise")
    notes = ("†" if "IN_ITEM" in row[2] else "") + (choices(values) if values else "")
    return Field(row[1].removeprefix("AS_").lower(), names, notes)


def setting(row: Row) -> Field:
    if "use" in row:  # the last row decides about unknown fields
        return Field(row["use"].removeprefix("SETTING_").lower(), [], "all others")
    names = [row[0], *re.findall(r"^\w+$", row.get(2, ""))]
    use = row.get(3, "").replace("ECHOED", "IGNORED")
    kind = use if use in ("SETTING_IGNORED", "SETTING_REFUSED") else row[1]
    return Field(kind.removeprefix("SETTING_").lower(), names, choices(row[2][1:-1]) if kind == "SETTING_CHOICE" else "")


def right_of(row: Row, capabilities: list[str]) -> str:
    flags = re.findall(r"ROUTE_(\w+)", row[4])
    if row[2] == "transit_refuse":
        return "Always refused"
    if "PUBLIC" in flags:
        return "No token"
    if "ANY_TOKEN" in flags:
        return "Any token"
    right = "/".join(f"`{name}`" for name in ["create"] * ("CREATES" in flags) + capabilities)
    return right + "+`sudo`" * ("SUDO" in flags)


def routes(table: str, prefix: str) -> Iterator[Route]:
    for row in TABLES[table]:
        capabilities = re.findall(r"acl_(\w+)", row[3].lower())
        fields = []
        if "fields" in row:
            fields = [transit_field(rule) for rule in TABLES[row["fields"]] if rule[2] != "IN_PATH"]
        elif "settings" in row:
            fields = [setting(rule) for rule in TABLES[row["settings"]]]
        yield Route([METHODS[name] for name in capabilities], prefix + row[0].translate(PLACEHOLDERS),
                    right_of(row, capabilities), fields)


def describe(fields: list[Field]) -> str:
    kinds: dict[str, list[str]] = {}
    for field in sorted(fields, key=lambda each: each.kind in ("ignored", "refused")):
        kinds.setdefault(field.kind, []).append("/".join(f"`{name}`" for name in field.names) + field.notes)
    return "<br>".join(f"{kind.capitalize()}: {', '.join(names)}" for kind, names in kinds.items())


def lines() -> Iterator[str]:
    for table, prefix, title in SECTIONS:
        yield f"## {title}\n\n|Path below `/v1/{prefix}`|Method|Needs|Fields|\n|---|---|---|---|\n"
        alike: dict[str, list[str]] = {}
        for route in routes(table, ""):
            alike.setdefault(f"{', '.join(route.methods)}|{route.right}|{describe(route.fields)}", []).append(f"`{route.path}`")
        yield from (f"|{'<br>'.join(paths)}|{rest}|\n" for rest, paths in alike.items())
        yield "\n"


def main() -> str | None:
    if sys.argv[1:] == ["--json"]:
        print(json.dumps([{"methods": r.methods, "path": r.path, "fields": [name for f in r.fields for name in f.names]}
                          for table, prefix, _ in SECTIONS for r in routes(table, prefix)]))
        return None
    current = (ROOT / PAGE).read_text(encoding="utf-8")
    expected, blocks = BLOCK.subn(lambda m: m[1] + "".join(lines()) + m[2], current)
    if blocks != 1:
        return f"{PAGE} must have one generated block"
    if sys.argv[1:] == ["--write"]:
        (ROOT / PAGE).write_text(expected, encoding="utf-8")
    elif current != expected:
        return f"{PAGE} is out of date: run tests/lint/route_page.py --write"
    return None


if __name__ == "__main__":
    sys.exit(main())
