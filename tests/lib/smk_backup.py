#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Reads an SMK backup with an independent implementation of docs/internals/formats.md 11.
  smk_backup.py FILE DOMAIN CO   opens the backup with the two secret files, checks it against that page,
                                 and prints the public key of its HEIR key pair
  smk_backup.py --vector         writes a backup with known keys (tests/vectors/smk-backup.txt)"""
import hashlib
import struct
import sys

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey, Ed25519PublicKey
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.kdf.hkdf import HKDF

HEAD, BOX = 192, 336
SHIPPED, QUICK = 17, 4  # log2 of scrypt's N in the shipped core and in the test core


def hk(key: bytes, salt: bytes, label: str, context: bytes, size: int = 32) -> bytes:
    return HKDF(SHA256(), size, salt or None, b"ringkeep/1/" + label.encode() + b"\0" + context).derive(key)


def scrypt(secret: bytes, salt: bytes, log_n: int, size: int) -> bytes:
    return hashlib.scrypt(secret, salt=salt, n=1 << log_n, r=8, p=1, maxmem=1 << 28, dklen=size)


def public(key: Ed25519PrivateKey) -> bytes:
    return key.public_key().public_bytes(serialization.Encoding.Raw, serialization.PublicFormat.Raw)


def keys(head: bytes, dk: bytes, cuk: bytes) -> tuple[AESGCM, AESGCM]:
    ids, backup = head[8:40], head[40:56]
    return AESGCM(hk(dk, backup, "smk-backup", ids)), AESGCM(hk(cuk, backup, "smk-backup-set", ids))


def unwrap(row: bytes, cluster: bytes, cuk_id: bytes, password: bytes) -> bytes:
    """Unwraps the CUK from the CO's password row (formats.md 3)."""
    assert row[0] == 4, "the CO's"
    owner = cluster + b"\x04"
    dk = scrypt(password, row[16:48] + owner, row[2], 64)
    assert hk(dk, b"", "role-check", owner, 16) == row[48:64], "the CO's password"
    return AESGCM(hk(dk, b"", "role-wrap", owner + cuk_id)).decrypt(bytes(12), row[64:112], owner + cuk_id)


def outer(data: bytes, domain: bytes) -> bytes:
    for log_n in (QUICK, SHIPPED):
        try:
            lock = keys(data[:HEAD], scrypt(domain, data[104:120], log_n, 32), bytes(32))[0]
            return lock.decrypt(bytes(12), data[HEAD:HEAD + BOX], data[:HEAD])
        except InvalidTag:
            continue
    sys.exit("another domain secret")


def read(data: bytes, domain: bytes, password: bytes) -> None:
    head = data[:HEAD]
    assert len(data) == HEAD + BOX + 64 and head[:8] == b"RK\x01\x01\x29\0\0\0", "a backup of an SMK"
    Ed25519PublicKey.from_public_bytes(head[72:104]).verify(data[-64:], b"ringkeep/1/smk-backup" + data[:-64])
    plain = outer(data, domain)
    cuk = unwrap(plain[:112], head[8:24], plain[112:128], password)
    smk_set = keys(head, bytes(32), cuk)[1].decrypt(bytes(12), plain[128:], head)
    assert hk(smk_set[8:40], b"", "id", b"", 16) == head[24:40], "the SMK is that of the head"
    assert smk_set[72:136] == bytes(64), "neither ticket nor login key"
    print(public(Ed25519PrivateKey.from_private_bytes(smk_set[144:])).hex())


def vector() -> bytes:
    """Each key repeats one byte: ID 1, SMK 2, DK 3, CUK 4, HEIR 5. The password row is filler."""
    signer, smk = Ed25519PrivateKey.from_private_bytes(b"\1" * 32), b"\2" * 32
    head = b"RK\x01\x01\x29\0\0\0" + b"C" * 16 + hk(smk, b"", "id", b"", 16) + b"B" * 16 + b"M" * 16 + public(signer)
    head += b"D" * 16 + struct.pack("<Q", 1700000000) + b"cluster".ljust(32, b"\0") + b"safe".ljust(32, b"\0")
    outside, inside = keys(head, b"\3" * 32, b"\4" * 32)
    smk_set = b"\1" + bytes(7) + smk + bytes(96) + struct.pack("<Q", 7)
    row = bytes([4, 0, 17, 8, 1, 10, 0, 0]) + struct.pack("<Q", 9) + b"s" * 32 + b"c" * 16 + b"w" * 48
    plain = row + b"U" * 16 + inside.encrypt(bytes(12), smk_set + b"\5" * 32, head)
    signed = head + outside.encrypt(bytes(12), plain, head)
    return signed + signer.sign(b"ringkeep/1/smk-backup" + signed)


def secret(path: str) -> bytes:
    with open(path, "rb") as file:
        return file.read().rstrip(b"\n")


def main() -> None:
    if sys.argv[1] == "--vector":
        text = vector().hex()
        print("\n".join(text[i:i + 64] for i in range(0, len(text), 64)))
        return
    with open(sys.argv[1], "rb") as file:
        read(file.read(), secret(sys.argv[2]), secret(sys.argv[3]))


if __name__ == "__main__":
    main()
