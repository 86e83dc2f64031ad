#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""ringkeep-bench ... | thread_times.py DAEMON_PID: divides the daemon's CPU time per operation among its threads."""
import sys
from collections import Counter
from pathlib import Path


def ticks(pid: str) -> Counter[str]:
    """Returns the CPU time by thread name. The main thread runs the listeners."""
    total: Counter[str] = Counter()
    for task in Path("/proc", pid, "task").iterdir():
        name, fields = (task / "stat").read_text().split("(", 1)[1].rsplit(")", 1)
        total["listener" if task.name == pid else name] += sum(map(int, fields.split()[11:13]))
    return total


before = ticks(sys.argv[1])
figure = sys.stdin.read().split()
if not figure:
    sys.exit("error: the load generator printed no figure")
used = ticks(sys.argv[1]) - before
threads = " ".join(f"{name}_us={float(figure[7]) * n / used.total():.1f}" for name, n in used.most_common())
print(f"bench {figure[1]}_threads ops={float(figure[2]):.0f} {threads} core_us={figure[8]}")
