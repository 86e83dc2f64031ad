# SPDX-License-Identifier: Apache-2.0
"""The cluster of tests/lib/sequences.sh: its command line, its gateways, and applications that stay logged in."""
import ctypes
import http.client
import json
import mmap
import os
import select
import shutil
import signal
import struct
import subprocess
import tempfile
from typing import Any, Callable, NamedTuple, Optional

import kmip_rules
from cluster import BUILD, DIR, PIN, PIN_FILE
from gateway_fixture import Gateway
from library import Library
from token_session import Refused, Token

SINGLE_WRITES = "RINGKEEP_TEST_TRANSACTION_WRITES"
ADMIN = "--socket", "m1/ctl/admin.sock", "--pins", "secrets/cores"
OFFICERS = "--share", "shares/share-1.txt", "--so-pin-file", "secrets/so-m1.pin", "--co-pin-file", "secrets/co.pin"
CLIENTS = {"": "client", "right": "only-left", "left": "only-right"}  # by the keyring that is down
COMMAND_SECONDS = 300
os.chdir(DIR)


class Result(NamedTuple):
    code: int
    out: str
    said: str  # standard error

    def __str__(self) -> str:
        return f"exit {self.code}: {self.said.strip()}"


def command_line(arguments: tuple[str, ...], down: str, single: int) -> tuple[list[str], dict[str, str]]:
    pin = [] if "create" in arguments and "backup" in arguments else ["--pin-file", str(PIN_FILE)]
    environment = {**os.environ, "RINGKEEP_CONF": f"{DIR}/{CLIENTS[down]}/ringkeep.conf", **({SINGLE_WRITES: "0"} if single else {})}
    return [str(BUILD / "ringkeep"), *arguments, *pin], environment


def ringkeep(*arguments: str, down: str = "", single: int = 0) -> Result:
    words, environment = command_line(arguments, down, single)
    done = subprocess.run(words, env=environment, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=COMMAND_SECONDS, check=False)
    return Result(done.returncode, done.stdout, done.stderr)


def stepping(arguments: tuple[str, ...], single: int, writes: int, goes_on: Callable[[], bool]) -> Optional[Result]:
    """Stops the command after each run of so many writes (tests/lib/stopper.sh), and kills it unless it `goes_on`."""
    words, environment = command_line(arguments, "", single)
    environment |= {"LD_PRELOAD": f"{DIR}/stopper.so", "WRITES_LEFT": f"{DIR}/left",
                    "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"}
    with open("left", "wb", buffering=0) as left, tempfile.TemporaryFile("w+") as said:
        os.pwrite(left.fileno(), struct.pack("l", writes), 0)
        with subprocess.Popen(words, env=environment, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=said) as process:
            try:
                while os.waitid(os.P_PID, process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT).si_code == os.CLD_STOPPED:
                    if not goes_on():
                        return None
                    os.pwrite(left.fileno(), struct.pack("l", writes), 0)
                    process.send_signal(signal.SIGCONT)
            finally:
                process.kill()
        said.seek(0)
        return Result(process.returncode, "", said.read())


class Shell:
    """Runs the many `key show` commands in one process."""

    def __init__(self) -> None:
        self.process = self.start()

    @staticmethod
    def start() -> "subprocess.Popen[str]":
        return subprocess.Popen([BUILD / "ringkeep", *ADMIN, "--json", "shell"], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                stderr=subprocess.DEVNULL, text=True, bufsize=1)

    def __call__(self, *arguments: str) -> dict[str, Any]:
        assert self.process.stdin and self.process.stdout
        print(*arguments, "--config client/ringkeep.conf --pin-file secrets/demo.pin", file=self.process.stdin)
        answer = json.loads(self.process.stdout.readline())
        if not answer["ok"]:  # a failure ends the shell
            self.process.communicate()
            self.process = self.start()
        return answer


