#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks that docs/internals/libraft-workarounds.md matches raft-glue/workarounds/workarounds.def, and that every
test named in a row exists. --write regenerates the page."""
import fnmatch
import re
import subprocess
import sys

TABLE, PAGE = "raft-glue/workarounds/workarounds.def", "docs/internals/libraft-workarounds.md"
HEAD = """# libraft 0.15 and its workarounds

Read this before changing `raft-glue/`. Every platform uses Debian 12's unmodified libraft
([why](decisions/0005-libraft-workarounds.md)), built without assertions. `raft-glue/workarounds/` wraps its I/O table,
`struct raft_io`, and corrects `struct raft`, whose fields lint allows only in `raft-glue/workarounds/libraft.h`.
The workarounds are untested with libraft's assertions enabled. `tests/lint/workarounds.py --write` generates this page.

## Using libraft

Call `raft_uv_init`, wrap the table, `raft_init`, apply settings, `raft_bootstrap` (first member only), then
`raft_start`, which loads the entire log into memory. Everything runs on one thread. Only index and term together
identify an entry.

- `raft_apply` needs lengths divisible by 8 (`payload.h` pads), or the log will not reload. Its callback reports only
  the first entry, so results come from the applier. Errors other than `RAFT_NOTLEADER` may leave the request queued,
  and are fatal. Lost leadership means an unknown outcome.
- `fsm.apply` sees no barriers or configurations; its index is `raft_last_applied() + 1`. It and `fsm.restore` must
  never fail, or replication stalls.
- `fsm.snapshot` is called only after applying; `RAFT_BUSY` defers it to the next entry.
- `raft_barrier` fails during a leadership transfer, so it is retried at each event.
- `raft_add`, `raft_assign` and `raft_remove` run one at a time. libraft uses their requests after errors, and
  `raft_transfer`'s after completion or lost leadership, so these are never freed.
- `raft_leader` may name a dead leader until the election timeout. `RAFT_UNAVAILABLE` has no callback and is polled.
- An `io->send` error inside `recv` causes a double free, so the message is accepted and dropped.
- `io->recover` appends the configuration with term 1, which a sole voter still commits.
- `raft_heap_set` is process-wide. The first configuration uses a zeroing heap (B19).

**Disk.** The log is written by `io_submit`, invisible to a preloaded `write`. Blocking writes fall back to libuv's pool
(16 threads, no long jobs of ours), so `log_files.c` zero-fills files in advance. It also moves the 20 to 40 ms teardown
of each write context off the loop, and computes checksums eight bytes at a time. libraft batches writes behind the one
in flight; `proposals.c` batches messages. Term and vote are synced on the loop. Failed truncations are silent, so
`CUT_ERROR` checks file names.

**Network.** Only the connecting side writes, to a socket pair that `cluster/link/stream.c` carries over TLS. Messages
are unlimited in size, so only members may connect, identified by certificate. A full send queue returns an error, and
libraft probes again. An unwanted append becomes a heartbeat, so the follower keeps its leader.

**Elections.** Followers refuse candidates until their own timer expires, so elections take 1.3 to 2.5 timeouts;
`raft-glue/workarounds/leader.c` shortens this after a crash. Timeouts come from the system's generator instead of
libraft's unseeded `rand()`.

