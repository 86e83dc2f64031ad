#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Compares "Strings that never change" in docs/internals/formats.md with the product's source.

Every listed string must still be a literal in the source. Every label, magic, token prefix and
table name that the patterns below find in the source must be listed. Comments do not count.
"""
import re
import subprocess
import sys
from pathlib import Path

PAGE = Path("docs/internals/formats.md")
HEADING = "## Strings that never change"
PRODUCT = ("appliance", "base", "cli", "client", "cluster", "host", "hsm-sim", "keyring", "proto", "raft-glue", "sks")
TOKEN = re.compile(r"""/\*.*?\*/|//[^\n]*|('(?:[^'\\\n]|\\.)+'|"(?:[^"\\\n]|\\.)*")""", re.DOTALL)
LITERAL = re.compile(r"""'(?:[^'\\\n]|\\.)+'|"((?:[^"\\\n]|\\.)*)\"""")
CHARACTERS = re.compile(r"'[^'\\]'(?:,\s*'[^'\\]')+")
NUMERIC_MAGIC = re.compile(r"#define STATE_MAGIC 0x([0-9a-f]{8})u")
# Code that passes a label to crypt_hk, directly or through a wrapper, by path prefix.
HK_USES = (
    ("", r"\bcrypt_hk\([^;{]*;"),
    ("sks/smk/", r"\b(?:derive|key_of)\([^;{]*;|\buse_label\[\w*\] = \{[^;]*;"),
    ("hsm-sim/core/state/unseal_slots.c", r"\bderive\([^;{]*;"),
    ("", r"\bstruct hybrid_use \w+ = \{[^;]*;"),
    ("proto/ped/quorum.c", r"\bstruct box \w+ = \{[^;]*;"),
)


def code_of(name: str) -> str:
    """The file without comments, with character arrays and numeric magics written as strings."""
    code = TOKEN.sub(lambda m: m[1] or " ", Path(name).read_text(encoding="utf-8"))
    code = CHARACTERS.sub(lambda m: '"' + "".join(re.findall(r"'([^'\\])'", m[0])).replace('"', "") + '"', code)
    return NUMERIC_MAGIC.sub(lambda m: '"' + bytes.fromhex(m[1])[::-1].decode() + '"', code)


def literals(code: str) -> set[str]:
    return {text for text in LITERAL.findall(code) if text}


def listed() -> dict[str, set[str]]:
    """The strings in backticks of each list item, by the item's bold title."""
    section = PAGE.read_text(encoding="utf-8").split(HEADING)[1].split("\n## ")[0]
    items = re.findall(r"^- \*\*(.+?)\*\*(.*(?:\n  .*)*)", section, re.MULTILINE)
    return {title: set(re.findall(r"`([^`]+)`", body)) for title, body in items}


def main() -> int:
    names = subprocess.run(["git", "ls-files", *PRODUCT], capture_output=True, text=True, check=True).stdout.split()
    sources = {name: code_of(name) for name in names if name.endswith((".c", ".h", ".def"))}
    strings = {text for code in sources.values() for text in literals(code)}
    # For these categories, the page must list exactly the strings that the source contains.
    complete = {
        "HK labels": {label for name, code in sources.items() for prefix, pattern in HK_USES if name.startswith(prefix)
                      for use in re.findall(pattern, code) for label in literals(use)},
        "Full labels": {text for text in strings if re.match(r"ringkeep/\d+/", text)},
        "Magics and token prefixes": {text for text in strings if re.fullmatch(r"RK[A-Z0-9]*|R[A-Z]{2}\d|rk\w[-_]", text)},
        "LMDB tables": set(re.findall(r'^(?:RAW|RECORDS)\(\w+,\s*"(\w+)"', sources["keyring/store/tables.def"], re.MULTILINE)),
    }
    # A string of any other category may also be the end of a path, as in "%s/past".
    present = strings | {text.removeprefix("%s/") for text in strings} | {text.rsplit("/", 1)[-1] for text in strings}
    page = listed()
    problems = [f"'{text}' ({title}) is no longer in the source, but stored data depends on it"
                for title, texts in page.items() for text in sorted(texts - complete.get(title, present))]
    problems += [f"'{text}' is in the source: list it under '{title}'"
                 for title, texts in complete.items() for text in sorted(texts - page.get(title, set()))]
    for problem in problems:
        print(f"{PAGE}: {problem}")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
