# SPDX-License-Identifier: Apache-2.0
"""A PKCS#11 application in a process of its own. Application forwards each method call to that process's Token."""
import ctypes
import os
import pickle
import select
import subprocess
import sys
from ctypes import byref, c_char_p, c_size_t, c_uint64, c_ulong, c_void_p
from pathlib import Path

from commands import BUILD, CALL_SECONDS, Failure, require

TEXT = b"thirty-two bytes of application."
POSITIONS = {"Initialize": 1, "Finalize": 2, "GetSlotList": 5, "GetTokenInfo": 7, "OpenSession": 13, "CloseAllSessions": 15, "Login": 19,
             "CreateObject": 21, "DestroyObject": 23, "GetAttributeValue": 25, "FindObjectsInit": 27, "FindObjects": 28,
             "FindObjectsFinal": 29, "EncryptInit": 30, "Encrypt": 31, "DecryptInit": 34, "Decrypt": 35, "SignInit": 43, "Sign": 44,
             "VerifyInit": 49, "Verify": 50, "GenerateKey": 59}
CKO_DATA, CKO_CERTIFICATE, CKO_PUBLIC_KEY, CKO_PRIVATE_KEY, CKO_SECRET_KEY = range(5)
CKA_CLASS, CKA_TOKEN, CKA_PRIVATE, CKA_LABEL, CKA_VALUE = 0, 1, 2, 3, 0x11
CKA_ENCRYPT, CKA_DECRYPT, CKA_VALUE_LEN, CKA_EC_POINT = 0x104, 0x105, 0x161, 0x181
CKM_ECDSA_SHA256, CKM_AES_KEY_GEN, CKM_AES_CBC, CKM_RINGKEEP_MODULE = 0x1044, 0x1080, 0x1082, 0xd24b0070
CKR_KEY_HANDLE_INVALID, CKR_KEY_FUNCTION_NOT_PERMITTED, CKR_OBJECT_HANDLE_INVALID = 0x60, 0x68, 0x82
CKU_USER, READ_WRITE_SESSION, TRUE, IV = 1, 6, b"\1", bytes(16)
RINGKEEP_ROLE_KRCO = 6
BUSY_INTERVAL_SECONDS = 0.25


class Missing(Failure):
    """The object does not exist. No other error shows that a key is gone."""


class Refused(Failure):
    """The key exists, but its rules forbid this use."""


FAILURES = {CKR_KEY_HANDLE_INVALID: Missing, CKR_OBJECT_HANDLE_INVALID: Missing, CKR_KEY_FUNCTION_NOT_PERMITTED: Refused}


class Attribute(ctypes.Structure):  # CK_MECHANISM has the same layout
    _fields_ = [("type", c_ulong), ("value", c_char_p), ("size", c_ulong)]


class Record(ctypes.Structure):
    _fields_ = [("space", c_char_p), ("name", c_char_p), ("revision", c_uint64)]


def template(attributes):
    values = {name: bytes(c_ulong(value)) if isinstance(value, int) else value for name, value in attributes.items()}
    return (Attribute * len(values))(*((name, value, len(value)) for name, value in values.items())), len(values)


def mechanism(number):
    return byref(Attribute(number, IV, len(IV)) if number == CKM_AES_CBC else Attribute(number))


