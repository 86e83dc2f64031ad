#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Generates the table of docs/reference/errors.md from base/err.h and the tables that map its errors.

error_page.py          fails if the page is out of date
error_page.py --write  updates the page; text outside the "generated" markers is kept
"""
import re
import sys
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PAGE = "docs/reference/errors.md"
BLOCK = re.compile(r"(<!-- generated -->\n).*?(<!-- end -->)", re.S)


def find(path: str, pattern: str) -> list[tuple[str, ...]]:
    found = re.findall(pattern, (ROOT / path).read_text(encoding="utf-8").replace("\\\n", ""))
    if not found:
        sys.exit(f"{path}: nothing matches {pattern}")
    return found


def mapping(path: str, pattern: str) -> dict[str, str]:
    return {row[0]: row[1] for row in find(path, pattern)}


def rows() -> Iterator[str]:
    codes = mapping("cli/exit_code.c", r"(CODE_\w+) = (\d+)")
    exits = mapping("cli/exit_code.c", r"\[ERR_(\w+)\] = (CODE_\w+)")
    http = mapping("appliance/rest/reply.c", r"\{ ERR_(\w+), (\d+) \}")
    pkcs11 = mapping("client/pkcs11/rv.c", r"\{ ERR_(\w+), CKR_(\w+) \}")
    yield "|No.|Name|Exit|HTTP|`CKR_`|Meaning|\n|---|---|---|---|---|---|\n"
    for number, name, kind, literals in find("base/err.h", r'X\(([1-9]\d*), (\w+), (\w+), \w+,((?:\s*"[^"]*")+)\)'):
        status = http.get(name, "503" if kind == "RETRY" else "409")  # the same defaults as reply_status()
        rv = f"`{pkcs11[name]}`" if pkcs11.get(name, "DEVICE_ERROR") != "DEVICE_ERROR" else ""
        text = "".join(re.findall(r'"([^"]*)"', literals))
        mark = "†" if kind == "RETRY" else ""
        yield f"|{number}|`{name}`{mark}|{codes[exits.get(name, 'CODE_INTERNAL')]}|{status}|{rv}|{text}|\n"


def main() -> str | None:
    current = (ROOT / PAGE).read_text(encoding="utf-8")
    expected, blocks = BLOCK.subn(lambda m: m[1] + "".join(rows()) + m[2], current)
    if blocks != 1:
        return f"{PAGE} must have one generated block"
    if sys.argv[1:] == ["--write"]:
        (ROOT / PAGE).write_text(expected, encoding="utf-8")
    elif current != expected:
        return f"{PAGE} is out of date: run tests/lint/error_page.py --write"
    return None


if __name__ == "__main__":
    sys.exit(main())
