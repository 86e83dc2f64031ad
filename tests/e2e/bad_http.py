#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Sends malformed HTTP to the [monitoring] and [rest] listeners. The sender must get an error or be disconnected,
while other clients can still read the metrics. Prints one line per check and exits 1 if any fails.
  bad_http.py PORT            for an HTTP listener on loopback
  bad_http.py PORT CA TOKEN   for an HTTPS listener; TOKEN must be allowed to read the metrics"""
import concurrent.futures
import os
import resource
import socket
import ssl
import sys
import time

PORT = int(sys.argv[1])
TLS = ssl.create_default_context(cafile=sys.argv[2]) if len(sys.argv) > 2 else None
TOKEN = b"Authorization: Bearer " + sys.argv[3].encode() + b"\r\n" if TLS else b""
PATIENCE = 90  # the door gives ten seconds; a busy machine may take longer
HOST = b"Host: m1\r\n"
failed = []


def get(path, more=b""):
    return b"GET " + path + b" HTTP/1.1\r\n" + HOST + more + b"\r\n"


BAD = {
    "garbage": os.urandom(512) + b"\r\n\r\n",
    "nothing but line ends": b"\r\n" * 2000,
    "a path of 64 KB": get(b"/" + b"a" * 65536),
    "a header of 64 KB": get(b"/nothing", b"X: " + b"a" * 65536 + b"\r\n"),
    "a token of 3 KB": get(b"/nothing", b"Authorization: Bearer " + b"a" * 3000 + b"\r\n"),
    "ten thousand headers": get(b"/nothing", b"A: b\r\n" * 10000),
    "a header without a name": get(b"/nothing", b": b\r\n"),
    "a zero byte": get(b"/metr\0ics"),
    "a path out of the root": get(b"/../../etc/passwd"),
    "the same in percent": get(b"/%2e%2e/%2e%2e/etc/passwd"),
    "an overlong dot": get(b"/%c0%ae%c0%ae/etc/passwd"),
    "half a percent": get(b"/%"),
    "no percent": get(b"/%zz"),
    "a version that there is not": b"GET /nothing HTTP/9.9\r\n\r\n",
    "a verb that there is not": b"FETCH /metrics HTTP/1.1\r\n" + HOST + b"\r\n",
    "POST": b"POST /metrics HTTP/1.1\r\n" + HOST + b"Content-Length: 3\r\n\r\nabc",
    "a body of 1 MB": b"POST /metrics HTTP/1.1\r\n" + HOST + b"Content-Length: 1000000\r\n\r\n" + b"a" * 1000000,
    "a body that does not come": b"PUT /metrics HTTP/1.1\r\n" + HOST + b"Content-Length: 1000000\r\n\r\n",
    "a length below zero": b"POST /metrics HTTP/1.1\r\n" + HOST + b"Content-Length: -1\r\n\r\n",
    "two lengths": b"POST /metrics HTTP/1.1\r\n" + HOST + b"Content-Length: 3\r\nContent-Length: 50\r\n\r\nabc",
    "chunks and a length": b"POST /metrics HTTP/1.1\r\n" + HOST + b"Transfer-Encoding: chunked\r\nContent-Length: 3\r\n\r\nzz\r\n",
    "HTTP/2 at once": b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + b"\0" * 100,
    "a TLS hello": bytes.fromhex("1603010200010001fc0303") + os.urandom(500),
    "half a request": b"GET /metrics HTT",
    "nothing": b"",
}


def say(good, what):
    print(f"{'ok' if good else 'not ok'} {what}", flush=True)
    if not good:
        failed.append(what)


def connect(source="127.0.0.2"):
    """From an address of their own, so that others at the door can be told from them."""
    s = socket.create_connection(("127.0.0.1", PORT), PATIENCE, (source, 0))
    return TLS.wrap_socket(s, server_hostname="127.0.0.1") if TLS else s


def answer(data):
    """The status that this is answered with; 0: let go without one; -1: neither."""
    seen = b""
    try:
        with connect() as s:
            s.sendall(data)
            while not (seen.startswith(b"HTTP/") and b"\r\n" in seen):
                more = s.recv(4096)
                if more == b"":
                    return 0
                seen += more
    except (ConnectionError, ssl.SSLError):
        return 0 if seen == b"" else -1
    except TimeoutError:
        return -1
    return int(seen.split()[1])


def scrape():
    """One whole answer of /metrics; later, where others ask too much as the same account."""
    while (good := scrape_once()) is None:
        time.sleep(0.1)
    return good


def exchange(data):
    """All that is answered until the door closes."""
    seen = b""
    with connect("127.0.0.1") as s:
        s.sendall(data)
        while more := s.recv(65536):
            seen += more
    return seen


def both_answered(second):
    """Two pipelined requests get a response each. The second has a body that nobody reads, which ends the connection."""
    seen = exchange(get(b"/live") + second)
    return seen.count(b"HTTP/1.1 ") == 2 and seen.count(b"\r\nconnection: close\r\n") == 1


def scrape_once():
    head, _, body = exchange(get(b"/metrics", TOKEN + b"Connection: close\r\n")).partition(b"\r\n\r\n")
    if head.startswith(b"HTTP/1.1 429 "):
        return None
    length = [int(line.split(b":")[1]) for line in head.split(b"\r\n") if line.lower().startswith(b"content-length:")]
    return head.startswith(b"HTTP/1.1 200 ") and length == [len(body)] and b"ringkeep_ready 1\n" in body


def slowly(data):
    """A byte a second until the door has enough; then True."""
    end = time.monotonic() + PATIENCE
    with connect() as s:
        s.settimeout(1)
        while time.monotonic() < end:
            try:
                s.sendall(data[:1])
                data = data[1:] or b"a"
                if s.recv(4096) == b"":
                    return True
            except TimeoutError:
                pass
            except (ConnectionError, ssl.SSLError):
                return True
    return False


def many(count):
    """So many half requests; the door lets the first ones go for the next."""
    held = []
    for _ in range(count):
        try:
            held.append(connect())
            held[-1].sendall(b"GET /metrics HTTP/1.1\r\n")
        except (ConnectionError, ssl.SSLError):
            pass  # one of the next has its place already
    return held


def main():
    resource.setrlimit(resource.RLIMIT_NOFILE, (min(4096, resource.getrlimit(resource.RLIMIT_NOFILE)[1]),) * 2)
    end = time.monotonic() + PATIENCE
    while not scrape() and time.monotonic() < end:
        time.sleep(0.2)  # the member is not ready yet
    say(scrape(), "metrics are read")
    with concurrent.futures.ThreadPoolExecutor(len(BAD) + 2) as pool:
        slow = {name: pool.submit(slowly, data) for name, data in (("head", b"GET /metrics HTTP/1.1\r\nX: "), ("path", b"GET /"))}
        tries = {name: pool.submit(answer, data) for name, data in BAD.items()}
        for name, status in tries.items():
            say(status.result() == 0 or status.result() >= 400, f"{name}: {status.result() or 'let go'}")
        for name, done in slow.items():
            say(done.result(), f"who sends a {name} byte by byte is let go")
    say(both_answered(BAD["POST"]), "a POST right behind a request is answered")
    say(both_answered(get(b"/api/openapi.json", b"Content-Length: 3\r\n") + b"abc"), "so is a GET with a body")
    say(scrape(), "metrics are read after that")
    held = many(1000)
    say(all(scrape() for _ in range(20)), "metrics are read beside a thousand half requests")
    for s in held:
        s.close()
    say(scrape(), "metrics are read once they are gone")


main()
sys.exit(1 if failed else 0)
