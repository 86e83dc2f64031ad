#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Keeps proto/table/version.def the only place that says which cluster or protocol version a feature needs.
A version up to the floor is checked only in keyring/, which replays old logs, and in the floor's own code.

versions.py          fails if the product decides that elsewhere, a row is wrong, or the manual's page is out of date
versions.py --write  updates the page first; text outside the "generated" markers is kept
"""
import itertools
import os
import re
import subprocess
import sys
from collections import namedtuple
from collections.abc import Iterator
from pathlib import Path

TABLE, PAGE = "proto/table/version.def", "docs/reference/versions.md"
ROW = re.compile(r'^SINCE\((\w+), (CLUSTER|PROTOCOL), (\d+), "(\d+\.\d+\.\d+)", (APPLIER|OTHER),\s*"([^"]+)",\s*"([^"]+)"\)$', re.M)
BLOCK = re.compile(r"(<!-- generated: (CLUSTER|PROTOCOL) -->\n).*?(<!-- end -->)", re.S)
COMMENT = re.compile(r"""/\*.*?\*/|('(?:[^'\\\n]|\\.)+'|"(?:[^"\\\n]|\\.)*")""", re.S)

# The names that such constants have.
CONSTANT = re.compile(r"(?:#\s*define\s+|\b(?=\w+ = \d))(\w*COMMAND_WITH_\w+|\w*MINOR_(?:OF|WITH)_\w+|\w+_SINCE)(?: =)?\s+\(?\d")
# The expressions that give a version of each kind.
VERSION = {
    "CLUSTER": r'\b(?:cluster_version|(?:store_|peer_)?max_version|knows_version|directory\.version)\b(?:\((?:[^()]|\([^()]*\))*\)|"\)\))?',
    "PROTOCOL": r"\bminor\b",
}
# Here `minor` belongs to another protocol.
OTHER_PROTOCOLS = ("gateway/kmip/", "client/pkcs11/")
# What a version may also be compared with: "unknown", and the newest that this build knows.
NO_FEATURE = {"CLUSTER": ("0", "COMMAND_VERSION"), "PROTOCOL": ("0", "PROTOCOL_MINOR")}
# The code that enforces each floor. Elsewhere every version is at least that.
FLOOR_NAMES = {"CLUSTER": "CLUSTER_VERSION_FLOOR", "PROTOCOL": "PROTOCOL_MINOR_FLOOR"}
FLOOR_USE = re.compile(r"\b(?:%s|\w+_below_floor)\b" % "|".join(FLOOR_NAMES.values()))
FLOOR_CODE = ("proto/version.h", "cluster/health/abilities.c", "cluster/health/leadership.c", "cluster/health/raise.c",
              "cluster/join/peer_unseal.c", "cluster/link/greet.c", "appliance/health/next.c", "appliance/admin/version.c",
              "appliance/command/floor.c", "appliance/backup/announce.c", "appliance/periodic/periodic.c",
              "appliance/periodic/use_reports.c", "appliance/request/dispatch.c", "appliance/request/session.c", "appliance/task/appliance.c",
              "appliance/task/appliance.h", "cli/member/create_join.c", "client/link/hello.c")
COMPARES, FIXED = r"\s*(?:[<>=!]=|<|(?<!-)>)\s*", r"\b(\d+u?|[A-Z][A-Z0-9_]+)\b(?!\()"

Row = namedtuple("Row", "name kind number release reader feature below")


def code_of(text: str) -> str:
    """The text without comments, with its lines in place."""
    return COMMENT.sub(lambda m: m[1] or "\n" * m[0].count("\n"), text)


def comparisons(function: str, version: str) -> Iterator[re.Match]:
    """Finds where a version, or a variable that holds one, is compared with a number or a constant."""
    variables = re.findall(rf"(?<![>.])\b(\w+) =\s*[\w>.(-]*?{version};", function)
    operand = "|".join([version, *(rf"(?<![>.])\b{name}\b" for name in variables)])
    yield from re.finditer(rf"(?:{operand}){COMPARES}{FIXED}", function)
    yield from re.finditer(rf"{FIXED}{COMPARES}[\w>.-]*?(?:{operand})", function)


def source_problems(path: str, code: str, kinds: dict[str, str]) -> Iterator[tuple[int, str]]:
    """Yields each problem with its offset in the code."""
    for match in CONSTANT.finditer(code):
        yield match.start(), f"{match[1]} belongs in {TABLE}"
    for match in FLOOR_USE.finditer("" if path in FLOOR_CODE else code):
        yield match.start(), f"{match[0]} is only for the floor's own code: a serving member is never below the floor"
    for function in re.finditer(r"(?s).+?(?:\n}\n|\Z)", code):
        for kind, version in VERSION.items():
            if (kind == "PROTOCOL" and path.startswith(OTHER_PROTOCOLS)) or not re.search(version, function[0]):
                continue
            for match in comparisons(function[0], version):
                if kinds.get(match[1]) != kind and match[1].removesuffix("u") not in NO_FEATURE[kind]:
                    yield function.start() + match.start(), f"a version is compared with {match[1]}; use a {kind} row of {TABLE}"


