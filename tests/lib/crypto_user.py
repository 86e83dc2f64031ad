# SPDX-License-Identifier: Apache-2.0
"""Checks that CKU_USER is the CU throughout PKCS#11: crypto_user.py MODULE TOKEN PIN_FILE OFFICER_FILE

The client has `role = cu`, and the token an EC key. The PIN is changed, and changed back.
"""
import ctypes
import struct
import sys
from ctypes import byref, c_ulong
from pathlib import Path

from p11 import call, info, must, open_session

SO, USER, CU, LCO = 0, 1, 0x80000008, 0x80000007
FUNCTION_FAILED, PIN_INCORRECT, ALREADY, TYPE_INVALID, ANOTHER = 0x6, 0xA0, 0x100, 0x103, 0x104
PIN_INITIALIZED, COUNT_LOW, PIN_FLAGS, RW_USER_FUNCTIONS = 0x8, 0x10000, 0xFF0008, 3


def flags() -> int:
    return struct.unpack_from("L", info("GetTokenInfo", slot), 96)[0] & PIN_FLAGS


def find(object_class: int) -> c_ulong:
    value, found = c_ulong(object_class), c_ulong()
    must("FindObjectsInit", session, (c_ulong * 3)(0, ctypes.addressof(value), 8), 1)
    must("FindObjects", session, byref(found), 1, byref(count))
    must("FindObjectsFinal", session)
    assert count.value == 1
    return found


pin, officer = (Path(p).read_bytes().strip() for p in sys.argv[3:5])
count = c_ulong()
is_group = sys.argv[2].endswith("-ha")
slot, session = open_session(sys.argv[2])
must("Login", session, USER, officer, rv=PIN_INCORRECT)
assert is_group or flags() == PIN_INITIALIZED | COUNT_LOW  # a group may ask another keyring than the one it tried
must("Login", session, USER, pin)
assert flags() == PIN_INITIALIZED
assert struct.unpack_from("L", info("GetSessionInfo", session), 8)[0] == RW_USER_FUNCTIONS
must("Login", session, CU, pin, rv=ALREADY)
must("Login", session, LCO, pin, rv=ANOTHER)
must("LoginUser", session, USER, officer, b"krco", rv=ANOTHER)
assert call("DestroyObject", session, find(2)) != 0 and call("DestroyObject", session, find(3)) != 0
must("SignInit", session, (c_ulong * 3)(0x1041), find(3))
must("Sign", session, bytes(range(32)), ctypes.create_string_buffer(64), byref(c_ulong(64)))
must("Logout", session)
must("LoginUser", session, CU, officer, b"krco", rv=TYPE_INVALID)
must("LoginUser", session, USER, officer, b"krco")
must("Logout", session)
if not is_group:  # a group's slot changes no role's password
    must("SetPIN", session, pin, b"another password")
    must("Login", session, USER, b"another password")
    must("SetPIN", session, b"another password", pin)
    must("Logout", session)
    must("Login", session, SO, officer)
    must("InitPIN", session, b"another password", rv=FUNCTION_FAILED)
must("Finalize", None)
