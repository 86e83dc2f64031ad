# SPDX-License-Identifier: Apache-2.0
"""Prints a log's records, decrypted as docs/internals/audit-format.md says. Fails if an IV repeats.

audit_decrypt.py KEY LOG"""
import base64
import hashlib
import json
import sys
from pathlib import Path

from cryptography.hazmat.primitives.asymmetric.x25519 import X25519PublicKey
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.kdf.hkdf import HKDF
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat, load_pem_private_key

private = load_pem_private_key(Path(sys.argv[1]).read_bytes(), None)
public = private.public_key().public_bytes(Encoding.Raw, PublicFormat.Raw)
ivs = set()
for line in Path(sys.argv[2]).read_bytes().splitlines():
    record = json.loads(line)
    if "encrypted" in record:
        box, clear = base64.b64decode(record["encrypted"]), line[: line.index(b',"key"')]
        share, iv = box[:32], box[32:44]
        assert record["key"] == hashlib.sha256(public).hexdigest()[:16]
        assert iv not in ivs
        ivs.add(iv)
        secret = private.exchange(X25519PublicKey.from_public_bytes(share))
        key = HKDF(SHA256(), 32, share + public, b"ringkeep/1/audit-record\0").derive(secret)
        print((clear + AESGCM(key).decrypt(iv, box[44:], clear)).decode().rstrip(" "))
    elif "n" in record:
        print(line.decode())
