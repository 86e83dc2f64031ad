# SPDX-License-Identifier: Apache-2.0
"""Calls the PKCS#11 module that the program's first argument names."""
import ctypes
import sys
from ctypes import byref, c_ulong

POSITIONS = {"Initialize": 1, "Finalize": 2, "GetSlotList": 5, "GetTokenInfo": 7, "InitPIN": 11, "SetPIN": 12,
             "OpenSession": 13, "CloseSession": 14, "GetSessionInfo": 16, "Login": 19, "Logout": 20, "DestroyObject": 23, "FindObjectsInit": 27,
             "FindObjects": 28, "FindObjectsFinal": 29, "EncryptInit": 30, "Encrypt": 31, "SignInit": 43, "Sign": 44,
             "GenerateKey": 59, "GetAttributeValue": 25, "LoginUser": 71, "GetMechanismList": 8}
interface = ctypes.POINTER(ctypes.POINTER(ctypes.CFUNCTYPE(c_ulong)))()
assert ctypes.CDLL(sys.argv[1]).C_GetInterface(b"PKCS 11", b"\3\0", byref(interface), c_ulong(0)) == 0


def call(name: str, *arguments) -> int:
    """Passes bytes as a pointer and a length."""
    values = []
    for a in arguments:
        values += [a, c_ulong(len(a))] if isinstance(a, bytes) else [c_ulong(a) if isinstance(a, int) else a]
    return interface[1][POSITIONS[name]](*values)


def must(name: str, *arguments, rv: int = 0) -> None:
    got = call(name, *arguments)
    assert got == rv, f"C_{name} returned {got:#x}"


def info(name: str, of) -> bytes:
    out = ctypes.create_string_buffer(256)
    must(name, of, out)
    return out.raw


def open_session(token: str) -> tuple[int, c_ulong]:
    """Initializes the module, and returns the token's slot and a read-write session."""
    slots, count, session = (c_ulong * 8)(), c_ulong(8), c_ulong()
    must("Initialize", None)
    must("GetSlotList", 1, slots, byref(count))
    slot = next(s for s in slots[:count.value] if info("GetTokenInfo", s)[:32].decode().strip() == token)
    must("OpenSession", slot, 6, None, None, byref(session))
    return slot, session
