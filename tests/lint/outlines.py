#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""outlines.py FOLDER: writes outlines of the shell files that other scripts source. shellcheck -x rereads those files
for every script that sources them, which is most of its run time. An outline keeps only what shellcheck needs:
functions without bodies, variables set and used, options, and the files that it sources in turn."""
import re
import subprocess
import sys
from pathlib import Path

SET = re.compile(r"(?<![\w$.-])([A-Za-z_]\w*)(?:\[[^]]*\])?\+?=(\(?)")
NAMED = re.compile(r"\b(?:local|declare|export|readonly|read|mapfile|for|coproc)((?: +-\w+)*(?: +[A-Za-z_]\w*(?:=\S*)?)+)")
USED = re.compile(r"\$\{?[#!]?([A-Za-z_]\w*)")
FUNCTION = re.compile(r"^\s*([\w-]+)\(\)", re.M)
KEPT = re.compile(r"^(?:# shellcheck shell=.*|set [-+].*|shopt .*|# shellcheck source=.*\n *(?:\.|source) .*)$", re.M)


def outline(text: str) -> str:
    code = re.sub(r"(^|\s)#.*", r"\1", text)
    names = {name: bool(array) for name, array in SET.findall(code)}
    for words in NAMED.findall(code):
        for word in words.split():
            if not word.startswith("-"):
                names.setdefault(word.split("=")[0], False)
    exported = {word.split("=")[0] for words in re.findall(r"\bexport +(.*)", code) for word in words.split()}
    used = set(USED.findall(code)) | {name for name in exported if name.isidentifier()}
    lines = KEPT.findall(text)
    lines += [f"{name}=(x)" if array else f"{name}=$1" for name, array in sorted(names.items())]
    lines += [f"{name}() {{ :; }}" for name in dict.fromkeys(FUNCTION.findall(code))]
    lines += [f': "${{{name}[@]}}"' if names.get(name) else f': "${name}"' for name in sorted(used)]
    return "\n".join(lines) + "\n"


def main() -> None:
    scripts = subprocess.run(["git", "ls-files", "*.sh"], check=True, capture_output=True, text=True).stdout.split()
    texts = {name: Path(name).read_text(encoding="utf-8") for name in scripts}
    for name in {name for text in texts.values() for name in re.findall(r"# shellcheck source=(\S+)", text)}:
        if name in texts:
            path = Path(sys.argv[1], name)
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(outline(texts[name]), encoding="utf-8")


main()