**Settings** (libraft's defaults in parentheses): election 600 ms (1,000), heartbeat 100 ms, pre-vote on (off), snapshot
after 16,384 entries (1,024), 32,768 retained (2,048), snapshot retry 1 s (30), automatic log recovery and snapshot
compression off (on).

## Bugs

Parentheses give the version with a fix.

- **B1** commits entries of older terms by counting, without appending its own (Raft, figure 8; 0.17.1).
- **B2** acknowledges its whole log, including another leader's tail (cowsql 0.22).
- **B3** acknowledges an old term's write to the new leader (0.17.1).
- **B4** votes twice in a term during leadership transfer (cowsql 0.22).
- **B5** silently truncates an open segment at the first damaged byte, losing acknowledged entries.
- **B6** renumbers the old tail after a crash during snapshot installation.
- **B7** continues after failed writes, truncations and internal errors, and leads with a stalled disk (partly 0.16 to
  0.18.1).
- **B8** obeys a request to campaign with an unwritten tail (0.18).
- **B9** acknowledges unwritten snapshots, and retries unreadable ones forever (partly cowsql 0.22).
- **B10** campaigns during installation, then replies through a dangling pointer (0.17.1).
- **B11** campaigns with an unwritten tail (0.18).
- **B12** forgets on restart which configuration is uncommitted, and reverts to a compacted one (0.17.1).
- **B13** commits only when a follower has everything sent, hence `LIMIT_RAFT_BATCHES` (0.17.1).
- **B14** removes segments concurrently for snapshot and truncation (partly 0.18).
- **B15** sends its whole tail in one message, and queues without limit (partly cowsql 0.22).
- **B16** uses freed memory when closing, so `replica_stop` only commits the store before exit (0.18).
- **B17** appends entries from before a compacted log's start.
- **B18** double-frees an entry that is truncated while in use and then returns.
- **B19** leaks heap bytes in barriers and configurations, which also carry no index.
- **B20** denies the vote to a server unaware of its promotion.
- **B21** refuses pre-votes without reporting the newer term.
- **B22** lets a sole voter lead again in its old term.
- **B23** adopts any term, although the highest prevents all elections.

Three problems remain. A renumbered tail of only configurations passes the startup check (B6, B19). A crash between
writing a snapshot and removing segments can leave a renumbered tail; the member then refuses to start and must rejoin.
Members dial a removed member until they restart.

## Replacing libraft

Debian 13's 0.22.1 is a different engine behind the old interface. Adopting it requires passing `make workarounds`,
`make mutants` and `make sim`, rolling upgrades with either version leading and reading the other's log, and fixes or
workarounds for these reported bugs. None was reproduced here; all but the last were read in the source of 0.22.1-1.

- A failed log write crashes, because the retry starts another write's timer (`uv_append.c`).
- A configuration batched with other entries gets the first one's index and never commits (`replication.c`).
- A snapshot arriving while one is written dereferences null; `raft_apply` drops all buffers but the first; every append
  truncates the log (`legacy.c`).
- Followers stall under a 0.15 leader.

## Workarounds

C numbers are [replication rules](replication.md). `raft-glue/workarounds/workarounds.def` names the tests that must
fail when `make workarounds` disables a workaround. The evidence is *real* (harm to real files), *simulated*
(`make mutants`; "with" names others that must also be disabled) or *recorded* (a unit test replays messages, without
provoking harm).

"""
ROW = re.compile(r'^X\((\w+), "(\w+)", "([^"]+)", "([^"]+)"\)$', re.M)
rows = ROW.findall(open(TABLE, encoding="utf-8").read())


# The workarounds that each seeded bug disables together, for the bugs that the simulator finds.
budget = dict(re.findall(r"^X\((\w+), (\d+),", open("tests/sim/mutants.def", encoding="utf-8").read(), re.M))
hunted = [re.findall(r"WORKAROUND_(\w+)", disabled) for mutant, disabled in re.findall(
    r"\{ MUTANT_(\w+),\s+\d,\s+\{([^}]*)\}", open("tests/sim/mutants.c", encoding="utf-8").read()) if budget.get(mutant) != "0"]


def shown(name, tests):
    if "provoke_" in tests:
        return "real"
    groups = sorted((g for g in hunted if name in g), key=len)
    if not groups:
        return "recorded"
    others = [f"`{f}`" for f in groups[0] if f != name]
    return "simulated" + (f" with {' and '.join(others)}" if others else "")


page = HEAD + "".join(f"- `{n}` ({f}, {shown(n, t)}): {w}.\n" for n, f, w, t in rows)
if "--write" in sys.argv:
    open(PAGE, "w", encoding="utf-8").write(page)

bad = []
if len(rows) != open(TABLE, encoding="utf-8").read().count("\nX("):
    bad.append(f"{TABLE}: a row that cannot be read")
if open(PAGE, encoding="utf-8").read() != page:
    bad.append(f"{PAGE} is not {TABLE}: run tests/lint/workarounds.py --write")
files = subprocess.run(["git", "ls-files", "tests/unit/*.c"], capture_output=True, text=True, check=True).stdout.split()
known = [f"{s} {n}" for f in files for s, n in re.findall(r"^Test\((\w+),\s*(\w+)", open(f, encoding="utf-8").read(), re.M)]
provoking = subprocess.run(["git", "ls-files", "tests/standalone/provoke_*.run"], capture_output=True, text=True, check=True).stdout.split()
for suite in (p.removeprefix("tests/standalone/").removesuffix(".run") for p in provoking):
    known += [f"{suite} {n}" for n in re.findall(r'^    \{ "(\w+)",', open(f"tests/standalone/{suite}.c", encoding="utf-8").read(), re.M)]
for name, _, _, tests in rows:
    for test in tests.split("; "):
        if test not in ("sim", "-") and not fnmatch.filter(known, test):
            bad.append(f"{TABLE}: {name}: there is no test {test}")
for name, _, _, tests in rows:
    if ("sim" in tests.split("; ")) != any(name in group for group in hunted):
        bad.append(f"{TABLE}: {name}: what it says of the simulator is not what tests/sim/mutants.* hunt")
print("\n".join(bad))
sys.exit(1 if bad else 0)
