# SPDX-License-Identifier: Apache-2.0
"""The load generator of bench/gateway.sh, which sets its environment. Each connection has one request in flight."""
import base64
import concurrent.futures
import http.client
import json
import os
import pathlib
import re
import select
import signal
import socket
import ssl
import sys
import time

HOST, PORT = os.environ["VAULT_ADDR"].removeprefix("https://").split(":")
TLS = ssl.create_default_context(cafile=os.environ["VAULT_CACERT"])
ROOT, SECONDS, CONNECTIONS = os.environ["VAULT_TOKEN"], float(os.environ["SECONDS_EACH"]), int(os.environ["CONNECTIONS"])
PIDS = {name: os.environ[name.upper() + "_PIDS"].split(",") for name in ("gateway", "daemon", "core")}
LENGTH = re.compile(rb"Content-Length: (\d+)", re.I)
WORKS = {"aes_gcm_1k": ("aes256-gcm96", "encrypt", "plaintext", 1024), "p256_sign": ("ecdsa-p256", "sign", "input", 32),
         "rsa2048_sign": ("rsa-2048", "sign", "input", 32)}


class Connection:
    """Repeats one request."""

    def __init__(self, path, fields, token=ROOT):
        body = json.dumps(fields)
        self.request = f"PUT /v1/{path} HTTP/1.1\r\nHost: {HOST}\r\nX-Vault-Token: {token}\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode()
        self.socket = TLS.wrap_socket(socket.create_connection((HOST, PORT)), server_hostname=HOST)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.answered = self.errors = 0
        self.socket.sendall(self.request)
        self.receive()
        assert self.errors == 0, self.response

    def receive(self):
        parts = [self.socket.read(16384)]
        missing = int(LENGTH.search(parts[0])[1]) + parts[0].index(b"\r\n\r\n") + 4 - len(parts[0])
        while missing > 0:
            parts.append(self.socket.read(16384))
            assert parts[-1], "the gateway closed the connection"
            missing -= len(parts[-1])
        self.response = b"".join(parts)
        self.answered += 1
        # A batch of signatures has the status 200 even if an item fails.
        self.errors += not self.response.startswith(b"HTTP/1.1 200") or b'"error"' in parts[0]

    def result(self):
        return json.loads(self.response.partition(b"\r\n\r\n")[2])


class Load:
    """CONNECTIONS connections of one token."""

    def __init__(self, work, batch):
        self.key, self.route, field, size = WORKS[work]
        self.batch, self.item = batch, {field: base64.b64encode(os.urandom(size)).decode()}
        Connection("transit/keys/" + self.key, {"type": self.key})
        token = Connection("auth/token/create", {}).result()["auth"]["client_token"]
        fields = self.item if batch == 1 else {"batch_input": [self.item] * batch}
        self.connections = [Connection(f"transit/{self.route}/{self.key}", fields, token) for _ in range(CONNECTIONS)]

    def operations(self):
        return self.batch * sum(c.answered for c in self.connections)

    def errors(self):
        """Failed requests, and wrong results in each connection's last response."""
        route, expected = ("verify", {"valid": True}) if self.route == "sign" else ("decrypt", self.item)
        last = [c.result().get("data", {}) for c in self.connections]
        items = [{**self.item, **item} for data in last for item in data.get("batch_results", [data])]
        results = Connection(f"transit/{route}/{self.key}", {"batch_input": items}).result()["data"]["batch_results"]
        return sum(c.errors for c in self.connections) + sum(not expected.items() <= r.items() for r in results)


def drive(loads, halfway=None):
    """Returns each load's operations per second. The others continue until the last load has all its answers."""
    poll, by_fd = select.epoll(), {c.socket.fileno(): c for load in loads for c in load.connections}
    start = time.monotonic()
    for fd, connection in by_fd.items():
        connection.answered = 0
        poll.register(fd, select.EPOLLIN)
        connection.socket.sendall(connection.request)
    running = set(loads[-1].connections)
    while running:
        elapsed = time.monotonic() - start
        if halfway and elapsed > SECONDS / 2:
            halfway = halfway()
        for fd, _ in poll.poll(0.1):
            connection = by_fd[fd]
            connection.receive()
            if elapsed >= SECONDS and connection in running:
                running.remove(by_fd.pop(fd))
            else:
                connection.socket.write(connection.request)
    rates = [load.operations() / (time.monotonic() - start) for load in loads]
    for connection in by_fd.values():
        connection.receive()
    return rates


