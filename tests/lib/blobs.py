#!/usr/bin/env -S python3 -B
# SPDX-License-Identifier: Apache-2.0
"""An independent implementation of docs/internals/blob-formats.md.
  blobs.py vectors                        writes tests/vectors/blobs.txt
  blobs.py verify POINT SIGNATURE TEXT    checks a P-256 signature; the first two are in hex"""
import struct
import sys

from backup import shares as recovery_shares
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec, utils
from cryptography.hazmat.primitives.asymmetric.x25519 import X25519PrivateKey
from cryptography.hazmat.primitives.ciphers import algorithms
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from cryptography.hazmat.primitives.cmac import CMAC
from cryptography.hazmat.primitives.hashes import SHA256
from smk_backup import hk

RAW = serialization.Encoding.Raw, serialization.PublicFormat.Raw
NONCE = bytes(range(24))


def xaes(key: bytes, aad: bytes, plain: bytes) -> bytes:
    derived = b""
    for i in (1, 2):
        mac = CMAC(algorithms.AES(key))
        mac.update(bytes([0, i]) + b"X\0" + NONCE[:12])
        derived += mac.finalize()
    return AESGCM(derived).encrypt(NONCE[12:], plain, aad)


def container(key_id: bytes, key: bytes, purpose: int, body: bytes, passwords: tuple[bytes, ...] = ()) -> bytes:
    """Seals a container. If passwords are given, any two of them open it."""
    both = hk(key, b"", "container", key_id, 64)
    key, lock = both[:32], both[32:]
    front = b"RK\2\1\3\0\0\0" + key_id + NONCE
    front += struct.pack("<BBBxI16xI4x", purpose, 2 if passwords else 0, len(passwords), 1, len(body))
    if passwords:
        secret, slope = bytes(range(100, 132)), bytes(range(200, 232))
        for x, password in enumerate(passwords, 1):
            share = bytes(s ^ recovery_shares.multiply(c, x) for s, c in zip(secret, slope))
            front += AESGCM(hk(password, lock, "container-share", NONCE)).encrypt(bytes(12), share, bytes([x]))
        front += hk(front, lock, "container-front", b"", 16)
        key = hk(secret, lock, "container-body", b"")
    return front + xaes(key, front, body)


def vectors() -> dict[str, bytes]:
    kk_id, kk, key_id, key, lk, raw = b"i" * 16, b"k" * 32, b"I" * 16, b"K" * 32, b"L" * 32, b"D" * 32
    attributes = struct.pack("<IIQ", 0, 8, 0)
    body = b"O" * 16 + struct.pack("<III", 4, len(attributes), 0) + attributes
    derived = hk(raw, b"", "keyring-domain", b"", 52)
    domain_id, domain_key = derived[4:20], derived[20:]
    target, source = X25519PrivateKey.from_private_bytes(lk).public_key(), X25519PrivateKey.from_private_bytes(b"E" * 32)
    offer = b"RK\1\1\x50\0\0\0" + b"C" * 16 + b"R" * 16 + target.public_bytes(*RAW) + struct.pack("<Q", 17)
    head = offer + source.public_key().public_bytes(*RAW)
    return {
        "kk": kk,
        "lk": lk,
        "body": body,
        "masking": kk_id + NONCE + xaes(hk(kk, b"", "masking-wrap", b""), kk_id, key_id + key),
        "plain": container(key_id, key, 1, body),
        "locked": container(key_id, key, 1, body, (b"password-1", b"password-2", b"password-3")),
        "secret": b"rkdomain-" + (raw + derived[:4]).hex().encode(),
        "domains": domain_id + b"europe".ljust(32, b"\0") + domain_key,
        "offer": offer + hk(domain_key, b"", "domain-offer", offer),
        "transfer": head + container(domain_id, hk(source.exchange(target), domain_key, "domain-transfer", head), 2, body),
    }


def verify(point: str, signature: str, text: str) -> None:
    key = ec.EllipticCurvePublicKey.from_encoded_point(ec.SECP256R1(), bytes.fromhex(point)[-65:])
    key.verify(utils.encode_dss_signature(int(signature[:64], 16), int(signature[64:], 16)), text.encode(), ec.ECDSA(SHA256()))


if __name__ == "__main__":
    if sys.argv[1] == "verify":
        verify(*sys.argv[2:])
    else:
        print("\n".join(f"{name} = {value.hex()}" for name, value in vectors().items()))
