# SPDX-License-Identifier: Apache-2.0
"""inject.py SEED SECONDS LASTING [NS..]: injects the faults of `make chaos`, in the directory that run.sh has prepared.

SECONDS of short faults come first. Each of the faults in LASTING (a comma-separated list, or "all") then stays until every
member has reported it and clients must have left a stale member. If a member keeps reporting a healthy cluster instead,
another one is killed, and a write must succeed. NS lists the pids that hold the members' network namespaces.
"""
import json
import os
import random
import signal
import sys
import time
from contextlib import ExitStack, contextmanager
from pathlib import Path

import nemesis
from commands import BUILD, STALE_SECONDS, Failure, eventually, fields, require, run
from observer import Observer
from tolerance import stop_if_healthy

KEYRING, PIN = "observed", "secrets/observed.pin"
PEER_PORT, TRANSFER_PORT = 1793, 1794
LASTING_SECONDS = STALE_SECONDS + 4
COPY, COPY_ADDRESS = "copy", "10.77.0.200"


def admin(member, command, **options):
    return run(f"ringkeep --socket {member}/ctl/admin.sock --pins secrets/cores {command}", **options)


def settle(cluster):
    for member in cluster.members:
        eventually(f"{member} reports a healthy cluster", lambda: admin(member, "status --check"))


@contextmanager
def until(undo):
    try:
        yield
    finally:
        undo()


def firewall(cluster, member, rule):
    cluster.drop(member, [f"iifname != lo {rule} drop"])
    return until(lambda: cluster.heal([member]))


@contextmanager
def copied(cluster, member, _):
    """The copy runs in the clients' network namespace."""
    with until(cluster.pause([pid for pid, _ in cluster.children(member)])):
        run(f"cp -a {member} {COPY}")
    config = Path(f"{COPY}/ringkeepd.conf")
    config.write_text(config.read_text().replace(f"{cluster.address(member)}:", f"{COPY_ADDRESS}:"))
    run(f"ip address replace {COPY_ADDRESS}/24 dev chaos")
    settle(cluster)
    with ExitStack() as cleanup:
        cleanup.callback(run, f"rm -r {COPY}")
        process = cluster.start(COPY)
        cleanup.callback(process.wait)
        cleanup.callback(process.terminate)
        eventually("the copy runs", lambda: admin(COPY, "status"))
        yield
        require(fields(admin(COPY, "--json status"))["state"] != "authorized", "the copy is unsealed")
        for other in cluster.members:
            require(COPY_ADDRESS not in admin(other, "member list").stdout, f"{other} lists the copy as the member")


# Each takes the cluster, the member and its peers. Clients reach all members throughout.
LASTING = {
    "no_fault": lambda *_: ExitStack(),
    "full_disk": lambda cluster, member, _: until(cluster.fill_disk(member, 0)),
    "cut_off": lambda cluster, member, peers: until(cluster.cut([(member, peer) for peer in peers])),
    "cut_from_one": lambda cluster, member, peers: until(cluster.cut([(member, peers[0])])),
    "cut_inbound": lambda cluster, member, _: firewall(cluster, member, f"tcp dport {PEER_PORT}"),
    "cut_outbound": lambda cluster, member, _: firewall(cluster, member, f"tcp sport {PEER_PORT}"),
    "cut_transfers": lambda cluster, member, _: firewall(cluster, member, f"tcp dport {TRANSFER_PORT}"),
    "copied_member": copied,
}
ON_LOOPBACK = ["no_fault", "full_disk"]


def lasting_fault(cluster, seed, kind):
    member, *peers = random.Random(f"{seed}/{kind}").sample(cluster.members, len(cluster.members))
    role = cluster.status(member)["role"]
    write = f"ringkeep --config client/ringkeep.conf key create {KEYRING} --label {kind}-{time.monotonic_ns()} --pin-file {PIN}"
    print(f"  {kind} at the {role} {member}")
    with LASTING[kind](cluster, member, peers):
        end = time.monotonic() + LASTING_SECONDS
        stopped = stop_if_healthy(cluster.members, lambda at: admin(at, "status --check", codes=None).returncode == 0,
                                  lambda: until(cluster.kill_member(peers[-1])), lambda: run(write), kind != "no_fault")
        time.sleep(max(0, end - time.monotonic()))
    if stopped:
        print(f"  the cluster was healthy, and accepted a write without {peers[-1]}")


def require_recovered(member):
    """The member reports no problem but the restarts that the faults have caused."""
    result = admin(member, "status --check", codes=None)
    problems = [line for line in (result.stdout + result.stderr).splitlines() if line.startswith("problem:")]
    require(result.returncode == 0 or (problems and all("keeps restarting" in line for line in problems)), f"{problems}")


def clear_restart_counts(cluster):
    """A launcher reports repeated exits for ten minutes. It is restarted only after all members have recovered unaided."""
    for member in cluster.members:
        for other in cluster.members:
            eventually(f"{other} recovers", lambda: require_recovered(other))
        if fields(admin(member, "--json status")).get("restarting", "no") != "no":
            start_again = cluster.kill_member(member)
            Path(f"{member}/run.status").unlink()  # holds the counts
            start_again()


def short_faults(cluster, observer, steps):
    """These also kill workers and drop the clients' packets, so calls may fail."""
    with observer.pause(), open("events", "w", buffering=1) as events:
        nemesis.carry_out(cluster, steps, lambda event: print(json.dumps(event), file=events))
        clear_restart_counts(cluster)
        settle(cluster)


def observe(cluster, observer, title, faults):
    """Returns whether all went well. The history is checked even after another failure."""
    problems = []
    observer.start()
    for part in (observer.wait_for_readers, faults, lambda: settle(cluster), observer.finish):
        try:
            part()
        except Failure as failure:
            problems.append(f"error: {title}: {failure}")
    print(*problems or [f"{title}: {len(observer.calls)} observed calls, no violation"], sep="\n")
    return not problems


def main(seed, seconds, lasting, *holders):
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    possible = list(LASTING) if holders else ON_LOOPBACK
    kinds = possible if lasting == "all" else [kind for kind in lasting.split(",") if kind != "none"]
    if not set(kinds) <= set(possible):
        sys.exit(f"error: LASTING must be all, none, or a comma-separated list of: {' '.join(possible)}")
    cluster = nemesis.Cluster(os.getcwd(), BUILD, os.environ["BIN"], holders)
    steps = nemesis.plan(int(seed), float(seconds), len(cluster.members), bool(holders))
    observer = Observer(KEYRING, PIN, "client", [f"at-{member}" for member in cluster.members])
    with until(observer.close):
        results = [observe(cluster, observer, "short faults", lambda: short_faults(cluster, observer, steps))]
        results += [observe(cluster, observer, kind, lambda: lasting_fault(cluster, seed, kind)) for kind in kinds]
    sys.exit(0 if all(results) else 1)


if __name__ == "__main__":
    main(*sys.argv[1:])
