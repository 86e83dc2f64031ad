# SPDX-License-Identifier: Apache-2.0
"""undeleted_handles.py MODULE KEYRING PIN_FILE: a key works under its old handle after `key undelete`, whatever the module had cached."""
import ctypes
import itertools
import os
import subprocess
import sys
from ctypes import byref, c_ulong
from pathlib import Path

from p11 import call, must, open_session

KEYRING, PIN_FILE = sys.argv[2:]
CKA_LABEL, CKM_AES_CBC = 3, 0x1082


class Attribute(ctypes.Structure):  # CK_MECHANISM has the same layout
    _fields_ = [("type", c_ulong), ("value", ctypes.c_char_p), ("size", c_ulong)]


def key(verb, *arguments):
    subprocess.run([f"{os.environ['BUILD']}/ringkeep", "key", verb, KEYRING, *arguments, "--pin-file", PIN_FILE], check=True)


def find(everything):
    found, count = (c_ulong * 64)(), c_ulong()
    must("FindObjectsInit", session, byref(Attribute(CKA_LABEL, b"held", 4)), 0 if everything else 1)
    must("FindObjects", session, found, len(found), byref(count))
    must("FindObjectsFinal", session)
    return found[:count.value]


def encrypt():
    out = ctypes.create_string_buffer(16)
    rv = call("EncryptInit", session, byref(Attribute(CKM_AES_CBC, bytes(16), 16)), handle)
    return None if rv or call("Encrypt", session, bytes(16), out, byref(c_ulong(16))) else out.raw


key("create", "--type", "aes:256", "--label", "held")
_, session = open_session(KEYRING)
must("Login", session, 1, Path(PIN_FILE).read_bytes().strip())
[handle] = find(False)
expected = encrypt()
assert expected
if "AWAIT_RESTORE" in os.environ:  # the caller erases and restores the key meanwhile
    input("waiting\n")
    assert encrypt() == expected
    sys.exit()
for case in itertools.product((False, True), repeat=3):
    mirrors, destroys_itself, notices = case
    assert handle in find(mirrors), case
    if destroys_itself:
        must("DestroyObject", session, handle)
    else:
        key("destroy", "held")
    if notices:
        assert encrypt() is None and handle not in find(mirrors), case
    key("undelete", "held")
    assert encrypt() == expected, case
    assert handle in find(mirrors) and encrypt() == expected, case
