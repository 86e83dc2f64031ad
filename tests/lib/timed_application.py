# SPDX-License-Identifier: Apache-2.0
"""Calls until a file appears, and fails if a call fails or is slow: timed_application.py MODULE PIN_FILE CASE STOP_FILE

`sign` uses the private key with the label k. `write` logs in, and creates and destroys a key, again and again.
"""
import ctypes
import sys
import time
from ctypes import addressof, byref, c_ulong
from pathlib import Path

from p11 import must, open_session

USER, CLASS, TOKEN, PRIVATE_KEY, VALUE_LEN, ECDSA, AES_KEY_GEN = 1, 0, 1, 3, 0x161, 0x1041, 0x1080
LIMIT_S, PAUSE_S = {"sign": 2, "write": 12}, 0.02
pin, case, stop = Path(sys.argv[2]).read_bytes().strip(), sys.argv[3], Path(sys.argv[4])
_, session = open_session("demo")
key, longest = c_ulong(), 0.0


def timed(name: str, *arguments) -> None:
    global longest
    start = time.monotonic()
    must(name, session, *arguments)
    longest = max(longest, time.monotonic() - start)


def sign() -> None:
    timed("SignInit", (c_ulong * 3)(ECDSA), key)
    timed("Sign", bytes(32), ctypes.create_string_buffer(64), byref(c_ulong(64)))


def write() -> None:
    length, yes, made = c_ulong(32), ctypes.c_byte(1), c_ulong()
    template = (c_ulong * 6)(VALUE_LEN, addressof(length), 8, TOKEN, addressof(yes), 1)
    timed("Logout")
    timed("Login", USER, pin)
    timed("GenerateKey", (c_ulong * 3)(AES_KEY_GEN), template, 2, byref(made))
    timed("DestroyObject", made)


must("Login", session, USER, pin)
kind = c_ulong(PRIVATE_KEY)
must("FindObjectsInit", session, (c_ulong * 3)(CLASS, addressof(kind), 8), 1)
must("FindObjects", session, byref(key), 1, byref(c_ulong()))
must("FindObjectsFinal", session)
print("ready", flush=True)
while not stop.exists():
    {"sign": sign, "write": write}[case]()
    time.sleep(PAUSE_S)
print(f"the longest call of {case} took {longest:.2f} s")
sys.exit(longest > LIMIT_S[case])
