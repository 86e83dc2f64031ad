# SPDX-License-Identifier: Apache-2.0
"""The cases of the agent's tests: agent_cases.py MODULE APPLICATION CASE [ARGUMENT...]

Run it beside the application's directory, whose keyring has the keys of tests/lib/agent.sh. AGENT_PID names its agent.
"""
import contextlib
import ctypes
import fcntl
import mmap
import os
import random
import select
import shutil
import signal
import struct
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from ctypes import addressof, byref, c_ulong
from pathlib import Path

import p11
from agent_peer import (ASKED, BEHIND, BOARD, CARRIED, CROWDED, DECLINED, DONE, MESSAGE, NO_LEASE, PATIENCE_S, POSITION, SIZE,
                        TICKET, Crowd, MockAgent, Peer, connect, put, until, word)
from p11 import call, must, open_session

p11.POSITIONS.update(DecryptInit=34, Decrypt=35, SignUpdate=45, SignFinal=46, VerifyInit=49, Verify=50)
SO, USER, NOBODY = 0, 1, 65534
PUBLIC, PRIVATE, SECRET = 2, 3, 4
ECDSA, ECDSA_SHA256, AES_KEY_GEN, AES_ECB, AES_CBC_PAD = 0x1041, 0x1044, 0x1080, 0x1081, 0x1085
SIGNATURE_INVALID = 0xC0
DIGEST, BLOCK = bytes(range(32)), bytes(range(16))
NAME = sys.argv[2]
HOME = Path(NAME).absolute()
os.environ.setdefault("RINGKEEP_CONF", str(HOME / "ringkeep.conf"))


class Application:
    def __init__(self, pin: str = f"{NAME}/pin", user: int = USER):
        self.pin = Path(pin).read_bytes().strip()
        _, self.session = open_session(NAME)
        must("Login", self.session, user, self.pin)

    def find(self, label: str, kind: int) -> c_ulong:
        text, number, key, count = ctypes.create_string_buffer(label.encode()), c_ulong(kind), c_ulong(), c_ulong()
        must("FindObjectsInit", self.session, (c_ulong * 6)(0, addressof(number), 8, 3, addressof(text), len(label)), 2)
        must("FindObjects", self.session, byref(key), 1, byref(count))
        must("FindObjectsFinal", self.session)
        assert count.value == 1, label
        return key

    def generate(self, token: bool) -> c_ulong:
        length, yes, stored, key = c_ulong(32), ctypes.c_byte(1), ctypes.c_byte(token), c_ulong()
        template = (c_ulong * 9)(0x161, addressof(length), 8, 0x104, addressof(yes), 1, 1, addressof(stored), 1)
        must("GenerateKey", self.session, (c_ulong * 3)(AES_KEY_GEN), template, 3, byref(key))
        return key

    def run(self, operation: str, mechanism: int, key: c_ulong, data: bytes) -> tuple[int, bytes]:
        iv, out = ctypes.create_string_buffer(16), ctypes.create_string_buffer(len(data) + 64)
        size, parameter = c_ulong(len(out)), (addressof(iv), 16) if mechanism == AES_CBC_PAD else ()
        rv = call(operation + "Init", self.session, (c_ulong * 3)(mechanism, *parameter), key)
        rv = rv or call(operation, self.session, data, out, byref(size))
        return rv, out.raw[:size.value] if rv == 0 else b""

    def result(self, *arguments) -> bytes:
        rv, out = self.run(*arguments)
        assert rv == 0, f"{arguments[0]} returned {rv:#x}"
        return out

    def verify(self, key: c_ulong, signature: bytes) -> int:
        must("VerifyInit", self.session, (c_ulong * 3)(ECDSA), key)
        return call("Verify", self.session, DIGEST, signature)

    def encryptor(self, block: bytes = BLOCK) -> Callable[[], None]:
        """Returns a call that checks its result against that of the first call, which never finds an agent."""
        key = self.find("aes", SECRET)
        first = self.result("Encrypt", AES_ECB, key, block)
        return lambda: same(self.result("Encrypt", AES_ECB, key, block), first)


