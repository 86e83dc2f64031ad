#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Saturates the client listeners of three members until the slow connections have been dropped. Prints one line per
check and exits 1 if any fails.

flood.py DIR BASE FILES: DIR was created by `make up`, BASE is the members' port offset, and FILES is each daemon's
file descriptor limit.

Unauthenticated peers hold twice FILES silent connections per member and reconnect when dropped. A greedy client
(DIR/greedy) opens as many connections as it can. Slow peers trickle a handshake, a frame header or a frame body
one byte at a time."""
import resource
import socket
import ssl
import struct
import sys
import time

DIR, BASE, FILES = sys.argv[1], int(sys.argv[2]), int(sys.argv[3])
PORTS = [1792 + BASE + 10 * i for i in range(3)]
SHARE = FILES // 2 // 5  # client_listener/listener.c: half of few descriptors, a fifth of that for one client
BYTE_EVERY, LONGEST = 5, 300
HELLO = struct.pack("<IHHQ", 16, 1, 0, 1) + b"\x08\x01\x10\x0a"
failed = False


def report(good, what):
    global failed
    failed |= not good
    print(f"{'ok' if good else 'not ok'} {what}", flush=True)


def plain(port):
    sock = socket.create_connection(("127.0.0.1", port), 30)
    sock.setblocking(False)
    return sock


def greedy(port):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    context.load_cert_chain(f"{DIR}/greedy/client.crt", f"{DIR}/greedy/client.key")
    sock = context.wrap_socket(socket.create_connection(("127.0.0.1", port), 30))
    sock.setblocking(False)
    return sock


def is_open(sock):
    try:
        return sock.recv(4096) != b""
    except (BlockingIOError, ssl.SSLWantReadError):
        return True
    except OSError:
        return False


def fill(socks, count, connect, port):
    """Replaces dropped connections until `count` are open or the server refuses one."""
    socks[:] = [s for s in socks if is_open(s) or s.close()]
    while len(socks) < count:
        try:
            socks.append(connect(port))
        except OSError:
            return


class Slow:
    """Sends `data` a byte at a time, and never all of it."""

    def __init__(self, what, sock, data):
        self.what, self.sock, self.data, self.sent, self.open = what, sock, data, 0, True

    def step(self):
        self.open = self.open and is_open(self.sock)
        if self.open:
            try:
                self.sock.send(self.data[self.sent:self.sent + 1])
                self.sent += 1
            except OSError:
                self.open = False


resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
port = PORTS[0]
slow = [Slow("a handshake", plain(port), b"\x16\x03\x01\x02\x00\x01" + bytes(506)),
        Slow("a frame header", greedy(port), HELLO),
        Slow("a frame body", greedy(port), struct.pack("<IHHQ", 4000, 1, 0, 1) + bytes(3988))]
slow[2].sock.send(slow[2].data[:20])
slow[2].sent = 20
strangers, greedy_sockets = [[] for _ in PORTS], [[] for _ in PORTS]
begin, next_byte = time.monotonic(), 0
while any(s.open for s in slow) and time.monotonic() - begin < LONGEST:
    for i, p in enumerate(PORTS):
        fill(strangers[i], 2 * FILES, plain, p)
        fill(greedy_sockets[i], 2 * SHARE, greedy, p)
    if time.monotonic() >= next_byte:
        next_byte = time.monotonic() + BYTE_EVERY
        for s in slow:
            s.step()
    time.sleep(0.5)
for s in slow:
    report(not s.open and s.sent < len(s.data), f"a client that trickles {s.what} is disconnected")
begin = time.monotonic()  # connections beyond the quota count as unauthenticated and close after ten seconds
while any(sum(is_open(s) for s in t) > SHARE for t in greedy_sockets) and time.monotonic() - begin < LONGEST:
    time.sleep(0.5)
for i, p in enumerate(PORTS):
    kept = sum(is_open(s) for s in greedy_sockets[i])
    report(0 < kept <= SHARE, f"m{i + 1}: the greedy client keeps {kept} connections of {2 * SHARE}, {SHARE} at most")
sys.exit(failed)
