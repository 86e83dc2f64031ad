#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Simulates an approver's FIDO device, with fixed keys.

approval_fido.py key ed25519|ecdsa         prints the public key
approval_fido.py sign ed25519|ecdsa FLAGS  approves standard input; flag 1 means touched"""
import sys
from base64 import b64encode, encodebytes
from hashlib import sha256

from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, utils
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

EDWARDS = ed25519.Ed25519PrivateKey.from_private_bytes(bytes(range(32)))
NIST = ec.derive_private_key(1234567, ec.SECP256R1())
TYPES = {"ed25519": b"sk-ssh-ed25519@openssh.com", "ecdsa": b"sk-ecdsa-sha2-nistp256@openssh.com"}


def strings(*parts: bytes) -> bytes:
    return b"".join(len(p).to_bytes(4, "big") + p for p in parts)


def public(kind: str) -> bytes:
    if kind == "ed25519":
        return strings(TYPES[kind], EDWARDS.public_key().public_bytes(Encoding.Raw, PublicFormat.Raw), b"ssh:")
    return strings(TYPES[kind], b"nistp256", NIST.public_key().public_bytes(Encoding.X962, PublicFormat.UncompressedPoint), b"ssh:")


def sign(kind: str, flags: int, text: bytes) -> bytes:
    context = strings(b"ringkeep-approve", b"", b"sha256")
    trailer = bytes([flags, 0, 0, 0, 7])
    data = sha256(b"ssh:").digest() + trailer + sha256(b"SSHSIG" + context + strings(sha256(text).digest())).digest()
    if kind == "ed25519":
        value = EDWARDS.sign(data)
    else:
        numbers = utils.decode_dss_signature(NIST.sign(data, ec.ECDSA(hashes.SHA256())))
        value = strings(*(n.to_bytes(n.bit_length() // 8 + 1, "big") for n in numbers))
    return b"SSHSIG\0\0\0\1" + strings(public(kind)) + context + strings(strings(TYPES[kind], value) + trailer)


if sys.argv[1] == "key":
    print(TYPES[sys.argv[2]].decode(), b64encode(public(sys.argv[2])).decode())
else:
    armored = encodebytes(sign(sys.argv[2], int(sys.argv[3]), sys.stdin.buffer.read())).decode()
    print(f"-----BEGIN SSH SIGNATURE-----\n{armored}-----END SSH SIGNATURE-----")
