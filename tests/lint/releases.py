#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Keeps the releases before 1.0.0 out of the manual, because this release does not run beside them.

Refuses their numbers, and remarks on the cluster and protocol versions below 10, outside the page on old data, the
changelog and the descriptions of stored formats.
"""
import os
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

OLD_DATA = "docs/operations/old-data.md"
MANUAL = ("docs/*.md", "README.md", "CONTRIBUTING.md", "SECURITY.md")
STORED_FORMATS = ("docs/internals/formats.md", "docs/internals/audit-format.md", "docs/internals/blob-formats.md")
# This section describes the version floor, so it may name cluster versions, but no old release.
FLOOR = {"docs/internals/replication.md": "The version floor"}

RELEASE = re.compile(r"(?<![\d.])0\.(?:[1-9]\.0|x)\b(?!\.\d)|\breleases?\s+0\.\d", re.IGNORECASE)
# What holds "from version 10" also says that it does not hold below. A bare "version 2" is usually a key's.
VERSION = re.compile(
    r"""(?: \b(?:cluster|(?<!cloning\s)protocol)\s+(?:versions?|minor)\s+(?:(?:is|was|below|before|under|of)\s+)*
          | \bclusters?\s+(?:has|have|had|reache[sd]|(?:is|are|was|were)\s+(?:at|below))\s+version\s+
        ) (?:[1-9]|10)\b(?![.,]\d)
      | \b(?:below|before|from)\s+version\s+(?:9|10)\b(?![.,]\d)
      | \bcluster_version\W+[1-9]\b""", re.IGNORECASE | re.VERBOSE)
LINK = re.compile(r"\[([^]]*)\]\([^)\s]*\)")


def without_section(text: str, heading: str) -> str:
    """The text without the section that has this heading, with its lines in place."""
    return re.sub(rf"(?ms)^#+ {re.escape(heading)}$.*?(?=^#|\Z)", lambda m: "\n" * m[0].count("\n"), text)


def remarks(page: str, text: str) -> Iterator[tuple[int, str]]:
    """Yields each refused remark with its line number."""
    if page == OLD_DATA or page in STORED_FORMATS:
        return
    text = LINK.sub(r"\1", text)
    outside_floor = without_section(text, FLOOR[page]) if page in FLOOR else text
    for pattern, searched in (RELEASE, text), (VERSION, outside_floor):
        for match in pattern.finditer(searched):
            yield searched.count("\n", 0, match.start()) + 1, " ".join(match[0].split())


def self_test() -> Iterator[str]:
    """The patterns must find each of these faults, and accept the rest."""
    page, heading = next(iter(FLOOR.items()))
    faults = ("A gateway of 0.7.0.", "users of 0.x", "Release 0.6 ignores it", "Below cluster\nversion 9, it waits",
              "It needs [cluster version](versions.md) 9", "From cluster version 10 on", "the cluster version was below 10",
              "once all clusters have version 9", "Below version 9, the client", "From protocol minor 5 on", "`cluster_version` 4",
              f"## {heading}\nRelease 0.7.0", f"## {heading}\n## Next\nbelow cluster version 10")
    correct = ("1.0.0 and 10.0.1.0", "127.0.0.1, 0.0.0.0 and 10.0.2.15", "libraft 0.15.0, libp11 0.4.12", "every 0.2 to 5 s", "cluster version 11",
               "The cluster version rises from 10 to 11", "cluster_version  10", "`orders@1` is version 1", "cloning protocol version 1",
               "[old data](old-data.md#from-0.7.0)", f"## {heading}\nbelow cluster version 10")
    for sample in faults + correct:
        if any(remarks(page, sample)) != (sample in faults) or any(remarks(OLD_DATA, sample)):
            yield f"{sys.argv[0]} misjudges {sample!r}"


def problems() -> Iterator[str]:
    yield from self_test()
    pages = subprocess.check_output(["git", "ls-files", "-co", "--exclude-standard", *MANUAL], text=True).splitlines()
    for page in filter(os.path.exists, pages):
        for line, remark in sorted(remarks(page, Path(page).read_text(encoding="utf-8"))):
            yield f"{page}:{line}: '{remark}' concerns a release before 1.0.0: delete the remark, or move it to {OLD_DATA}"


os.chdir(Path(__file__).resolve().parents[2])
sys.exit("\n".join(problems()) or 0)
