# SPDX-License-Identifier: Apache-2.0
"""MkDocs hooks that derive the navigation from the index, render the pages as GitHub does, and let the search work offline."""
import html
import json
import re
from pathlib import Path

from mkdocs.exceptions import PluginError

ITEM = re.compile(r"(?:-|\d+\.) +")
LEVEL = "    "
CODE_BLOCK = re.compile(r"(<pre><code[^>]*>)(.*?)(?=</code></pre>)", re.DOTALL)
OPTION = re.compile(r"(?<!\S)--?\w[\w-]{0,30}")
LONG_NAME = re.compile(r"<code>(?=[^<]*[^\s<]{32})")
parts = {}  # for each page's address, the top heading of the index that lists it


def navigation(index: str) -> list:
    """Makes a section of each heading, with the pages that the index first links to below it."""
    nav, seen = ["index.md"], set()
    open_sections = [nav]
    for level, heading, page in re.findall(r"^#(#+) +(.*)|\]\(([^)#]+\.md)[)#]", index, re.MULTILINE):
        if heading:
            del open_sections[len(level):]
            section = []
            open_sections[-1].append({heading: section})
            open_sections.append(section)
        elif page not in seen:
            seen.add(page)
            open_sections[-1].append(page)
    return nav


def anchor(heading: str, _separator: str) -> str:
    """Returns GitHub's anchor, to which the pages link."""
    return re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-")


def on_config(config):
    config["nav"] = navigation(Path(config["docs_dir"], "index.md").read_text(encoding="utf-8"))
    config["mdx_configs"]["toc"] = {"slugify": anchor, "toc_depth": 3}
    return config


def on_nav(nav, files, **_):
    unlisted = [file.src_uri for file in files.documentation_pages() if file.page not in nav.pages]
    if unlisted:
        raise PluginError(f"docs/index.md does not link to {', '.join(unlisted)}")
    parts.update({page.url: page.ancestors[-1].title for page in nav.pages if page.ancestors})
    return nav


def on_page_markdown(markdown: str, **_) -> str:
    """Python-Markdown needs a blank line before a list, four spaces for each level, and code in a list without fences."""
    lines, indents, in_code = [], [], False  # indents: the column at which each open item's text begins
    for line in markdown.split("\n"):
        text = line.lstrip(" ")
        column = len(line) - len(text)
        while indents and text and not in_code and column < indents[-1]:
            indents.pop()
        margin = LEVEL * len(indents)
        if text.startswith("```"):
            in_code = not in_code
            lines.append("" if indents else line)
        elif in_code:
            lines.append(margin + LEVEL + line[indents[-1]:] if indents else line)
        elif item := ITEM.match(text):
            lines += ["", margin + text.replace("- [ ] ", "- \N{BALLOT BOX} ", 1)]
            indents.append(column + item.end())
        else:
            lines.append(margin + text)
    return "\n".join(lines)


def on_post_page(output: str, **_) -> str:
    """Marks the lines and options of code blocks, so that site.css can indent a wrapped line and keep an option in one piece.
    Marks long names, which may break in a table."""
    def marked(line: str) -> str:
        return line and '<span class="line">' + OPTION.sub(r'<span class="option">\g<0></span>', line) + "</span>"
    output = CODE_BLOCK.sub(lambda block: block[1] + "\n".join(map(marked, block[2].split("\n"))), output)
    return LONG_NAME.sub('<code class="long">', output)


def plain(indexed: str) -> str:
    """MkDocs' index has HTML entities, and a space in place of each tag."""
    return html.unescape(re.sub(r" ([.,:;)])(?=[\s.,]|$)", r"\1", indexed))


def descriptions(index: str) -> dict:
    """Returns what the index says of each page: the text of its links, and the first cell of their table rows."""
    found = {}
    for line in index.split("\n"):
        task = line.split("|")[1] if line.startswith("|") else ""
        for text, page in re.findall(r"\[([^]]+)\]\(([^)#]+)\.md[)#]", line):
            found[f"{page}.html"] = " ".join([found.get(f"{page}.html", ""), *task.split(), text]).strip()
    return found


def searched_pages(entries: list, about: dict) -> list:
    """A page's own entry comes before its sections and repeats their text, so only its title is used."""
    pages = []
    for entry in entries:
        url, title = entry["location"], plain(entry["title"])
        if "#" in url:
            pages[-1]["sections"].append([url, title, plain(entry["text"])])
        else:
            pages.append({"url": url, "title": title, "part": parts.get(url), "about": about.get(url, ""), "sections": []})
    return pages


def on_post_build(config):
    """Turns the search index into a script, because a page from file:// may not fetch data."""
    site = Path(config["site_dir"])
    index = site / "search/search_index.json"
    about = descriptions(Path(config["docs_dir"], "index.md").read_text(encoding="utf-8"))
    pages = searched_pages(json.loads(index.read_text(encoding="utf-8"))["docs"], about)
    (site / "sections.js").write_text(f"var PAGES = {json.dumps(pages)};\n", encoding="utf-8")
    index.unlink()
    index.parent.rmdir()
    for sitemap in site.glob("sitemap.xml*"):  # it has no addresses, and the build's date
        sitemap.unlink()
