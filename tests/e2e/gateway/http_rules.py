#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Tests the HTTP server against RFC 9110, RFC 9112 and docs/reference/http.md.
  http_rules.py member PORT [CA TOKEN]         a member's monitoring or REST listener
  http_rules.py echo|load PORT CA KEY PROGRAM  starts PROGRAM, which is http_echo"""
import contextlib
import email.utils
import http.client
import os
import pathlib
import re
import resource
import select
import socket
import ssl
import subprocess
import sys
import time

MODE, PORT, *MORE = sys.argv[1:]
TLS = ssl.create_default_context(cafile=MORE[0]) if MORE else None
CHUNKED, EXPECT, LARGEST = "Transfer-Encoding: chunked", "Expect: 100-continue", 32 << 20
failed = []


def check(what, got, want=True):
    print(f"ok {what}" if got == want else f"not ok {what}: {got!r:.200}, not {want!r:.200}", flush=True)
    if got != want:
        failed.append(what)


def request(line, *headers, body=b""):
    return "\r\n".join([line + " HTTP/1.1", "Host: h", *headers, "", ""]).encode() + body


def put(path, body, *headers):
    return request("POST " + path, f"Content-Length: {len(body)}", *headers, body=body)


class Peer:
    def __init__(self, source=1, tls=TLS):
        s = socket.create_connection(("127.0.0.1", int(PORT)), 60, (f"127.0.0.{source}", 0))
        s.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.socket = tls.wrap_socket(s, server_hostname="127.0.0.1") if tls else s
        self.file = self.socket.makefile("rb")

    def ask(self, data=b"", bare=False):
        """Returns the next response's status, or 0 if the server has closed the connection."""
        if data:
            self.socket.sendall(data)
        line = self.file.readline()
        if not line:
            return 0
        self.head = http.client.parse_headers(self.file)
        self.body = b"" if bare else self.file.read(int(self.head.get("content-length", 0)))
        return int(re.match(rb"HTTP/1.1 (\d{3}) ", line)[1])


def refused(what, data, status):
    p = Peer()
    check(f"{what}: {status}, and the next request is not read", (p.ask(data + request("GET /live")), p.ask()), (status, 0))