def same(got: object, wanted: object) -> None:
    assert got == wanted, f"{got!r}, not {wanted!r}"


def carried(crowd: Crowd, action: Callable[[], object]) -> None:
    """Repeats an action, which must succeed every time, until the agent has carried it."""
    before = crowd.carried()
    until("a carried call", lambda: (action(), crowd.carried() != before)[1])


def shared() -> int:
    return Path("/proc/self/maps").read_text().count("ringkeep-agent-cell")


def command(*words: str) -> None:
    subprocess.run(words, check=True, stdin=subprocess.DEVNULL)


@contextlib.contextmanager
def children(case: str, arguments: list[list[str]], conf: Path = HOME) -> Iterator[list[subprocess.Popen]]:
    """Runs `repeat` or the like in other processes. Those that the caller has not ended must end well."""
    environment = os.environ | {"RINGKEEP_CONF": str(conf / "ringkeep.conf")}
    started = [subprocess.Popen([sys.executable, *sys.argv[:3], case, *words], env=environment, stdin=subprocess.PIPE,
                                stdout=subprocess.PIPE) for words in arguments]
    try:
        for child in started:
            same(child.stdout.readline(), b"ready\n")
        yield started
        for child in started:
            child.stdin.close()
        for child in started:
            assert child.returncode is not None or child.wait(PATIENCE_S) == 0, "a process failed"
    finally:
        for child in started:
            child.kill()


def go_on(action: Callable[[], object]) -> None:
    action()
    print("ready", flush=True)
    while not select.select([0], [], [], 0)[0]:
        for _ in range(20):
            action()


def repeat(pin: str = f"{NAME}/pin") -> None:
    """Encrypts a block of its own until its input ends."""
    go_on(Application(pin).encryptor(os.urandom(16)))


def repeat_as_krso() -> None:
    app = Application(f"{NAME}.officer.pin", SO)
    key = app.find("tls", PUBLIC)
    go_on(lambda: same(app.verify(key, bytes(range(64))), SIGNATURE_INVALID))


def mock_directory() -> Path:
    shutil.rmtree("mock", ignore_errors=True)
    return Path(shutil.copytree(HOME, "mock", ignore=shutil.ignore_patterns("agent.sock"))).absolute()


def capture(case: str = "repeat", *arguments: str) -> tuple[bytes, bytes]:
    """Returns the ticket's message and a call, as a process gives them to its agent."""
    directory = mock_directory()
    mock = MockAgent(directory)
    with children(case, [list(arguments)], directory):
        mock.welcome()
        ticket = mock.request()
        mock.answer()
        request = mock.request()
    same(ticket[0], TICKET)
    return ticket, request


# -- as applications use it --

def operations() -> None:
    app, crowd = Application(), Crowd(HOME)
    private, public, aes = app.find("tls", PRIVATE), app.find("tls", PUBLIC), app.find("aes", SECRET)
    large = bytes(6000)
    direct = app.result("Encrypt", AES_ECB, aes, large)
    signatures = []
    carried(crowd, lambda: signatures.append(app.result("Sign", ECDSA, private, DIGEST)))
    carried(crowd, lambda: same(app.verify(public, signatures[-1]), 0))
    carried(crowd, lambda: same(app.verify(public, signatures[-1][::-1]), SIGNATURE_INVALID))
    carried(crowd, lambda: same(app.result("Encrypt", AES_ECB, aes, large), direct))
    carried(crowd, lambda: same(app.result("Decrypt", AES_ECB, aes, direct), large))


