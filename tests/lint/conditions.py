#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Requires conditions that select an action to be statements."""
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

PRODUCT = ("appliance", "base", "cli", "client", "cluster", "gateway", "host", "hsm-sim", "http", "keyring", "proto", "raft-glue", "sks")
TEXT = re.compile(r"""("(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)+')|/\*.*?\*/""", re.DOTALL)
CHAIN = re.compile(r"\b(\w+) = \1 [!=]= (?:ERR_OK|CKR_OK)\s+\?")


def code_of(name: str) -> str:
    """The file with empty strings and without comments, on the same lines."""
    return TEXT.sub(lambda m: '""' if m[1] else "\n" * m[0].count("\n"), Path(name).read_text(encoding="utf-8"))


def argument(code: str, start: int) -> str:
    depth = 1
    for bracket in re.finditer(r"[()]", code[start:]):
        depth += 1 if bracket[0] == "(" else -1
        if depth == 0:
            return code[start:start + bracket.start()]
    return code[start:]


def problems(code: str) -> Iterator[tuple[int, str]]:
    for call in re.finditer(r"\bTRY\(", code):
        if "?" in argument(code, call.end()):
            yield call.start(), "TRY contains a conditional expression; use if or REQUIRE, or name the value first"
    for chain in CHAIN.finditer(code):
        yield chain.start(), "a conditional expression skips a step after an error; use TRY or if"


def main() -> int:
    names = subprocess.run(["git", "ls-files", *PRODUCT], capture_output=True, text=True, check=True).stdout.split()
    codes = {name: code_of(name) for name in names if name.endswith((".c", ".h"))}
    found = [f"{name}:{code.count(chr(10), 0, at) + 1}: {text}" for name, code in codes.items() for at, text in problems(code)]
    for problem in found:
        print(problem)
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
