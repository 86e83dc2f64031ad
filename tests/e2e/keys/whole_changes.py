# SPDX-License-Identifier: Apache-2.0
"""Interrupts the commands that change a key, while key_watcher keeps using it: whole_changes.py MODE KEYRING CHECK...

MODE is `whole`, `group`, or `single` where the writes take effect one by one. A CHECK is one of these, with patterns:

  count:START:COMMAND        the command takes at most two log entries
  kill:START:COMMAND         kills the command before each of its writes
  phases:START:COMMAND...    runs long commands in turn on one key, and kills each in each of its phases
  abandon:START:COMMAND      kills the command, and destroys the unfinished key by its object ids
  missed:START:COMMAND       the second keyring misses the command; kills the synchronization before each write
  bypassed:START:COMMAND     the same, for a request to the gateway that mounts only the first keyring
  straddle:START:COMMAND     a destruction selects before the command's last write, and writes after it
  pair:START:COMMAND:RIVAL   runs the rival before each write of the command, and then both at once
"""
import base64
import fnmatch
import functools
import itertools
import json
import os
import re
import signal
import struct
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from cryptography.hazmat.primitives.serialization import load_pem_private_key

MODE, RING, *CHECKS = sys.argv[1:]
BUILD, BASE = os.environ["BUILD"], int(os.environ["BASE"])
PIN, OWN = "secrets/demo.pin", "client/ringkeep.conf"
CONF = "client/group.conf" if MODE == "group" else OWN
ADMIN = [f"{BUILD}/ringkeep", *os.environ["ADMIN"].split(), "--pins", "secrets/cores"]
LARGE = 520  # versions, whose objects exceed one command
SAMPLED_FROM = 40  # of more writes than this, only the first, the middle and the last ones are interrupted
TIMEOUT_S = 600
NEVER = -1
POOL = ThreadPoolExecutor()
NAMES = (f"k{os.getpid()}x{n}" for n in itertools.count())

# R is the keyring, and K the key.
COMMANDS = {
    "create": "key create R K",
    "create-pair": "key create R K --type ec:P-256",
    "import": "key import R export.json --label K --min-decryption 2 --min-encryption 2 --deletion allow",
    "import-large": "key import R large.json --label K --min-decryption 2 --min-encryption 2 --deletion allow",
    "import-chains": "key import R chains.json --label K",
    "import-p12": f"key import R entry.p12 --label K --file-pin-file {PIN}",
    "rotate": "key rotate R K --if-version 3",
    "rotate-first": "key rotate R K --if-version 1",
    "disable": "key config R K --state disabled",
    "trim": "key trim R K 2",
    "destroy": "key destroy R K",
    "undelete": "key undelete R K",
    "renew": "cert import R 3.crt --label K --replace",
    "renew-other": "cert import R 4.crt --label K --replace",
    "clone": f"key clone source K --to R --target-pin-file {PIN}",
    "insert": "key insert R key.blob",
    "restore": "backup restore backup --keyring R --key K --share shares/share-1.txt --so-pin-file secrets/so-m1.pin "
               f"--co-pin-file secrets/co.pin --pin-file {PIN}",
}
ROTATED, WIDE = "named 2-3", f"named 2-{LARGE}"
# Each start has the steps that lead to it, the state of its key, and the state after each command.
STARTS = {
    "nothing": ([], "absent", {"create": "named 1-1", "create-pair": "named 1-1", "import": ROTATED}),
    "new": (["create"], "named 1-1", {"rotate-first": "named 1-2"}),
    "rotated": (["import"], ROTATED, {"rotate": "named 2-4", "trim": ROTATED, "destroy": "absent"}),
    "pairs": (["create-pair", "key rotate R K", "key rotate R K", "key config R K --deletion allow"], "named 1-3",
              {"rotate": "named 1-4", "destroy": "absent"}),
    "deleted": (["import", "destroy"], "absent", {"undelete": ROTATED}),
    "elsewhere": ([COMMANDS["import"].replace(" R ", " source ")], "absent", {"clone": ROTATED}),
    "extracted": (["import", "key extract R K --out key.blob --destroy --confirm K"], "absent", {"insert": ROTATED}),
    "saved": (["import", "backup create --out backup", "destroy"], "absent", {"undelete": ROTATED, "restore": ROTATED}),
    "ordinary-pair": (["key create R --label K"], "plain 1-1", {}),
    "file": ([], "absent", {"import-p12": "plain 1-1"}),
    "transit-backup": ([], "absent", {"import-chains": "named 1-2"}),
    "entry": (["import-p12"], "plain 1-1", {"renew": "plain 1-1", "renew-other": "plain 1-1", "destroy": "absent"}),
    "entry-deleted": (["import-p12", "destroy"], "absent", {"undelete": "plain 1-1"}),
    "large-file": ([], "absent", {"import-large": WIDE, "destroy": "absent", "undelete": WIDE}),
    "kmip-nothing": ([], "absent", {"kmip-create": "plain 1-1", "kmip-register": "plain 1-1", "kmip-pair": "plain 1-1"}),
    "kmip": (["kmip-create"], "plain 1-1", {"kmip-rekey": "plain 1-1", "kmip-rename": "plain 1-1", "kmip-destroy": "absent"}),
}


