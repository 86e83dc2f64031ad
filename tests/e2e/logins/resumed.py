#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Probes open connections and resumed TLS sessions on the client listeners, before and after an event.

resumed.py CLIENT_DIR PORT..: sends a hello to each port with this client's certificate, keeps the connection and
its TLS session, prints "ready", and then answers each input line:
  again   resumes every session and prints "PORT resumed|whole ERROR" for each port, where ERROR is
          the reply to the hello (base/err.h, or "closed"); then prints "done"
  PORT    waits up to a minute for the kept connection to close; prints "closed" or "open"
"""
import socket
import ssl
import struct
import sys

DIR, PORTS = sys.argv[1], [int(p) for p in sys.argv[2:]]
HELLO = struct.pack("<IHHQ", 16, 1, 0, 1) + bytes([0x08, 1, 0x10, 10])

context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
context.check_hostname = False
context.verify_mode = ssl.CERT_NONE
context.load_cert_chain(f"{DIR}/client.crt", f"{DIR}/client.key")


def connect(port, session):
    return context.wrap_socket(socket.create_connection(("127.0.0.1", port), 10), session=session)


def receive(sock):
    """Returns the next bytes, or none if the peer has closed the connection."""
    try:
        return sock.recv(65536)
    except (ssl.SSLError, ConnectionError):
        return b""


def hello(sock):
    """Sends a hello and returns the reply's error code, or "closed"."""
    sock.sendall(HELLO)
    data = receive(sock)
    # The payload begins with field 1, the error.
    return data[17] if len(data) > 17 and data[16] == 0x08 else "closed"


def resume_all():
    for port in PORTS:
        with connect(port, sessions[port]) as sock:
            print(port, "resumed" if sock.session_reused else "whole", hello(sock))
    return "done"


def await_end(sock):
    sock.settimeout(60)
    try:
        while receive(sock):
            pass
    except TimeoutError:
        return "open"
    return "closed"


kept, sessions = {}, {}
for listener in PORTS:
    kept[listener] = connect(listener, None)
    hello(kept[listener])
    sessions[listener] = kept[listener].session
print("ready", flush=True)
for line in sys.stdin:
    print(resume_all() if line.strip() == "again" else await_end(kept[int(line)]), flush=True)
