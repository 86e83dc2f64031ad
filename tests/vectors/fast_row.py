#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A second implementation of the generated passwords and fast rows of docs/internals/formats.md 3.
  fast_row.py           prints tests/vectors/fast_row.inc
  fast_row.py FILE...   succeeds if each file holds a password of that form"""
import string
import sys
import textwrap
from hashlib import sha256
from pathlib import Path
from struct import pack

from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.kdf.hkdf import HKDF

DIGITS = string.digits + string.ascii_uppercase + string.ascii_lowercase


def hk(key: bytes, salt: bytes, label: bytes, context: bytes, size: int) -> bytes:
    return HKDF(SHA256(), size, salt or None, b"ringkeep/1/" + label + b"\0" + context).derive(key)


def password(random: str) -> str:
    assert len(random) >= 22 and set(random) <= set(DIGITS), "at least 22 letters and digits"
    front = "rk_" + random
    return front + "".join(DIGITS[byte % 62] for byte in sha256(front.encode()).digest()[:5])


def show(name: str, text: str) -> None:
    print(f"static const char known_{name}[] =\n" + "\n".join(f'    "{line}"' for line in textwrap.wrap(text, 92)) + ";")


def vectors() -> None:
    """The CU's row. The keyring's id is filled with 1, the salt with 2, and KK with 3."""
    keyring, salt, kk = b"\1" * 16, b"\2" * 32, b"\3" * 32
    text, bound, kk_id = password("0123456789ABCDEFxyzXYZ"), keyring + b"\x08", hk(kk, b"", b"id", keyring, 16)
    dk = hk(text.encode(), salt + bound, b"role-password", b"", 64)
    wrap = AESGCM(hk(dk, b"", b"role-wrap", bound + kk_id, 32)).encrypt(bytes(12), kk, bound + kk_id)
    print("/* SPDX-License-Identifier: Apache-2.0 */\n/* Written by tests/vectors/fast_row.py. */")
    show("password", text)
    show("other_password", password("zyxwvutsrqponmlkjihgfe"))
    show("long_password", password(DIGITS))
    show("row", (pack("<7BxQ", 8, 0, 15, 8, 1, 10, 1, 7) + salt + hk(dk, b"", b"role-check", bound, 16) + wrap).hex())


if len(sys.argv) == 1:
    vectors()
for path in sys.argv[1:]:
    given = Path(path).read_text(encoding="ascii")
    assert given == password(given[3:-5]), f"{path} has the form"
