# SPDX-License-Identifier: Apache-2.0
"""Opens an archive as proto/backup/archive.h describes it: archive.py FILE DOMAIN_SECRET LABEL FORGED.
Checks that an object has the label, and writes a copy whose first transfer claims policy 1 (private_wrap)."""
import hashlib
import sys
from pathlib import Path

from cryptography.hazmat.primitives.ciphers import algorithms
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from cryptography.hazmat.primitives.cmac import CMAC
from smk_backup import hk

data = Path(sys.argv[1]).read_bytes()
assert data[:8] == b"RKPART01" and hashlib.sha256(data[:-32]).digest() == data[-32:]
domain = hk(bytes.fromhex(Path(sys.argv[2]).read_text().split("rkdomain-")[1][:64]), b"", "keyring-domain", b"", 52)
rest, plain = data[72:-32], b""
while rest:
    end = 4 + int.from_bytes(rest[:4], "little")
    head, front, body, rest = rest[4:116], rest[116:196], rest[196:end], rest[end:]
    key, derived = hk(hk(domain[20:], b"", "domain-archive", head), b"", "container", domain[4:20], 64)[:32], b""
    for i in (1, 2):
        mac = CMAC(algorithms.AES(key))
        mac.update(bytes([0, i]) + b"X\0" + front[24:36])
        derived += mac.finalize()
    plain += AESGCM(derived).decrypt(front[36:48], body, front)
assert sys.argv[3].encode() in plain and sys.argv[3].encode() not in data
forged = bytearray(data[:-32])
forged[76 + 72] |= 2
Path(sys.argv[4]).write_bytes(forged + hashlib.sha256(forged).digest())
