# SPDX-License-Identifier: Apache-2.0
"""A PKCS#11 application: partition.py MODULE PIN_FILE TOKEN ACTION

ACTION is memory, fill, rate SECONDS, sign STOP_FILE, or work FILE, which creates keys and signs while the file exists.
"""
import ctypes
import struct
import sys
import time
from ctypes import byref, c_ulong
from pathlib import Path
from types import SimpleNamespace

CKR_DEVICE_MEMORY = 0x31
POSITIONS = {"C_Initialize": 1, "C_Finalize": 2, "C_GetSlotList": 5, "C_GetTokenInfo": 7, "C_OpenSession": 13,
             "C_Login": 19, "C_SignInit": 43, "C_Sign": 44, "C_GenerateKey": 59}
functions = ctypes.POINTER(ctypes.CFUNCTYPE(c_ulong))()
ctypes.CDLL(sys.argv[1]).C_GetFunctionList(byref(functions))
p11 = SimpleNamespace(**{name: functions[at] for name, at in POSITIONS.items()})
session, count, key = c_ulong(), c_ulong(64), c_ulong()


def must(rv: int) -> None:
    assert rv == 0, hex(rv)


def token_info(number: int) -> bytes:
    info = ctypes.create_string_buffer(256)
    must(p11.C_GetTokenInfo(c_ulong(number), info))
    return info.raw


def generate() -> int:
    yes, size = c_ulong(1), c_ulong(32)
    template = (c_ulong * 6)(1, ctypes.addressof(yes), 1, 0x161, ctypes.addressof(size), 8)
    return p11.C_GenerateKey(session, (c_ulong * 3)(0x350), template, c_ulong(2), byref(key))


def sign() -> bytes:
    out = ctypes.create_string_buffer(32)
    must(p11.C_SignInit(session, (c_ulong * 3)(0x251), key))
    must(p11.C_Sign(session, b"text", c_ulong(4), out, byref(c_ulong(32))))
    return out.raw


slots = (c_ulong * 64)()
must(p11.C_Initialize(None))
must(p11.C_GetSlotList(1, slots, byref(count)))
slot = next(s for s in slots[: count.value] if token_info(s)[:32].decode().strip() == sys.argv[3])
pin = Path(sys.argv[2]).read_bytes().strip()
must(p11.C_OpenSession(c_ulong(slot), c_ulong(6), None, None, byref(session)))
must(p11.C_Login(session, c_ulong(1), pin, c_ulong(len(pin))))
if sys.argv[4] == "memory":
    print(*struct.unpack_from("2q", token_info(slot), 168))
elif sys.argv[4] == "fill":
    assert next(filter(None, (generate() for _ in range(1000)))) == CKR_DEVICE_MEMORY
elif sys.argv[4] == "rate":
    must(generate())
    done, end = 0, time.monotonic() + int(sys.argv[5])
    while time.monotonic() < end:
        sign()
        done += 1
    print(done)
elif sys.argv[4] == "work":
    signatures = {}
    while Path(sys.argv[5]).exists():
        must(generate())
        signatures[key.value] = sign()
        print(len(signatures), flush=True)
        key.value = next(iter(signatures))
        assert sign() == signatures[key.value]
        time.sleep(0.02)
    for key.value, signature in signatures.items():
        assert sign() == signature
else:
    must(generate())
    first, end = sign(), time.monotonic() + 60
    print("signing", flush=True)
    while not Path(sys.argv[5]).exists() and time.monotonic() < end:
        assert sign() == first
        time.sleep(0.01)
    assert sign() == first and struct.unpack_from("q", token_info(slot), 168) == (-1,)
must(p11.C_Finalize(None))
