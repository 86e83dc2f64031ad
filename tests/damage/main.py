# SPDX-License-Identifier: Apache-2.0
"""Runs trials on one cluster, in the directory that cluster.sh has prepared: main.py SEED TRIAL..."""
import json
import random
import re
import sys
import time
import traceback
from pathlib import Path

import faults
from cluster import Cluster, allow_deaths
from commands import Failure, eventually, note, require, run, transcript
from files import FILES, unknown_files

ROUNDS = 5  # of the application after each step: enough for a write, a login and the use of every key
DISK_FAULT_SECONDS = 15  # longer than any wait that the promise allows
RESTARTS = 4  # of the daemon and the key manager, besides those of the test; more are a loop
REMEDY = "stop this member.*member delete.*move core.*start this member.*ringkeep init.*member join"  # the manual's order


class Trial:
    def __init__(self, cluster, seed, name):
        self.subject, self.fault, role, moment, _ = name.split("/")
        self.cluster, self.random, self.stopped = cluster, random.Random(f"{seed}/{name}"), moment == "stopped"
        self.file = next((file for file in FILES if file.name == self.subject), None)
        self.role, self.member, self.outcome = role, None, "no repair was needed"
        self.stops = 0

    def prepare(self):
        """Chooses the member. Some files exist only after a restart or a repair, which may change its role."""
        def choose():
            member = self.cluster.in_role(self.role, self.random)
            member.let_a_day_pass()
            if self.subject == "backup":
                member.admin("backup create")
            if self.file is None or self.file.paths(member.name):
                return member
            member.stop()
            if self.file.after_repair:
                faults.truncation(FILES[0].paths(member.name)[-1], self.random, None)
            member.start()
            self.cluster.settle()
            allow_deaths(member)
            raise Failure(f"{member} has no {self.file.pattern}")
        self.member = eventually(f"a {self.role} has the file", choose)

    def damage(self):
        def attempt():
            paths = self.file.paths(self.member.name)
            require(paths, "there is none")
            path = self.random.choice(paths)
            try:
                return f"{path}: {getattr(faults, self.fault)(path, self.random, self.cluster.older_copy(self.member, self.file, path))}"
            except FileNotFoundError:
                raise Failure("the member has just renamed it") from None
        note(eventually(f"{self.member} has a file {self.file.pattern}", attempt))

    def stop(self):
        """A leader crashes, because it would hand over before an orderly stop."""
        self.member.stop(crash=self.role == "leader" and self.stopped)
        self.stops += 1

    def stop_with_file(self, wait_rounds):
        """A member that stops right after a snapshot has no open segment. It then runs and stops once more."""
        self.stop()
        if not self.file.paths(self.member.name):
            self.member.start()
            self.cluster.settle()
            wait_rounds(1)
            self.stop()

    def with_damaged_file(self, wait_rounds):
        if self.stopped:
            self.stop_with_file(wait_rounds)
            self.damage()
        else:
            self.damage()
            wait_rounds(ROUNDS)
            self.stop()  # many files are read only at the next start
        self.verdict = run(f"ringkeep check {self.member}", codes=None)
        self.member.start()
        wait_rounds(ROUNDS)

    def with_faulty_disk(self, wait_rounds):
        if self.stopped:
            self.stop()
        with getattr(faults, self.fault)(self.member.disk):
            if self.stopped:
                self.member.start(log=f"../{self.member}-start.log")
            end = time.monotonic() + DISK_FAULT_SECONDS
            others = self.cluster.others(self.member)
            self.cluster.crash_if_healthy(others, self.random.choice(others))
            while time.monotonic() < end:
                wait_rounds(1)
            if self.subject in ("disk_store", "disk_raft", "disk_all"):
                status = self.cluster.others(self.member)[0].admin("status --check", codes=None)
                require(status.returncode != 0 and self.member.name in status.stderr, f"the other members' status says: {status.stdout}")
            if (self.subject, self.fault) in (("disk_all", "stall"), ("disk_all", "full"), ("disk_raft", "full")):
                self.check_own_report()
        require(self.member.is_running(), "the launcher has exited instead of waiting for its disk")

    def recovers(self):
        """Returns False once the member has given up."""
        def check():
            if self.member.has_given_up():
                return False
            self.member.check_status()
            return True
        return eventually(f"{self.member} is healthy again", check)

    def follow_remedy(self):
        require(self.file is not None and self.file.local, f"{self.member} stays down, although its peers hold what it lost")
        for command in (self.member.admin("status --check", codes=None), self.verdict):
            text = " ".join((command.stdout + command.stderr).split())
            require(command.returncode != 0 and re.search(REMEDY, text), f"'{command.args[1:]}' names no remedy: {text}")
        self.cluster.replace(self.member)
        self.outcome = "the remedy worked"

    def only_audit_files(self):
        """Whether all the damage that `check` found is in exported audit files, which no member can repair."""
        return re.search(rf"(?m)^damages +{self.verdict.stdout.count('.log is damaged')}$", self.verdict.stdout)

    def check_own_report(self):
        if self.fault == "stall" and not self.stopped:
            for path in ("metrics", "ready"):
                text = self.member.page(path)
                require(text == "503 the disk is not responding", f"/{path} says: {text}")
        elif self.fault == "full":
            self.member.admin("status --check", codes=(8,))

    def check_reports(self, before):
        """A repair appears in the status, the metrics and the audit log."""
        status = self.member.query("status")
        latest = status.get("recent_repairs", [None])[0]
        require(self.verdict is None or self.verdict.returncode != 1 or self.only_audit_files() or latest != before,
                f"ringkeep check found damage, but no repair is reported: {self.verdict and self.verdict.stdout}")
        if latest == before or latest is None:
            return
        found, kind = re.match(r"(\S+) (\w+):", latest).groups()
        self.outcome = f"repaired: {kind}"
        require(any("test this member's disk" in step for step in status["next_steps"]), "the status asks for no test of the disk")
        metrics = self.member.page("metrics")
        require(re.search(rf'(?m)^ringkeep_repairs_total{{kind="{kind}"}} [1-9]', metrics) and re.search(r"(?m)^ringkeep_repair_age_seconds \d", metrics),
                "the metrics lack the repair")
        eventually("the audit log records the repair", lambda: require(
            any(f"kind={kind} found={found}".encode() in path.read_bytes() for path in Path(f"{self.member}/audit").glob("*.log")), "it does not"))

    def run(self):
        self.prepare()
        self.verdict = None
        before, starts = self.member.query("status").get("recent_repairs", [None])[0], self.member.starts()
        self.cluster.observer.start(f"at-{self.member}")
        with self.cluster.workload.running(self.cluster.applications[self.member]) as wait_rounds:
            wait_rounds(1)
            self.cluster.observer.wait_for_readers()
            (self.with_damaged_file if self.file else self.with_faulty_disk)(wait_rounds)
            repaired = self.recovers()
            restarts = self.member.starts() - starts - 2 * max(self.stops, 1)  # the daemon and the keeper
            require(restarts <= RESTARTS, f"the member's processes restarted {restarts} times")
            if not repaired:
                self.follow_remedy()
            self.cluster.settle()
        self.cluster.observer.finish()
        self.cluster.check_alone(self.member)
        if repaired:
            self.check_reports(before)
        if self.subject in ("audit_export", "core_audit") and self.cluster.set_audit_files_aside(self.member):
            self.outcome = "the remedy worked"
        allow_deaths(self.member)


