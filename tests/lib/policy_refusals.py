# SPDX-License-Identifier: Apache-2.0
"""Makes calls that a policy forbids, and reads their debug output: policy_refusals.py MODULE TOKEN PIN_FILE GROUP"""
import ctypes
import os
import re
import sys
import tempfile
from ctypes import byref, c_ulong

from p11 import must
from p11_keys import (AES, AES_GEN, CLASS, DERIVE, DIGEST, EC_GEN, EC_PARAMS, ECB, ENCRYPT, EXTRACTABLE, GENERIC, HKDF_EXTRACT,
                      HMAC, KEY_TYPE, KWP, LABEL, NO, P256, PIN, SENSITIVE, SIGN, TOKEN, UNWRAP, VALUE, VALUE_LEN, WRAP, YES, find,
                      make, mechanism, output, session, sized, slot, template, use, words)

RSA_PKCS, RAW_RSA, SHA1_RSA, PSS, SHA1_ECDSA, CHACHA = 1, 3, 6, 0xD, 0x1042, 0x4021
END_DATE, READABLE = 0x111, {SENSITIVE: NO, EXTRACTABLE: YES}
OWN_IV, ZERO_IV = (mechanism(0x1087, *sized(iv), 96, 0, 0, 128) for iv in (bytes(11) + b"\1", bytes(12)))
SECP256K1, X25519 = ({EC_PARAMS: bytes.fromhex(oid)} for oid in ("06052b8104000a", "06032b656e"))
failures = []


def names(policies: str, action, *arguments) -> None:
    """The action fails, and its debug output names exactly these policies."""
    with tempfile.TemporaryFile("w+") as log:
        stderr, refused = os.dup(2), False
        os.dup2(log.fileno(), 2)
        try:
            action(*arguments)
        except AssertionError:
            refused = True
        finally:
            os.dup2(stderr, 2)
            os.close(stderr)
        log.seek(0)
        text = "".join(line for line in log if re.search(r": CA?_\w+: ", line))
    named = {a or b for a, b in re.findall(r"\d \(([a-z]\w+)\)|policy (\w+)=1", text)}
    if not refused or named != set(policies.split()):
        failures.append(f"expected '{policies}' from {action.__name__}{arguments[:1]}, but got:\n{text}")


def aes(more: dict) -> c_ulong:
    return make("GenerateKey", AES_GEN, {VALUE_LEN: 32} | more)


def pair(how, public: dict, private: dict) -> c_ulong:
    key = c_ulong()
    must("GenerateKeyPair", session, how, *template(public), *template(private), byref(c_ulong()), byref(key))
    return key


def init(policies: str, number: int, *functions: str) -> None:
    for function in functions:
        names(policies, must, function + "Init", session, mechanism(number), 1)


def vendor(function: str, *arguments) -> None:
    values = [c_ulong(a) if isinstance(a, int) else a for a in arguments]
    assert ctypes.CDLL(sys.argv[1])["CA_" + function](session, *values) == 0


def encrypt(how, key: c_ulong, size: int) -> None:
    must("EncryptInit", session, how, key)
    must("Encrypt", session, bytes(size), ctypes.create_string_buffer(size + 16), words(size + 16))


