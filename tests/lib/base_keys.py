# SPDX-License-Identifier: Apache-2.0
"""Stores and uses keys that both derive and MAC or encrypt: base_keys.py MODULE TOKEN PIN_FILE STEP [LABEL...]"""
import hmac
import sys

from p11 import must
from p11_keys import (AES, AES_GEN, DERIVE, DIGEST, ECB, ENCRYPT, EXTRACTABLE, GENERIC, HKDF_EXTRACT, HMAC, LABEL, NO, SENSITIVE,
                      SIGN, TOKEN, UNWRAP, VALUE, VALUE_LEN, WRAP, YES, find, make, mechanism, output, session, sized, template,
                      use, words)

DERIVE_TEMPLATE, NOT_PERMITTED = 0x40000213, 0x68
CMAC, NATIVE_WRAP = mechanism(0x108A), mechanism(0xD24B0001)
COUNTER_KDF = mechanism(0x3AC, 0x108A, 2, words(1, *sized(words(0, 32)), 4, *sized(b"acme")), 0, 0)
KDF_INPUTS = [b"acme\1", b"\0\0\0\1record", bytes(32) + b"\0\0\0\1acme", b"\0\0\0\0acme\0\0\1\0"]


def stored(label: str) -> dict:
    return {TOKEN: YES, LABEL: label.encode()}


def create() -> None:
    usages, protected = {VALUE: DIGEST, SIGN: YES, DERIVE: YES, EXTRACTABLE: YES}, {DERIVE_TEMPLATE: {SENSITIVE: YES}}
    for label, more in (("both", {}), ("narrowed", {}), ("sized", {DERIVE_TEMPLATE: {VALUE_LEN: 32}}), ("asked", protected),
                        ("unextractable", {DERIVE_TEMPLATE: {EXTRACTABLE: NO}}), ("pure", protected | {SIGN: NO})):
        make("CreateObject", GENERIC | usages | stored(label) | more)
    for label, more in (("aes", {}), ("aes-asked", protected)):
        make("CreateObject", AES | usages | {ENCRYPT: YES} | stored(label) | more)
    must("SetAttributeValue", session, find(b"narrowed"), *template({DERIVE: NO}))
    make("DeriveKey", HKDF_EXTRACT, find(b"pure"), GENERIC | stored("pure-extracted"))
    descend("")


def descend(prefix: str) -> None:
    both, kek = find(b"both"), make("GenerateKey", AES_GEN, {VALUE_LEN: 32, WRAP: YES, UNWRAP: YES})
    wrapped = output("WrapKey", NATIVE_WRAP, kek, both)
    make("UnwrapKey", NATIVE_WRAP, kek, wrapped, GENERIC | {SIGN: YES} | stored(prefix + "unwrapped"))
    make("CopyObject", both, {DERIVE: NO} | stored(prefix + "copied"))
    make("DeriveKey", HKDF_EXTRACT, both, GENERIC | stored(prefix + "extracted"))


def check_hmacs(label: str, messages: list) -> None:
    key, value = find(label.encode()), DIGEST
    if label.endswith("extracted"):
        value = hmac.digest(bytes(32), DIGEST, "sha256")
    for message in messages:
        assert use("Sign", HMAC, key, message) == hmac.digest(value, message, "sha256"), (label, message)


def signs(*labels: str) -> None:
    for label in labels:
        check_hmacs(label, KDF_INPUTS + [counter.to_bytes(8, "big") for counter in range(258)])


def refuses(*labels: str) -> None:
    for label in labels:
        check_hmacs(label, [b"an invoice"])
        for message in KDF_INPUTS:
            use("Sign", HMAC, find(label.encode()), message, rv=NOT_PERMITTED)


def encrypts() -> None:
    """The base key's CMAC is the derived key, as the security model warns."""
    wanted = AES | {VALUE_LEN: 16}
    derived = make("DeriveKey", COUNTER_KDF, find(b"aes"), wanted)
    computed = make("CreateObject", AES | {VALUE: use("Sign", CMAC, find(b"aes"), b"\0\0\0\1acme")})
    assert use("Encrypt", ECB, derived) == use("Encrypt", ECB, computed)
    must("EncryptInit", session, ECB, make("DeriveKey", COUNTER_KDF, find(b"aes-asked"), wanted), rv=NOT_PERMITTED)


{step.__name__: step for step in (create, descend, signs, refuses, encrypts)}[sys.argv[4]](*sys.argv[5:])
must("Finalize", None)
