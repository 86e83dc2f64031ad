#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks that every project file named in a page, comment or script exists, as does every section that a page links
to. Also checks that each promise names a test, that the manual's short path needs no advanced feature's terms,
and that the short path and the whole manual stay within their numbers of words."""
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
PROMISES = "docs/concepts/promises.md"
SHORT_PATH_WORDS_MAX, MANUAL_WORDS_MAX = 10_000, 125_000
ADVANCED = re.compile(r"\b(?:partitions?(?! officer)|HA\sgroups?|key\sholders?|STC|Secure\sTrusted\sChannel|blobs?|functionality\smodules?)\b", re.IGNORECASE)
ADVANCED_SECTION = re.compile(r"^### If you use advanced features$.*?(?=^#|\Z)", re.MULTILINE | re.DOTALL)


def read(name: str) -> str:
    with open(name, encoding="utf-8", errors="replace") as f:
        return f.read()


def missing(name: str, text: str) -> list[str]:
    wrong = [p for p in NAMED.findall(text) if not fnmatch.filter(FILES, p)]
    return wrong + (dead_links(Path(name), Path(".")) if name.endswith(".md") else [])


def untested_promises() -> list[str]:
    promises = re.split(r"(?m)^(?=\d+\. )", read(PROMISES))[1:]
    untested = [promise for promise in promises if not re.search(r"- Tests?: `tests/e2e/\w+/\w+\.sh`.*\n +- Exceptions?: ", promise)]
    return [f"{PROMISES}: promise {promise.split('.')[0]} lacks its test or its exceptions" for promise in untested]


def short_path() -> list[str]:
    section = read("docs/index.md").split("\n## The short path\n")[1].split("\n## ")[0]
    return sorted({f"docs/{page}" for page in re.findall(r"\]\(([^)#]+)", section)})


def excess_words() -> list[str]:
    """Counts words as `wc -w` does, so code blocks and generated tables count too."""
    parts = (("the short path", short_path(), SHORT_PATH_WORDS_MAX), ("the manual", fnmatch.filter(FILES, "docs/*.md"), MANUAL_WORDS_MAX))
    return [f"{part} has {words:,} words, and may have {limit:,}: remove repeated facts, or leave something out"
            for part, pages, limit in parts if (words := sum(len(read(page).split()) for page in pages)) > limit]


def advanced_terms() -> list[str]:
    return [f"{page} is on the short path: move what it says about '{term}' to that feature's page"
            for page in short_path() for term in ADVANCED.findall(ADVANCED_SECTION.sub("", read(page)))]


def main() -> int:
    texts = [name for name in FILES if re.search(r"\.(c|h|def|md|mk|proto|py|sh)$|/?Makefile$", name)]
    found = [f"{name} names {path}: there is no such file or part" for name in texts for path in missing(name, read(name))]
    found += untested_promises() + advanced_terms() + excess_words()
    for problem in found:
        print(problem)
    return 1 if found else 0


sys.exit(main())
