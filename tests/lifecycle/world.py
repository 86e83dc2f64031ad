# SPDX-License-Identifier: Apache-2.0
"""The clusters, clients and applications of one seed, and the steps that procedures share.

The keyring `demo` holds the samples, `quorum` has an activated role, `archived` has an archive, and `shared` forms the HA
group `group` with a second cluster, whose only member is m0. The observer writes and reads in `observed`.
"""
import collections
import copy
import os
import re
import shutil
from contextlib import contextmanager
from pathlib import Path

from application import Application
from commands import Failure, eventually, fields, new_password, note, require, retrying, run
from gateway import Gateway
from member import SO, Member
from model import AesVersion, State
from observer import Observer

FIRST_HOST = "127.0.1.1"  # the endpoint in every client's configuration
OPERATOR, GROUP = "operator/ringkeep.conf", "ha/group.conf"
FIXED_PIN = "secrets/fixed.pin"  # the password of all keyrings whose password no event changes
DOMAIN = "--domain-pin-file secrets/domain.pin"
ANCHOR = "anchor"  # a key in each keyring that no event removes
KEYRINGS = ("demo", "quorum", "archived", "shared", "observed")


class World:
    def __init__(self):
        self.random = None
        self.serials = collections.Counter()
        self.members, self.applications = [], []
        self.online_clients = ["operator", "pkcs11", "stc", "ha", "writer", "reader", "client"]  # the last is the gateway's
        self.site = self.observer = None
        self.paused = {}  # for each keyring that the current procedure interrupts, the reason
        self.gateway_current_at = 0.0  # the monotonic time from which the gateway must have the last restored key
        self.state = State(new_password("po"), new_password("co"), new_password("krco"))
        self.backup_file = self.backup_state = None
        # Everything that was ever made, whether or not it should still work.
        self.versions, self.credentials, self.blobs, self.group_keys, self.revoked_clients = [], [], [], [], []
        self.retired = set()  # versions that were retired, and then trimmed
        self.live_group_keys = set()  # outside State, because the second cluster keeps them through any restore
        self.anchors, self.sample_checks = {}, {}
        self.may_log_in = set()  # the applications whose login the current procedure ends
        self.may_need_trust = set()  # the clients that have not run `client trust` since a recovery
        self.lapsed = set()  # the members that have lost the role activation of keyring `quorum`
        self.activation_ended = self.group_may_differ = False
        self.ca_started = False
        self.offline_may_need_trust, self.offline_needs_trust, self.offline_missed_rotations = False, False, 0

    def unique(self, prefix):
        self.serials[prefix] += 1
        return f"{prefix}{self.serials[prefix]}"

    @property
    def serving(self):
        return [m for m in self.members if m.serves]

    @property
    def absent(self):
        return [m for m in self.members if not m.serves]

    @property
    def po(self):
        return f"--po-pin-file {self.state.po}"

    @property
    def co(self):
        return f"--co-pin-file {self.state.co}"

    def admin(self, command, **options):
        return self.random.choice(self.serving).admin(command, **options)

    def revoke(self, command):
        """A stopped member cannot confirm a revocation."""
        return self.admin(command, codes=(0 if all(m.process for m in self.members) else 8,))

    def user(self, command, pin=None, config=OPERATOR, **options):
        return run(f"ringkeep --config {config} {command} --pin-file {pin or self.state.krco}", **options)

    @contextmanager
    def new_login(self, keyring="demo", member=None, config=OPERATOR, pin=None):
        """A newly initialized application. If a member is given, it can reach no other."""
        pin = pin or (self.state.krco if keyring == "demo" else FIXED_PIN)
        try:
            self.probe.open(with_endpoints(config, [member]) if member else config, keyring, pin, member.host if member else "")
            yield self.probe
        finally:
            self.probe.close()

    # -- pauses --

    def pause(self, reason, *keyrings):
        """Names an outage of these keyrings, or of all. It ends with the next check_all."""
        note(f"pause: {reason}")
        self.paused |= dict.fromkeys(keyrings or (*KEYRINGS, "site"), reason)
        if "observed" in self.paused and self.observer.tasks:
            self.observer.finish()

    def attempt(self, keyring, what, action):
        """The action gets one attempt, unless the procedure has named a pause."""
        if keyring in self.paused:
            return retrying(f"{what} after the pause in which {self.paused[keyring]}", action)
        try:
            return action()
        except Failure as failure:
            raise Failure(f"not at the first attempt: {what}: {failure}") from None

    # -- members --

    def new_host(self):
        return self.unique("127.0.2.")

    def settle(self):
        """Waits until the serving members see each other and a leader, and have applied all earlier writes."""
        def check(member):
            status = member.query("status")
            rows = {row["name"]: row for row in status.get("rows", [])}
            require(set(rows) == {m.name for m in self.members}, f"it lists {sorted(rows)}")
            for other in self.serving:
                row = rows[other.name]
                require((row["alive"], row["state"], row["address"]) == ("yes", "authorized", other.endpoint), f"it shows {row}")
            require(any(rows[m.name]["role"] == "leader" for m in self.members if m.process), "it has no leader")
            member.known_peers = set(self.members) - {member}
            return status["applied"]
        applied = {m: eventually(f"{m} sees its peers", lambda: check(m)) for m in self.serving}
        latest = max(applied.values())
        for member in (m for m in self.serving if applied[m] < latest):
            eventually(f"{member} catches up", lambda: require(check(member) >= latest, "it is behind"))

    def join(self):
        member = Member(self.unique("m"), self.new_host())
        token = fields(self.admin(f"--json member invite {self.po}"))["token"]
        member.admin(f"member join {token} {SO} {DOMAIN}")
        member.wait_unsealed()
        self.members.append(member)
        self.settle()

    def drop(self, member, command):
        self.members.remove(member)
        self.offline_may_need_trust = True
        self.admin(f"member {command} {member} {self.po}")
        member.stop()

    # -- clients and keyrings --

    def register(self, name, *keyrings, options=""):
        at = self.serving[0]
        at.admin(f"client register {name} --out {name} {self.po} {options}")
        for keyring in keyrings:
            at.admin(f"keyring assign {keyring} {name} {self.po}")

    def register_offline(self):
        self.register("offline")
        self.offline_may_need_trust, self.offline_needs_trust, self.offline_missed_rotations = False, False, 0

    def trust_ca(self, config, **options):
        status = self.serving[0].query("ca rotate status")
        run(f"ringkeep --config {config} client trust {status.get('trust_fingerprint', status['ca_fingerprint'])}", **options)

    def repair_trust(self, names=None):
        for name in sorted(self.may_need_trust & set(self.online_clients if names is None else names)):
            self.trust_ca(f"{name}/ringkeep.conf")
            self.may_need_trust.remove(name)

    def update_gateway_password(self):
        run(f"cp {self.state.krco} secrets/demo.pin")

    def create_keyring(self, at, label, client, pin=FIXED_PIN):
        policies = " ".join(f"--policy {kind}_{action}=1" for kind in ("private", "secret") for action in ("cloning", "masking"))
        at.admin(f"keyring create {label} {policies} {self.co} --password-pin-file secrets/initial.pin")
        at.admin(f"keyring assign {label} {client} {self.po}")
        self.user(f"keyring password {label} --new-pin-file {pin}", "secrets/initial.pin", f"{client}/ringkeep.conf")
        at.admin(f"domain add {label} common --secret-pin-file secrets/cloning.pin {self.co} --password-pin-file {pin}")

    def with_holder(self, command):
        at, command = self.serving[0], f"{command} --ped-credential {self.unique('secrets/credential')}"
        request = re.search("[0-9a-f]{32}", at.admin(command, codes=(4,)).stderr)[0]
        at.admin(f"ped present {request} --holder-key alice.ped --module {os.environ['SOFTHSM']} --pin-file holder.pin --yes")
        at.admin(command)

    def activate(self):
        self.with_holder(f"role activate quorum krco --new-pin-file {FIXED_PIN}")
        self.lapsed, self.activation_ended = {m for m in self.members if m.tampered}, False
        self.settle()

    def back_up(self):
        self.settle()
        self.backup_file, self.backup_state = self.unique("./backup"), copy.copy(self.state)
        self.admin(f"backup create --out {self.backup_file}")

    # -- keys, credentials and blobs --

    def add_version(self, kind, name, number):
        def use():
            with self.new_login() as token:
                return kind(name, number, token, self.gateway)
        self.versions.append(self.attempt("demo", f"version {number} of {name} is usable", use))
        self.state.versions |= {self.versions[-1]}

    def create_key(self, kind):
        name = self.unique("key")
        self.user(f"key create demo {name} --type {kind.TYPE}")
        self.add_version(kind, name, 1)
        return name

    def versions_of(self, name):
        return sorted((v for v in self.state.versions if v.name == name), key=lambda v: v.number)

    def rotate_key(self, name):
        latest = self.versions_of(name)[-1]
        self.user(f"key rotate demo {name}")
        self.add_version(type(latest), name, latest.number + 1)

    def issue(self, kind):
        self.credentials.append(kind(self.gateway))
        self.state.credentials |= {self.credentials[-1]}

    def extract_blob(self):
        self.blobs.append(self.unique("blob"))
        self.user(f"key extract demo {ANCHOR} --out {self.blobs[-1]}")
        self.state.blobs |= {self.blobs[-1]}

    def create_group_key(self):
        label = self.unique("group-key")
        note(f"ha: C_GenerateKey {label}")
        self.ha.generate(label)
        self.group_keys.append(AesVersion(label, 1, self.ha))
        self.live_group_keys.add(self.group_keys[-1])

    def replace_group_key(self):
        old = self.group_keys[-1]
        self.create_group_key()
        note(f"ha: C_DestroyObject {old}")
        self.ha.destroy(old.label)
        self.live_group_keys.remove(old)

    @contextmanager
    def second_cluster_down(self):
        self.second.stop(crash=True)
        yield
        self.second.start()
        self.second.authorize("--co-pin-file secrets/co.pin")
        self.group_may_differ = True

    # -- setup --

    def start_application(self, name):
        self.applications.append(Application(name))
        return self.applications[-1]

    def create_clusters(self):
        for name in ("so", "initial", "fixed"):
            new_password(name)
        run("ringkeep domain create --out secrets/cloning.pin")
        first, self.second = Member(self.unique("m"), FIRST_HOST), Member("m0", self.new_host())
        for member, label, domain in ((first, "first", "domain"), (self.second, "second", "second-domain")):
            member.admin(f"cluster create {label} {SO} {self.po} {self.co} --domain-out secrets/{domain}.pin")
            member.wait_unsealed()
        self.members.append(first)
        first.admin(f"backup key 1 alice --out shares {self.po}")
        self.join()
        self.join()

    def create_keyrings(self):
        self.register("operator")
        self.second.admin(f"client register second --out second {self.po}")
        self.create_keyring(self.second, "shared", "second")
        for label in KEYRINGS:
            self.create_keyring(self.members[0], label, "operator", self.state.krco if label == "demo" else FIXED_PIN)
            with self.new_login(label) as token:
                token.generate(ANCHOR)
                self.anchors[label] = AesVersion(ANCHOR, 1, token)
        self.user("partition archive backup archived ./archive", FIXED_PIN)
        self.with_holder(f"ped enroll krco --keyring quorum --need 1 alice.ped.pub --pin-file {FIXED_PIN}")
        self.activate()

    def create_clients(self):
        self.register("pkcs11", "demo")
        self.register("client", "demo")
        self.register("writer", "observed")
        self.register("reader", "observed")
        self.register("ha", "shared")
        self.register("stc", options=f"--stc --keyring demo --pin-file {self.state.krco}")
        self.register("offline", "demo")
        self.settle()
        second = Path("second/ringkeep.conf").read_text().split("[cluster]")[1]
        Path(GROUP).write_text(f"{Path('ha/ringkeep.conf').read_text()}[cluster 1]\nfolder = ../second{second}")
        self.user("hagroup create group shared@0 shared@1", FIXED_PIN, GROUP)
        self.user("hagroup recover group relogin", FIXED_PIN, GROUP)

    def set_up(self):
        self.probe, self.pkcs11, self.stc, self.ha = map(self.start_application, ("probe", "pkcs11", "stc", "ha"))
        self.create_clusters()
        self.create_keyrings()
        self.create_clients()
        note("the applications pkcs11, stc and ha log in")
        self.pkcs11.open("pkcs11/ringkeep.conf", "demo", self.state.krco)
        self.stc.open("stc/ringkeep.conf", "demo", self.state.krco)
        self.ha.open(GROUP, "group", FIXED_PIN)
        self.pkcs11.stay_busy(ANCHOR)
        self.ha.stay_busy(ANCHOR)
        self.update_gateway_password()
        self.gateway = Gateway()
        self.observer = Observer("observed", FIXED_PIN, "writer", ["reader"])
        self.observer.start()

    def close(self):
        if self.observer:
            self.observer.close()
        for application in self.applications:
            application.process.kill()
            application.process.wait()


def with_endpoints(config, members):
    """Returns another configuration of the same client, which names only these members."""
    path = Path(config).with_name("endpoints.conf")
    path.write_text(re.sub(r"(?m)^member = .*\n", "", Path(config).read_text()) + "".join(f"member = {m.endpoint}\n" for m in members))
    return str(path)


def copy_of_client(name, members):
    """Returns the configuration of a copy of a client's directory, so that using it leaves the original's state unchanged."""
    shutil.rmtree(f"{name}-copy", ignore_errors=True)
    shutil.copytree(name, f"{name}-copy")
    return with_endpoints(f"{name}-copy/ringkeep.conf", members)
