# SPDX-License-Identifier: Apache-2.0
"""Logs in and works with keys, for a program whose arguments begin with MODULE TOKEN PIN_FILE."""
import ctypes
import sys
from ctypes import byref, c_ulong
from pathlib import Path

from p11 import POSITIONS, must, open_session

POSITIONS.update(GetMechanismInfo=9, InitToken=10, CloseSession=14, CreateObject=21, CopyObject=22, SetAttributeValue=26,
                 DecryptInit=34, DigestInit=38, DigestKey=41, SignRecoverInit=47, VerifyInit=49, Verify=50,
                 VerifyRecoverInit=53, GenerateKeyPair=60, WrapKey=61, UnwrapKey=62, DeriveKey=63)
CLASS, TOKEN, LABEL, VALUE, KEY_TYPE, VALUE_LEN, EXTRACTABLE, EC_PARAMS, EC_POINT = 0, 1, 3, 0x11, 0x100, 0x161, 0x162, 0x180, 0x181
SENSITIVE, ENCRYPT, DECRYPT, WRAP, UNWRAP, SIGN, DERIVE = *range(0x103, 0x109), 0x10C
EC_GEN, ECDSA, AES_GEN, ECB, KWP, HMAC = ((c_ulong * 3)(n) for n in (0x1040, 0x1041, 0x1080, 0x1081, 0x210B, 0x251))
AES, GENERIC = {CLASS: 4, KEY_TYPE: 0x1F}, {CLASS: 4, KEY_TYPE: 0x10}
P256 = {EC_PARAMS: bytes.fromhex("06082a8648ce3d030107")}
YES, NO, DIGEST = b"\1", b"\0", bytes(range(32))


def words(*fields):
    """Builds a structure of CK_ULONGs, in which a ctypes object stands for its address."""
    array = (c_ulong * len(fields))(*(f if isinstance(f, int) else ctypes.addressof(f) for f in fields))
    array.values = [f for f in fields if not isinstance(f, int)]
    return array


def sized(value) -> tuple:
    """Returns the fields for a pointer to the value and its size."""
    if isinstance(value, int):
        value = c_ulong(value)
    elif isinstance(value, bytes):
        value = ctypes.create_string_buffer(value, len(value))
    elif isinstance(value, dict):
        value = template(value)[0]
    return value, ctypes.sizeof(value)


def template(attributes: dict) -> tuple:
    return words(*(field for kind, value in attributes.items() for field in (kind, *sized(value)))), len(attributes)


def mechanism(number: int, *parameter):
    return words(number, *sized(words(*parameter))) if parameter else words(number, 0, 0)


def make(function: str, *arguments, rv: int = 0) -> c_ulong:
    key = c_ulong()
    must(function, session, *arguments[:-1], *template(arguments[-1]), byref(key), rv=rv)
    return key


def find(label: bytes) -> c_ulong:
    key = c_ulong()
    must("FindObjectsInit", session, *template({LABEL: label}))
    must("FindObjects", session, byref(key), 1, byref(c_ulong()))
    must("FindObjectsFinal", session)
    return key


def output(function: str, *arguments, rv: int = 0) -> bytes:
    out, size = ctypes.create_string_buffer(4096), c_ulong(4096)
    must(function, session, *arguments, out, byref(size), rv=rv)
    return out.raw[:size.value]


def use(function: str, how, key: c_ulong, data: bytes = DIGEST, rv: int = 0) -> bytes:
    must(function + "Init", session, how, key)
    return output(function, data, rv=rv)


HKDF_EXTRACT = mechanism(0x402A, 1, 0x250, 1, 0, 0, 0, 0, 0)
PIN = Path(sys.argv[3]).read_bytes().strip()
slot, session = open_session(sys.argv[2])
must("Login", session, 1, PIN)
