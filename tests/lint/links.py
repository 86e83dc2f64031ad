#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""links.py DIRECTORY: every relative link of the Markdown pages below it leads to a file inside it, and
to a heading of that file if the link names one. Prints the dead links and exits 1 if there are any."""
import re
import sys
from pathlib import Path

LINK = re.compile(r"\]\((?!\w+:)([^)#\s]*)(?:#([^)\s]*))?\)")


def anchors(text: str) -> set[str]:
    """Returns the anchors of a page's headings: lowercase, without punctuation, and with hyphens for spaces."""
    heads = re.findall(r"^#+ +(.*?) *$", text, re.MULTILINE)
    return {re.sub(r"[^\w\- ]", "", head.lower()).replace(" ", "-") for head in heads}


def dead_links(page: Path, root: Path) -> list[str]:
    dead = []
    for path, part in LINK.findall(page.read_text(encoding="utf-8")):
        target = (page.parent / path if path else page).resolve()
        there = target.exists() and target.is_relative_to(root.resolve())
        if not there or (part and not (target.is_file() and part in anchors(target.read_text(encoding="utf-8")))):
            dead.append(f"{path}#{part}" if part else path)
    return dead


def main() -> int:
    root = Path(sys.argv[1])
    pages = sorted(root.rglob("*.md"))
    dead = [f"{page.relative_to(root)}: dead link {link}" for page in pages for link in dead_links(page, root)]
    print("\n".join(dead or [f"{len(pages)} pages, no dead link"]))
    return 1 if dead or not pages else 0


if __name__ == "__main__":
    sys.exit(main())
