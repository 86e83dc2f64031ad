#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""pages.py SITE: checks the HTML of the manual's site. Every link and resource must lead to a file of the site, and to its
anchor. Only a link may name another host. No Markdown may be left in the text. Prints the problems, and exits 1 if there are any."""
import re
import sys
from collections.abc import Iterator
from html.parser import HTMLParser
from pathlib import Path
from urllib.parse import unquote, urlsplit

SITE = Path(sys.argv[1]).resolve()
MARKDOWN = re.compile(r"`|\*\*|\]\(|\|---|^ *(?:-|\d+\.|#+) ", re.MULTILINE)


class Page(HTMLParser):
    def __init__(self, path: Path):
        super().__init__()
        self.ids, self.addresses, self.text, self.in_code = set(), [], "", False
        self.feed(path.read_text(encoding="utf-8"))

    def handle_starttag(self, tag, attrs):
        self.in_code |= tag == "code"
        self.text += "<>"
        self.ids |= {value for name, value in attrs if name == "id"}
        self.addresses += [(tag, value) for name, value in attrs if name in ("href", "src")]

    def handle_endtag(self, tag):
        self.in_code &= tag != "code"

    def handle_data(self, data):
        self.text += "" if self.in_code else data


PAGES = {path: Page(path) for path in SITE.rglob("*.html")}


def problems(path: Path) -> Iterator[str]:
    for tag, address in PAGES[path].addresses:
        url = urlsplit(address)
        target = (path.parent / unquote(url.path)).resolve() if url.path else path
        if url.scheme or url.netloc:
            if tag != "a" and url.scheme != "data":
                yield f"loads {address} from elsewhere"
        elif not (target.is_file() and target.is_relative_to(SITE)) or (url.fragment and url.fragment not in PAGES[target].ids):
            yield f"dead link {address}"
    for match in MARKDOWN.finditer(PAGES[path].text):
        yield f"unconverted Markdown {match.string[match.start():match.end() + 40]!r}"


found = [f"{path.relative_to(SITE)}: {problem}" for path in sorted(PAGES) for problem in problems(path)]
print("\n".join(found or [f"{len(PAGES)} pages, no problem"]))
sys.exit(1 if found or not PAGES else 0)
