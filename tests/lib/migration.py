#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""An independent implementation of keyring migration (docs/internals/formats.md 12), on the decoders of ringkeep-export.
  migration.py request OUT KEYS      acts as a core that requests a keyring; prints its confirmation code
  migration.py open FILE KEYS PIN    opens the export sealed to it, then the keys with the keyring's password"""
import hashlib
import os
import struct
import sys
import time
from pathlib import Path

from backup import read, to_words
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.asymmetric.x25519 import X25519PrivateKey
from ringkeep_export.backup import MIGRATION, Table
from ringkeep_export.blob import PRIVATE_KIND, Opener
from ringkeep_export.box import unseal
from ringkeep_export.codec import Message
from ringkeep_export.crypto import x25519_public
from ringkeep_export.record import KRCO, Record, SmkShare

RAW = serialization.Encoding.Raw, serialization.PublicFormat.Raw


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
def show(path: str, keys: str, pin_file: str) -> None:
    b, private = read(path, MIGRATION), Path(keys).read_bytes()
    assert x25519_public(private) == b.recovery_key == b.manifest[88:120], "sealed to the core that asked"
    box = unseal(b.box, b.clear, "house", private)
    found = list(b.rows(box[:32]))
    assert [row.table for row in found] == [Table.KEYRING] + [Table.OBJECT] * (len(found) - 1), "the keyring's row, then its objects"
    record = Record(box[128:], box[32:64])
    assert not record.annex, "nothing behind the roles"
    kk = record.keyring_key(KRCO, Path(pin_file).read_bytes().rstrip(b"\r\n"))
    assert kk, "the password"
    opener = Opener(record.owner, record.kk_id, kk, {b.smk_id: SmkShare(box[64:96], box[96:128])})
    blobs = [Message(row.value).string(1) for row in found[1:]]
    opened = [opener.open(blob).key_section() for blob in blobs if blob[4] == PRIVATE_KIND]
    assert opened
    print(f"{len(blobs)} objects, {len(opened)} of them private, open as the specification says")


if __name__ == "__main__":
    {"request": request, "open": show}[sys.argv[1]](*sys.argv[2:])
