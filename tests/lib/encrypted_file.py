#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A second implementation of the encrypted file format, from docs/reference/ciphertexts.md.

encrypted_file.py seal|open aes|chacha KEY-HEX  filters standard input; sealing is deterministic
"""
import hashlib
import struct
import sys

from cryptography.hazmat.primitives.ciphers.aead import AESGCM, ChaCha20Poly1305
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.kdf.hkdf import HKDF

LABEL = b"ringkeep/1/file"
CHUNK = 65536


def keys(secret: bytes, header: bytes) -> tuple[AESGCM, bytes]:
    both = HKDF(SHA256(), 64, None, LABEL + b"\0" + hashlib.sha256(header).digest()).derive(secret)
    return AESGCM(both[:32]), both[32:]


def chunks(data: bytes, size: int) -> list[tuple[bytes, bytes]]:
    last = len(data) // size
    return [(struct.pack("<QI", i, i == last), data[i * size : (i + 1) * size]) for i in range(last + 1)]


def seal(key: AESGCM | ChaCha20Poly1305, method: int, plain: bytes) -> bytes:
    secret, nonce = bytes(range(32, 64)), bytes(12)
    wrapped = key.encrypt(nonce, secret, LABEL) + nonce
    header = b"RKFILE" + struct.pack("<HHHI", 1, method, len(wrapped), 1) + bytes(range(16)) + wrapped
    cipher, check = keys(secret, header)
    return header + check + b"".join(cipher.encrypt(iv, part, None) for iv, part in chunks(plain, CHUNK))


def unseal(key: AESGCM | ChaCha20Poly1305, method: int, data: bytes) -> bytes:
    end = 32 + int.from_bytes(data[10:12], "little")
    cipher, check = keys(key.decrypt(data[end - 12 : end], data[32 : end - 12], LABEL), data[:end])
    if data[:10] != b"RKFILE" + struct.pack("<HH", 1, method) or data[end : end + 32] != check:
        sys.exit("wrong header")
    return b"".join(cipher.decrypt(iv, part, None) for iv, part in chunks(data[end + 32 :], CHUNK + 16))


def main() -> None:
    action, name, text = sys.argv[1:]
    key = AESGCM(bytes.fromhex(text)) if name == "aes" else ChaCha20Poly1305(bytes.fromhex(text))
    sys.stdout.buffer.write((seal if action == "seal" else unseal)(key, 1 if name == "aes" else 2, sys.stdin.buffer.read()))


if __name__ == "__main__":
    main()