def transit_version(key, leaf):
    numbers = load_pem_private_key(Path(key).read_bytes(), None).private_numbers()
    chain = ["".join(Path(path).read_text(encoding="ascii").splitlines()[1:-1]) for path in (leaf, "ca.crt")]
    return {"ec_d": numbers.private_value, "ec_x": numbers.public_numbers.x, "ec_y": numbers.public_numbers.y,
            "hmac_key": base64.b64encode(os.urandom(32)).decode(), "certificate_chain": chain}


def write_inputs():
    for path, count in (("export.json", 3), ("large.json", LARGE)):
        keys = {n + 1: base64.b64encode(os.urandom(32)).decode() for n in range(count)}
        Path(path).write_text(json.dumps({"name": "k", "type": "aes256-gcm96", "keys": keys}), encoding="ascii")
    script = f"""for k in ca leaf next; do openssl ecparam -name prime256v1 -genkey -noout -out $k.key; done
        openssl req -x509 -key ca.key -subj /CN=ca -set_serial 1 -out ca.crt
        for n in 2 3 4; do openssl req -x509 -key leaf.key -subj /CN=leaf -CA ca.crt -CAkey ca.key -set_serial $n -out $n.crt; done
        openssl req -x509 -key next.key -subj /CN=leaf -CA ca.crt -CAkey ca.key -set_serial 5 -out 5.crt
        openssl pkcs12 -export -inkey leaf.key -in 2.crt -certfile ca.crt -passout file:{PIN} -out entry.p12"""
    subprocess.run(["sh", "-ec", script], check=True)
    keys = {1: transit_version("leaf.key", "2.crt"), 2: transit_version("next.key", "5.crt")}
    policy = {"name": "k", "type": 1, "keys": keys, "latest_version": 2, "min_decryption_version": 1}
    Path("chains.json").write_text(json.dumps({"policy": policy}), encoding="ascii")