def heads():
    for headers in (["Content-Length: 0", "Content-Length: 5"], ["Content-Length: 5"] * 2, ["Content-Length: 16abc"],
                    ["Content-Length: +5"], ["Content-Length: 5, 5"], ["Content-Length:"], ["Content-Length: " + "9" * 30],
                    ["Content-Length: 5", CHUNKED], [CHUNKED, "Content-Length: 5"], [CHUNKED] * 2, [CHUNKED + ", gzip"],
                    ["Transfer-Encoding:", "Content-Length: 5"], ["Transfer-Encoding: identity"], ["Content-Length : 5"],
                    ["Content-Length: 0\t5"], ["Content-Length\t: 5"], ["Content-Length: 5", "\t5"], ["Content-Length:\t"],
                    ["Host: h"], ["A: b", " folded"], ["A:", " folded"], ["A: b\nC: d"], ["A: b\rC: d"], ["A: \0"],
                    ["Authorization: a", "Authorization: b"]):
        refused(headers, request("GET /live", *headers, body=b"0\r\n\r\n"), 400)
    for target in ("/%", "/%zz", "/%00", "/%0a", "/live#x", "*", "live"):
        refused(target, request("GET " + target), 400)
    refused("no Host", b"GET /live HTTP/1.1\r\n\r\n", 400)
    refused("an invalid Host", b"GET /live HTTP/1.1\r\nHost: a b\r\n\r\n", 400)
    refused("chunks in HTTP/1.0", f"PUT /live HTTP/1.0\r\n{CHUNKED}\r\n\r\n0\r\n\r\n".encode(), 400)
    refused("HTTP/2", b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", 505)
    refused("gzip", request("PUT /live", "Transfer-Encoding: gzip, chunked"), 501)
    refused("another expectation", request("GET /live", "Expect: more"), 417)
    refused("a long URL", request("GET /" + "a" * 20000), 414)
    refused("a long head", request("GET /live", "A: " + "a" * 20000), 431)
    refused("a head of blanks", request("GET /live", "A: " + " " * 20000 + "a"), 431)
    refused("HTTP/1.0", b"GET /live HTTP/1.0\r\n\r\n", 200)
    for name in ("X-Auth", "User"):
        refused(f"Connection: close after {name}", request("GET /live", name + ": a", "Connection: close"), 200)
    p = Peer()
    for to in ("h2c", "websocket"):
        check(f"Upgrade: {to} is ignored", p.ask(request("GET /live", "Connection: Upgrade", "Upgrade: " + to)), 200)
    check("a 12 KB header is accepted", p.ask(request("GET /live", "A: " + "a" * 12000)), 200)
    check("the Date header is current", abs(email.utils.parsedate_to_datetime(p.head["date"]).timestamp() - time.time()) < 100)
    check("HEAD has no body", p.ask(request("HEAD /live"), bare=True), 200)
    check("an absolute URL after an empty line is served", p.ask(b"\r\n" + request("GET http://h/%6Cive")), 200)
    p.ask(b"GET /live HTTP/1.0\r\nConnection: keep-alive\r\n\r\n")
    check("HTTP/1.0 with keep-alive", p.head["connection"], "keep-alive")
    check("pipelined requests are answered", [p.ask(request("GET /live") * 3), p.ask(), p.ask()], [200] * 3)


def member():
    heads()
    p = Peer()
    for path in ("/live", "/ready", "//ready"):
        check(f"OPTIONS {path}", (p.ask(request("OPTIONS " + path)), p.head["allow"]), (200, "GET, HEAD, OPTIONS"))
    check("405 has Allow", (p.ask(request("DELETE /live")), p.head["allow"]), (405, "GET, HEAD, OPTIONS"))
    if not TLS:
        return
    auth, kind, path = "Authorization: Bearer " + MORE[1], "Content-Type: application/json", "/api/v1/member/promote"
    check("REST: 405 has Allow", (p.ask(request("GET " + path, auth)), p.head["allow"]), (405, "POST"))
    check("REST: a bearer token authenticates a request", p.ask(request("GET /api/v1/whoami", "User: a", auth)), 200)
    check("REST: a token does not authenticate the connection's next request", p.ask(request("GET /api/v1/whoami")), 401)
    body = b'{"member": "m9"}'
    want = (p.ask(put(path, body, auth, kind)), p.body)
    check("REST: the command is carried out", want[0], 404)
    check("REST: 100 Continue", p.ask(request("POST " + path, auth, kind, CHUNKED, EXPECT)), 100)
    check("REST: a chunked body is accepted", (p.ask(b"10\r\n" + body + b"\r\n0\r\n\r\n"), p.body), want)
    check("REST: 429 has Retry-After", any(p.ask(request("HEAD /metrics", auth), bare=True) == 429 for _ in range(2000))
          and p.head["retry-after"], "1")
    check("REST: HTTP errors are JSON", (p.ask(request("GET /", "Host: 2")), b'"MALFORMED"' in p.body), (400, True))


@contextlib.contextmanager
def server(connections, transfer_ms=60000):
    with subprocess.Popen([MORE[2], "127.0.0.1:" + PORT, *MORE[:2], str(connections), str(transfer_ms)],
                          stdout=subprocess.PIPE) as process:
        try:
            process.stdout.readline()
            yield process
            check("the server closes with a reply outstanding", (Peer().ask(request("GET /stop")), process.wait(60)), (0, 0))
        finally:
            process.kill()


def bodies():
    p = Peer()
    for header, body in (("Content-Length: 3", b"x\tz"), (CHUNKED, b"3\r\nx\tz\r\n0\r\n\r\n")):
        want = (p.ask(request("PUT /", header, "A: x\ty", body=body)), p.body)
        check(f"tabs in a value and a body stay, with {header}", (*want, p.head["x-seen"].split("|")[3]), (200, b"x\tz", "x\ty"))
        for tabs in (header.replace(" ", "\t"), header + "\t", header.replace(" ", "\t \t") + " \t "):
            check(f"{tabs!r} is accepted", (p.ask(request("PUT /", tabs, "A: x\ty", body=body)), p.body), want)
    for byte in request("LIST /a%20b+?aa=0&a=1+%2B", "E:", "a:  x y ", "Cookie: aa=1; a=2", CHUNKED,
                        body=b"1;e=f\r\nx\r\n2\r\nyz\r\n0\r\n\r\n"):
        p.socket.sendall(bytes([byte]))
    check("a LIST request sent byte by byte is parsed", (p.ask(), p.head["x-seen"], p.body), (200, "7|/a b+|1 +|x y|2|0", b"xyz"))
    p.ask(request("GET /", "Cookie: a=1; a=2", CHUNKED, body=b"0\r\nA: trailer\r\n\r\n"))
    check("trailers and ambiguous cookies are ignored", p.head["x-seen"], "1|/|-|-|-|0")
    check("a request with Upgrade keeps its body", (p.ask(put("/", b"x", "Connection: upgrade", "Upgrade: h2c")), p.body), (200, b"x"))
    texts = [os.urandom(size) for size in (1, 20000, 0, 300)]
    p.socket.sendall(b"".join(put(path, text) for path, text in zip(["/later", "/"] * 2, texts)))
    socket.socket.shutdown(p.socket, socket.SHUT_WR)
    check("deferred replies keep their order, also after a half-close", [p.ask() and p.body for _ in texts], texts)
    Peer().socket.sendall(request("GET /later"))
    refused("a refused body that looks like a request", put("/early", request("GET /")), 403)
    refused("a refusal instead of 100 Continue", request("PUT /early", EXPECT, "Content-Length: 1"), 403)
    refused("a body over the limit", request("PUT /", f"Content-Length: {LARGEST + 1}"), 413)
    for body, status in ((b"2000001\r\n", 413), (b"zz\r\n", 400), (b"1\r\nxy\r\n0\r\n\r\n", 400), (b"1\nx\n0\n\n", 400),
                         (b"1;" + b"e" * 40000, 431)):
        refused(f"the chunk {body[:9]}", request("PUT /", CHUNKED, body=body), status)
    old = ssl.create_default_context(cafile=MORE[0])
    old.maximum_version = ssl.TLSVersion.TLSv1_2
    old.load_cert_chain(*MORE[:2])
    p = Peer(tls=old)
    p.ask(request("GET /"))
    check("a client certificate in TLS 1.2", int(p.head["x-seen"].split("|")[-1]), len(p.socket.getpeercert(True)))


def shares():
    large = request("PUT /", EXPECT, f"Content-Length: {LARGEST}")
    peers = [Peer(source) for source in (2, 2, 3, 4)]
    check("an address gets half of the memory", [p.ask(large) for p in peers], [100, 503, 100, 503])
    check("503 has Retry-After", peers[1].head["retry-after"], "1")
    check("small requests still pass", Peer(2).ask(put("/", b"x" * 1000)), 200)
    peers[0].socket.suppress_ragged_eofs = False  # the server must end TLS with close_notify
    check("an abandoned body is released", socket.socket.shutdown(peers[0].socket, socket.SHUT_WR) or peers[0].ask(), 0)
    p = Peer(4)
    check("another address can use an abandoned body's memory", p.ask(large), 100)
    greedy = [Peer(5) for _ in range(40)]
    check("a greedy address loses its oldest connection", (greedy[0].ask(), greedy[-1].ask(request("GET /"))), (0, 200))
    text = os.urandom(1 << 20) * 32
    check("another address keeps its connection and echoes 32 MiB", (p.ask(text), p.body == text), (200, True))
    check("a connection stays usable after a 32 MiB exchange", p.ask(request("GET /")), 200)


def echo():
    with server(16):
        heads()
        bodies()
        shares()


def load():
    with server(16, 3000):
        silent = Peer(tls=None)
        for what, start in (("head", b"GET / HTTP/1.1\r\nA: "), ("body", request("PUT /", "Content-Length: 9999"))):
            p, end = Peer(), time.monotonic() + 30
            p.socket.sendall(start)
            while not select.select([p.socket], [], [], 0.2)[0] and time.monotonic() < end:
                p.socket.sendall(b"a")
            check(f"a {what} that trickles gets 408", (time.monotonic() < end, p.ask(), p.ask()), (True, 408, 0))
        check("a peer without a handshake is dropped", silent.ask(), 0)
        # Built before connecting: on a busy machine that takes longer than the server waits for a first byte.
        too_large = put("/", bytes(33 << 20))
        chunks = request("PUT /", CHUNKED, body=(b"10000\r\n" + bytes(65536) + b"\r\n") * 512 + b"0\r\n\r\n")
        check("a client that sends all of 33 MiB first still reads 413", Peer().ask(too_large), 413)
        p = Peer()
        p.ask(chunks)
        check("a chunked 32 MiB body is echoed", p.body == bytes(LARGEST))
    resource.setrlimit(resource.RLIMIT_NOFILE, (6000, resource.getrlimit(resource.RLIMIT_NOFILE)[1]))
    with server(5100) as process:
        peers = []
        while len(peers) < 5000 and (p := Peer()).ask(put("/", bytes(30000))) == 200:
            peers.append(p)
        time.sleep(1)
        used = int(re.search(r"VmRSS:\s*(\d+)", pathlib.Path(f"/proc/{process.pid}/status").read_text())[1]) // 1024
        check(f"5,000 idle connections take {used} MiB", len(peers) == 5000 and (used < 200 or "/asan/" in MORE[2]))
        check("idle connections still serve requests", {p.ask(request("GET /")) for p in peers[-500:]}, {200})


{"member": member, "echo": echo, "load": load}[MODE]()
sys.exit(1 if failed else 0)
