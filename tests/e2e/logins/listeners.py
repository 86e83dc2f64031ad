#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Sends bad input to every listener of one member, and also a valid greeting that must be answered only for peers
authorized on that listener. Prints one line per check and exits 1 if any fails.

listeners.py DIR BASE: DIR was created by `make up`; BASE is the port offset of member 1."""
import os
import random
import socket
import ssl
import struct
import subprocess
import sys
import tempfile
import warnings

DIR, BASE = sys.argv[1], int(sys.argv[2])
CLIENT, PEER, JOIN = 1792 + BASE, 1793 + BASE, 1795 + BASE
TIMEOUT = 12
failed = []
warnings.simplefilter("ignore", DeprecationWarning)  # old versions are offered on purpose


def frame(length, kind=1, flags=0, request=1, payload=b""):
    return struct.pack("<IHHQ", length, kind, flags, request) + payload


BAD = {
    "length 0": frame(0),
    "length 11": frame(11),
    "length 2^31": frame(2**31),
    "length 2^32-1": frame(2**32 - 1),
    "flags set": frame(12, flags=1),
    "unknown type": frame(12, kind=0x7fff),
    "a reply as a request": frame(12, kind=0x8001),
    "broken protobuf": frame(16, kind=1, payload=b"\xff\xff\xff\xff"),
    "garbage": random.Random(1).randbytes(512),  # a few other values begin like a TLS record, whose rest is awaited
}


def closed_or_error(sock):
    """True when the listener closes or answers with an error instead of hanging."""
    sock.settimeout(TIMEOUT)
    try:
        data = sock.recv(4096)
    except (ssl.SSLError, ConnectionError):
        return True
    except TimeoutError:
        return False
    return data == b"" or struct.unpack("<H", data[4:6])[0] & 0x8000 != 0


def field(number, value):
    """Encodes one protobuf field, either a varint or bytes."""
    if isinstance(value, int):
        out = bytes([number << 3])
        while value > 127:
            out, value = out + bytes([value & 127 | 128]), value >> 7
        return out + bytes([value])
    return bytes([number << 3 | 2, len(value)]) + value


HELLO, PEER_HELLO, CLONE_BEGIN = 1, 96, 100
ID = bytes(range(16))
GOOD = {
    HELLO: field(1, 1) + field(2, 10) + field(4, 1),
    PEER_HELLO: field(1, 1) + field(2, 10) + field(3, ID) + field(4, ID) + field(5, ID) + field(6, 2) + field(7, ID)
                + b"".join(field(n, 1) for n in range(8, 12)) + field(12, 0),
    CLONE_BEGIN: field(1, 2) + field(2, bytes(100)),
}


def greet(connect, kind):
    """Sends a well-formed greeting. Returns the reply's error code, or None if the connection closes without one."""
    payload = GOOD[kind]
    try:
        with connect() as sock:
            sock.settimeout(TIMEOUT)
            sock.sendall(frame(12 + len(payload), kind=kind, payload=payload))
            data = sock.recv(4096)
    except (ssl.SSLError, ConnectionError):
        return None
    if len(data) < 18:
        return None
    # Every reply begins with its error code: protobuf field 1, a varint.
    return data[17] if struct.unpack("<H", data[4:6])[0] == kind | 0x8000 and data[16] == 8 else -1


def expect(name, connect, kind, good):
    error = greet(connect, kind)
    right = good(error)
    print(f"{'ok' if right else 'not ok'} {name}: a well-formed greeting: {'closed' if error is None else f'error {error}'}")
    if not right:
        failed.append((name, "greeting"))


def served(error):
    return error == 0


def closed(error):
    return error is None


def refused(error):
    return error is not None and error > 0


def attempt(name, connect):
    for what, data in BAD.items():
        try:
            with connect() as sock:
                sock.sendall(data)
                good = closed_or_error(sock)
        except (ssl.SSLError, ConnectionError):
            good = True
        except TimeoutError:
            good = False
        report(good, name, what)


def client_context(cert=None, key=None):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    if cert:
        context.load_cert_chain(cert, key)
    return context


def tls(port, cert=None, key=None):
    return client_context(cert, key).wrap_socket(socket.create_connection(("127.0.0.1", port), TIMEOUT))


def report(good, name, what):
    print(f"{'ok' if good else 'not ok'} {name}: {what}")
    if not good:
        failed.append((name, what))


OLD = {"TLS 1.0": ssl.TLSVersion.TLSv1, "TLS 1.1": ssl.TLSVersion.TLSv1_1, "TLS 1.2": ssl.TLSVersion.TLSv1_2}


def old_versions(name, port, cert, key):
    """Offers TLS 1.0 to 1.2 with every cipher enabled, so that the refusal must come from the server."""
    for what, version in OLD.items():
        context = client_context(cert, key)
        context.set_ciphers("ALL:@SECLEVEL=0")
        context.minimum_version = ssl.TLSVersion.TLSv1
        context.maximum_version = version
        reason = "it was taken"
        try:
            context.wrap_socket(socket.create_connection(("127.0.0.1", port), TIMEOUT)).close()
        except ssl.SSLError as error:
            reason = error.reason
        report(reason == "TLSV1_ALERT_PROTOCOL_VERSION", name, f"{what} ({reason})")


def hello_bytes():
    out = ssl.MemoryBIO()
    try:
        client_context().wrap_bio(ssl.MemoryBIO(), out).do_handshake()
    except ssl.SSLWantReadError:
        return out.read()


