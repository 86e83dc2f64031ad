# SPDX-License-Identifier: Apache-2.0
"""Injects faults into a running cluster. The complete schedule is generated from a seed in advance.
A step is one fault, or two on the same member, so a majority is always running and connected, and writes pause
only for an election. Times are CLOCK_MONOTONIC nanoseconds. Only processes of the cluster's launchers are signaled,
and all faults are undone before exit."""
import json
import os
import random
import signal
import struct
import subprocess
import sys
import time

from commands import eventually, require

# kind: (weight, minimum seconds, maximum seconds, requires network namespaces)
KINDS = {
    "kill daemon": (3, 1, 3, False),
    "kill leader": (4, 1, 3, False),
    "kill member": (2, 2, 5, False),
    "kill worker": (2, 1, 2, False),
    "kill keeper": (2, 1, 3, False),
    "pause leader": (3, 1, 5, False),
    "pause follower": (2, 1, 5, False),
    "pause worker": (1, 1, 3, False),
    "pause member": (1, 1, 5, False),
    "cut pair": (2, 2, 6, True),
    "cut one way": (2, 2, 6, True),
    "isolate leader": (2, 2, 6, True),
    "isolate from all": (2, 2, 6, True),
    "ring": (1, 2, 6, True),
    "loss": (2, 2, 6, True),
    "slow disk": (2, 2, 5, False),
    "failing disk": (1, 1, 2, False),
    "full disk": (1, 2, 5, False),
    "wall clock": (2, 1, 4, False),
    "replace member": (0, 1, 3, False),
}
NETWORK = ("cut pair", "cut one way", "isolate from all", "loss")
PROCESS = ("kill daemon", "kill worker", "pause worker", "slow disk", "wall clock")
REPLACED_S = 60  # one member is replaced per this many seconds of the run
LEADER = ("kill leader", "pause leader", "isolate leader")
SEALING = ("kill member", "kill keeper", "replace member")
ENOSPC, EIO = 28, 5


