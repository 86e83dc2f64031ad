#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A busy CA: signs an Ed25519 certificate again under COUNT serial numbers, and prints the results.

Usage: audit_signed.py MODULE PIN_FILE KEY CERTIFICATE COUNT [COPY]. With COPY, a new copy of the key with that label signs.
"""
import os
import ssl
import sys
from concurrent.futures import ThreadPoolExecutor
from ctypes import CDLL, Structure, byref, c_char_p, c_ulong, create_string_buffer
from pathlib import Path

CKA_LABEL, CKA_SIGN, CKM_EDDSA, CKU_USER, READ_WRITE = 0x3, 0x108, 0x1057, 1, 6
THREADS, SIGNATURE, SERIAL_AT = 25, 64, 17
module = CDLL(sys.argv[1])
model = ssl.PEM_cert_to_DER_cert(Path(sys.argv[4]).read_text(encoding="ascii"))
slot, key = c_ulong(), c_ulong()


class Value(Structure):
    """A CK_ATTRIBUTE or CK_MECHANISM."""
    _fields_ = [("type", c_ulong), ("value", c_char_p), ("size", c_ulong)]


def call(name, *arguments):
    result = getattr(module, name)(*(c_ulong(a) if isinstance(a, int) else a for a in arguments))
    assert result == 0, f"{name}: {result:#x}"


def open_session():
    session = c_ulong()
    call("C_OpenSession", slot, READ_WRITE, None, None, byref(session))
    return session


def issue(count):
    session, signature = open_session(), create_string_buffer(SIGNATURE)
    for _ in range(count):
        der = model[:SERIAL_AT] + os.urandom(8) + model[SERIAL_AT + 8:-SIGNATURE]
        body = der[4:-10]  # without the outer header, the algorithm and the signature's header
        call("C_SignInit", session, byref(Value(CKM_EDDSA)), key)
        call("C_Sign", session, body, len(body), signature, byref(c_ulong(SIGNATURE)))
        os.write(1, ssl.DER_cert_to_PEM_cert(der + signature.raw).encode())


def label(text):
    return Value(CKA_LABEL, text.encode(), len(text))


def main():
    pin = Path(sys.argv[2]).read_bytes().strip()
    call("C_Initialize", None)
    call("C_GetSlotList", 1, byref(slot), byref(c_ulong(1)))
    session = open_session()
    call("C_Login", session, CKU_USER, pin, len(pin))
    call("C_FindObjectsInit", session, (Value * 2)(label(sys.argv[3]), Value(CKA_SIGN, b"\1", 1)), 2)
    call("C_FindObjects", session, byref(key), 1, byref(c_ulong()))
    call("C_FindObjectsFinal", session)
    for name in sys.argv[6:]:
        call("C_CopyObject", session, key, byref(label(name)), 1, byref(key))
    with ThreadPoolExecutor(THREADS) as pool:
        list(pool.map(issue, [len(range(i, int(sys.argv[5]), THREADS)) for i in range(THREADS)]))
    call("C_Finalize", None)


main()