def exclusions() -> None:
    app, crowd = Application(), Crowd(HOME)
    usual, aes, private, recorded = app.encryptor(), app.find("aes", SECRET), app.find("tls", PRIVATE), app.find("recorded", PRIVATE)
    own, padded = app.generate(token=False), app.result("Encrypt", AES_CBC_PAD, aes, BLOCK)

    def in_parts() -> None:
        must("SignInit", app.session, (c_ulong * 3)(ECDSA_SHA256), private)
        must("SignUpdate", app.session, BLOCK)
        must("SignFinal", app.session, ctypes.create_string_buffer(64), byref(c_ulong(64)))

    for action in (in_parts, lambda: app.result("Sign", ECDSA, recorded, DIGEST), lambda: app.result("Encrypt", AES_ECB, own, BLOCK),
                   lambda: app.result("Encrypt", AES_ECB, aes, bytes(8192)),
                   lambda: same(app.result("Decrypt", AES_CBC_PAD, aes, padded), BLOCK)):
        carried(crowd, usual)
        before = crowd.carried()
        for _ in range(5):
            action()
        same(crowd.carried(), before)


def few() -> None:
    observer = Peer(HOME)
    until("the last crowd's end", lambda: not word(observer.board, CROWDED))
    before = word(observer.board, CARRIED)
    with children("repeat", [[]] * 4):
        time.sleep(1)
    same(word(observer.board, CARRIED), before)


def many() -> None:
    """Each process checks that it gets its own result."""
    observer = Peer(HOME)

    def goes_on() -> None:
        before = word(observer.board, CARRIED)
        until("2,000 carried calls", lambda: word(observer.board, CARRIED) > before + 2000)

    with children("repeat", [[]] * 16) as started:
        goes_on()
        for child in started[:2]:
            child.send_signal(signal.SIGSTOP)
        for child in started[2:4]:
            child.kill()
            child.wait()
        goes_on()
        for child in started[:2]:
            child.send_signal(signal.SIGCONT)
        goes_on()


def own_writes() -> None:
    os.environ["RINGKEEP_CONF"] = str(HOME / "officer.conf")
    app, crowd = Application(f"{NAME}.officer.pin"), Crowd(HOME)
    for _ in range(5):
        key = app.generate(token=True)
        carried(crowd, lambda key=key: app.result("Encrypt", AES_ECB, key, BLOCK))
        must("DestroyObject", app.session, key)


def logout() -> None:
    app, crowd = Application(), Crowd(HOME)
    key, others = app.find("aes", SECRET), shared()
    carried(crowd, app.encryptor())
    same(shared(), others + 1)
    must("EncryptInit", app.session, (c_ulong * 3)(AES_ECB), key)
    must("Logout", app.session)
    same(shared(), others)
    assert call("Encrypt", app.session, BLOCK, ctypes.create_string_buffer(16), byref(c_ulong(16))) != 0
    must("Login", app.session, USER, app.pin)
    carried(crowd, app.encryptor())


def fork() -> None:
    """The child takes the directory's owner, as a web server's worker does."""
    app, crowd = Application(), Crowd(HOME)
    usual, others = app.encryptor(), shared()
    carried(crowd, usual)
    child = os.fork()
    if child == 0:
        code = 1
        try:
            same(shared(), others)
            os.setuid(HOME.stat().st_uid)
            carried(crowd, Application().encryptor())
            must("Finalize", None)
            code = 0
        finally:
            os._exit(code)
    same(os.waitpid(child, 0)[1], 0)
    carried(crowd, usual)


def absent() -> None:
    usual = Application().encryptor()
    for _ in range(100):
        usual()
    same(shared(), 0)


def hung() -> None:
    usual, crowd, agent = Application().encryptor(), Crowd(HOME), int(os.environ["AGENT_PID"])
    others = shared()
    carried(crowd, usual)
    os.kill(agent, signal.SIGSTOP)
    try:
        until("the agent's stop", lambda: ") T " in Path(f"/proc/{agent}/stat").read_text())
        for _ in range(100):
            usual()
        same(shared(), others)  # it has given up on the agent, and so waits for it no more
        with children("repeat", [[]]):
            pass
    finally:
        os.kill(agent, signal.SIGCONT)
    carried(crowd, usual)


def killed() -> None:
    usual, crowd = Application().encryptor(), Crowd(HOME)
    carried(crowd, usual)
    os.kill(int(os.environ["AGENT_PID"]), signal.SIGKILL)
    for _ in range(100):
        usual()


