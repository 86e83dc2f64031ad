# SPDX-License-Identifier: Apache-2.0
"""An application that outlasts events: unattended.py MODULE TOKEN PIN_FILE STEP...

A step names a function below. Any other step is written to descriptor 3, for unattended.sh to run it.
"""
import ctypes
import os
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from ctypes import addressof, byref, c_ulong
from pathlib import Path

from p11 import call, must, open_session

DEVICE_ERROR, PIN_INCORRECT, PIN_LOCKED, NOT_LOGGED_IN, NOBODY = 0x30, 0xA0, 0xA4, 0x101, 65534
pin = Path(sys.argv[3]).read_bytes().strip()
slot, session, key, secret, block = 0, c_ulong(), c_ulong(), c_ulong(), b""
makers, enough = [], threading.Event()


def load() -> None:
    global slot, session
    slot, session = open_session(sys.argv[2])


def load_promptly() -> None:
    began = time.monotonic()
    load()
    must("GetSlotList", 1, None, byref(c_ulong()))
    must("GetMechanismList", slot, None, byref(c_ulong()))
    assert time.monotonic() - began < 2, time.monotonic() - began


def find() -> None:
    private, count = c_ulong(3), c_ulong()
    must("FindObjectsInit", session, (c_ulong * 3)(0, addressof(private), 8), 1)
    must("FindObjects", session, byref(key), 1, byref(count))
    must("FindObjectsFinal", session)
    assert count.value == 1


def searches_fail() -> None:
    for _ in range(3):
        must("FindObjectsInit", session, None, 0, rv=DEVICE_ERROR)
    print("all failed")


def only_login() -> None:
    must("Login", session, 1, pin)


def login() -> None:
    only_login()
    find()


def login_deferred() -> None:
    must("Login", session, 1, pin[::-1], rv=PIN_LOCKED)
    must("Login", session, 1, pin)
    assert (results := in_threads()) == {PIN_LOCKED}, results


def login_delayed() -> None:
    must("Login", session, 1, pin, rv=PIN_LOCKED)


def login_refused() -> None:
    must("Login", session, 1, pin, rv=PIN_INCORRECT)


def logout() -> None:
    must("Logout", session)


def signature(at: c_ulong) -> int:
    return call("SignInit", at, (c_ulong * 3)(0x1041), key) or call(
        "Sign", at, bytes(range(32)), ctypes.create_string_buffer(64), byref(c_ulong(64)))


def in_threads() -> set[int]:
    sessions = [c_ulong() for _ in range(16)]
    for s in sessions:
        must("OpenSession", slot, 4, None, None, byref(s))
    with ThreadPoolExecutor(len(sessions)) as pool:
        return set(pool.map(signature, sessions))


def sign() -> None:
    assert (results := in_threads()) == {0}, results


def logged_out() -> None:
    assert 0 not in (results := in_threads()), results
    must("Logout", session, rv=NOT_LOGGED_IN)


def encrypted() -> bytes:
    out = ctypes.create_string_buffer(16)
    must("EncryptInit", session, (c_ulong * 3)(0x1081), secret)
    must("Encrypt", session, bytes(16), out, byref(c_ulong(16)))
    return out.raw


def make_session_key() -> None:
    global block
    size, yes = c_ulong(32), ctypes.c_bool(True)
    must("GenerateKey", session, (c_ulong * 3)(0x1080),
         (c_ulong * 6)(0x161, addressof(size), 8, 0x104, addressof(yes), 1), 2, byref(secret))
    block = encrypted()


def use_session_key() -> None:
    assert encrypted() == block


def lost_session_key() -> None:
    must("EncryptInit", session, (c_ulong * 3)(0x1081), secret)
    assert call("Encrypt", session, bytes(16), ctypes.create_string_buffer(16), byref(c_ulong(16))) != 0


def key_works(at: c_ulong) -> bool:
    size, yes, made = c_ulong(32), ctypes.c_bool(True), c_ulong()
    must("GenerateKey", at, (c_ulong * 3)(0x1080),
         (c_ulong * 6)(0x161, addressof(size), 8, 0x104, addressof(yes), 1), 2, byref(made))
    must("EncryptInit", at, (c_ulong * 3)(0x1081), made)
    works = call("Encrypt", at, bytes(16), ctypes.create_string_buffer(16), byref(c_ulong(16))) == 0
    must("DestroyObject", at, made)
    return works


def count_lost_keys() -> int:
    at, lost = c_ulong(), 0
    must("OpenSession", slot, 4, None, None, byref(at))
    while not enough.is_set():
        lost += not key_works(at)
    return lost + sum(not key_works(at) for _ in range(100))


def keep_making_keys() -> None:
    pool = ThreadPoolExecutor(8)
    makers.extend(pool.submit(count_lost_keys) for _ in range(8))


def each_lost_one_key_at_most() -> None:
    enough.set()
    assert max(lost := [maker.result() for maker in makers]) <= 1, lost


def reverse_pin() -> None:
    global pin
    must("SetPIN", session, pin, pin[::-1])
    pin = pin[::-1]


def has_locked_memory() -> None:
    assert int(Path("/proc/self/status").read_text().split("VmLck:")[1].split()[0]) > 0


def fork() -> None:
    if os.fork() != 0:
        sys.exit(os.wait()[1] != 0)


def chroot() -> None:
    os.chroot("empty")
    os.chdir("/")


def setuid() -> None:
    os.setgroups([])
    os.setgid(NOBODY)
    os.setuid(NOBODY)


try:
    for step in sys.argv[4:]:
        print("step", step, flush=True)
        if step in globals():
            globals()[step]()
        else:
            os.write(3, f"{step}\n".encode())
            assert sys.stdin.readline() == "0\n"
finally:
    enough.set()
