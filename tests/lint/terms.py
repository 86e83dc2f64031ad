#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Finds retired terms in file names, documentation, test names, and the product's messages, comments and identifiers.

Arguments limit it to these files or directories. Released names and stored strings are exempt: in
documentation they stand in backticks, and in the source they are a string of one word or are
listed in STORED.
"""
import functools
import glob
import re
import subprocess
import sys
from collections.abc import Iterator

RETIRED = {
    r"doors?": "listener",
    r"lanes": "multi-buffer batch",
    r"fences?": "workaround",
    r"keeper": "key manager",
    r"verbs?": "command",
    r"roster": "membership list",
    r"shelf": "soft-deleted",
    r"mend(?:s|ed)?": "fix",
    r"anew": "again",
    r"afar": "remotely",
    r"folders?": "directory",
    r"lent power": "delegation token",
    r"moves? house": "migrate",
    r"the model(?! (?:check|of|in|for))": "Thales Luna 7",
}
PATTERN = re.compile(r"(?<![\w/.$-])(?:" + "|".join(f"({p})" for p in RETIRED) + r")(?![\w/-]|\.\w)", re.IGNORECASE)
PRODUCT = ("appliance/", "base/", "client/", "cluster/", "gateway/", "hsm-sim/", "http/", "keyring/", "proto/", "raft-glue/", "sks/")
# The texts of audit records are stored, and auditors search for them.
STORED = ("proto/table/audit.def", "hsm-sim/core/state/events.c")
# Files that packages install under their released names.
INSTALLED = ("deploy/package/",)
C_TOKEN = re.compile(r"/\*.*?\*/|//[^\n]*|'(?:[^'\\\n]|\\.)+'|(\"(?:[^\"\\\n]|\\.)*\")", re.DOTALL)


# Ordinary in sentences, but not as part of an identifier.
RETIRED_IN_IDENTIFIERS = {
    "most": "max", "least": "min", "said": "signed_bytes", "say": "report", "place": "slot", "places": "slots",
    "whole": "complete", "home": "cluster_record", "room": "capacity", "patience": "timeout",
}
# Identifiers in these files are public or become stored text, so other files may use them.
RELEASED_NAMES = ("client/include/*.h", "proto/table/*.proto")
CONTINUED_TEST_NAME = re.compile(r'^\s*t "(and|but|nor|or|which|who|so|also|then|too)\b')


def read(name: str) -> str:
    with open(name, encoding="utf-8") as file:
        return file.read()


def blank(match: re.Match[str]) -> str:
    return "\n" * match[0].count("\n")


def messages(source: str) -> str:
    """The source's string literals that are sentences, and its comments, each on its own line number."""
    out, at = [], 0
    for token in C_TOKEN.finditer(source):
        literal = token[1] or ""
        is_field_list = re.fullmatch(r'"[a-z_= <>\[\].]*[_=<\[][a-z_= <>\[\].]*"', literal)
        text = literal if " " in literal and not is_field_list else blank(token)
        if token[0].startswith("/"):
            text = re.sub(r'`[^`]*`|"[^"]*"', blank, token[0])
        out.append("\n" * source.count("\n", at, token.start()) + text)
        at = token.end()
    return "".join(out)


def prose(name: str) -> str:
    is_source = name.startswith(PRODUCT) and name.endswith((".c", ".h", ".def")) and name not in STORED
    if not is_source and not name.endswith(".md"):
        return ""
    text = read(name)
    return messages(text) if is_source else re.sub(r"```.*?```|`[^`\n]*`", blank, text, flags=re.DOTALL)


@functools.cache
def released_names() -> set[str]:
    files = [name for pattern in RELEASED_NAMES for name in glob.glob(pattern)]
    return {word for name in files for word in re.findall(r"\w+", C_TOKEN.sub(blank, read(name)))}


def identifier_problems(name: str) -> Iterator[str]:
    for number, line in enumerate(C_TOKEN.sub(blank, read(name)).split("\n"), 1):
        for access, identifier in re.findall(r"(\.|->)?(\w+)", line):
            retired = RETIRED_IN_IDENTIFIERS.keys() & set(identifier.lower().split("_"))
            may_be_released = access or "_" in identifier or name.startswith("client/include/")
            if retired and not (may_be_released and identifier.removeprefix("has_") in released_names()):
                yield f"{name}:{number}: '{identifier}' has a retired word: try '{RETIRED_IN_IDENTIFIERS[retired.pop()]}'"


def problems(name: str) -> Iterator[str]:
    if name.startswith(PRODUCT) and name.endswith((".c", ".h")):
        yield from identifier_problems(name)
    if name.startswith("tests/") and name.endswith(".sh"):
        for number, line in enumerate(read(name).split("\n"), 1):
            if CONTINUED_TEST_NAME.match(line):
                yield f"{name}:{number}: this test's name continues the previous one: make it clear on its own"
    words = "" if name.startswith(INSTALLED) else re.sub(r"[/_.-]", " ", name)
    for number, line in enumerate([words, *prose(name).split("\n")]):
        for match in PATTERN.finditer(line):
            advice = list(RETIRED.values())[(match.lastindex or 1) - 1]
            yield f"{name}:{number or 'name'}: '{match[0]}' is retired: write '{advice}'"


def main() -> int:
    listed = subprocess.run(["git", "ls-files", *sys.argv[1:]], capture_output=True, text=True, check=True)
    found = [problem for name in listed.stdout.split() for problem in problems(name)]
    print("\n".join(found))
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