def refuses_at_once(label: str, *change: str) -> None:
    """In a strict keyring, the first call after the change fails."""
    app, crowd = Application(), Crowd(HOME)
    key = app.find(label, SECRET)
    carried(crowd, lambda: app.result("Encrypt", AES_ECB, key, BLOCK))
    command(*change)
    assert app.run("Encrypt", AES_ECB, key, BLOCK)[0] != 0


def kill_while_carrying(pid: str) -> None:
    """Kills a process during another application's calls. Unless that is the agent, it must go on carrying them."""
    crowd = Crowd(HOME)
    until("100 carried calls", lambda: crowd.carried() > 100)
    os.kill(int(pid), signal.SIGKILL)
    before = crowd.carried()
    until("100 more", lambda: pid == os.environ["AGENT_PID"] or crowd.carried() > before + 100)


def declined() -> None:
    same(Peer(HOME).ask(capture()[0])[0], DECLINED)


# -- as a process that lies --

def no_login() -> None:
    ticket, request = capture()
    honest, liar = Peer(HOME), Peer(HOME)
    same(honest.ask_as(ticket, request)[:2], (DONE, 0))
    same(liar.ask(request)[0], NO_LEASE)
    for at in (1, 17, 49, 80, 200, len(ticket) - 1):
        same(liar.ask(ticket[:at] + bytes([ticket[at] ^ 1]) + ticket[at + 1:])[0], DECLINED)
        same(liar.ask(request)[0], NO_LEASE)
    same(honest.ask_as(ticket, request)[:2], (DONE, 0))


def other_role() -> None:
    (ticket, request), (weaker, _) = capture(), capture("repeat_as_krso")
    honest, liar = Peer(HOME), Peer(HOME)
    same(honest.ask_as(ticket, request)[:2], (DONE, 0))
    same(liar.ask(weaker)[0], DONE)
    same(honest.ask_as(ticket, request)[:2], (DONE, 0))
    verdict, error, _ = liar.ask_as(weaker, request)
    assert verdict == DECLINED or (verdict == DONE and error != 0), (verdict, error)
    same(honest.ask_as(ticket, request)[:2], (DONE, 0))


def old_password(*rotate: str) -> None:
    """The old login's lease has just begun, and its peer does not cooperate."""
    old, request = capture()
    command(*rotate, "--owner", "www-data")
    new, _ = capture()
    honest, liar = Peer(HOME), Peer(HOME)
    same(liar.ask_as(old, request)[:2], (DONE, 0))
    same(honest.ask_as(new, request)[:2], (DONE, 0))
    same((liar.ask(old)[0], honest.ask(new)[0]), (DONE, DONE))
    command(*rotate, "--end-old", "--force")
    assert liar.ask(request)[0] in (DECLINED, NO_LEASE)
    same(liar.ask(old)[0], DECLINED)
    same(honest.ask_as(new, request)[:2], (DONE, 0))


def revoked(*revoke: str) -> None:
    ticket, request = capture()
    liar = Peer(HOME)
    same(liar.ask_as(ticket, request)[:2], (DONE, 0))
    command(*revoke)
    assert liar.ask(request)[:2] != (DONE, 0)
    same(liar.ask(ticket)[0], DECLINED)


def lease_ends() -> None:
    ticket, request = capture()
    idle, honest = Peer(HOME), Peer(HOME)
    same(idle.ask(ticket)[0], DONE)
    end = time.monotonic() + 10
    while time.monotonic() < end:
        same(honest.ask_as(ticket, request)[:2], (DONE, 0))
        time.sleep(0.5)
    same(idle.ask(request)[0], NO_LEASE)


def false_position() -> None:
    ticket, request = capture()
    honest, liar = Peer(HOME), Peer(HOME)
    for position in (request[POSITION][:16] + struct.pack("<Q", 1 << 62), bytes(24)):
        same(liar.ask_as(ticket, request[:POSITION.start] + position + request[POSITION.stop:])[0], BEHIND)
        same(honest.ask_as(ticket, request)[:2], (DONE, 0))


