# SPDX-License-Identifier: Apache-2.0
"""Prints how many of a token's objects sign with ECDSA or HMAC: usable_keys.py MODULE TOKEN PIN_FILE"""
import ctypes
import pathlib
import sys
from ctypes import byref, c_ulong

from p11 import call, must, open_session

CKU_USER, CKM_ECDSA, CKM_SHA256_HMAC = 1, 0x1041, 0x251


def signs(key: int, mechanism: int) -> bool:
    out, size = ctypes.create_string_buffer(256), c_ulong(256)
    return (call("SignInit", session, (c_ulong * 3)(mechanism, 0, 0), key) == 0
            and call("Sign", session, bytes(32), out, byref(size)) == 0)


_, session = open_session(sys.argv[2])
must("Login", session, CKU_USER, pathlib.Path(sys.argv[3]).read_bytes().rstrip(b"\n"))
found, count = (c_ulong * 2048)(), c_ulong()
must("FindObjectsInit", session, None, 0)
must("FindObjects", session, found, len(found), byref(count))
must("FindObjectsFinal", session)
print(sum(signs(key, CKM_ECDSA) or signs(key, CKM_SHA256_HMAC) for key in found[:count.value]))
must("Finalize", None)