def defaults() -> None:
    for number in (SHA1_RSA, SHA1_ECDSA):
        init("sha1_sign", number, "Sign")
    init("", SHA1_RSA, "Encrypt")
    init("raw_rsa", RAW_RSA, "Sign", "Verify", "Encrypt", "Decrypt", "SignRecover", "VerifyRecover")
    names("raw_rsa", must, "GetMechanismInfo", slot, RAW_RSA, words(0, 0, 0))
    space = ctypes.create_string_buffer(4096)
    names("sha1_sign", vendor, "SIMMultiSign", mechanism(SHA1_RSA), 0, 0, 0, 0, 1, space, 1, *[words(1), words(space)] * 2)
    key, kek = aes(READABLE | {TOKEN: YES}), aes({WRAP: YES})
    names("secret_masking masking offboard", vendor, "SIMExtract", 1, byref(key), 0, 0, 0, 0, 0, 0, words(4096), space)
    names("readable_derived", must, "GetAttributeValue", session, key, *template({VALUE: DIGEST}))
    base = make("CreateObject", GENERIC | {VALUE: DIGEST, DERIVE: YES})
    for loose in ({SENSITIVE: NO}, {EXTRACTABLE: YES}):
        names("readable_derived", make, "DeriveKey", HKDF_EXTRACT, base, GENERIC | loose)
    must("DigestInit", session, mechanism(0x250))
    names("digest_key", must, "DigestKey", session, base)
    names("private_wrap", output, "WrapKey", KWP, kek, pair(EC_GEN, P256, {EXTRACTABLE: YES}))
    for size in (32, 3000000):
        names("zero_gcm_iv", encrypt, ZERO_IV, key, size)
        names("zero_gcm_iv", encrypt, ZERO_IV, make("CopyObject", key, {TOKEN: NO}), size)
        encrypt(OWN_IV, key, size)
        encrypt(ZERO_IV, aes({}), size)
    names("key_exchange", make, "CreateObject", AES | {VALUE: DIGEST, TOKEN: YES, WRAP: YES})
    names("key_dates", use, "Encrypt", ECB, aes({END_DATE: b"20010101"}))
    names("key_dates", output, "WrapKey", KWP, aes({END_DATE: b"20010101", WRAP: YES}), key)
    names("pin_min pin_max", must, "SetPIN", session, PIN, b"short")


def officer() -> None:
    must("Logout", session)
    must("Login", session, 0, PIN)
    names("so_reset", must, "InitPIN", session, b"another password")
    must("CloseSession", session)
    names("token_functions", must, "InitToken", slot, PIN, ctypes.create_string_buffer(b"erased".ljust(32)))


def fips() -> None:
    init("non_fips", CHACHA, "Encrypt", "Decrypt")
    init("non_fips", RSA_PKCS, "Decrypt")
    init("non_fips sha1_sign", SHA1_RSA, "Sign")
    names("non_fips", must, "GetMechanismInfo", slot, CHACHA, words(0, 0, 0))
    for where in ({TOKEN: NO}, {TOKEN: YES}):
        names("non_fips", make, "GenerateKey", mechanism(0x1225), {VALUE_LEN: 32} | where)
        names("non_fips", pair, EC_GEN, SECP256K1 | where, where)
        names("non_fips", pair, mechanism(0x1056), X25519 | where, where)
        names("non_fips", make, "CreateObject", {CLASS: 3, KEY_TYPE: 3, VALUE: DIGEST} | SECP256K1 | where)
    names("non_fips", use, "Encrypt", OWN_IV, aes({}))


def tight() -> None:
    init("rsa_pkcs", RSA_PKCS, "Decrypt", "Verify")
    init("rsa_pkcs sign_unconfirmed", RSA_PKCS, "Sign")
    init("sign_unconfirmed", PSS, "Sign")
    key, kek = aes({EXTRACTABLE: YES, TOKEN: YES, LABEL: b"kept"}), aes({WRAP: YES, UNWRAP: YES})
    names("secret_wrap", output, "WrapKey", KWP, kek, key)
    names("secret_unwrap", make, "UnwrapKey", KWP, kek, bytes(40), AES)
    names("private_unwrap", make, "UnwrapKey", KWP, kek, bytes(40), {CLASS: 3, KEY_TYPE: 3})
    names("core_gcm_iv", use, "Encrypt", OWN_IV, key)
    names("multipurpose", aes, {SIGN: YES, ENCRYPT: YES})
    base = make("CreateObject", GENERIC | {VALUE: DIGEST, DERIVE: YES})
    names("multipurpose", make, "DeriveKey", HKDF_EXTRACT, base, GENERIC | {SIGN: YES, DERIVE: YES})
    names("change_attributes", must, "SetAttributeValue", session, key, *template({LABEL: b"renamed"}))
    for data in (DIGEST, bytes(200000)):
        names("non_local_sign", use, "Sign", HMAC, make("CreateObject", GENERIC | {VALUE: DIGEST}), data)


def frozen() -> None:
    names("key_management", aes, {})
    names("key_management", make, "CopyObject", find(b"kept"), {})
    names("key_management", must, "DestroyObject", session, find(b"kept"))


{group.__name__: group for group in (defaults, officer, fips, tight, frozen)}[sys.argv[4]]()
must("Finalize", None)
sys.exit("\n".join(failures) or 0)