def malformed() -> None:
    ticket, request = capture()
    padded = b"\3" + struct.pack("<Q", AES_CBC_PAD) + request[9:]
    for message, size in ((request, 1 << 31), (request[:-1], None), (request + b"\0", None), (b"\7" + request[1:], None),
                          (b"", None), (padded, None), (ticket + bytes(600), None)):
        liar = Peer(HOME)
        same(liar.ask(ticket)[0], DONE)
        liar.post(message, size)
        assert liar.is_dropped()
    talker = Peer(HOME)
    talker.link.send(b"more than a byte")
    assert talker.is_dropped()
    same(Peer(HOME).ask_as(ticket, request)[:2], (DONE, 0))


def memory() -> None:
    liar = Peer(HOME)
    board, cell = liar.fds
    for change in (lambda: os.ftruncate(cell, 0), lambda: os.ftruncate(cell, 1 << 30), lambda: os.ftruncate(board, 0),
                   lambda: mmap.mmap(board, BOARD), lambda: os.pwrite(board, b"x", 0),
                   lambda: fcntl.fcntl(cell, fcntl.F_ADD_SEALS, fcntl.F_SEAL_GROW)):
        try:
            change()
        except PermissionError:
            continue
        raise AssertionError("the memory is not sealed")
    other = Peer(HOME)
    assert os.fstat(other.fds[1]).st_ino != os.fstat(cell).st_ino


def scribbles() -> None:
    """Changes requests while the agent reads them, beside an honest process."""
    ticket, request = capture()
    expected = Peer(HOME).ask_as(ticket, request)
    with children("repeat", [[]]):
        crowd = Crowd(HOME)
        for _ in range(20):
            liar = Peer(HOME)
            same(liar.ask(ticket)[0], DONE)
            for _ in range(200):
                liar.post(request)
                liar.cell[MESSAGE + random.randrange(len(request))] ^= 1
                put(liar.cell, random.choice((SIZE, ASKED)), random.choice((len(request), random.getrandbits(32))))
            liar.close()
        carried(crowd, lambda: None)
    same(Peer(HOME).ask_as(ticket, request), expected)


def connections() -> None:
    crowd, links = Crowd(HOME), [connect(HOME) for _ in range(200)]
    same(sum(link.recv(1) != b"" for link in links), 16 - len(crowd.peers))
    with children("repeat", [[]]):
        carried(crowd, lambda: None)


def stranger() -> None:
    """The directory is open for the moment, so that only the socket's own mode counts."""
    HOME.chmod(0o755)
    os.seteuid(NOBODY)
    try:
        (HOME / "agent.sock").stat()
        with contextlib.suppress(PermissionError):
            connect(HOME)
            raise AssertionError("another user has connected")
    finally:
        os.seteuid(0)
        HOME.chmod(0o700)


# -- as an agent that lies --

def no_secrets() -> None:
    ticket, request = capture()
    same(len(ticket), 1 + 16 + 32 + 16 + 264)
    assert (HOME / "pin").read_bytes().strip() not in ticket + request


def false_agent() -> None:
    directory = mock_directory()
    for options, answer in (({"sealed": False}, None), ({}, (b"\11" * 40, None)), ({}, (bytes(44), 1 << 31)), ({}, ())):
        mock = MockAgent(directory, **options)
        with children("repeat", [[]], directory):
            mock.welcome()
            if answer is not None:
                mock.request()
                mock.answer()
                mock.request()
            if answer:
                mock.answer(*answer)
            mock.await_hangup()
        assert answer is not None or word(mock.cell, ASKED) == 0


def foreign_agent() -> None:
    directory = mock_directory()
    mock = MockAgent(directory, user=NOBODY)
    with children("repeat", [[]], directory):
        same(mock.accept().recv(1), b"")


globals()[sys.argv[3]](*sys.argv[4:])
