# SPDX-License-Identifier: Apache-2.0
"""Repeats searches as Java and GnuTLS do: repeated_searches.py MODULE PIN_FILE CERTIFICATE_DER ACTION [ARGUMENT...]

Each certificate has one name as both its label and its subject.
"""
import ctypes
import subprocess
import sys
import time
from ctypes import byref, c_ulong
from pathlib import Path

from p11 import POSITIONS, info, must, open_session

POSITIONS.update(CloseSession=14, CreateObject=21, SetAttributeValue=26)
CLASS, TOKEN, PRIVATE, LABEL, VALUE, CERTIFICATE_TYPE, SUBJECT, ID = 0, 1, 2, 3, 0x11, 0x80, 0x101, 0x102
USER, PIN_INCORRECT, REPEATS = 1, 0xA0, 20
PROMISED_S = {SUBJECT: 0.01, LABEL: 0}  # a login shows all earlier writes (docs/reference/pkcs11.md)
PIN = Path(sys.argv[2]).read_bytes()
slot, session = open_session("demo")


class Attribute(ctypes.Structure):
    _fields_ = [("type", c_ulong), ("value", ctypes.c_char_p), ("size", c_ulong)]


def template(values: dict) -> tuple:
    return (Attribute * len(values))(*((k, v, len(v)) for k, v in values.items())), len(values)


def find(values: dict) -> list[int]:
    handles, count = (c_ulong * 8)(), c_ulong()
    must("FindObjectsInit", session, *template(values))
    must("FindObjects", session, handles, 8, byref(count))
    must("FindObjectsFinal", session)
    return handles[:count.value]


def named(name: str, by: int) -> dict:
    return {CLASS: bytes(c_ulong(1)), by: name.encode()}


def create(*names: str) -> None:
    for name in names:
        values = {TOKEN: b"\1", PRIVATE: bytes([name == "private"]), CERTIFICATE_TYPE: bytes(c_ulong(0)),
                  VALUE: Path(sys.argv[3]).read_bytes(), **named(name, LABEL), **named(name, SUBJECT)}
        must("CreateObject", session, *template(values), byref(c_ulong()))


def change(name: str) -> None:
    must("SetAttributeValue", session, find(named(name, LABEL))[0], *template({ID: b"changed"}))


def destroy(name: str) -> None:
    must("DestroyObject", session, find(named(name, LABEL))[0])


def reopen() -> None:
    must("CloseSession", session)
    info("GetTokenInfo", slot)
    must("OpenSession", slot, 6, None, None, byref(session))


def log_in_again() -> None:
    reopen()
    must("Login", session, USER, PIN)


def issuers(repeats: int = REPEATS) -> None:
    for _ in range(repeats):
        assert len(find(named("1", SUBJECT))) == 1 and not find(named("absent", SUBJECT))


def logins(repeats: int = REPEATS) -> None:
    find({})
    for _ in range(repeats):
        log_in_again()
        assert len(find(named("1", LABEL))) == 1


def count_changed(handles: list[int]) -> int:
    count = 0
    for handle in handles:
        size = Attribute(ID, None, 0)
        must("GetAttributeValue", session, handle, byref(size), 1)
        count += size.size == len(b"changed")
    return count


def check_writes(warm_up, by: int, own: bool) -> None:
    for write, wanted in (create, (2, 0)), (change, (2, 1)), (destroy, (1, 0)):
        warm_up(2)
        if own:
            write("2")
        else:
            subprocess.run([sys.executable, *sys.argv[:4], write.__name__, "2"], check=True)
            time.sleep(PROMISED_S[by])
        if by == LABEL:
            log_in_again()
        found = find(named("2", by))
        assert (len(found), count_changed(found)) == wanted, (warm_up, write, own, found)


def consistency() -> None:
    for warm_up, by in (issuers, SUBJECT), (logins, LABEL):
        check_writes(warm_up, by, own=True)
        check_writes(warm_up, by, own=False)
        warm_up(4)
        reopen()
        issuers(4)
        assert not find(named("private", by))
        must("Login", session, USER, PIN)
        assert find(named("private", by))
    logins(4)
    reopen()
    must("Login", session, USER, b"a wrong password", rv=PIN_INCORRECT)
    assert info("GetTokenInfo", slot)[98] & 1, "CKF_USER_PIN_COUNT_LOW is not set"


must("Login", session, USER, PIN)
{f.__name__: f for f in (create, change, destroy, issuers, logins, consistency)}[sys.argv[4]](*sys.argv[5:])
find(named("absent", LABEL))  # a read makes the member show this process's writes to all
must("Finalize", None)