def cpu_us(pids):
    fields = (pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split() for pid in pids)
    return sum(int(f[11]) + int(f[12]) for f in fields) * 1e6 / os.sysconf("SC_CLK_TCK")


def report(name, errors, **figures):
    print("bench gateway_" + name, *(f"{k}={round(v, 2) if isinstance(v, float) else v}" for k, v in figures.items()), f"errors={errors}")
    sys.exit(errors > 0)


def cost(work, batch, library_us):
    load = Load(work, int(batch))
    before = {name: cpu_us(pids) for name, pids in PIDS.items()}
    (rate,) = drive([load])
    parts = {f"cpu_{name}_us": (cpu_us(pids) - before[name]) / load.operations() for name, pids in PIDS.items()}
    total = sum(parts.values())
    report(f"{work}_x{batch}", load.errors(), cpu_us=total, library_cpu_us=library_us,
           times_library=total / float(library_us), ops=round(rate), **parts)


def shares():
    """The greedy token keeps 100 times as much work waiting. A fair share is 0.5."""
    modest, greedy = Load("rsa2048_sign", 1), Load("rsa2048_sign", 100)
    (alone,) = drive([modest])
    beside, other = drive([modest, greedy])
    report("fair_share", modest.errors() + greedy.errors(), share=beside / (beside + other), of_alone=beside / alone,
           ops=round(beside), greedy_ops=round(other))


def idle(count):
    connections = [Connection("transit/encrypt/aes256-gcm96", {"plaintext": "AAAA" * 342}) for _ in range(int(count))]
    resident = re.search(r"VmRSS:\s*(\d+)", pathlib.Path(f"/proc/{PIDS['gateway'][0]}/status").read_text())
    for connection in connections:  # check that every connection is still open
        connection.socket.sendall(connection.request)
        connection.receive()
    report("idle", sum(c.errors for c in connections), connections=count, resident_mib=int(resident[1]) / 1024)


def large(count):
    """Encrypts 25 MB from `count` addresses and tokens at once. Each repeats its request after a 503, and those are counted."""
    plaintext = base64.b64encode(os.urandom(25_000_000)).decode()
    body, statuses, last = json.dumps({"plaintext": plaintext}).encode(), [], {}

    def send(number):
        token = Connection("auth/token/create", {}).result()["auth"]["client_token"]
        while True:
            c = http.client.HTTPSConnection(HOST, int(PORT), context=TLS, source_address=(f"127.0.1.{number + 1}", 0))
            c.request("PUT", "/v1/transit/encrypt/aes256-gcm96", body, {"X-Vault-Token": token})
            response = c.getresponse()
            statuses.append(response.status)
            if response.status != 503:
                return last.update(json.load(response).get("data", {}))
            time.sleep(int(response.getheader("Retry-After")))

    with concurrent.futures.ThreadPoolExecutor(int(count)) as pool:
        list(pool.map(send, range(int(count))))
    wrong = Connection("transit/decrypt/aes256-gcm96", last).result()["data"]["plaintext"] != plaintext
    peak = re.search(r"VmHWM:\s*(\d+)", pathlib.Path(f"/proc/{PIDS['gateway'][0]}/status").read_text())
    report("large", int(count) - statuses.count(200) + wrong, requests=count, answered_503=statuses.count(503),
           peak_mib=int(peak[1]) / 1024)


def failover():
    """Kills the daemon that serves most of the load."""
    load = Load("p256_sign", 1)
    before = {pid: cpu_us([pid]) for pid in PIDS["daemon"]}
    (rate,) = drive([load], lambda: os.kill(int(max(before, key=lambda pid: cpu_us([pid]) - before[pid])), signal.SIGKILL))
    report("member_dies", load.errors(), ops=round(rate))


signal.alarm(int(600 + 3 * SECONDS))
{"cost": cost, "shares": shares, "idle": idle, "large": large, "failover": failover}[sys.argv[1]](*sys.argv[2:])
