# SPDX-License-Identifier: Apache-2.0
"""A PKCS#11 login. Unlike tests/lib/p11.py, it lets one process load several modules."""
import copy
import ctypes
from ctypes import byref, c_ulong

CLASS, TOKEN, LABEL, UNIQUE_ID, KEY_TYPE, VALUE_LEN, EXTRACTABLE, MODIFIABLE = 0, 1, 3, 4, 0x100, 0x161, 0x162, 0x170
ENCRYPT, DECRYPT, WRAP, UNWRAP, SIGN = range(0x104, 0x109)
RSA_SHA256, ECDSA, ECDSA_SHA256, AES_GEN, ECB, KWP = 0x40, 0x1041, 0x1044, 0x1080, 0x1081, 0x210B
PROHIBITED, KEY_INVALID, NOT_PERMITTED, OBJECT_INVALID = 0x1B, 0x60, 0x68, 0x82
YES, NO, DATA = b"\1", b"\0", bytes(range(32))


class Refused(Exception):
    """The first argument is the interface's own code or text."""


def arguments_of(values) -> list:
    """Passes bytes as a pointer and a size, and a dict as a template and its length."""
    out = []
    for value in values:
        if isinstance(value, dict):
            kept = [c_ulong(v) if isinstance(v, int) else ctypes.create_string_buffer(v, len(v)) for v in value.values()]
            array = (c_ulong * (3 * len(kept)))(*(n for t, v in zip(value, kept) for n in (t, ctypes.addressof(v), ctypes.sizeof(v))))
            array.kept = kept
            out += [array, c_ulong(len(kept))]
        elif isinstance(value, bytes):
            out += [value, c_ulong(len(value))]
        else:
            out.append(c_ulong(value) if isinstance(value, int) else value)
    return out


def mechanism(number: int):
    return (c_ulong * 3)(number)


class Token:
    def __init__(self, module: str, label: str, pin: bytes):
        self.library, self.session = ctypes.CDLL(module), c_ulong()
        slots, count = (c_ulong * 16)(), c_ulong(16)
        self.function("C_Initialize", None)
        self.function("C_GetSlotList", 1, slots, byref(count))
        self.slot = next(s for s in slots[:count.value] if self.label_of(s) == label)
        self.function("C_OpenSession", self.slot, 6, None, None, byref(self.session))
        self.call("Login", 1, pin)

    def another(self):
        """Opens a second session under the same login."""
        other = copy.copy(self)
        other.session = c_ulong()
        self.function("C_OpenSession", self.slot, 6, None, None, byref(other.session))
        return other

    def function(self, name: str, *values) -> None:
        rv = getattr(self.library, name)(*arguments_of(values))
        if rv != 0:
            raise Refused(rv)

    def call(self, name: str, *values) -> None:
        self.function("C_" + name, self.session, *values)

    def label_of(self, slot: int) -> str:
        info = ctypes.create_string_buffer(256)
        self.function("C_GetTokenInfo", slot, info)
        return info.raw[:32].decode().strip()

    def find(self, attributes: dict) -> int:
        handle = c_ulong()
        self.call("FindObjectsInit", attributes)
        self.call("FindObjects", byref(handle), 1, byref(c_ulong()))
        self.call("FindObjectsFinal")
        assert handle.value != 0, f"no object has {attributes}"
        return handle.value

    def make(self, name: str, *values) -> int:
        handle = c_ulong()
        self.call(name, *values, byref(handle))
        return handle.value

    def copy(self, key: int, attributes=None) -> int:
        return self.make("CopyObject", key, {TOKEN: NO, **(attributes or {})})

    def output(self, name: str, *values) -> bytes:
        out, size = ctypes.create_string_buffer(4096), c_ulong(4096)
        self.call(name, *values, out, byref(size))
        return out.raw[:size.value]

    def use(self, name: str, number: int, key: int, data: bytes = DATA) -> bytes:
        self.call(name + "Init", mechanism(number), key)
        return self.output(name, data)