def records(name, port, cert, key):
    """Writes invalid TLS records to the raw socket of an open session. A normal hello is the positive control."""
    bad = {"a second hello": hello_bytes(),
           "a record above 16 KiB": struct.pack(">BHH", 23, 0x0303, 20000) + bytes(20000),
           "a record that is not encrypted": struct.pack(">BHH", 23, 0x0303, 64) + bytes(64),
           "a malformed ChangeCipherSpec": struct.pack(">BHH", 20, 0x0303, 2) + b"\x01\x01"}
    with tls(port, cert, key) as sock:
        sock.sendall(frame(16, payload=b"\x08\x01\x10\x0a"))
        sock.settimeout(TIMEOUT)
        report(struct.unpack("<H", sock.recv(4096)[4:6])[0] == 0x8001, name, "TLS 1.3, and a hello is answered")
    for what, data in bad.items():
        with tls(port, cert, key) as sock:
            socket.socket.sendall(sock, data)
            try:
                sock.settimeout(TIMEOUT)
                good = sock.recv(4096) == b""
            except (ssl.SSLError, ConnectionError):
                good = True
            except TimeoutError:
                good = False
        report(good, name, what)


def unix():
    sock = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
    sock.connect(os.path.join(DIR, "m1/ctl/admin.sock"))
    return sock


def hidden_name(subject):
    """Returns a subjectAltName that matches the subject's CN if a parser stops at the NUL."""
    name = subject.rpartition("CN=")[2].split("/")[0].strip().encode() + b"\0.stranger.example"
    entry = bytes([0x82, len(name)]) + name
    return "subjectAltName=DER:" + (bytes([0x30, len(entry)]) + entry).hex(":")


def make_certificate(directory, name, subject, *more):
    cert, key = os.path.join(directory, name + ".crt"), os.path.join(directory, name + ".key")
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", key,
                    "-out", cert, "-subj", subject, "-days", "2", "-addext", "extendedKeyUsage=clientAuth,serverAuth", *more],
                   check=True, capture_output=True)
    return cert, key


def subject_of(cert):
    text = subprocess.run(["openssl", "x509", "-in", cert, "-noout", "-subject", "-nameopt", "compat"], check=True, capture_output=True, text=True).stdout
    return text.strip().removeprefix("subject=").strip()


with tempfile.TemporaryDirectory() as work:
    cert, key = make_certificate(work, "stranger", "/CN=stranger")
    own = (os.path.join(DIR, "client/client.crt"), os.path.join(DIR, "client/client.key"))
    member = (os.path.join(DIR, "m2/tls/member.crt"), os.path.join(DIR, "m2/tls/member.key"))
    plain = socket.create_connection
    expect("client listener, registered client", lambda: tls(CLIENT, *own), HELLO, served)
    expect("client listener, unknown certificate", lambda: tls(CLIENT, cert, key), HELLO, closed)
    namesake = make_certificate(work, "namesake", subject_of(own[0]))
    expect("client listener, a registered client's name on another key", lambda: tls(CLIENT, *namesake), HELLO, closed)
    hidden = make_certificate(work, "hidden", "/CN=stranger", "-addext", hidden_name(subject_of(own[0])))
    expect("client listener, a registered client's name before a NUL", lambda: tls(CLIENT, *hidden), HELLO, closed)
    expect("client listener, no certificate", lambda: tls(CLIENT), HELLO, closed)
    expect("client listener, a member's certificate", lambda: tls(CLIENT, *member), HELLO, closed)
    expect("client listener, no TLS", lambda: plain(("127.0.0.1", CLIENT), TIMEOUT), HELLO, closed)
    expect("peer listener, a member's key with another's name", lambda: tls(PEER, *member), PEER_HELLO, refused)
    expect("peer listener, stranger", lambda: tls(PEER, cert, key), PEER_HELLO, closed)
    expect("peer listener, a client's certificate", lambda: tls(PEER, *own), PEER_HELLO, closed)
    expect("peer listener, no TLS", lambda: plain(("127.0.0.1", PEER), TIMEOUT), PEER_HELLO, closed)
    expect("join listener, a stranger who asks for the SMK", lambda: tls(JOIN, cert, key), CLONE_BEGIN, lambda e: e != 0)
    attempt("client listener, registered client", lambda: tls(CLIENT, *own))
    attempt("client listener, unknown certificate", lambda: tls(CLIENT, cert, key))
    attempt("client listener, no certificate", lambda: tls(CLIENT))
    attempt("client listener, no TLS", lambda: socket.create_connection(("127.0.0.1", CLIENT), TIMEOUT))
    attempt("peer listener, stranger", lambda: tls(PEER, cert, key))
    attempt("peer listener, a client's certificate", lambda: tls(PEER, *own))
    attempt("peer listener, no TLS", lambda: socket.create_connection(("127.0.0.1", PEER), TIMEOUT))
    attempt("join listener, stranger", lambda: tls(JOIN, cert, key))
    attempt("join listener, no TLS", lambda: socket.create_connection(("127.0.0.1", JOIN), TIMEOUT))
    attempt("admin listener", unix)
    old_versions("client listener", CLIENT, *own)
    old_versions("peer listener", PEER, cert, key)
    old_versions("join listener", JOIN, cert, key)
    records("client listener", CLIENT, *own)
sys.exit(1 if failed else 0)