class Login(Token):
    """Each client gets its own copy of the module, because a module reads one configuration."""
    modules: dict[str, "Login"] = {}

    def __init__(self, process: str, client: str, label: str) -> None:
        self.is_first = self.modules.setdefault(process, self) is self
        if self.is_first:
            shutil.copy(BUILD / "libringkeep-pkcs11.so", f"{process}.so")
        os.environ["RINGKEEP_CONF"] = f"{DIR}/{client}/ringkeep.conf"
        super().__init__(f"{DIR}/{process}.so", label, PIN)

    def function(self, name: str, *values: Any) -> None:
        if name != "C_Initialize" or self.is_first:
            super().function(name, *values)

    def find_all(self, attributes: dict[int, Any]) -> list[int]:
        handles, count = (ctypes.c_ulong * 2048)(), ctypes.c_ulong()
        self.call("FindObjectsInit", attributes)
        self.call("FindObjects", handles, len(handles), ctypes.byref(count))
        self.call("FindObjectsFinal")
        return handles[:count.value]

    def attribute(self, handle: int, number: int) -> bytes:
        value = ctypes.create_string_buffer(4096)
        template = (ctypes.c_ulong * 3)(number, ctypes.addressof(value), len(value))
        self.call("GetAttributeValue", handle, template, 1)
        return value.raw[:template[2]]


class Transit:
    def __init__(self, name: str) -> None:
        gateway = Gateway(name)
        self.connection = http.client.HTTPSConnection("127.0.0.1", gateway.port, timeout=COMMAND_SECONDS, context=gateway.tls())
        self.token = (gateway.directory / "token").read_text().strip()

    def __call__(self, path: str, method: str = "PUT", **body: Any) -> Any:
        if self.connection.sock and select.select([self.connection.sock], [], [], 0)[0]:  # the gateway has closed it as idle
            self.connection.close()
        self.connection.request(method, "/v1/" + path, json.dumps(body).encode(), {"X-Vault-Token": self.token})
        response = self.connection.getresponse()
        answer = json.loads(response.read() or "{}")
        if response.status >= 300:
            raise Refused(f"{response.status} {answer}")
        return answer.get("data")


class Kmip(kmip_rules.Raw):
    def __call__(self, *request: Any, **fields: Any) -> dict[str, list[Any]]:
        answer = self.ask(*request, **fields)
        if isinstance(answer, str):
            raise Refused(f"{answer} {self.last.get('result_message')}")
        return answer


class AuditLog:
    """The core's own file, which must have a signature's record when the signature arrives."""

    def __init__(self) -> None:
        with open("m1/core/audit", "rb") as file:
            self.text, self.last = mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ), 0

    def has(self, digest: bytes) -> bool:
        wanted = f'"digest":"{digest.hex()}"'.encode()
        at = self.text.find(wanted, self.last)
        if at < 0:  # the file is a ring
            at = self.text.find(wanted, 0)
        self.last = max(at, 0)
        return at >= 0


# The application reaches "left" and "right" through the group while the other one is down, as after a failover.
USERS = {**{ring: Login("user", "application", ring) for ring in ("home", "other", "pair")},
         **{ring: Login(ring, "only-" + ring, "pair") for ring in ("left", "right")}}
# A session copy outlives a key that its own process destroys, so other logins destroy keys.
DESTROYERS = {**{ring: Login("destroyer", "application", ring) for ring in ("home", "other", "pair")}, "left": USERS["left"], "right": USERS["right"]}
CLEANERS = {**DESTROYERS, **{ring: Login("cleaner", "application", ring) for ring in ("left", "right")}}
LIBRARY = Library(BUILD / "libringkeep.so.0", "home", PIN)
# The second of each pair makes single writes.
TRANSIT = Transit("gateway"), Transit("gateway-single")
KMIP = {"home": (Kmip(Gateway("gateway")), Kmip(Gateway("gateway-single"))), "pair": (Kmip(Gateway("gateway-pair")),) * 2}
AUDIT, SHELL = AuditLog(), Shell()