class Token:
    def __init__(self):
        self.functions = ctypes.POINTER(ctypes.CFUNCTYPE(c_ulong))()
        ctypes.CDLL(f"{BUILD}/libringkeep-pkcs11.so").C_GetFunctionList(byref(self.functions))
        self.session, self.slot, self.handles, self.busy_label = c_ulong(), None, {}, None
        self.busy_failures = []

    def call(self, name, *arguments):
        rv = self.functions[POSITIONS[name]](*(c_ulong(a) if isinstance(a, int) else a for a in arguments))
        if rv:
            raise FAILURES.get(rv, Failure)(f"C_{name} returns {rv:#x}")

    def open(self, config, label, pin_file, only_member=""):
        os.environ.update(RINGKEEP_CONF=config, ONLY_MEMBER=only_member)
        self.call("Initialize", None)
        slots, count, info = (c_ulong * 16)(), c_ulong(16), ctypes.create_string_buffer(256)
        self.call("GetSlotList", 1, slots, byref(count))
        for self.slot in slots[:count.value]:
            self.call("GetTokenInfo", self.slot, info)
            if info.raw[:32].decode().strip() == label:
                return self.login(pin_file)
        raise Failure(f"no token has the label {label}")

    def close(self):
        self.call("Finalize", None)
        os.environ["ONLY_MEMBER"] = ""

    def login(self, pin_file):
        pin = Path(pin_file).read_bytes()
        self.forget_handles()
        self.call("CloseAllSessions", self.slot)
        self.call("OpenSession", self.slot, READ_WRITE_SESSION, None, None, byref(self.session))
        self.call("Login", self.session, CKU_USER, pin, len(pin))

    def forget_handles(self):
        self.handles.clear()

    def find(self, kind, label):
        """Keeps each handle, as applications do, even after its object is destroyed."""
        if (kind, label) not in self.handles:
            found, count = (c_ulong * 2)(), c_ulong()
            self.call("FindObjectsInit", self.session, *template({CKA_CLASS: kind, CKA_LABEL: label.encode()}))
            try:
                self.call("FindObjects", self.session, found, 2, byref(count))
            finally:
                self.call("FindObjectsFinal", self.session)
            if count.value == 0:
                raise Missing(f"{label} is not found")
            require(count.value == 1, f"{label} exists twice")
            self.handles[kind, label] = found[0]
        return self.handles[kind, label]

    def operate(self, name, number, key, data):
        out, size = ctypes.create_string_buffer(2048), c_ulong(2048)
        self.call(f"{name}Init", self.session, mechanism(number), key)
        self.call(name, self.session, data, len(data), out, byref(size))
        return out.raw[:size.value]

    def encrypt(self, label):
        return self.operate("Encrypt", CKM_AES_CBC, self.find(CKO_SECRET_KEY, label), TEXT)

    def decrypt(self, label, ciphertext):
        return self.operate("Decrypt", CKM_AES_CBC, self.find(CKO_SECRET_KEY, label), ciphertext)

    def sign(self, label, number=CKM_ECDSA_SHA256, data=TEXT):
        return self.operate("Sign", number, self.find(CKO_PRIVATE_KEY, label), data)

    def verify(self, label, signature):
        self.call("VerifyInit", self.session, mechanism(CKM_ECDSA_SHA256), self.find(CKO_PUBLIC_KEY, label))
        self.call("Verify", self.session, TEXT, len(TEXT), signature, len(signature))

    def read(self, kind, label, name=CKA_VALUE):
        out = ctypes.create_string_buffer(2048)
        attribute = Attribute(name, ctypes.addressof(out), len(out))
        self.call("GetAttributeValue", self.session, self.find(kind, label), byref(attribute), 1)
        return out.raw[:attribute.size]

    def store_data(self, label):
        attributes = {CKA_CLASS: CKO_DATA, CKA_TOKEN: TRUE, CKA_PRIVATE: TRUE, CKA_LABEL: label.encode(), CKA_VALUE: TEXT}
        self.call("CreateObject", self.session, *template(attributes), byref(c_ulong()))

    def generate(self, label):
        attributes = {CKA_TOKEN: TRUE, CKA_LABEL: label.encode(), CKA_VALUE_LEN: 32, CKA_ENCRYPT: TRUE, CKA_DECRYPT: TRUE}
        self.call("GenerateKey", self.session, mechanism(CKM_AES_KEY_GEN), *template(attributes), byref(c_ulong()))

    def destroy(self, label):
        self.call("DestroyObject", self.session, self.find(CKO_SECRET_KEY, label))
        del self.handles[CKO_SECRET_KEY, label]

    def stay_busy(self, label):
        """Uses this key between the checks too, so that events hit calls in progress."""
        self.busy_label = label

    def take_busy_failures(self):
        failures, self.busy_failures = self.busy_failures, []
        return failures

    def record(self, config, keyring_id, pin_file, new_value=None):
        """Returns an application's record through the C library, because PKCS#11 has no records."""
        library, client, pin = ctypes.CDLL(f"{BUILD}/libringkeep.so.0"), c_void_p(), Path(pin_file).read_bytes()
        record, value = Record(b"application", b"entry"), (c_size_t * 3)()

        def call(name, *arguments):
            error = library[f"ringkeep_{name}"](*arguments)
            require(error == 0, f"ringkeep_{name} returns {error}")
        call("open", config.encode(), byref(client), byref(c_char_p()))
        try:
            call("login", client, keyring_id, RINGKEEP_ROLE_KRCO, pin, c_size_t(len(pin)))
            if new_value:
                call("record_put", client, keyring_id, byref(record), new_value, c_size_t(len(new_value)))
            call("record_get", client, keyring_id, byref(record), 0, value)
            return ctypes.string_at(value[0], value[1])
        finally:
            library.ringkeep_data_free(value)
            library.ringkeep_close(client)


class Application:
    def __init__(self, name):
        environment = {"LD_PRELOAD": os.environ["APPLICATION_PRELOAD"], "RINGKEEP_DEBUG": "1",
                       "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":detect_leaks=0"}
        self.name = name
        with open(f"{name}.log", "w") as log:
            self.process = subprocess.Popen([sys.executable, "-BS", __file__], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log,
                                            env=os.environ | environment)

    def __getattr__(self, method):
        def forward(*arguments):
            pickle.dump((method, arguments), self.process.stdin)
            self.process.stdin.flush()
            if not select.select([self.process.stdout], [], [], CALL_SECONDS)[0] or not self.process.stdout.peek():
                raise RuntimeError(f"the application {self.name} hangs or has died in {method}")
            error, result = pickle.load(self.process.stdout)
            if error:
                raise {"Missing": Missing, "Refused": Refused}.get(error, Failure)(f"{self.name}: {result}")
            return result
        return forward


def serve():
    token = Token()
    while True:
        while token.busy_label and not select.select([sys.stdin], [], [], BUSY_INTERVAL_SECONDS)[0]:
            try:
                token.encrypt(token.busy_label)
            except Failure as failure:
                token.busy_failures.append(str(failure))
        if not sys.stdin.buffer.peek():
            return
        method, arguments = pickle.load(sys.stdin.buffer)
        try:
            reply = None, getattr(token, method)(*arguments)
        except Failure as failure:
            reply = type(failure).__name__, str(failure)
        pickle.dump(reply, sys.stdout.buffer)
        sys.stdout.flush()


if __name__ == "__main__":
    serve()
