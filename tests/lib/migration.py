#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""An independent implementation of keyring migration (docs/internals/formats.md 12).
  migration.py request OUT KEYS      acts as a core that requests a keyring; prints its confirmation code
  migration.py open FILE KEYS PIN    opens the export sealed to it, then the keys with the keyring's password"""
import hashlib
import os
import struct
import sys
import time

from backup import Backup, check_end, hk, parse, rows, to_words
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.asymmetric.x25519 import X25519PrivateKey, X25519PublicKey
from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from cryptography.hazmat.primitives.kdf.hkdf import HKDF
from cryptography.hazmat.primitives import hashes

RAW = serialization.Encoding.Raw, serialization.PublicFormat.Raw
OBJECT, KEYRING = 7, 11


def xaes_open(key: bytes, nonce: bytes, aad: bytes, sealed: bytes) -> bytes:
    """XAES-256-GCM of C2SP."""
    aes = Cipher(algorithms.AES(key), modes.ECB()).encryptor()
    top = int.from_bytes(aes.update(bytes(16)), "big")
    k1 = (top << 1 ^ (0x87 if top >> 127 else 0)) & (1 << 128) - 1
    blocks = (bytes([0, i]) + b"X\0" + nonce[:12] for i in (1, 2))
    derived = b"".join(aes.update((int.from_bytes(b, "big") ^ k1).to_bytes(16, "big")) for b in blocks)
    return AESGCM(derived).decrypt(nonce[12:], sealed, aad)


# -- the requesting core --
def request(out: str, keys: str) -> None:
    identity, agreement = Ed25519PrivateKey.from_private_bytes(os.urandom(32)), X25519PrivateKey.from_private_bytes(os.urandom(32))
    public = identity.public_key().public_bytes(*RAW)
    now = int(time.time())
    signed = (b"RK\x01\x01\x2c\0\0\0" + os.urandom(48) + public + agreement.public_key().public_bytes(*RAW) +
            struct.pack("<QQ", now, now + 3600) + b"elsewhere".ljust(32, b"\0"))
    with open(out, "wb") as file:
        file.write(signed + identity.sign(b"ringkeep/1/house" + signed))
    with open(keys, "wb") as file:
        file.write(agreement.private_bytes(RAW[0], serialization.PrivateFormat.Raw, serialization.NoEncryption()))
    print(to_words(hashlib.sha256(public).digest()[:12]))


# -- opening the export --
def open_box(b: Backup, private: X25519PrivateKey) -> bytes:
    public = private.public_key().public_bytes(*RAW)
    assert public == b.recovery and b.clear[200 + 88:200 + 120] == public, "sealed to the core that asked"
    shared = private.exchange(X25519PublicKey.from_public_bytes(b.box[:32]))
    return AESGCM(hk(shared, b.box[:32] + public, "house", b"")).decrypt(bytes(12), b.box[32:], b.clear)


def keyring_key(record: bytes, key: bytes, pin: bytes) -> tuple[bytes, bytes, bytes]:
    """Unwraps the keyring key (KK) with the KRCO's password. Returns the keyring id, kk_id and KK."""
    header, owner = record[:96], record[24:40]
    size = struct.unpack("<I", record[56:60])[0]
    assert len(record) == 96 + size + 16
    body = xaes_open(key, record[64:88], header, record[96:])
    count, shares, kk_id = body[2], body[3], body[4:20]
    at = 21 + 5 * body[20] + 88 * shares
    at += 1 + 16 * body[at]
    roles = [body[at + i * 112:][:112] for i in range(count)]
    assert at + 112 * count == len(body), "nothing behind the roles"
    row = next(r for r in roles if r[0] == 6)
    bound = owner + row[:1]
    dk = hashlib.scrypt(pin, salt=row[16:48] + bound, n=1 << row[2], r=8, p=1, maxmem=1 << 28, dklen=64)
    check = HKDF(hashes.SHA256(), 16, None, b"ringkeep/1/role-check\0" + bound).derive(dk)
    assert check == row[48:64], "the password"
    return owner, kk_id, AESGCM(hk(dk, b"", "role-wrap", bound + kk_id)).decrypt(bytes(12), row[64:112], bound + kk_id)


def first_field(message: bytes) -> bytes:
    """Returns field 1 of a protobuf message, which must come first and be length-delimited."""
    assert message[0] == 0x0A
    size = shift = 0
    at = 1
    while True:
        size |= (message[at] & 0x7F) << shift
        shift, at = shift + 7, at + 1
        if message[at - 1] < 0x80:
            return message[at:at + size]


def open_key(blob: bytes, key: bytes) -> bytes:
    header = blob[:128]
    size_a, size_k = struct.unpack("<II", blob[96:104])
    assert len(blob) == 128 + size_a + size_k + 32
    return xaes_open(key, blob[104:127] + b"K", header, blob[128 + size_a + 16:])


def show(path: str, keys: str, pin_file: str) -> None:
    with open(path, "rb") as file:
        b = parse(file.read(), 0x2D)
    with open(keys, "rb") as file:
        private = X25519PrivateKey.from_private_bytes(file.read())
    with open(pin_file, "rb") as file:
        pin = file.read().rstrip(b"\r\n")
    box = open_box(b, private)
    found = rows(b, box[:32])
    check_end(b, found)
    assert [t for t, _ in found] == [KEYRING] + [OBJECT] * (len(found) - 1), "the keyring's row, then its objects"
    keyring, kk_id, kk = keyring_key(box[128:], box[32:64], pin)
    bk = hk(kk, box[64:96], "blob", b.smk_id + keyring + kk_id)
    blobs = [first_field(row[6 + row[1]:]) for table, row in found if table == OBJECT]
    opened = [open_key(blob, bk) for blob in blobs if blob[4] == 1]
    assert opened and all(key[0] == 1 for key in opened)
    print(f"{len(blobs)} objects, {len(opened)} of them private, open as the specification says")


if __name__ == "__main__":
    {"request": request, "open": show}[sys.argv[1]](*sys.argv[2:])
