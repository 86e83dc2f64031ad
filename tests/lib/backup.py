#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Reads a backup with an independent implementation of docs/internals/formats.md 10.
  backup.py FILE SHARE...   opens the backup with its shares and checks it against that page
  backup.py --wrong SHARE   writes a share with a different secret and a valid checksum"""
import hashlib
import re
import struct
import sys
from typing import NamedTuple

from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey
from cryptography.hazmat.primitives.asymmetric.x25519 import X25519PrivateKey, X25519PublicKey
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from cryptography.hazmat.primitives.kdf.hkdf import HKDF

C, V = "bdfghjklmnprstvz", "aiou"
CLUSTER, OBJECT = 1, 7


def hk(key: bytes, salt: bytes, label: str, context: bytes) -> bytes:
    info = b"ringkeep/1/" + label.encode() + b"\0" + context
    return HKDF(hashes.SHA256(), 32, salt or None, info).derive(key)


# -- shares --------------------------------------------------------------------------------------
def multiply(a: int, b: int) -> int:
    product = 0
    while b:
        product ^= a if b & 1 else 0
        a = a << 1 ^ (0x11B if a & 0x80 else 0)
        b >>= 1
    return product


def invert(a: int) -> int:
    return next(b for b in range(1, 256) if multiply(a, b) == 1)


def join(shares: dict[int, bytes]) -> bytes:
    secret = bytearray(32)
    for x, y in shares.items():
        weight = 1
        for other in shares:
            if other != x:
                weight = multiply(weight, multiply(other, invert(other ^ x)))
        for i in range(32):
            secret[i] ^= multiply(y[i], weight)
    return bytes(secret)


def from_words(text: str) -> bytes:
    letters = "".join(re.findall("[a-z]", "\n".join(line for line in text.lower().splitlines() if not line.lstrip().startswith("#"))))
    out = b""
    for i in range(0, len(letters), 5):
        a, b, c, d, e = letters[i:i + 5]
        out += struct.pack(">H", C.index(a) << 12 | V.index(b) << 10 | C.index(c) << 6 | V.index(d) << 4 | C.index(e))
    return out


def to_words(data: bytes) -> str:
    numbers = struct.unpack(f">{len(data) // 2}H", data)
    return "-".join(C[n >> 12] + V[n >> 10 & 3] + C[n >> 6 & 15] + V[n >> 4 & 3] + C[n & 15] for n in numbers)


def checksum(payload: bytes) -> bytes:
    return hashlib.sha256(b"ringkeep/1/share-words" + payload).digest()[:4]


def read_share(path: str) -> tuple[int, bytes]:
    with open(path, encoding="utf-8") as file:
        share = from_words(file.read())
    assert len(share) == 44 and share[0] == 1 and share[2] == 0 and share[40:] == checksum(share[:40])
    return share[1], share[8:40]


# -- the file ----------------------------------------------------------------------------------------
class Backup(NamedTuple):
    cluster: bytes
    smk_id: bytes
    backup_id: bytes
    signer: bytes
    recovery: bytes
    clear: bytes
    box: bytes
    pieces: list[tuple[bool, bytes]]
    before_end: bytes
    end: bytes


def parse(data: bytes, kind: int = 0x28, suite: int = 1) -> Backup:
    assert data[:8] == b"RK\x01" + bytes([suite, kind, 0, 0, 0]), "a file of this kind"
    sheet, box = struct.unpack("<II", data[192:200])
    at = 200 + sheet + box
    pieces = []
    while not pieces or not pieces[-1][0]:
        size = struct.unpack("<I", data[at:at + 4])[0]
        last, size = size >> 31 == 1, size & 0x7FFFFFFF
        pieces.append((last, data[at + 4:at + 20 + size]))
        at += 20 + size
    assert len(data) == at + 152, "nothing behind the end"
    return Backup(data[8:24], data[24:40], data[40:56], data[72:104], data[112:144], data[:200 + sheet],
                  data[200 + sheet:200 + sheet + box], pieces, data[:at], data[at:])


def check_sheet(b: Backup, shares: dict[int, bytes]) -> None:
    sheet = b.clear[200:]
    assert len(shares) == sheet[0]
    for x, y in shares.items():
        commit = hashlib.sha256(b"ringkeep/1/share" + b.recovery + bytes([x]) + y).digest()[:16]
        assert sheet[8 + (x - 1) * 48:][:16] == commit, f"share {x}"


def open_box(b: Backup, secret: bytes) -> bytes:
    private = X25519PrivateKey.from_private_bytes(hk(secret, b"", "recovery", b.cluster + b.smk_id))
    public = private.public_key().public_bytes(serialization.Encoding.Raw, serialization.PublicFormat.Raw)
    assert public == b.recovery, "the shares are of this key"
    shared = private.exchange(X25519PublicKey.from_public_bytes(b.box[:32]))
    key = hk(shared, b.box[:32] + public, "backup", b"")
    plain = AESGCM(key).decrypt(bytes(12), b.box[32:], b.clear)
    smk = plain[120:152]
    assert hk16(smk) == b.smk_id or plain[113:117] != bytes(4), "until a rollover, the SMK is that of the head"
    assert plain[184:248] == bytes(64), "neither ticket nor login key"
    return plain


def hk16(smk: bytes) -> bytes:
    return HKDF(hashes.SHA256(), 16, None, b"ringkeep/1/id\0").derive(smk)


def rows(b: Backup, key: bytes) -> list[tuple[int, bytes]]:
    plain = b""
    for number, (last, sealed) in enumerate(b.pieces):
        iv = struct.pack("<Q3xB", number, last)
        plain += AESGCM(key).decrypt(iv, sealed, b.backup_id)
    out, at = [], 0
    while at < len(plain):
        table, key_size, value_size = struct.unpack("<BBI", plain[at:at + 6])
        out.append((table, plain[at:at + 6 + key_size + value_size]))
        at += 6 + key_size + value_size
    return out


def check_end(b: Backup, found: list[tuple[int, bytes]]) -> None:
    pieces, count, objects = struct.unpack("<3Q", b.end[:24])
    assert (pieces, count, objects) == (len(b.pieces), len(found), sum(t == OBJECT for t, _ in found))
    assert hashlib.sha256(b"".join(row for _, row in found[1:])).digest() == b.end[24:56], "the digest of the rows"
    assert hashlib.sha256(b.before_end).digest() == b.end[56:88], "the hash of the file"
    try:
        Ed25519PublicKey.from_public_bytes(b.signer).verify(b.end[88:], b"ringkeep/1/backup" + b.cluster + b.backup_id + b.end[:88])
    except InvalidSignature:
        sys.exit("the signature is wrong")


def main() -> None:
    if sys.argv[1] == "--wrong":
        x, y = read_share(sys.argv[2])
        payload = bytes([1, x, 0, 2]) + bytes(4) + bytes(c ^ 1 for c in y)
        print(to_words(payload + checksum(payload)))
        return
    with open(sys.argv[1], "rb") as file:
        b = parse(file.read())
    shares = dict(read_share(path) for path in sys.argv[2:])
    check_sheet(b, shares)
    box = open_box(b, join(shares))
    found = rows(b, box[80:112])
    check_end(b, found)
    assert found[0][0] == CLUSTER and [t for t, _ in found] == sorted(t for t, _ in found), "the tables' order"
    print(f"{len(found)} rows, all as the specification says")


if __name__ == "__main__":
    main()