def plan(seed, seconds, members, network):
    rng = random.Random(seed)
    kinds = [k for k, v in KINDS.items() if v[0] > 0 and (network or not v[3])]
    at, steps, deck = 1.0, [], []
    replacements = int(seconds // REPLACED_S)
    while at < seconds - 1:
        if not deck:  # first every kind once, then kinds chosen by weight
            deck = kinds[:] if not steps else rng.choices(kinds, [KINDS[k][0] for k in kinds], k=len(kinds))
            rng.shuffle(deck)
        if replacements > 0 and at > seconds * 0.3 and seconds - at < replacements * REPLACED_S * 0.7:
            deck.append("replace member")
            replacements -= 1
        kind = deck.pop()
        last = rng.uniform(KINDS[kind][1], KINDS[kind][2])
        step = {"at": round(at, 3), "seconds": round(last, 3), "kind": kind, "draw": rng.randrange(1 << 30)}
        if network and rng.random() < 0.25 and kind in NETWORK + PROCESS:
            step["second"] = rng.choice(NETWORK if kind in PROCESS else PROCESS)
        steps.append(step)
        at += last + rng.uniform(0.5, 3.0)
    return steps


class Cluster:
    def __init__(self, directory, build, bin_dir, holders):
        self.dir, self.build, self.bin = directory, build, bin_dir
        self.members = sorted((m for m in os.listdir(directory) if m[0] == "m" and m[1:].isdigit()), key=lambda m: int(m[1:]))
        self.holders = dict(zip(self.members, holders))
        self.stopped = []

    def address(self, member):
        return f"10.77.0.{member[1:]}"

    def inside(self, member):
        return ["nsenter", "-t", self.holders[member], "-n"] if member in self.holders else []

    def launcher(self, member):
        with open(f"{self.dir}/{member}/run.pid", encoding="ascii") as f:
            pid = int(f.read())
        with open(f"/proc/{pid}/cmdline", "rb") as f:
            line = f.read().split(b"\0")
        if f"{self.dir}/{member}".encode() not in line:
            raise ProcessLookupError(member)
        return pid

    def children(self, member):
        """(pid, name) of the launcher's children: ringkeepd, keeper, worker."""
        run, found = self.launcher(member), []
        with open(f"/proc/{run}/task/{run}/children", encoding="ascii") as f:
            pids = [int(p) for p in f.read().split()]
        for pid in pids:
            try:
                with open(f"/proc/{pid}/cmdline", "rb") as f:
                    words = f.read().split(b"\0")
            except OSError:
                continue
            kind = words[1] if words[0].endswith(b"ringkeep-hsm") and len(words) > 1 else b"daemon"
            found.append((pid, "keeper" if b"keeper" in kind else "worker" if b"worker" in kind else "daemon"))
        return found

    def pids(self, member, kind):
        return [p for p, k in self.children(member) if k == kind]

    def status(self, member):
        out = subprocess.run([f"{self.build}/ringkeep", "--socket", f"{member}/ctl/admin.sock", "--pins", f"{self.dir}/secrets/cores",
                              "--json", "status"], cwd=self.dir, capture_output=True, timeout=3, check=True)
        status = json.loads(out.stdout)
        return next(r for r in status["rows"] if r["name"] == status["name"])

    def leader(self):
        """Returns the first member that reports itself as leader, or None after three rounds."""
        for _ in range(3):
            for m in self.members:
                try:
                    if self.status(m)["role"] == "leader":
                        return m
                except (subprocess.SubprocessError, StopIteration, KeyError, ValueError):
                    continue
            time.sleep(0.2)
        return None

    def is_unsealed(self, member):
        try:
            return self.status(member)["state"] == "authorized"
        except (subprocess.SubprocessError, StopIteration, KeyError, ValueError):
            return False

    def start(self, member):
        with open(f"{self.dir}/{member}/start.log", "ab") as log:
            return subprocess.Popen(self.inside(member) + [f"{self.build}/ringkeep-run", "--dir", f"{self.dir}/{member}", "--bin", self.bin, "--workers", "2", *os.environ["SWAP_OPTION"].split()],
                                    stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)

    # -- faults; each returns a function that undoes it --

    def kill(self, pids):
        with open(os.environ["RINGKEEP_DEATH_LOG"], "a", encoding="ascii") as log:
            log.writelines(f"expected {pid} KILL\n" for pid in pids)
        for pid in pids:
            try:
                os.kill(pid, signal.SIGKILL)
            except ProcessLookupError:
                pass
        return lambda: None

    def kill_member(self, member):
        run = self.launcher(member)
        os.kill(run, signal.SIGSTOP)  # so that the launcher cannot restart its children
        children = [p for p, _ in self.children(member)]
        self.kill(children + [run])
        return lambda: self.start(member)

    def replace(self, member, via):
        """Kills the member, wipes its disk, deletes it through `via`, and joins a new one."""
        self.kill_member(member)
        holder = [self.holders[member]] if self.holders else []
        here = os.path.dirname(os.path.abspath(__file__))
        done = subprocess.run([f"{here}/replace.sh", member, via] + holder, env={**os.environ, "DIR": self.dir, "BUILD": self.build, "BIN": self.bin},
                              stdin=subprocess.DEVNULL, capture_output=True, timeout=180, check=False)
        if done.returncode != 0:
            sys.stderr.write(f"replacing {member}: {done.stdout.decode()[-400:]} {done.stderr.decode()[-400:]}\n")
            raise RuntimeError(member)
        return lambda: None

    def pause(self, pids):
        for pid in pids:
            os.kill(pid, signal.SIGSTOP)

        def go_on():
            for pid in pids:
                try:
                    os.kill(pid, signal.SIGCONT)
                except ProcessLookupError:
                    pass
        return go_on

    def drop(self, member, rules):
        text = "table inet chaos {}\ndelete table inet chaos\ntable inet chaos {\nchain input { type filter hook input priority 0;\n" + "\n".join(rules) + "\n}\n}\n"
        subprocess.run(self.inside(member) + ["nft", "-f", "-"], input=text.encode(), check=True)

    def heal(self, members):
        for m in members:
            subprocess.run(self.inside(m) + ["nft", "delete", "table", "inet", "chaos"], stderr=subprocess.DEVNULL, check=False)

    def cut(self, pairs):
        """For each (receiver, source) pair, drops the source's packets at the receiver."""
        rules = {}
        for at, source in pairs:
            rules.setdefault(at, []).append(f"ip saddr {self.address(source)} drop")
        for at, lines in rules.items():
            self.drop(at, lines)
        return lambda: self.heal(list(rules))

    def fill_disk(self, member, left):
        """Fills the member's disk except for `left` bytes. Injects ENOSPC instead if it has no disk of its own."""
        where = f"{self.dir}/{member}"
        if not os.path.ismount(where):
            return self.fault_file(member, error=ENOSPC)
        fs = os.statvfs(where)
        with open(f"{where}/filler", "wb") as f:
            try:
                os.posix_fallocate(f.fileno(), 0, max(1, fs.f_bavail * fs.f_frsize - left))
            except OSError:
                pass  # the disk is full, as intended
        return lambda: os.unlink(f"{where}/filler")

    def fault_file(self, member, jump=0, slow=0, error=0):
        with open(f"{self.dir}/{member}/faults", "r+b") as f:
            f.write(struct.pack("=qII", jump, slow, error))
        return lambda: self.calm(member)

    def calm(self, member):
        with open(f"{self.dir}/{member}/faults", "r+b") as f:
            f.write(bytes(16))


def ring(cluster, rng):
    """Lets each member reach only its two neighbors in a ring. With three members, cuts one link."""
    order = cluster.members[:]
    rng.shuffle(order)
    n, cuts = len(order), []
    for i in range(n):
        for j in range(i + 1, n):
            near = j - i == 1 or (j - i == n - 1 and n > 3)
            if not near:
                cuts += [(order[i], order[j]), (order[j], order[i])]
    return cluster.cut(cuts)


def await_unsealed(cluster, members):
    """Only the CO can unseal a cluster whose last unsealed core was killed."""
    def check():
        require(any(map(cluster.is_unsealed, members)), "all are sealed")

    if not any(map(cluster.is_unsealed, members)):
        print(f"  waiting until {' or '.join(members)} is unsealed again")
        eventually("a peer unseals another member", check)


def begin(cluster, kind, member, rng):
    others = [m for m in cluster.members if m != member]
    other = rng.choice(others)
    if kind in SEALING:
        await_unsealed(cluster, others)
    subject = {"kill leader": "daemon", "kill daemon": "daemon", "kill worker": "worker", "kill keeper": "keeper", "pause leader": "daemon",
               "pause follower": "daemon", "pause worker": "worker"}.get(kind)
    if kind == "replace member":
        return cluster.replace(member, other)
    if kind == "kill member":
        return cluster.kill_member(member)
    if kind == "pause member":
        return cluster.pause([cluster.launcher(member)] + [p for p, _ in cluster.children(member)])
    if subject:
        pids = cluster.pids(member, subject)
        pids = [rng.choice(pids)] if subject == "worker" and pids else pids
        return cluster.kill(pids) if kind.startswith("kill") else cluster.pause(pids)
    if kind == "cut pair":
        return cluster.cut([(member, other), (other, member)])
    if kind == "cut one way":
        return cluster.cut([(member, other)])
    if kind == "isolate leader":  # clients still reach it
        return cluster.cut([(member, o) for o in others] + [(o, member) for o in others])
    if kind == "isolate from all":
        cluster.drop(member, ["iifname != lo drop"])
        return lambda: cluster.heal([member])
    if kind == "ring":
        return ring(cluster, rng)
    if kind == "loss":
        cluster.drop(member, [f"iifname != lo numgen random mod 100 < {rng.choice((5, 15, 30))} drop"])
        return lambda: cluster.heal([member])
    if kind == "slow disk":
        return cluster.fault_file(member, slow=rng.choice((20, 100, 400)))
    if kind == "failing disk":
        return cluster.fault_file(member, error=EIO)
    if kind == "full disk":
        return cluster.fill_disk(member, rng.choice((0, 1 << 20, 100 << 20)))
    return cluster.fault_file(member, jump=rng.choice((-1, 1)) * rng.choice((5, 3600, 86400 * 400)))


def victims(cluster, step, rng):
    """(kind, member) of the step's faults."""
    kind, leader = step["kind"], None
    if kind in LEADER or kind == "pause follower":
        leader = cluster.leader()
    first = rng.choice([m for m in cluster.members if kind != "pause follower" or m != leader])
    if kind in LEADER and leader is not None:
        first = leader
    return [(kind, first)] + ([(step["second"], first)] if "second" in step else [])


def carry_out_step(cluster, number, step, record):
    rng, ends = random.Random(step["draw"]), []
    try:
        for kind, member in victims(cluster, step, rng):
            line = {"step": number, "kind": kind, "member": member, "s": time.monotonic_ns()}
            try:
                ends.append(begin(cluster, kind, member, rng))
            except (OSError, IndexError, subprocess.SubprocessError) as e:
                line["failed"] = repr(e)  # for example, the process had already exited
            line.update(b=time.monotonic_ns(), seconds=step["seconds"])
            record(line)
        time.sleep(step["seconds"])
    finally:
        for end in ends:
            end()
        record({"step": number, "kind": "heal", "s": time.monotonic_ns()})


def carry_out(cluster, steps, record):
    zero = time.monotonic() + 1  # run.sh starts its clients meanwhile
    for number, step in enumerate(steps):
        if time.monotonic() - zero > steps[-1]["at"] + steps[-1]["seconds"]:
            break  # a slow replacement used up the clients' running time
        time.sleep(max(0, zero + step["at"] - time.monotonic()))
        carry_out_step(cluster, number, step, record)
