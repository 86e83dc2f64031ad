#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A second implementation of docs/internals/stc.md and proto/stc/message.c. Prints tests/vectors/stc.inc."""
import struct
import textwrap
from hashlib import sha256

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.asymmetric.x25519 import X25519PrivateKey
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.kdf.hkdf import HKDF
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat


def hk(key, salt, label, context, size):
    return HKDF(SHA256(), size, salt, b"ringkeep/1/" + label + b"\0" + context).derive(key)


def field(value):
    return struct.pack("<H", len(value)) + value


def sections(*given):
    rows = [*given, *[(0, b"")] * (8 - len(given))]
    return b"".join(struct.pack("<I", kind << 24 | len(value)) for kind, value in rows) + b"".join(v for _, v in rows)


def share(key):
    return key.public_key().public_bytes(Encoding.Raw, PublicFormat.Raw)


def answers():
    client, core = (X25519PrivateKey.from_private_bytes(bytes([n]) * 32) for n in (1, 2))
    ts, identity = b"\3" * 32, Ed25519PrivateKey.from_private_bytes(b"\4" * 32)
    spki = identity.public_key().public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo)
    offer = b"\1" + field(share(client)) + field(spki)
    t1 = sha256(field(b"ticket") + offer).digest()
    yield "hello", offer + field(identity.sign(b"ringkeep/1/stc-identity\0" + t1)) + hk(ts, None, b"stc-hello", t1, 32)
    keys = hk(core.exchange(client.public_key()), ts, b"stc-keys", sha256(t1 + share(core)).digest(), 96)
    yield "accept", field(share(core)) + keys[64:]
    yield "keys", keys[:64]
    head, nonce, object_id = struct.pack("<HHI", 45, 3, 7), bytes(12), b"0123456789abcdef"
    request = struct.pack("<QQ16xBB", 0x1041, 9, 0x81, 1) + sections((2, object_id + bytes(8)), (3, b""), (0, b"data"))
    yield "request", head + AESGCM(keys[:32]).encrypt(head + bytes(4), request, None)
    replies = AESGCM(keys[32:64])
    yield "reply", nonce + replies.encrypt(nonce, struct.pack("<IQ", 0, 5) + sections((0, b"signature")), head)
    yield "object", nonce + replies.encrypt(nonce, struct.pack("<QB", 2, 1) + b"attributes", object_id)


print("/* SPDX-License-Identifier: Apache-2.0 */\n/* Written by tests/vectors/stc.py. */")
for name, answer in answers():
    print(f"static const char known_{name}[] =", *(f'    "{line}"' for line in textwrap.wrap(answer.hex(), 92)), sep="\n", end=";\n")
