#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Generates bench/scale.md from the output of bench/compose.sh.

scale.py NAME=VALUE...: reads the result lines, of which the first is for one member, and prints the page. The arguments
fill the fields of PAGE."""

import sys

PAGE = """# Clusters of one to four

This page shows what further members add. Members and clients run in containers on one machine. Each member is limited to
{member_cpu} % of one processor, and the clients together to {client_cpu} %, so a new member brings its own capacity. The limits are
enforced every {period_ms} ms, which lengthens latencies and pauses. For a member without a limit, see
[Performance](../docs/reference/performance.md).

`make compose-bench` writes this page. The workload is `{work}` with {depth} calls in flight per member, in runs of {seconds} s.
The machine: {machine}.

## Throughput

Each row is the run with the median rate out of {rounds}. One client uses all members, except with two affinity groups, where
each group has two members and its own client.

| Members | Operations per second | Times one member | Latency: median, 99th percentile | Share of each member | CPU used: per member, clients |
|---|---|---|---|---|---|
{healthy}

![Operations per second by number of members](scale.svg)

## Failover

Members are killed halfway through one run, so each row covers the time before and after. No call failed. When a whole
group dies, its client moves to the other group. Two of four members keep signing for clients that are logged in; new
logins and keys need a majority.

| Members | Operations per second | Times one member | Latency: median, 99th percentile | Share of each member | Longest pause of a client |
|---|---|---|---|---|---|
{killed}"""


def fields(words: list[str]) -> dict[str, str]:
    """Parses the NAME=VALUE pairs among the words."""
    return dict(word.split("=", 1) for word in words if "=" in word)


def row(f: dict[str, str], one: int) -> str:
    """Formats one run as a table row. `one` is the rate of one member."""
    name = f["members"] + ("" if f["clients"] == "1" else " in two groups")
    if f["killed"] == "-":
        last = f"{f['member_cpu']} %, {f['client_cpu']} %"
    else:
        name += f", {f['killed'].replace(',', ' and ')} killed"
        last = f"{f['gap_ms']} ms"
    shares = ", ".join(f"{100 * float(s):.0f} %" for s in f["balance"].split(","))
    times = f"{int(f['p50_us']) / 1000:.1f} ms, {int(f['p99_us']) / 1000:.1f} ms"
    return f"| {name} | {int(f['ops']):,} | {int(f['ops']) / one:.2f} | {times} | {shares} | {last} |"


def main() -> None:
    """Reads lines, writes the page."""
    runs = [fields(line.split()) for line in sys.stdin if line.startswith("bench compose ")]
    one = int(runs[0]["ops"])
    healthy = "\n".join(row(f, one) for f in runs if f["killed"] == "-")
    killed = "\n".join(row(f, one) for f in runs if f["killed"] != "-")
    print(PAGE.format(healthy=healthy, killed=killed, **fields(sys.argv[1:])))


if __name__ == "__main__":
    main()
