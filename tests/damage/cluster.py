# SPDX-License-Identifier: Apache-2.0
"""Three members, and for each an application that prefers it and stays logged in through all trials."""
import itertools
import os
import re
import tempfile
import urllib.error
import urllib.request
from pathlib import Path

import faults
from application import Application
from commands import BASE, REPO, eventually, fields, new_password, require, run
from files import FILES, content
from member import SO, Member
from observer import Observer
from tolerance import stop_if_healthy
from workload import PIN, Workload

PO, CO, DOMAIN = "--po-pin-file secrets/po.pin", "--co-pin-file secrets/co.pin", "--domain-pin-file secrets/domain.pin"
AUDITOR = "--auditor-pin-file secrets/auditor.pin"
SNAPSHOT_ENTRIES = 32
TWO_DAYS = 2 * 86400


class DamagedMember(Member):
    def __init__(self, name, host, disk):
        self.disk = disk and (name if disk == "all" else f"{name}/{disk}")
        self.has_auditor = False
        super().__init__(name, host)

    def configure(self, host):
        if self.disk:
            faults.mount_disk(self.disk)
        super().configure(host)
        with open(f"{self}/ringkeepd.conf", "a") as config:
            config.write(f"[raft]\nsnapshot_threshold = {SNAPSHOT_ENTRIES}\n[monitoring]\nlisten = {host}:{BASE + 1796}\n")

    def is_running(self):
        return self.process is not None and self.process.poll() is None

    def has_given_up(self):
        """Without its core, a member keeps its daemon running, so that `status` can name the remedy."""
        return not self.is_running() or "not restarted" in self.log("run").rpartition(" core isolated ")[2]

    def check_status(self):
        self.admin("status --check", record=False)

    def create_auditor(self):
        self.admin(f"auditor init {AUDITOR}")
        self.has_auditor = True

    def page(self, path):
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        try:
            return opener.open(f"http://{self.host}:{BASE + 1796}/{path}", timeout=10).read().decode()
        except urllib.error.HTTPError as error:
            return f"{error.code} {error.read().decode().strip()}"

    def log(self, name):
        return Path(f"{self}/log/{name}.log").read_text(errors="replace")

    def starts(self):
        return len(re.findall(r" started (?:ringkeepd|keeper) ", self.log("run")))

    def let_a_day_pass(self):
        """A member that is damaged twice in a day stays down, but each trial stands for a day of its own."""
        path = Path(f"{self}/store/LAST_DAMAGE")
        if path.exists() and (found := re.fullmatch(rb"(\d+)\n", path.read_bytes())):
            path.write_text(f"{max(int(found[1]) - TWO_DAYS, 1)}\n")


