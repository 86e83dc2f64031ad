#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Keys with limits, for tests/e2e/copies/export_keyring_long.sh.
  export_arrival.py make MODULE TOKEN PIN_FILE     generates them
  export_arrival.py enforced MODULE TOKEN PIN_FILE   tries to use two of them against their limits
  export_arrival.py same EXPORT EXPORT RECIPIENT    compares the keys and attributes of two exports"""
import json
import sys
from pathlib import Path

from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import padding
from cryptography.hazmat.primitives.keywrap import aes_key_unwrap_with_padding
from cryptography.hazmat.primitives.serialization import load_pem_private_key

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "examples"))
from pkcs11_import import CKK_AES_XTS, DATES, FLAGS, RECIPIENT, TEMPLATES, Token, p11, read_pin, ulongs  # noqa: E402

P256, CKM_AES_XTS_KEY_GEN = bytes.fromhex("06082a8648ce3d030107"), 0x1072
AES, GENERIC = p11.CKM_AES_KEY_GEN, p11.CKM_GENERIC_SECRET_KEY_GEN
HIDES = [(p11.CKA_SENSITIVE, True), (p11.CKA_EXTRACTABLE, False)]
CIPHER = [(p11.CKA_ENCRYPT, True), (p11.CKA_DECRYPT, True)]


def open_token(module, label, pin_file):
    library.load(module)
    return Token(library, next(slot for slot in library.getSlotList(True) if library.getTokenInfo(slot).label.strip() == label), read_pin(Path(pin_file)))


def make(*arguments):
    token = open_token(*arguments)

    def generate(label, mechanism, *templates):
        function = token.session.lib.C_GenerateKeyPair if templates[1:] else token.session.lib.C_GenerateKey
        named = [(p11.CKA_TOKEN, True), (p11.CKA_LABEL, label), (p11.CKA_ID, label)]
        native = p11.Mechanism(mechanism)
        token.call(function, (native.to_native(),), *(named + template for template in templates))

    def secret(label, mechanism, *template):
        generate(label, mechanism, [(p11.CKA_VALUE_LEN, 32), *template])

    only_oaep = (p11.CKA_ALLOWED_MECHANISMS, ulongs([p11.CKM_RSA_PKCS_OAEP]))
    dates = [(DATES["not_before"], b"20200229"), (DATES["not_after"], b"20991231")]
    generate("limited-pin", p11.CKM_EC_KEY_PAIR_GEN, [(p11.CKA_EC_PARAMS, P256)], [(p11.CKA_SIGN, True), (p11.CKA_ALWAYS_AUTHENTICATE, True)])
    generate("limited-oaep", p11.CKM_RSA_PKCS_KEY_PAIR_GEN, [(p11.CKA_MODULUS_BITS, 2048), only_oaep, *dates], [(p11.CKA_DECRYPT, True), only_oaep])
    secret("limited-dates", AES, *dates)
    secret("limited-base", GENERIC, (p11.CKA_DERIVE, True), (TEMPLATES["derive"], [*HIDES, (p11.CKA_VALUE_LEN, 16)]))
    secret("limited-aes-base", AES, (p11.CKA_DERIVE, True), (TEMPLATES["derive"], HIDES))
    secret("fixed", AES, *((FLAGS[right], False) for right in ("modifiable", "copyable", "destroyable")))
    secret("cmac", AES, (p11.CKA_SIGN, True), (p11.CKA_VERIFY, True))
    secret("sha384", GENERIC, (p11.CKA_KEY_TYPE, p11.CKK_SHA384_HMAC))
    secret("xts", CKM_AES_XTS_KEY_GEN, (p11.CKA_KEY_TYPE, CKK_AES_XTS))
    secret("other-wrapper", AES, (p11.CKA_WRAP, True), (p11.CKA_UNWRAP, True))
    secret("other-mixed", AES, *CIPHER, (p11.CKA_DERIVE, True))
    secret("other-base", GENERIC, (p11.CKA_DERIVE, True))


def enforced(*arguments):
    token = open_token(*arguments)
    session = token.session
    (pin,), (oaep,) = (token.find([(p11.CKA_CLASS, p11.CKO_PRIVATE_KEY), (p11.CKA_LABEL, "limited-" + name)]) for name in ("pin", "oaep"))
    assert session.lib.C_DecryptInit(session.session, p11.MechanismRSAPKCS1.to_native(), oaep) == p11.CKR_MECHANISM_INVALID
    try:
        session.sign(pin, bytes(32), p11.Mechanism(p11.CKM_ECDSA))
    except p11.PyKCS11Error as error:
        assert error.value == p11.CKR_USER_NOT_LOGGED_IN, error
    else:
        sys.exit("the key signs without the PIN")


def contents(export, recipient):
    """Everything but the objects' ids and their places in named keys."""
    ignored, oaep = ("object", "file", "sha256", "limited_sha256", "name", "version", "part", "created", "named_key", "context_as"), hashes.SHA256()
    for entry in json.loads((export / "manifest.json").read_text())["objects"]:
        if "file" in entry:
            wrapped = (export / entry["file"]).read_bytes()
            entry["value"] = aes_key_unwrap_with_padding(recipient.decrypt(wrapped[:256], padding.OAEP(padding.MGF1(oaep), oaep, None)), wrapped[256:])
        if entry["label"] != RECIPIENT and not entry["label"].startswith("other-"):
            yield (entry["label"], entry["class"]), {field: value for field, value in entry.items() if field not in ignored}


def same(source, target, recipient):
    key = load_pem_private_key(Path(recipient).read_bytes(), None)
    before, after = (dict(contents(Path(export), key)) for export in (source, target))
    assert before and before.keys() == after.keys(), before.keys() ^ after.keys()
    differences = [(name, field) for name in before for field in before[name] | after[name] if before[name].get(field) != after[name].get(field)]
    assert not differences, differences


library = p11.PyKCS11Lib()
{"make": make, "enforced": enforced, "same": same}[sys.argv[1]](*sys.argv[2:])
