# SPDX-License-Identifier: Apache-2.0
"""Stores objects that pkcs11-tool cannot: HMAC keys whose bytes are all "0", and a trusted certificate.

partition_adopt.py MODULE TOKEN PIN_FILE SO_PIN_FILE CERTIFICATE"""
import ctypes
import sys
from ctypes import byref, c_ulong
from pathlib import Path

CLASS, TOKEN, PRIVATE, LABEL, VALUE, CERTIFICATE_TYPE, TRUSTED, CATEGORY = 0, 1, 2, 3, 0x11, 0x80, 0x86, 0x87
KEY_TYPE, SUBJECT, SIGN, VERIFY, EXTRACTABLE = 0x100, 0x101, 0x108, 0x10A, 0x162
GENERIC_SECRET, SHA512_HMAC = 0x10, 0x2D
p11, session = ctypes.CDLL(sys.argv[1]), c_ulong()


def must(rv: int) -> None:
    assert rv == 0, hex(rv)


def label_of(number: int) -> str:
    info = ctypes.create_string_buffer(256)
    must(p11.C_GetTokenInfo(c_ulong(number), info))
    return info.raw[:32].decode().strip()


def log_in(user: int, path: str) -> None:
    pin = Path(path).read_bytes().strip()
    must(p11.C_Login(session, c_ulong(user), pin, c_ulong(len(pin))))


def create(attributes: dict) -> None:
    encode = {bool: ctypes.c_bool, int: c_ulong, bytes: lambda b: ctypes.create_string_buffer(b, len(b))}
    values = {kind: encode[type(v)](v) for kind, v in attributes.items()}
    flat = [n for kind, v in values.items() for n in (kind, ctypes.addressof(v), ctypes.sizeof(v))]
    must(p11.C_CreateObject(session, (c_ulong * len(flat))(*flat), c_ulong(len(values)), byref(c_ulong())))


slots, count = (c_ulong * 16)(), c_ulong(16)
must(p11.C_Initialize(None))
must(p11.C_GetSlotList(1, slots, byref(count)))
slot = next(s for s in slots[: count.value] if label_of(s) == sys.argv[2])
must(p11.C_OpenSession(c_ulong(slot), c_ulong(6), None, None, byref(session)))
log_in(1, sys.argv[3])
for label, size, special in ((b"generic", 32, {}), (b"sha512", 64, {KEY_TYPE: SHA512_HMAC}), (b"odd", 20, {}),
                             (b"long", 72, {}), (b"checker", 32, {SIGN: False}), (b"tiny", 8, {}),
                             (b"padded", 67, {}), (b"fixed", 32, {EXTRACTABLE: False})):
    create({CLASS: 4, TOKEN: True, KEY_TYPE: GENERIC_SECRET, LABEL: label, VALUE: b"0" * size, SIGN: True, VERIFY: True,
            EXTRACTABLE: True} | special)
must(p11.C_Logout(session))
log_in(0, sys.argv[4])
create({CLASS: 1, TOKEN: True, PRIVATE: False, CERTIFICATE_TYPE: 0, LABEL: b"anchor", SUBJECT: b"\x30\0",
        VALUE: Path(sys.argv[5]).read_bytes(), TRUSTED: True, CATEGORY: 2})
