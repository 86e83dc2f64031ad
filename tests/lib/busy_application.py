# SPDX-License-Identifier: Apache-2.0
"""An application that logs in, or generates a session key, for each operation: busy_application.py MODULE PIN_FILE CASE

`logins` runs until its standard input ends, and prints the result of a login whenever it changes.
"""
import ctypes
import os
import select
import sys
from ctypes import addressof, byref, c_ulong
from pathlib import Path

from p11 import call, must, open_session

USER, KEY_SIZE_RANGE, HANDLE_INVALID, PIN_INCORRECT, NOT_LOGGED_IN, SERIES = 1, 0x62, 0x82, 0xA0, 0x101, 300
AES_KEY_GEN, AES_ECB, VALUE_LEN, ENCRYPT = 0x1080, 0x1081, 0x161, 0x104


def log_in() -> c_ulong:
    _, session = open_session("demo")
    must("Login", session, USER, pin)
    return session


def generate(session: c_ulong, size: int = 32, rv: int = 0) -> c_ulong:
    length, yes, key = c_ulong(size), ctypes.c_byte(1), c_ulong()
    template = (c_ulong * 6)(VALUE_LEN, addressof(length), 8, ENCRYPT, addressof(yes), 1)
    must("GenerateKey", session, (c_ulong * 3)(AES_KEY_GEN), template, 2, byref(key), rv=rv)
    return key


def use_new_key(session: c_ulong, size: int = 32) -> bytes:
    """Returns a block of zeros, encrypted with a new key."""
    key, length, out = generate(session, size), c_ulong(), ctypes.create_string_buffer(16)
    must("GetAttributeValue", session, key, (c_ulong * 3)(VALUE_LEN, addressof(length), 8), 1)
    assert length.value == size
    must("EncryptInit", session, (c_ulong * 3)(AES_ECB), key)
    must("Encrypt", session, bytes(16), out, byref(c_ulong(16)))
    must("DestroyObject", session, key)
    return out.raw


def keys() -> None:
    """Prints one block for each key: across templates, a refusal, sessions, a logout and a fork."""
    session = log_in()

    def series(size: int = 32) -> None:
        for _ in range(SERIES):
            os.write(1, use_new_key(session, size).hex().encode() + b"\n")

    series()
    series(16)
    generate(session, 17, rv=KEY_SIZE_RANGE)
    series()
    for _ in range(SERIES):
        own, state = c_ulong(), (c_ulong * 4)()
        must("GetSessionInfo", session, state)
        must("OpenSession", c_ulong(state[0]), 6, None, None, byref(own))
        kept = generate(own)
        os.write(1, use_new_key(own).hex().encode() + b"\n")
        must("CloseSession", own)
        must("DestroyObject", session, kept, rv=HANDLE_INVALID)  # a key ends with the session that asked for it
    must("Logout", session)
    generate(session, rv=NOT_LOGGED_IN)
    must("Login", session, USER, pin)
    series()
    child = os.fork()
    session = log_in() if child == 0 else session
    series()
    must("Finalize", None)
    assert child == 0 or os.wait()[1] == 0


def guess() -> None:
    """Tries three wrong passwords directly after frequent logins."""
    session = log_in()
    for _ in range(20):
        must("Logout", session)
        must("Login", session, USER, pin)
    must("Logout", session)
    for _ in range(3):
        must("Login", session, USER, b"a wrong password", rv=PIN_INCORRECT)


def logins() -> None:
    _, session = open_session("demo")
    last = None
    while last != PIN_INCORRECT and not select.select([sys.stdin], [], [], 0)[0]:
        rv = call("Login", session, USER, pin)
        if rv == 0:
            must("Logout", session)
        if rv != last:
            print(f"{rv:#x}", flush=True)
        last = rv


pin = Path(sys.argv[2]).read_bytes().strip()
{"keys": keys, "guess": guess, "logins": logins}[sys.argv[3]]()
