#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Generates bench/scale.md from the output of bench/compose.sh.

scale.py HOW: reads the result lines and writes the page. HOW describes what ran where and when."""

import sys

HEAD = """# Clusters of one to four

Clients in containers sign on members in containers, all on one machine. {how}.

| members | signatures a second | on machines of their own | median, 99 of 100 | longest gap | share of each member |
|---|---|---|---|---|---|"""

FOOT = """
The members share the processors with each other and with the clients, so the second column does not grow with their
number. The third is reckoned: how many signatures the processors of one such machine have time for, if it has nothing
else to do and is the busiest member. A row with a dead member covers the time before and after its death. No call failed.

`make compose-bench` writes this page and its picture.

![signatures a second by members](scale.svg)"""


def fields(line: str) -> dict[str, str]:
    """Parses the NAME=VALUE pairs of a line."""
    return dict(word.split("=", 1) for word in line.split() if "=" in word)


def row(f: dict[str, str]) -> str:
    """Formats one run as a table row."""
    dead = "" if f["killed"] == "-" else f", {f['killed']} killed half-way"
    alone = f"{int(f['own_machines_ops']):,}" if "own_machines_ops" in f else ""
    shares = ", ".join(f"{float(s):.0%}" for s in f["balance"].split(","))
    times = f"{int(f['p50_us']) / 1000:.1f} ms, {int(f['p99_us']) / 1000:.1f} ms"
    return f"| {f['members']}{dead} | {int(f['ops']):,} | {alone} | {times} | {f['gap_ms']} ms | {shares} |"


def main() -> None:
    """Reads lines, writes the page."""
    print(HEAD.format(how=sys.argv[1]))
    for line in sys.stdin:
        if line.startswith("bench compose "):
            print(row(fields(line)))
    print(FOOT)


if __name__ == "__main__":
    main()
