#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Compares the cost of running a command on a large keyring with that on a small one.

process_cost.py RUNS SMALL LARGE COMMAND..

Runs the command alternately with SMALL and with LARGE in place of KEYRING in its arguments, and prints
the medians of wall time, processor time and peak memory. A failed run ends it with exit code 1.
"""
import os
import statistics
import subprocess
import sys
import tempfile
import time


def run(command):
    # Measure with GNU time, because a direct child would inherit this process's peak memory.
    with tempfile.NamedTemporaryFile("r") as peak:
        began = time.perf_counter()
        child = subprocess.Popen(["/usr/bin/time", "-f", "%M", "-o", peak.name, *command],
                                 stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL)
        _, status, usage = os.wait4(child.pid, 0)
        wall = time.perf_counter() - began
        if status != 0:
            sys.exit(f"failed: {' '.join(command)}")
        return 1000 * wall, 1000 * (usage.ru_utime + usage.ru_stime), int(peak.read())


def main(runs, small, large, *command):
    figures = {small: [], large: []}
    for _ in range(int(runs)):
        for keyring, rows in figures.items():
            rows.append(run([word.replace("KEYRING", keyring) for word in command]))
    base, full = ([statistics.median(column) for column in zip(*rows)] for rows in figures.values())
    print(f"time_ratio={full[0] / base[0]:.2f} cpu_ratio={full[1] / base[1]:.2f} "
          f"memory_ratio={full[2] / base[2]:.2f} ms={full[0]:.0f} base_ms={base[0]:.0f} "
          f"kib={full[2]:.0f} base_kib={base[2]:.0f}")


if __name__ == "__main__":
    main(*sys.argv[1:])
