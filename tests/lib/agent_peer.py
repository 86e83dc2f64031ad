# SPDX-License-Identifier: Apache-2.0
"""Both sides of proto/agent.h, for tests that play a process or the agent."""
import contextlib
import ctypes
import fcntl
import mmap
import os
import socket
import struct
import threading
import time
from collections.abc import Callable
from pathlib import Path

CELL, BOARD, MESSAGE, TICKET = 8016, 16, 16, 4
PULSE, ASKED, ANSWERED, SIZE = 0, 4, 8, 12
CROWDED, CARRIED = 0, 12
DONE, NO_LEASE, BEHIND, DECLINED = range(4)
POSITION = slice(25, 49)  # in a call
PATIENCE_S = 10 * int(os.environ.get("WAIT_FACTOR", "1"))


def until(what: str, condition: Callable[[], object]) -> None:
    end = time.monotonic() + PATIENCE_S
    while not condition():
        assert time.monotonic() < end, f"timed out: {what}"
        time.sleep(0.002)


def word(memory: mmap.mmap, at: int) -> int:
    return ctypes.c_uint32.from_buffer_copy(memory, at).value


def put(memory: mmap.mmap, at: int, value: int) -> None:
    ctypes.c_uint32.from_buffer(memory, at).value = value


def connect(directory: Path) -> socket.socket:
    link = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
    link.settimeout(PATIENCE_S)
    link.connect(str(directory / "agent.sock"))
    return link


class Peer:
    """A connection to the agent."""

    def __init__(self, directory: Path):
        self.link = connect(directory)
        version, self.fds, _, _ = socket.recv_fds(self.link, 1, 2)
        assert version == b"\1", "the agent hung up"
        self.board = mmap.mmap(self.fds[0], BOARD, prot=mmap.PROT_READ)
        self.cell = mmap.mmap(self.fds[1], CELL)

    def post(self, message: bytes, size: int | None = None) -> None:
        self.cell[MESSAGE:MESSAGE + len(message)] = message
        put(self.cell, SIZE, len(message) if size is None else size)
        put(self.cell, ASKED, word(self.cell, ASKED) + 1)
        with contextlib.suppress(ConnectionError):
            self.link.send(b"\0")

    def ask(self, message: bytes) -> tuple[int, int, bytes]:
        """Returns the verdict, the error and the data."""
        self.post(message)
        until("an answer", lambda: word(self.cell, ANSWERED) == word(self.cell, ASKED))
        answer = self.cell[MESSAGE:MESSAGE + word(self.cell, SIZE)]
        return *struct.unpack_from("<BH", answer), answer[28:]

    def ask_as(self, ticket: bytes, call: bytes) -> tuple[int, int, bytes]:
        """Presents the ticket whenever the lease has ended, as a process does."""
        answer = self.ask(call)
        if answer[0] in (NO_LEASE, BEHIND) and self.ask(ticket)[0] == DONE:
            answer = self.ask(call)
        return answer

    def is_dropped(self) -> bool:
        try:
            return self.link.recv(1) == b""
        except ConnectionResetError:
            return True

    def close(self) -> None:
        self.link.close()
        for fd in self.fds:
            os.close(fd)


class Crowd:
    """Eight connections that always seem to be within a call, so that the agent offers its service."""

    def __init__(self, directory: Path):
        self.peers = [Peer(directory) for _ in range(8)]
        threading.Thread(target=self.pulse, daemon=True).start()
        until("the agent's offer", lambda: word(self.peers[0].board, CROWDED))

    def pulse(self) -> None:
        while True:
            for peer in self.peers:
                put(peer.cell, PULSE, (word(peer.cell, PULSE) | 1) + 2)
            time.sleep(0.05)

    def carried(self) -> int:
        return word(self.peers[0].board, CARRIED)


class MockAgent:
    """Listens in a directory, and always offers its service."""

    def __init__(self, directory: Path, sealed: bool = True, user: int = 0):
        path = directory / "agent.sock"
        path.unlink(missing_ok=True)
        self.listener = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        self.listener.bind(str(path))
        self.listener.settimeout(PATIENCE_S)
        own = os.geteuid()
        os.seteuid(user or own)
        self.listener.listen()
        os.seteuid(own)
        self.fds = [os.memfd_create("mock", os.MFD_ALLOW_SEALING) for _ in range(2)]
        for fd in self.fds:
            os.ftruncate(fd, CELL)
            fcntl.fcntl(fd, fcntl.F_ADD_SEALS, fcntl.F_SEAL_SHRINK if sealed else 0)
        self.board, self.cell = (mmap.mmap(fd, CELL) for fd in self.fds)
        put(self.board, CROWDED, 1)

    def accept(self) -> socket.socket:
        self.link = self.listener.accept()[0]
        self.link.settimeout(PATIENCE_S)
        return self.link

    def welcome(self) -> None:
        socket.send_fds(self.accept(), [b"\1"], self.fds)

    def await_hangup(self) -> None:
        while self.link.recv(1):
            pass

    def request(self) -> bytes:
        until("a request", lambda: word(self.cell, ASKED) != word(self.cell, ANSWERED))
        return self.cell[MESSAGE:MESSAGE + word(self.cell, SIZE)]

    def answer(self, message: bytes = bytes(28), size: int | None = None) -> None:
        self.cell[MESSAGE:MESSAGE + len(message)] = message
        put(self.cell, SIZE, len(message) if size is None else size)
        put(self.cell, ANSWERED, word(self.cell, ASKED))
