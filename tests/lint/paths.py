#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks that every project file named in a page, comment or script exists, as does every section that a page links
to."""
import fnmatch
import re
import subprocess
import sys
from pathlib import Path

sys.dont_write_bytecode = True
from links import dead_links  # noqa: E402

FILES = subprocess.run(["git", "ls-files"], check=True, capture_output=True, text=True).stdout.split()
DIRECTORIES = sorted({name.split("/")[0] for name in FILES if "/" in name})
NAMED = re.compile(r"(?<![\w/.$}{~-])(?:" + "|".join(map(re.escape, DIRECTORIES)) + r")/[\w./*-]*\.(?:c|h|def|md|mk|proto|py|sh|txt)\b(?!\.)")


def read(name: str) -> str:
    with open(name, encoding="utf-8", errors="replace") as f:
        return f.read()


def missing(name: str, text: str) -> list[str]:
    wrong = [p for p in NAMED.findall(text) if not fnmatch.filter(FILES, p)]
    return wrong + (dead_links(Path(name), Path(".")) if name.endswith(".md") else [])


def main() -> int:
    texts = [name for name in FILES if re.search(r"\.(c|h|def|md|mk|proto|py|sh)$|/?Makefile$", name)]
    found = [(name, path) for name in texts for path in missing(name, read(name))]
    for name, path in found:
        print(f"{name} names {path}: there is no such file or part")
    return 1 if found else 0


sys.exit(main())
