# SPDX-License-Identifier: Apache-2.0
"""An application that stays logged in: current_worker.py MODULE TOKEN PIN_FILE.

Each input line names a function of this file and its arguments. The result is one line of output."""
import functools
import pathlib
import sys
import time
from ctypes import CDLL, addressof, byref, c_ulong, c_void_p, create_string_buffer

from p11 import call, info, must, open_session

CLASS, TOKEN, LABEL, SIGN, VALUE_LEN = 0, 1, 3, 0x108, 0x161
AES_KEY_GEN, AES_CMAC, SECRET_KEY = 0x1080, 0x108A, 4
KRCO, CU, MODULE_ABSENT, MODULE_REFUSED, MODULE_FAILED, MODULE_KEY = 6, 8, 163, 164, 165, 169
handles = {}


def template(values: dict) -> tuple:
    buffers = {kind: create_string_buffer(bytes(value), len(bytes(value))) for kind, value in values.items()}
    array = (c_ulong * (3 * len(values)))(*(n for kind, b in buffers.items() for n in (kind, addressof(b), len(b))))
    array.buffers = buffers
    return array, len(values)


def search(values: dict) -> list[int]:
    found, number = (c_ulong * 1024)(), c_ulong()
    must("FindObjectsInit", session, *template(values))
    must("FindObjects", session, found, len(found), byref(number))
    must("FindObjectsFinal", session)
    return found[:number.value]


def make(label: str, size: str = "32") -> int:
    key = c_ulong()
    values = {LABEL: label.encode(), TOKEN: b"\1", SIGN: b"\1", VALUE_LEN: c_ulong(int(size))}
    must("GenerateKey", session, (c_ulong * 3)(AES_KEY_GEN), *template(values), byref(key))
    handles[label] = key.value
    return key.value


def find(label: str, size: str = "32") -> bool:
    found = search({LABEL: label.encode(), VALUE_LEN: c_ulong(int(size))})
    if found:
        handles[label] = found[0]
    return bool(found)


def listed(handle: str) -> bool:
    return int(handle) in search({CLASS: c_ulong(SECRET_KEY)})


def mirrored(handle: str) -> bool:
    """After this, the module answers searches from its copy of the keyring."""
    return int(handle) in search({})


def signs(key: str) -> bool:
    """Takes a handle, or the label of a key that was found earlier."""
    return not (call("SignInit", session, (c_ulong * 3)(AES_CMAC), handles.get(key) or int(key))
                or call("Sign", session, b"text", create_string_buffer(16), byref(c_ulong(16))))


def destroy(label: str) -> bool:
    return not call("DestroyObject", session, handles[label])


def login() -> str:
    return hex(call("Login", session, 1, pathlib.Path(sys.argv[3]).read_bytes().rstrip(b"\n")))


def session_state() -> int:
    return (c_ulong * 2).from_buffer_copy(info("GetSessionInfo", session))[1]


def inspect_token() -> None:
    """These calls ask the cluster, but succeed even if the login has ended."""
    info("GetTokenInfo", token)
    must("GetMechanismList", token, None, byref(c_ulong()))


def slots() -> int:
    number = c_ulong()
    must("GetSlotList", 1, None, byref(number))
    return number.value


@functools.cache
def library() -> tuple:
    """The C library, a client that stays logged in, and its first keyring."""
    lib = CDLL(str(pathlib.Path(sys.argv[1]).with_name("libringkeep.so.0")))
    client, slot = c_void_p(), create_string_buffer(64)
    assert not lib.ringkeep_open(None, byref(client), byref(c_void_p())), "the client does not open"
    assert not lib.ringkeep_slots(client, slot, c_ulong(1), byref(c_ulong())), "there is no slot"
    assert logs_in((lib, client, slot.raw[8:24]), KRCO, sys.argv[3]), "the login fails"
    return lib, client, slot.raw[8:24]


def logs_in(opened: tuple, role: int, pin_file: str) -> bool:
    lib, client, keyring = opened
    password = pathlib.Path(pin_file).read_bytes().rstrip(b"\n")
    lib.ringkeep_logout(client, keyring)
    return not lib.ringkeep_login(client, keyring, role, password, c_ulong(len(password)))


def has_crypto_user(pin_file: str) -> bool:
    return logs_in(library(), CU, pin_file)


def has_module(module: str) -> bool:
    """Calls it without a key or input, which the module itself may refuse."""
    lib, client, keyring = library()
    text = create_string_buffer(module.encode())
    code = lib.ringkeep_module_call(client, keyring, (c_ulong * 7)(addressof(text)), create_string_buffer(256), byref(c_ulong(256)))
    assert code in (0, MODULE_ABSENT, MODULE_REFUSED, MODULE_FAILED, MODULE_KEY), f"error {code}"
    return code != MODULE_ABSENT


def slow_rounds(label: str, seconds: str) -> int:
    """Keeps signing and searching in vain, and counts the rounds that take a second or more."""
    slow, end = 0, time.monotonic() + float(seconds)
    while (began := time.monotonic()) < end:
        assert signs(label), "the key does not sign"
        assert not find("absent"), "an absent key was found"
        slow += time.monotonic() - began >= 1
        time.sleep(.05)
    return slow


token, session = open_session(sys.argv[2])
with open(sys.argv[3], "rb") as file:
    must("Login", session, 1, file.read().rstrip(b"\n"))
for line in sys.stdin:
    name, *arguments = line.split()
    try:
        print(globals()[name](*arguments), flush=True)
    except (AssertionError, KeyError, ValueError) as error:
        print(error, flush=True)
