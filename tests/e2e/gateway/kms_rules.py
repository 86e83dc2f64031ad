#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Tests the KMS v2 socket with curl as the HTTP/2 client: kms_rules.py missing|calls|stopped|slow|crowded GATEWAY.
For `calls`, version 1 of the key is $DIR/etcd.hex."""
import base64
import http.client
import os
import re
import socket
import subprocess
import sys
from urllib.parse import unquote

from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from gateway_fixture import DIR, Gateway, check, failed

G = Gateway(sys.argv[2])
SOCKET = G.directory / "kms.sock"
# tests/states preloads ASan's runtime for the PKCS#11 module, and with that runtime curl hangs in setlocale.
CURL_ENV = {name: value for name, value in os.environ.items() if name != "LD_PRELOAD"}


def post(method, body, version="v2"):
    """The gRPC status, followed by the response's fields."""
    done = subprocess.run(["curl", "-s", "-m", "60", "--noproxy", "*", "--http2-prior-knowledge", "--unix-socket", SOCKET,
                           "-H", "content-type: application/grpc", "--data-binary", "@-", "-D", DIR / "head",
                           f"http://localhost/{version}.KeyManagementService/{method}"],
                          input=body, capture_output=True, check=False, env=CURL_ENV)
    result, rest = [int(re.search(r"grpc-status: (\d+)", (DIR / "head").read_text())[1])], done.stdout[5:]
    while rest:
        assert rest[0] == len(result) << 3 | 2
        at, size = (2, rest[1]) if rest[1] < 128 else (3, rest[1] - 128 + (rest[2] << 7))
        result.append(rest[at:at + size])
        rest = rest[at + size:]
    return result


def call(method, *fields):
    message = b"".join(bytes([n << 3 | 2, len(f) & 127 | 128, len(f) >> 7]) + f for n, f in enumerate(fields, 1))
    return post(method, len(message).to_bytes(5, "big") + message)


def raw(data):
    s = socket.socket(socket.AF_UNIX)
    s.settimeout(60)
    s.connect(str(SOCKET))
    s.sendall(data)
    return s.makefile("rb")


def missing():
    check("KMS: a missing key is NOT_FOUND", call("Status"), [5])


def calls():
    check("KMS: only the owner may connect", SOCKET.stat().st_mode & 0o777, 0o600)
    *status, first = call("Status")
    check("KMS: Status reports v2 and ok", status, [0, b"v2", b"ok"])
    seed = bytes(range(240)) * 3
    _, text, key_id = call("Encrypt", seed, b"request-1")
    check("KMS: the largest seed fits 1 KiB, under Status's key id", (len(text) < 1024, key_id), (True, first))
    sealed, aes = base64.b64decode(text[9:]), AESGCM(bytes.fromhex((DIR / "etcd.hex").read_text()))
    check("KMS: an independent implementation decrypts the ciphertext", aes.decrypt(sealed[:12], sealed[12:], None), seed)
    check("KMS: transit decrypts a KMS ciphertext", base64.b64decode(G.transit("decrypt/etcd", ciphertext=text.decode())["plaintext"]), seed)
    G.transit("keys/etcd/rotate")
    check("KMS: Encrypt keeps the announced id after a rotation", call("Encrypt", seed)[2], first)
    second = call("Status")[3]
    check("KMS: Encrypt uses the new key id once Status announces it", (second != first, call("Encrypt", seed)[2]), (True, second))
    check("KMS: the old version decrypts, with an annotation", call("Decrypt", text, b"", first, b"\n\1a"), [0, seed])
    earlier_id, other = b"0" * 32, AESGCM(bytes(32)).encrypt(bytes(12), seed, None)
    check("KMS: the key decrypts what it encrypted under another id, before it was imported", call("Decrypt", text, b"", earlier_id), [0, seed])
    check("KMS: another key's data is NOT_FOUND", call("Decrypt", text[:9] + base64.b64encode(bytes(12) + other), b"", earlier_id), [5])
    for what, bad, code in (("a damaged ciphertext", text[:9] + base64.b64encode(sealed[::-1]), 3), ("a short ciphertext", text[:13], 3),
                            ("bad base64", text + b"!", 3), ("version 0", b"vault:v0" + text[8:], 3), ("an empty ciphertext", b"", 3),
                            ("an unknown version", b"vault:v9" + text[8:], 9), ("version 2^32 + 1", b"vault:v4294967297" + text[8:], 3)):
        check("KMS: Decrypt refuses " + what, call("Decrypt", bad, b"", first), [code])
    G.transit("keys/etcd/config", min_decryption_version=2)
    check("KMS: Decrypt enforces the minimum decryption version, whatever the key id",
          call("Decrypt", text, b"", first) + call("Decrypt", text, b"", earlier_id), [9, 9])
    check("KMS: Encrypt refuses an empty or oversized seed", call("Encrypt", b"") + call("Encrypt", seed + b"x"), [3, 3])
    for what, body, code in (("no message", b"", 3), ("two messages", bytes(10), 3), ("bad protobuf", b"\0\0\0\0\1\xff", 3),
                             ("compression", b"\1\0\0\0\0", 12), ("70 KB", bytes(70000), 8)):
        check("KMS: invalid request body: " + what, post("Status", body), [code])
    check("KMS: the v1 API is unimplemented", post("Version", bytes(5), "v1beta1"), [12])
    check("KMS: HTTP/1.1 is disconnected", raw(b"GET / HTTP/1.1\r\n\r\n").read(), b"")
    check("KMS: a refused call counts no item, so it cannot fill a broken log's backlog", G.logged("kms", "unknown", 1), False)
    check("KMS: a call has a duration and a key version", G.timed("kms", "encrypt")["key_version"] >= 1)
    check("KMS: the access log has the request id", G.logged("kms", "encrypt", "request-1"))


def stopped():
    """The key has the state in the third argument."""
    check(f"KMS: Status names the state {sys.argv[3]}", (call("Status"), f"its state is {sys.argv[3]}" in unquote((DIR / "head").read_text())), ([9], True))


def slow():
    frames = raw(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0\0\0\30\1\4\0\0\0\1\203\206\204\1\1h\137\20application/grpc")
    while (head := frames.read(9))[3] != 1:
        frames.read(head[2])
    check("KMS: a request without its message gets status 4", b"\x014" in frames.read(head[2]))


def crowded():
    """Runs while the cluster has no majority. Each token in $DIR/writers has its own share of the gateway's threads."""
    def send(token, path):
        c = http.client.HTTPSConnection("127.0.0.1", G.port, timeout=60, context=G.tls())
        c.request("PUT", "/v1/" + path, "{}", {"X-Vault-Token": token})
        return c

    tokens = (DIR / "writers").read_text().split()
    writes = [send(token, "transit/keys/etcd/rotate") for token in tokens * 4]
    lookups = [send(token, "auth/token/lookup-self").getresponse().status for token in tokens]
    check(f"KMS and lookup-self overtake {len(writes)} writes that wait for a majority",
          (lookups, call("Status")[0], G.logged("key-rotate", 503)), ([200, 200], 0, False))


if __name__ == "__main__":
    {"missing": missing, "crowded": crowded, "calls": calls, "stopped": stopped, "slow": slow}[sys.argv[1]]()
    sys.exit(1 if failed else 0)
