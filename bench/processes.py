#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""processes.py time|syscalls COUNT SECONDS DAEMON_PIDS CORE_PIDS AGENT_PID COMMAND...: one measurement of bench/processes.sh.

Starts COUNT copies of COMMAND, a `ringkeep-bench-p11 ... together`, with the copy's number in place of {}. When all have
a key, they sign for the same interval. `time` prints the figure line that bench/lib.sh reads, and a line with the context
switches per signature. `syscalls` prints the system calls per signature; counting them slows every process down.
"""
import os
import signal
import socket
import subprocess
import sys
import time
from collections import Counter
from pathlib import Path

LEAD_US = 20_000  # for every process to learn the interval before it begins
STEP_SECONDS = 120  # the limit on each step, besides the interval itself
SWITCHES = ("voluntary", "involuntary")


def usage(pids):
    """Returns the processes' CPU microseconds, and the context switches of all their threads."""
    total = Counter()
    for pid in pids:
        ticks = Path("/proc", pid, "stat").read_text().rsplit(")", 1)[1].split()[11:13]
        total["us"] += sum(map(int, ticks)) * 1e6 / os.sysconf("SC_CLK_TCK")
        for task in Path("/proc", pid, "task").iterdir():
            status = dict(line.split(":", 1) for line in (task / "status").read_text().splitlines())
            total["voluntary"] += int(status["voluntary_ctxt_switches"])
            total["involuntary"] += int(status["nonvoluntary_ctxt_switches"])
    return total


class SyscallCounter:
    """Counts the system calls of some processes with perf, from `enable` to `disable`."""

    def __init__(self, pids):
        self.control, theirs = socket.socketpair()
        with theirs:
            fd = theirs.fileno()
            self.perf = start(["perf", "stat", "-x,", "-e", "raw_syscalls:sys_enter", "-D", "-1", "--control", f"fd:{fd},{fd}",
                               "--log-fd", "1", "-p", ",".join(pids)], pass_fds=[fd], stderr=subprocess.PIPE)

    def send(self, command):
        try:
            self.control.sendall(command + b"\n")
            if self.control.recv(16):
                return
        except ConnectionError:
            pass
        sys.exit("error: perf cannot count system calls: " + self.perf.communicate()[1])

    def result(self):
        self.perf.send_signal(signal.SIGINT)
        return int(self.perf.communicate()[0].split(",")[0])


def start(command, **options):
    children.append(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, **options))
    return children[-1]


def answer(client):
    signal.alarm(STEP_SECONDS + seconds)
    return client.stdout.readline() or sys.exit("error: a signing process failed")


def sign():
    """Returns the clients' signatures and usage for one interval."""
    begin = time.monotonic_ns() // 1000 + LEAD_US
    for client in clients:
        print(begin, begin + seconds * 1_000_000, file=client.stdin, flush=True)
    total = Counter()
    for client in clients:
        total.update(dict(zip(("signatures", "us", *SWITCHES), map(int, answer(client).split()))))
    return total


def finish():
    """Lets the clients delete their keys, and returns their latencies in order."""
    latencies = []
    for client in clients:
        signal.alarm(STEP_SECONDS)
        latencies += map(int, client.communicate()[0].split())
        if client.returncode != 0:
            sys.exit("error: a signing process failed")
    return sorted(latencies)


def measure_time():
    before = {party: usage(pids) for party, pids in servers.items()}
    used = {"client": sign()} | {party: usage(pids) - before[party] for party, pids in servers.items()}
    signatures, us = used["client"]["signatures"], finish()
    print("figure processes", signatures / seconds, us[len(us) // 2], us[-1 - len(us) // 100], 0,
          *(f"{used[party]['us'] / signatures:.1f}" for party in used))
    print(*(f"{kind}_{party}={used[party][kind] / signatures:.2f}" for party in used for kind in SWITCHES))


def measure_syscalls():
    parties = {"client": [str(client.pid) for client in clients]} | servers
    counters = {party: SyscallCounter(pids) for party, pids in parties.items()}
    for counter in counters.values():
        counter.send(b"enable")
    signatures = sign()["signatures"]
    for counter in counters.values():
        counter.send(b"disable")
    print(*(f"syscalls_{party}={counter.result() / signatures:.2f}" for party, counter in counters.items()))
    finish()


measure = {"time": measure_time, "syscalls": measure_syscalls}[sys.argv[1]]
count, seconds = int(sys.argv[2]), int(sys.argv[3])
servers = {party: pids.split(",") if pids else [] for party, pids in zip(("daemon", "core"), sys.argv[4:6])}
if sys.argv[6]:
    servers["agent"] = [sys.argv[6]]
children, clients = [], []
signal.signal(signal.SIGALRM, lambda *_: sys.exit(f"error: a process did not answer within {STEP_SECONDS} s"))
try:
    for number in range(1, count + 1):
        clients.append(start([argument.replace("{}", str(number)) for argument in sys.argv[7:]]))
        answer(clients[-1])
    measure()
finally:
    for child in children:
        child.kill()