class Cluster:
    def __init__(self, disk):
        self.disk, self.members, self.applications, self.older = disk, [], {}, {}
        self.serials = itertools.count()
        self.probe = self.workload = self.observer = None

    def set_up(self):
        for name in ("so", "po", "co", "auditor", "initial", "demo"):
            new_password(name)
        self.members = [DamagedMember(f"m{i}", f"127.0.1.{i}", self.disk) for i in (1, 2, 3)]
        first = self.members[0]
        first.admin(f"cluster create damage {SO} {PO} {CO} --domain-out secrets/domain.pin")
        first.wait_unsealed()
        for member in self.members[1:]:
            self.join(member, first)
        self.settle()
        first.admin("backup schedule 0")
        first.admin(f"backup key 1 alice --out shares {PO}")
        for label in ("demo", "deleted"):
            first.admin(f"keyring create {label} {CO} --password-pin-file secrets/initial.pin")
        first.admin(f"keyring delete deleted delete {CO}")
        self.register("operator")
        run(f"ringkeep --config operator/ringkeep.conf keyring password demo --pin-file secrets/initial.pin --new-pin-file {PIN}")
        for command in ("policy set --keyring demo --policy key_grace_days --value 7", "key create demo --label mistake", "key destroy demo mistake"):
            run(f"ringkeep --config operator/ringkeep.conf {command} --pin-file {PIN}")
        self.start_applications()
        self.workload = Workload(self.applications[first])
        for member in self.members:
            self.keep_older_copies(member)
        self.workload.withdraw_keys(self.applications[first])

    def register(self, name, options=""):
        self.members[0].admin(f"client register {name} --out {name} {PO} {options}")
        self.members[0].admin(f"keyring assign demo {name} {PO}")

    def start_applications(self):
        self.probe = Application("probe")
        for member in self.members:
            self.members[0].admin(f"affinity create near-{member} {PO}")
            self.members[0].admin(f"affinity add near-{member} {member} {PO}")
            self.register(f"at-{member}", f"--affinity near-{member}")
        self.settle()
        for member in self.members:
            self.applications[member] = Application(f"at-{member}")
            self.applications[member].open(f"at-{member}/ringkeep.conf", "demo", PIN)
        self.observer = Observer("demo", PIN, "operator", [f"at-{member}" for member in self.members])

    def join(self, member, peer):
        self.join_with(member, fields(peer.admin(f"--json member invite {PO}"))["token"])

    def join_with(self, member, token):
        member.admin(f"member join {token} {SO} {DOMAIN}")
        member.wait_unsealed()

    def keep_older_copies(self, member):
        self.settle()
        member.admin("backup create")
        self.older[member] = {}
        for file in FILES:
            for path in file.paths(member.name):
                self.older[member][file] = self.older[member][path] = content(path)

    def older_copy(self, member, file, path):
        """Segments and snapshots change their names, so any earlier file of the same kind stands in."""
        return self.older[member].get(path) or self.older[member].setdefault(file, content(path))

    def others(self, member):
        return [m for m in self.members if m is not member]

    def settle(self):
        """Waits until every member reports that all are healthy."""
        for member in self.members:
            eventually(f"{member} reports a healthy cluster", member.check_status)

    def crash_if_healthy(self, asked, member, under_fault=True):
        stop_if_healthy(asked, Member.is_healthy, member.crashed,
                        lambda: self.workload.command("operator", f"key create demo --label written{next(self.serials)}"), under_fault)

    def in_role(self, role, random):
        def find():
            found = [row["name"] for row in self.members[0].query("status")["rows"] if row["role"] == role]
            require(found, "there is none")
            return random.choice(found)
        name = eventually(f"a member is {role}", find)
        return next(m for m in self.members if m.name == name)

    def replace(self, member):
        """The remedy for a file that only this member holds. Runs the manual's commands, in the manual's order."""
        peer, replies = self.others(member)[0], {}
        at_member = {
            "systemctl stop ringkeep": member.stop,
            "systemctl start ringkeep": member.start,
            'mv core store raft tls "$(mktemp -d old.XXX)"':
                lambda: run(f"mv {member}/core {member}/store {member}/raft {member}/tls {tempfile.mkdtemp(prefix='old-', dir='.')}"),
            "ringkeep init m3": member.initialize,
            "ringkeep member join TOKEN": lambda: self.join_with(member, replies["member invite"]["token"]),
            "ringkeep auditor init": member.create_auditor,
        }
        recipe = re.search(r"(?s)```sh\n(.*?)```", (REPO / "docs/operations/damage.md").read_text())[1]
        for line, place in re.findall(r"(?m)^(.*?) +# (.*)", recipe):
            if place.startswith("at m1"):
                command = line.removeprefix("ringkeep ").replace("m3", member.name)
                replies[command] = fields(peer.admin(f"--json {command} {PO}"))
            else:
                at_member[line]()
        peer.admin(f"affinity add near-{member} {member} {PO}")
        self.keep_older_copies(member)

    def set_audit_files_aside(self, member):
        """The remedy for the damaged audit files that `check` names: docs/operations/audit.md. False if it names none."""
        member.stop()
        damaged = re.findall(r"audit: (\S+\.log) is damaged", run(f"ringkeep check {member}", codes=None).stdout)
        member.start()
        self.settle()
        if not damaged:
            return False
        if not member.has_auditor:
            member.create_auditor()
        member.admin(f"audit rotate {AUDITOR}")
        directory, aside = Path(f"{member}/audit"), tempfile.mkdtemp(prefix="old-", dir=".")
        eventually("a new file starts", lambda: require(max(directory.glob("*.log")).name > max(damaged), "none does"))
        run(f"mv {' '.join(str(path) for path in directory.glob('*.log') if path.name <= max(damaged))} {aside}")
        return True

    def check_alone(self, member):
        """A new application that can reach no other member finds every key, and no destroyed one."""
        config = Path("operator/alone.conf")
        config.write_text(re.sub(r"(?m)^member = .*\n", "", Path("operator/ringkeep.conf").read_text()) + f"member = {member.endpoint}\n")
        self.settle_index(member)
        try:
            self.probe.open(str(config), "demo", PIN, member.host)
            self.workload.check_all(self.probe)
        finally:
            self.probe.close()

    def settle_index(self, member):
        latest = max(m.query("status")["committed"] for m in self.others(member))
        eventually(f"{member} catches up", lambda: require(member.query("status")["visible"] >= latest, "it is behind"))

    def close(self):
        if self.observer:
            self.observer.close()
        for application in [self.probe, *self.applications.values()]:
            if application is not None:
                application.process.kill()
                application.process.wait()


def allow_deaths(member):
    """A process that maps a damaged file may die of it. Trials bound the restarts instead."""
    log = Path(os.environ["RINGKEEP_DEATH_LOG"])
    died = re.findall(rf"death of \S+ pid (\d+) by (SIG\w+) in {re.escape(str(Path(member.name).resolve()))}$", log.read_text(), re.M)
    with open(log, "a") as out:
        out.writelines(f"expected {pid} {signal}\n" for pid, signal in died)
