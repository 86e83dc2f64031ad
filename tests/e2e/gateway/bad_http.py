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
TIMEOUT_S = 90  # the listener's timeout is ten seconds, but a busy machine may take longer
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
    "a percent-encoded path out of the root": get(b"/%2e%2e/%2e%2e/etc/passwd"),
    "an overlong dot": get(b"/%c0%ae%c0%ae/etc/passwd"),
    "a truncated percent escape": get(b"/%"),
    "an invalid percent escape": get(b"/%zz"),
    "an unknown HTTP version": b"GET /nothing HTTP/9.9\r\n\r\n",
    "an unknown method": b"FETCH /metrics HTTP/1.1\r\n" + HOST + b"\r\n",
    "POST": b"POST /metrics HTTP/1.1\r\n" + HOST + b"Content-Length: 3\r\n\r\nabc",
    "a body of 1 MB": b"POST /metrics HTTP/1.1\r\n" + HOST + b"Content-Length: 1000000\r\n\r\n" + b"a" * 1000000,
    "a body that does not come": b"PUT /metrics HTTP/1.1\r\n" + HOST + b"Content-Length: 1000000\r\n\r\n",
    "a length below zero": b"POST /metrics HTTP/1.1\r\n" + HOST + b"Content-Length: -1\r\n\r\n",
    "two lengths": b"POST /metrics HTTP/1.1\r\n" + HOST + b"Content-Length: 3\r\nContent-Length: 50\r\n\r\nabc",
    "chunks and a length": b"POST /metrics HTTP/1.1\r\n" + HOST + b"Transfer-Encoding: chunked\r\nContent-Length: 3\r\n\r\nzz\r\n",
    "HTTP/2 at once": b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + b"\0" * 100,
    "a TLS hello": bytes.fromhex("1603010200010001fc0303") + os.urandom(500),
    "half a request": b"GET /metrics HTT",
    "an idle connection": b"",
}


def report(good, what):
    print(f"{'ok' if good else 'not ok'} {what}", flush=True)
    if not good:
        failed.append(what)


def connect(source="127.0.0.2"):
    """Connects from a separate address by default, so that the listener can tell bad clients from good ones."""
    s = socket.create_connection(("127.0.0.1", PORT), TIMEOUT_S, (source, 0))
    return TLS.wrap_socket(s, server_hostname="127.0.0.1") if TLS else s


def answer(data):
    """Returns the response's status, 0 if the server closes without one, or -1 for a timeout or a partial reply."""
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
    """Returns whether /metrics gives a complete response from a ready member. Retries while rate-limited."""
    while (good := scrape_once()) is None:
        time.sleep(0.1)
    return good


def exchange(data):
    """Sends the data and returns everything received until the server closes."""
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
    """Sends one byte per second. Returns True if the server disconnects in time."""
    end = time.monotonic() + TIMEOUT_S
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
    """Opens `count` connections with incomplete requests. The listener evicts the oldest to admit new ones."""
    held = []
    for _ in range(count):
        try:
            held.append(connect())
            held[-1].sendall(b"GET /metrics HTTP/1.1\r\n")
        except (ConnectionError, ssl.SSLError):
            pass  # the listener has already evicted this connection
    return held


def main():
    resource.setrlimit(resource.RLIMIT_NOFILE, (min(4096, resource.getrlimit(resource.RLIMIT_NOFILE)[1]),) * 2)
    end = time.monotonic() + TIMEOUT_S
    while not scrape() and time.monotonic() < end:
        time.sleep(0.2)  # the member is not ready yet
    report(scrape(), "metrics are read")
    with concurrent.futures.ThreadPoolExecutor(len(BAD) + 2) as pool:
        slow = {name: pool.submit(slowly, data) for name, data in (("head", b"GET /metrics HTTP/1.1\r\nX: "), ("path", b"GET /"))}
        tries = {name: pool.submit(answer, data) for name, data in BAD.items()}
        for name, status in tries.items():
            report(status.result() == 0 or status.result() >= 400, f"{name}: {status.result() or 'disconnected'}")
        for name, done in slow.items():
            report(done.result(), f"a client that sends a {name} byte by byte is disconnected")
    report(both_answered(BAD["POST"]), "a POST right behind a request is answered")
    report(both_answered(get(b"/api/openapi.json", b"Content-Length: 3\r\n") + b"abc"), "a pipelined GET with a body is answered")
    report(scrape(), "metrics are read after the malformed requests")
    held = many(1000)
    report(all(scrape() for _ in range(20)), "metrics are read beside a thousand half requests")
    for s in held:
        s.close()
    report(scrape(), "metrics are read after the incomplete requests are closed")


main()
sys.exit(1 if failed else 0)
