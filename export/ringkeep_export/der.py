# SPDX-License-Identifier: Apache-2.0
"""Writes the DER of PKCS#8 and SubjectPublicKeyInfo, and PEM.

python3-cryptography cannot write post-quantum keys, and tests each RSA key's primes before it writes one."""
import base64

INTEGER, BIT_STRING, OCTET_STRING, NULL, OID, SEQUENCE = 2, 3, 4, 5, 6, 0x30
IMPLICIT_0, EXPLICIT_1 = 0x80, 0xA1


def item(tag: int, *parts: bytes) -> bytes:
    content = b"".join(parts)
    if len(content) < 0x80:
        return bytes([tag, len(content)]) + content
    size = len(content).to_bytes((len(content).bit_length() + 7) // 8, "big")
    return bytes([tag, 0x80 | len(size)]) + size + content


def integer(unsigned: bytes) -> bytes:
    number = int.from_bytes(unsigned, "big")
    return item(INTEGER, number.to_bytes(number.bit_length() // 8 + 1, "big"))


def integers(*unsigned: bytes) -> bytes:
    return item(SEQUENCE, *map(integer, unsigned))


def oid(content_hex: str) -> bytes:
    return item(OID, bytes.fromhex(content_hex))


def bit_string(content: bytes) -> bytes:
    return item(BIT_STRING, b"\0", content)


def pkcs8(algorithm: bytes, key: bytes) -> bytes:
    return item(SEQUENCE, integer(b"\0"), item(SEQUENCE, algorithm), item(OCTET_STRING, key))


def spki(algorithm: bytes, key: bytes) -> bytes:
    return item(SEQUENCE, item(SEQUENCE, algorithm), bit_string(key))


def pem(title: str, content: bytes) -> str:
    encoded = base64.b64encode(content).decode()
    lines = "".join(encoded[at:at + 64] + "\n" for at in range(0, len(encoded), 64))
    return f"-----BEGIN {title}-----\n{lines}-----END {title}-----\n"