def self_test() -> Iterator[str]:
    """The patterns must find each of these faults, and accept the rest."""
    kinds = {"NEW": "CLUSTER", "NEW_MINOR": "PROTOCOL"}
    old = [Row("OLD", "CLUSTER", "10", "1.0.0", "APPLIER", "", "")]
    for path in ("keyring/apply/cluster.c", "cluster/query.c"):
        if any(row_problems(old, {"keyring/apply/apply.c": "OLD", path: "OLD"}, {"CLUSTER": 10})) == path.startswith("keyring/"):
            yield f"{sys.argv[0]} misjudges an old row in {path}"
    faults = ("#define COMMAND_WITH_X 9u", "enum { X_SINCE = 9 };", "a->cluster->cluster_version < 5", "4u <= conn->minor",
              "cluster_version(r->a->cluster) >=\n LOCAL", "c->minor < NEW", "uint32_t v = cluster_version(c);\n if (v > 8)",
              'json_integer_value(json_object_get(s, "cluster_version")) >= 9', "appliance_is_below_floor(a)",
              "version == CLUSTER_VERSION_FLOOR")
    correct = ("cluster_version(c) < NEW", "m->max_version != 0", "conn->minor >= NEW_MINOR", "key->version > 1", "/* minor < 2 */")
    for sample in faults + correct:
        if any(source_problems("", code_of(sample), kinds)) != (sample in faults):
            yield f"{sys.argv[0]} misjudges {sample!r}"


def row_problems(rows: list[Row], sources: dict[str, str], floors: dict[str, int]) -> Iterator[str]:
    words = {path: set(re.findall(r"\b[A-Z]\w+", code)) for path, code in sources.items()}
    for row in rows:
        readers = [path for path in words if row.name in words[path]]
        reader = "APPLIER" if any(path.startswith("keyring/") for path in readers) else "OTHER"
        if not readers:
            yield f"{TABLE}: nothing reads {row.name}"
        elif row.reader != reader:
            yield f"{TABLE}: the reader of {row.name} is {reader}"
        for path in readers:
            if int(row.number) <= floors[row.kind] and not path.startswith("keyring/"):
                yield f"{path}: delete the check of {row.name}, since no version below {floors[row.kind]} is served"
    for before, row in zip(rows, rows[1:]):
        if (row.kind, int(row.number)) < (before.kind, int(before.number)):
            yield f"{TABLE}: {row.name} is out of order"
        elif (row.kind, row.number) == (before.kind, before.number) and row.release != before.release:
            yield f"{TABLE}: {before.name} and {row.name} have one number, but different releases"


def tables(rows: list[Row], kind: str) -> Iterator[str]:
    for (number, release), group in itertools.groupby((r for r in rows if r.kind == kind), lambda r: (r.number, r.release)):
        yield f"\n### {kind.capitalize()} version {number} (release {release})\n\n|From this version on|Below it|\n|---|---|\n"
        yield from (f"|{row.feature}.|{row.below}.|\n" for row in group)
    yield "\n"


def page_problems(rows: list[Row]) -> Iterator[str]:
    current = Path(PAGE).read_text()
    expected, blocks = BLOCK.subn(lambda m: m[1] + "".join(tables(rows, m[2])) + m[3], current)
    if blocks != len(VERSION):
        yield f"{PAGE} must have one generated block for each kind of version"
    elif sys.argv[1:] == ["--write"]:
        Path(PAGE).write_text(expected)
    elif current != expected:
        yield f"{PAGE} is out of date: run tests/lint/versions.py --write"


def problems() -> Iterator[str]:
    table = Path(TABLE).read_text()
    rows = [Row(*columns) for columns in ROW.findall(table)]
    if len(rows) != len(re.findall(r"(?m)^SINCE", table)):
        yield f"{TABLE}: a row does not have the columns that the opening comment describes"
    paths = subprocess.check_output(["git", "ls-files", "-co", "--exclude-standard", "*.c", "*.h", ":!tests"], text=True).splitlines()
    sources = {path: code_of(Path(path).read_text()) for path in paths if os.path.exists(path)}
    kinds = {row.name: row.kind for row in rows} | {name: kind for kind, name in FLOOR_NAMES.items()}
    floors = {kind: int(re.findall(rf"#define {name} (\d+)u", sources["proto/version.h"])[0]) for kind, name in FLOOR_NAMES.items()}
    for path, code in sources.items():
        if re.search("_version|directory.version|minor|MINOR_|_SINCE|COMMAND_WITH|_floor|_FLOOR", code):
            for offset, problem in source_problems(path, code, kinds):
                yield f"{path}:{len(code[:offset + 1].splitlines())}: {problem}"
    yield from self_test()
    yield from row_problems(rows, sources, floors)
    yield from page_problems([row for row in rows if int(row.number) > floors[row.kind]])


os.chdir(Path(__file__).resolve().parents[2])
sys.exit("\n".join(problems()) or 0)
