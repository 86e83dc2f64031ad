# SPDX-License-Identifier: Apache-2.0
"""Creates keys whose templates ask for too much, and uses them: narrowed.py MODULE TOKEN PIN_FILE STEP [LABEL]"""
import sys
from ctypes import byref, c_ulong
from pathlib import Path

from p11 import must
from p11_keys import (AES, AES_GEN, DECRYPT, DERIVE, DIGEST, ECB, ENCRYPT, EXTRACTABLE, KWP, LABEL, NO, SENSITIVE, TOKEN, UNWRAP,
                      VALUE, VALUE_LEN, WRAP, YES, find, make, mechanism, output, session, sized, template, use, words)

PRIVATE, MODULUS_BITS, WRAP_WITH_TRUSTED, DERIVE_TEMPLATE = 2, 0x121, 0x210, 0x40000213
NOT_PERMITTED, NOT_WRAPPABLE, UNEXTRACTABLE, MECHANISM_INVALID = 0x68, 0x69, 0x6A, 0x70
KDF = mechanism(0x3AC, 0x108A, 1, words(1, *sized(words(0, 32))), 0, 0)
OAEP = mechanism(9, 0x220, 1, 1, 0, 0)
SIZE, CIPHER, WRAPS = {VALUE_LEN: 32}, {ENCRYPT: YES, DECRYPT: YES}, {WRAP: YES, UNWRAP: YES}


def stored(label: bytes) -> dict:
    return {TOKEN: YES, LABEL: label}


def habit(label: bytes) -> None:
    for name in [label] + [b"more"] * 9:
        use("Encrypt", ECB, make("GenerateKey", AES_GEN, SIZE | CIPHER | WRAPS | stored(name)))


def quiet() -> None:
    make("GenerateKey", AES_GEN, SIZE | WRAPS | stored(b"kek"))
    make("GenerateKey", AES_GEN, SIZE | CIPHER | {WRAP: NO, EXTRACTABLE: YES} | stored(b"plain"))
    output("WrapKey", KWP, find(b"plain"), find(b"plain"), rv=NOT_PERMITTED)
    for _ in range(100):
        ephemeral()


def ephemeral() -> c_ulong:
    return make("GenerateKey", AES_GEN, SIZE | CIPHER | WRAPS | {PRIVATE: NO})


def unwrap(label: bytes) -> None:
    wrapped = output("WrapKey", KWP, find(b"kek"), find(b"plain"))
    make("UnwrapKey", KWP, find(b"kek"), wrapped, AES | CIPHER | WRAPS | {EXTRACTABLE: YES} | stored(label))


def others() -> None:
    imported = make("CreateObject", AES | CIPHER | {VALUE: DIGEST, WRAP: YES, PRIVATE: NO} | stored(b"imported"))
    make("CopyObject", imported, stored(b"copied"))
    unwrap(b"unwrapped")
    must("GenerateKeyPair", session, mechanism(0), *template({MODULUS_BITS: 2048, ENCRYPT: YES, WRAP: YES} | stored(b"public")),
         *template({DECRYPT: YES, UNWRAP: YES} | stored(b"private")), byref(c_ulong()), byref(c_ulong()))
    for label, base, asked in ((b"derived", {}, WRAPS), (b"computable", CIPHER | {DERIVE_TEMPLATE: {SENSITIVE: YES}}, CIPHER),
                               (b"heir", {EXTRACTABLE: YES, WRAP_WITH_TRUSTED: YES}, {EXTRACTABLE: YES})):
        make("DeriveKey", KDF, make("GenerateKey", AES_GEN, SIZE | base | {DERIVE: YES}), AES | SIZE | asked | stored(label))


def relabel(label: bytes, new: bytes) -> None:
    must("SetAttributeValue", session, find(label), *template({LABEL: new}))


def wrap_with(label: bytes = b"") -> None:
    key = find(label) if label else ephemeral()
    for _ in range(10):
        output("WrapKey", KWP, key, find(b"plain"), rv=NOT_PERMITTED)


def unwrap_with(label: bytes) -> None:
    make("UnwrapKey", KWP, find(label), bytes(40), AES, rv=NOT_PERMITTED)


def encrypt_with(label: bytes) -> None:
    must("EncryptInit", session, ECB, find(label), rv=NOT_PERMITTED)


def export(label: bytes) -> None:
    output("WrapKey", KWP, find(b"kek"), find(label), rv=UNEXTRACTABLE if label == b"unwrapped" else NOT_WRAPPABLE)


def receive(label: bytes, file: bytes) -> None:
    key = make("UnwrapKey", OAEP, find(label), Path(file.decode()).read_bytes(), AES)
    must("DecryptInit", session, ECB, key, rv=MECHANISM_INVALID)


STEPS = habit, quiet, ephemeral, unwrap, others, relabel, wrap_with, unwrap_with, encrypt_with, export, receive
{step.__name__: step for step in STEPS}[sys.argv[4]](*map(str.encode, sys.argv[5:]))
must("Finalize", None)
