# SPDX-License-Identifier: Apache-2.0
"""A login through the C API. A key is an object id, or a blob."""
import ctypes
import os
from ctypes import POINTER, byref, c_bool, c_char, c_char_p, c_int, c_size_t, c_uint64, c_void_p

from token_session import DATA, Refused, arguments_of

SIGN, VERIFY, ENCRYPT, DECRYPT = range(4)
KRCO, SESSION_KEY = 6, 1


def structure(**fields):
    return type("Structure", (ctypes.Structure,), {"_fields_": list(fields.items())})


Id = ctypes.c_uint8 * 16
Slot = structure(slot=c_uint64, id=Id, label=c_char * 33, active=c_bool, strict=c_bool)
Key = structure(id=c_char_p, blob=c_char_p, size=c_size_t, authorization=c_void_p)
Object = structure(id=Id, handle=c_uint64, private=c_bool, attributes=c_void_p, attributes_size=c_size_t, blob=c_void_p, size=c_size_t)
Version = structure(version=ctypes.c_uint32, created=c_uint64, key=Id, public=Id, hmac=Id, has_public=c_bool, has_hmac=c_bool)
Use = structure(operation=c_int, key=Key, mechanism=c_uint64, parameter=c_void_p, parameter_size=c_size_t, data=c_char_p, size=c_size_t,
                signature=c_void_p, signature_size=c_size_t)
Extraction = structure(keys=POINTER(Key), count=c_size_t, passwords=c_void_p, password_count=c_size_t, needed=c_int)
Insertion = structure(blob=c_char_p, size=c_size_t, passwords=c_void_p, password_count=c_size_t, flags=c_int)


def key_of(key: bytes):
    return Key(key) if len(key) == 16 else Key(None, key, len(key))


class Library:
    def __init__(self, path, label: str, pin: bytes):
        self.library, self.client = ctypes.CDLL(str(path)), c_void_p()
        slots, count = (Slot * 16)(), c_size_t()
        self.function("open", c_char_p(os.environb[b"RINGKEEP_CONF"]), byref(self.client), byref(c_char_p()))
        self.function("slots", self.client, slots, 16, byref(count))
        self.keyring = next(s.id for s in slots[:count.value] if s.label.decode() == label)
        self.call("login", KRCO, pin)

    def function(self, name: str, *values) -> None:
        error = getattr(self.library, "ringkeep_" + name)(*arguments_of(values))
        if error != 0:
            raise Refused(error)

    def call(self, name: str, *values) -> None:
        self.function(name, self.client, self.keyring, *values)

    def output(self, name: str, *values) -> bytes:
        out, size = ctypes.create_string_buffer(8192), c_size_t(8192)
        self.call(name, *values, out, byref(size))
        return out.raw[:size.value]

    def session_key(self, name: str, *values) -> bytes:
        blobs = []
        keep = ctypes.CFUNCTYPE(c_bool, c_void_p, POINTER(Object))(lambda _, o: not blobs.append(ctypes.string_at(o[0].blob, o[0].size)))
        self.call(name, *values, keep, None)
        return blobs[0]

    def version(self, name: str, number: int = 0):
        key, version = c_void_p(), Version()
        self.call("named_get", c_char_p(name.encode()), 1, byref(key))
        self.function("named_select", key, number, DECRYPT, byref(version))
        self.library.ringkeep_named_free(key)
        return version

    def operate(self, operation: int, key: bytes, mechanism: int, data: bytes = DATA, signature: bytes = b"") -> bytes:
        return self.output("operate", operation, byref(key_of(key)), mechanism, b"", data, signature)

    def queued(self, operation: int, key: bytes, mechanism: int) -> None:
        """Makes enough calls at once for a combined request."""
        queue, errors = c_void_p(), []
        done = ctypes.CFUNCTYPE(None, c_void_p, POINTER(c_int))(lambda _, result: errors.append(result[0]))
        use = Use(operation, key_of(key), mechanism, None, 0, DATA, len(DATA))
        self.call("queue_open", 32, 0, byref(queue))
        for _ in range(32):
            self.function("queue_operate", queue, byref(use), done, None)
        while len(errors) < 32:
            self.library.ringkeep_queue_poll(queue, 1000)
        self.library.ringkeep_queue_close(queue)
        assert len(set(errors)) == 1, errors
        if errors[0] != 0:
            raise Refused(errors[0])

    def copy(self, key: bytes) -> bytes:
        return self.session_key("copy", byref(key_of(key)), b"", 0)

    def extract(self, key: bytes) -> bytes:
        return self.output("extract", byref(Extraction(ctypes.pointer(key_of(key)), 1)))

    def unlock(self, blob: bytes) -> bytes:
        return self.session_key("insert", byref(Insertion(blob, len(blob), None, 0, SESSION_KEY)))