class Stoppable:
    """A process that stops before its nth write."""

    def __init__(self, words, counter, n):
        self.counter = Path(counter)
        self.arm(n)
        env = {**os.environ, "LD_PRELOAD": os.path.abspath("stopper.so"), "WRITES_LEFT": os.path.abspath(counter),
               "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"}
        self.log = Path(f"{counter}.log")
        with self.log.open("wb") as log:
            self.process = subprocess.Popen(words, env=env, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def arm(self, n):
        self.counter.touch()
        with self.counter.open("r+b") as file:
            file.write(struct.pack("l", n))

    def left(self):
        return struct.unpack("l", self.counter.read_bytes())[0]

    def is_stopped(self):
        return self.left() == 0 and Path(f"/proc/{self.process.pid}/stat").read_text(encoding="ascii").split()[2] == "T"

    def kill(self):
        self.process.kill()
        self.process.wait()


def wait_until(condition):
    end = time.monotonic() + TIMEOUT_S
    while not condition():
        assert time.monotonic() < end, "timed out"
        time.sleep(0.005)


def kmip_request(slot, command, name):
    from kmip import enums
    from kmip.core.exceptions import OperationFailure
    from kmip.pie import client, exceptions, objects
    folder, aes = ("gateway", "gateway2")[slot], enums.CryptographicAlgorithm.AES
    files = {"cert": f"{folder}/client.crt", "key": f"{folder}/client.key", "ca": f"{folder}/ca.crt"}
    with client.ProxyKmipClient("127.0.0.1", BASE + 1799 + 10 * slot, config_file=os.devnull, **files) as kmip:
        uid = Path("kmip.uid")
        try:
            if command == "kmip-create":
                uid.write_text(kmip.create(aes, 256, name=name), encoding="ascii")
            elif command == "kmip-register":
                kmip.register(objects.SymmetricKey(aes, 256, os.urandom(32), name=name))
            elif command == "kmip-pair":
                kmip.create_key_pair(enums.CryptographicAlgorithm.ECDSA, 256, public_name=name, private_name=name)
            elif command == "kmip-rekey":
                kmip.rekey(uid.read_text(encoding="ascii"))
            elif command == "kmip-rename":
                other = kmip.attribute_factory.create_attribute(enums.AttributeType.NAME, f"{name}-new")
                kmip.modify_attribute(uid.read_text(encoding="ascii"), attribute=other)
            else:
                kmip.destroy(uid.read_text(encoding="ascii"))
        except (OperationFailure, exceptions.KmipOperationFailure) as failure:
            return str(failure)
    return None


RUNNING = {}  # by the name of the counter


class Command:
    """A run of the command line, or a request to a gateway. Two that overlap need different slots."""

    def __init__(self, command, name, n=NEVER, slot=0):
        if command.startswith("kmip-"):
            self.target = self.gateway(("gateway", "gateway2")[slot])
            self.target.arm(n)
            self.result = POOL.submit(kmip_request, slot, command, name)
            return
        words = [{"R": RING, "K": name}.get(word, word) for word in COMMANDS.get(command, command).split()]
        program = ADMIN if words[0] == "backup" else [f"{BUILD}/ringkeep", "--config", CONF, "--pin-file", PIN]
        self.target = RUNNING[f"left{slot}"] = Stoppable(program + words, f"left{slot}", n)
        self.result = POOL.submit(self.failure)

    def failure(self):
        code = self.target.process.wait()
        return f"exit {code}: {self.target.log.read_text(encoding='utf-8')}" if code else None

    @staticmethod
    def gateway(folder):
        counter = f"{folder}.left"
        if counter not in RUNNING or RUNNING[counter].process.poll() is not None:
            new = RUNNING[counter] = Stoppable([f"{BUILD}/ringkeep-gateway", "--config", f"{folder}/gateway.conf"], counter, NEVER)
            wait_until(lambda: new.process.poll() is not None or b"serving keyring" in new.log.read_bytes())
        return RUNNING[counter]

    def pauses(self):
        wait_until(lambda: self.result.done() or self.target.is_stopped())
        return not self.result.done()

    def finish(self):
        """Returns the text of a failure, or None."""
        self.target.process.send_signal(signal.SIGCONT)
        return self.result.result(TIMEOUT_S)


def must(command, name):
    """Returns the number of writes."""
    run = Command(command, name)
    failure = run.finish()
    assert failure is None, f"{command}: {failure}"
    return NEVER - run.target.left()


def rows_of(command):
    run = Command(f"{command} --json", "")
    failure = run.finish()
    assert failure is None, failure
    return json.loads(run.target.log.read_text(encoding="utf-8"))["rows"]


KEYRINGS = [(OWN, "demo"), (f"second/{OWN}", "demo")] if MODE == "group" else [(OWN, RING)]
WATCHERS = [subprocess.Popen([f"{BUILD}/tests/standalone/key_watcher", conf, ring, PIN], stdin=subprocess.PIPE,
                             stdout=subprocess.PIPE, text=True) for conf, ring in KEYRINGS]


def ask(line):
    for watcher in WATCHERS:
        print(line, file=watcher.stdin, flush=True)
    return [json.loads(watcher.stdout.readline()) for watcher in WATCHERS]


class Trial:
    """A new key in its starting state, in an otherwise empty keyring."""

    def __init__(self, start):
        steps, state, _ = STARTS[start]
        self.name, self.seen = next(NAMES), set()
        ask("clear")
        for path in ("key.blob", "backup"):
            Path(path).unlink(missing_ok=True)
        for step in steps:
            must(step, self.name)
        ask(f"watch {self.name}")
        self.old = self.settled()
        assert self.old[0] == state, f"it starts as {self.old}"

    def look(self):
        """Returns the key's state and the objects of each keyring."""
        found = []
        for report in ask("report"):
            state = report["seen"][-1]
            self.seen.update(report["seen"])
            assert state == "absent" or report["decrypt"] == report["made"], f"ciphertexts are lost: {report}"
            found.append((state, *sorted(label.replace(self.name, "K") for label in report["objects"])))
        return found

    def settled(self):
        found = set(self.look())
        assert len(found) == 1, f"the keyrings differ: {found}"
        return found.pop()

    def synchronize(self):
        if MODE == "group":
            must("hagroup synchronize R", self.name)

    def outcome(self, *failures):
        """Also undeletes a key that is gone, to show that none of it is lost."""
        self.synchronize()
        left, returned = self.settled(), None
        if left[0] == "absent":
            Command("undelete", self.name).finish()
            returned = self.settled()
        return tuple(failure is None for failure in failures), left, returned


def points(writes):
    assert writes > 0, "no write was noticed"
    return range(1, writes + 1) if writes <= SAMPLED_FROM else (1, 2, 3, writes // 2, writes - 1, writes)


def applied():
    subprocess.check_output([*ADMIN, "account", "list"])  # unlike status, it waits for the store's group commit
    return json.loads(subprocess.check_output([*ADMIN, "--json", "status"]))["applied"]


def check_count(start, command):
    name = next(NAMES)  # nothing uses it, because a key's first use is recorded in the log
    for step in STARTS[start][0]:
        must(step, name)
    run = Command(command, name, 1)
    assert run.pauses(), "no write was noticed"
    before = applied()  # the login has entries of its own
    failure = run.finish()
    assert failure is None, failure
    entries = applied() - before
    assert 1 <= entries <= 2, f"{entries} entries"
    return f"takes at most two log entries ({entries})"


def stages(command, old, new):
    """What the keyrings may hold after a kill. In a group, both store a new version whole before either lists it."""
    if MODE != "group":
        return [[old], [new]]
    if not command.startswith(("create", "rotate")):
        return [[old, old], [new, old], [old, new], [new, new]]
    stored = (old[0], *new[1:])
    return [[old, old], [stored, old], [stored, stored], [new, stored], [new, new]]


def check_kill(start, command):
    trial = Trial(start)
    writes = must(command, trial.name)
    old, new = trial.old, trial.settled()
    assert new[0] == STARTS[start][2][command] and trial.seen == {old[0], new[0]}, f"it ends as {new}, after {trial.seen}"
    assert new != old, "it changes nothing"
    assert new.count("certificate ca #1") <= 1, f"the issuer is stored twice: {new}"
    kills, found = 0, [new]
    for n in points(writes):
        if set(found) != {old} or MODE != "whole":
            trial = Trial(start)
        run = Command(command, trial.name, n)
        kills += run.pauses()
        run.target.kill()
        found = trial.look()
        assert MODE == "single" or found in stages(command, old, new), f"write {n} leaves {found}"
        if MODE != "whole" or n == writes:
            trial.synchronize()
            failure = None if set(trial.look()) == {new} else Command(command, trial.name).finish()
            found = [trial.settled()]
            assert found == [new], f"after write {n}, a repeat leaves {found}: {failure}"
        assert trial.seen <= {old[0], new[0]}, f"at write {n}, the application saw {trial.seen}"
    assert kills > 0
    return f"is killed before each write ({kills} of {writes})"


def check_phases(start, *commands):
    """The kills come after the mark, among the objects, and before each of the last two writes."""
    trial, steps = Trial(start), []
    for command in commands:
        writes, new = must(command, trial.name), trial.settled()
        assert new[0] == STARTS[start][2][command], f"{command} ends as {new}"
        steps.append([(command, n, new) for n in (2, writes // 2, writes - 1, writes)])
    states = {trial.old[0], *STARTS[start][2].values()}
    for phase in zip(*steps):
        trial = Trial(start)
        old = trial.old
        for command, n, new in phase:
            run = Command(command, trial.name, n)
            assert run.pauses(), f"{command} has no write {n}: {run.finish()}"
            run.target.kill()
            found = trial.settled()
            assert found != old, f"{command} has changed nothing before write {n}"
            failure = None if found == new else Command(command, trial.name).finish()
            old = trial.settled()
            assert old == new, f"after write {n}, a repeat of {command} says {failure}, and leaves {old}"
            assert trial.seen <= states, f"at write {n} of {command}, the application saw {trial.seen}"
            if command.startswith("import"):
                assert not rows_of("key deleted R"), f"after write {n}, the repeat leaves the unfinished key deleted"
    return f"is killed in each phase, and so are {' and '.join(commands[1:])}"


def check_missed(start, command):
    trial = Trial(start)
    writes = must(command, trial.name)
    old, new = trial.old, trial.settled()
    trial = Trial(start)
    run = Command(command, trial.name, writes)
    assert run.pauses()
    run.target.kill()
    if command == "kmip-rekey":  # its first change has stored the new key in both keyrings
        old = (old[0], *new[1:])
    return catch_up(trial, command, old, new)


def check_bypassed(start, command):
    trial = Trial(start)
    RUNNING["gateway.left"].kill()  # it would synchronize the group
    failure = Command(command, trial.name, slot=1).finish()
    assert failure is None, failure
    return "bypasses the group, and " + catch_up(trial, command, trial.old, trial.look()[0])


def catch_up(trial, command, old, new):
    """Kills the synchronization before each write, until the second keyring has what the first one has."""
    found = trial.look()
    assert found == [new, old], f"the command leaves {found}"
    contents = ahead, behind = ask("contents")
    assert ahead != behind, "nothing was missed"
    n = 0
    while contents == [ahead, behind]:
        n += 1
        run = Command("hagroup synchronize R", trial.name, n)
        paused = run.pauses()
        run.target.kill()
        found = trial.look()
        assert found == [new, new] or (paused and found == [new, old]), f"write {n} leaves {found}"
        contents = ask("contents")
        assert contents == [ahead, ahead] or (paused and contents == [ahead, behind]), f"write {n} turns {behind} into {contents}"
    if command == "trim":
        lower = subprocess.run([f"{BUILD}/ringkeep", "--config", f"second/{OWN}", "--pin-file", PIN, "key", "config", "demo",
                                trial.name, "--min-decryption", "1"], capture_output=True, text=True, check=False)
        assert "a trim keeps" in lower.stderr, f"the record lacks the trim: {lower}"
    trial.synchronize()
    assert trial.settled() == new and trial.seen <= {old[0], new[0]}, f"the application saw {trial.seen}"
    return f"reaches the keyring that missed it whole ({n} kills)"


@functools.cache
def in_turn(start, *commands):
    """Runs one command after the other. Returns the outcome unless all fail, the states seen, and the first one's writes."""
    trial, failures, writes = Trial(start), [], 0
    for command in commands:
        run = Command(command, trial.name)
        failures.append(run.finish())
        trial.look()
        writes = writes or NEVER - run.target.left()
    return trial.outcome(*failures) if None in failures else None, trial.seen, writes


def undelete_as_advised(trial, destruction):
    """A keyring that missed a renewal deletes the old certificate after the key, so their label is ambiguous there."""
    advice = re.search(r"run: ringkeep (key undelete \S+ (\w+))", destruction.target.log.read_text(encoding="utf-8"))
    assert advice, "the destruction does not say how to undo it"
    refusal = Command("undelete", trial.name).finish() or ""
    assert refusal.startswith("exit 2:") and "give an id" in refusal and advice[2] in refusal, f"undelete: {refusal}"
    must(advice[1], trial.name)
    returned = trial.settled()
    trial.synchronize()
    assert trial.settled() == returned, "the synchronization changes the undeleted key"
    return returned


KEY_APPEARED = "a key got this label meanwhile"


def undelete_parts(trial):
    while rows := rows_of("key deleted R"):
        must(f"key undelete R {rows[0]['object']}", trial.name)


def check_straddle(start, command):
    outcome, _, writes = in_turn(start, command)
    trial = Trial(start)
    run = Command(command, trial.name, writes)
    assert run.pauses()
    destruction = Command("destroy", trial.name, 1, slot=1)
    assert destruction.pauses()
    assert run.finish() is None
    assert KEY_APPEARED in (destruction.finish() or "exit 0"), "the destruction does not mention the key"
    undelete_parts(trial)
    assert trial.settled() == outcome[1], "the advice does not complete the key"
    return "ends while a destruction runs, which reports the key"


def check_pair(start, command, rival):
    """The result must be that of one command after the other, or of one alone if the other reports a failure."""
    allowed, states, writes = set(), set(), 0
    for order in ((0, 1), (1, 0), (0,), (1,)):
        outcome, seen, count = in_turn(start, *((command, rival)[i] for i in order))
        if outcome is not None:
            succeeded = dict(zip(order, outcome[0]))
            allowed.add(((succeeded.get(0, False), succeeded.get(1, False)), *outcome[1:]))
        states |= seen
        writes = writes or count
    if MODE == "single" and (command, rival) == ("destroy", "undelete"):
        # The undeletion stops the destruction by restoring the record first. Until its versions follow, uses fail as before.
        states.add("unusable: not found, or not accessible")
    for n in (*points(writes), NEVER):
        trial = Trial(start)
        run = Command(command, trial.name, n)
        if n != NEVER:
            run.pauses()
        overtaker = Command(rival, trial.name, slot=1)
        second = overtaker.finish()
        trial.look()
        first = run.finish()
        if MODE == "single" and ("destroyed meanwhile: undelete that id" in (first or "") or KEY_APPEARED in (second or "")):
            undelete_parts(trial)
        outcome = trial.outcome(first, second)
        if MODE != "whole" and (command, rival) == ("rotate", "destroy") and first is not None:
            must(command, trial.name)  # the undeleted key has the objects of the unfinished rotation, which this completes
            outcome = (*outcome[:2], trial.settled())
        if MODE == "group" and (command, rival) == ("renew", "destroy") and n in (writes, NEVER) and outcome[1] == outcome[2]:
            outcome = (*outcome[:2], undelete_as_advised(trial, overtaker))
            assert outcome == in_turn(start, command, rival)[0], f"write {n}: the advice leads to {outcome}"
        if MODE == "group" and (command, rival) == ("destroy", "undelete"):
            assert second is None or n != writes, f"between the commits, the undeletion fails: {second}"
            assert second is not None or outcome[1] == trial.old, f"write {n}: the undeleted key is gone again: {outcome}"
        if MODE == "whole":
            expected = outcome in allowed
        else:  # one command can complete the other's work, or destroy a key that has both its old and its new certificate
            expected = all(outcome[i] in {one[i] for one in allowed} for i in (1, 2))
        assert expected, f"write {n}: {outcome} is none of {allowed}: {first}, {second}"
        assert trial.seen <= states, f"at write {n}, the application saw {trial.seen}"
    return f"is overtaken by {rival} before each write ({writes})"


def check_abandon(start, command):
    trial = Trial(start)
    writes = must(command, trial.name)
    trial = Trial(start)
    run = Command(command, trial.name, writes - 1)
    assert run.pauses()
    run.target.kill()
    failure = Command("destroy", trial.name).finish()
    assert "repeat the command" in (failure or ""), f"destroy: {failure}"
    rows = rows_of("key list R --objects")
    for label in (trial.name, "ringkeep/key"):
        for row in rows:
            if row["label"].startswith(label):
                must(f"key destroy R {row['object']}", trial.name)
    assert trial.settled() == ("absent",) and trial.seen == {"absent"}, f"the application saw {trial.seen}"
    must("create", trial.name)
    return "is killed, and its key is given up"


def cases():
    for check in CHECKS:
        kind, start, *patterns = check.split(":")
        for commands in itertools.product(*(fnmatch.filter(STARTS[start][2], one) or [one] for one in patterns)):
            yield kind, start, commands


def main():
    checks = {"count": check_count, "kill": check_kill, "missed": check_missed, "pair": check_pair, "abandon": check_abandon,
              "phases": check_phases, "bypassed": check_bypassed, "straddle": check_straddle}
    failed = False
    write_inputs()
    for kind, start, commands in cases():
        try:
            text = checks[kind](start, *commands)
            print(f"ok {MODE}, from '{start}': {commands[0]} {text}", flush=True)
        except AssertionError as error:
            print(f"{str(error)[:3000]}\nnot ok {MODE}, from '{start}': {kind} {' '.join(commands)}", flush=True)
            failed = True
        finally:
            while RUNNING:
                RUNNING.popitem()[1].kill()
    ask("clear")
    return failed


sys.exit(main())
