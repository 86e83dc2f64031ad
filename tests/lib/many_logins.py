# SPDX-License-Identifier: Apache-2.0
"""Logs in to the keyring demo, each time over a new connection, as the clients in a cluster directory's hosts/.

many_logins.py MODULE all DIR                          logs in once as each client
many_logins.py MODULE compare FEW_DIR PID MANY_DIR PID  compares two clusters, whose daemons have these process ids
"""
import os
import random
import shutil
import statistics
import sys
import tempfile
import time
from concurrent.futures import ProcessPoolExecutor
from multiprocessing import get_context
from pathlib import Path

from p11 import must, open_session

ROUNDS, LOGINS, RATIO_MAX, PROCESSES = 100, 5, 1.25, 8


class Cluster:
    def __init__(self, directory, pid=None):
        self.directory, self.pid = Path(directory), pid
        self.hosts = sorted(self.directory.glob("hosts/*.key"))
        self.pin = (self.directory / "secrets/demo.pin").read_bytes().strip()
        self.client = shutil.copytree(self.directory / "client", Path(tempfile.mkdtemp(dir=directory)), dirs_exist_ok=True)
        assert self.hosts

    def log_in(self, host):
        """Returns the nanoseconds from C_Initialize to the end of C_Login."""
        for suffix in (".key", ".crt"):
            link = self.client / f"client{suffix}"
            link.unlink()
            link.hardlink_to(host.with_suffix(suffix))
        os.environ["RINGKEEP_CONF"] = str(self.client / "ringkeep.conf")
        start = time.monotonic_ns()
        must("Login", open_session("demo")[1], 1, self.pin)
        elapsed = time.monotonic_ns() - start
        must("Finalize", None)
        return elapsed

    def daemon_ns(self):
        return time.clock_gettime_ns(~int(self.pid) << 3 | 2)  # as clock_getcpuclockid(3) numbers the clock

    def measure(self):
        before = self.daemon_ns()
        wall = sum(self.log_in(host) for host in random.choices(self.hosts, k=LOGINS))
        return {"wall time": wall, "daemon's processor time": self.daemon_ns() - before}


def compare(few, many):
    rounds = [{c: c.measure() for c in ((few, many) if n % 2 else (many, few))} for n in range(ROUNDS)]
    ratios = {name: statistics.median(r[many][name] / r[few][name] for r in rounds) for name in rounds[0][few]}
    for name, ratio in ratios.items():
        means = (f"{sum(r[c][name] for r in rounds) / ROUNDS / LOGINS / 1e6:.2f} ms with {len(c.hosts)} clients" for c in (few, many))
        print(f"# {name}: {', '.join(means)}, median ratio {ratio:.2f}")
    assert max(ratios.values()) <= RATIO_MAX


def log_in_share(first):
    cluster = Cluster(sys.argv[3])
    for host in cluster.hosts[first::PROCESSES]:
        cluster.log_in(host)


if sys.argv[2] == "all":
    with ProcessPoolExecutor(PROCESSES, get_context("fork")) as pool:
        list(pool.map(log_in_share, range(PROCESSES)))
else:
    compare(Cluster(*sys.argv[3:5]), Cluster(*sys.argv[5:7]))