def check_end(cluster, last):
    """No damage is left or has spread, and the table knows every file. The last trial's member can carry the majority."""
    cluster.crash_if_healthy(cluster.members, last.random.choice(cluster.others(last.member)), under_fault=False)
    cluster.settle()
    for member in cluster.members:
        cluster.workload.check_all(cluster.applications[member])
    for member in cluster.members:
        member.stop()
    for member in cluster.members:
        run(f"ringkeep check {member}")
        require(not unknown_files(member.name), f"tests/damage/files.py lacks {unknown_files(member.name)}")


def main(seed, *names):
    subject = names[0].split("/")[0]
    cluster, title = Cluster(subject.removeprefix("disk_") if subject.startswith("disk_") else None), f"{subject}: setup"
    try:
        cluster.set_up()
        for title in names:
            transcript.clear()
            began, trial = time.monotonic(), Trial(cluster, seed, title)
            trial.run()
            print(f"ok {title}: {trial.outcome} ({time.monotonic() - began:.0f} s)")
        title = f"{subject}: no damage is left"
        check_end(cluster, trial)
        print(f"ok {title}")
    except Exception as error:
        print(*transcript, sep="\n")
        if not isinstance(error, Failure):
            traceback.print_exc()
        print(f"not ok {title}: {error}")
        print(f"To repeat it: make damage SEED={seed} ONLY={title.split(':')[0]} KEEP=1")
        sys.exit(1)
    finally:
        if cluster.workload:
            print("slowest", json.dumps({what: round(seconds, 2) for what, seconds in cluster.workload.slowest.items()}))
        cluster.close()


if __name__ == "__main__":
    main(*sys.argv[1:])
