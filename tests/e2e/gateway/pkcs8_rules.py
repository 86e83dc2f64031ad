#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Imports each form of PKCS#8 in three ways, and lets each copy sign: pkcs8_rules.py RINGKEEP GATEWAY GATEWAY"""
import base64
import http.client
import json
import os
import subprocess
import sys

from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives import hashes, keywrap
from cryptography.hazmat.primitives.asymmetric import dsa, ec, ed25519, padding, rsa
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat, PublicFormat, load_pem_public_key
from gateway_fixture import DIR, check, failed
from kmip import enums as E
from kmip_rules import FIRST, TEXT, Raw, attribute

SHA256 = hashes.SHA256()
RSA_OID, PSS_OID, EC_OID, ED_OID, P256_OID, USAGE_OID = map(bytes.fromhex, (
    "06092a864886f70d010101", "06092a864886f70d01010a", "06072a8648ce3d0201", "06032b6570", "06082a8648ce3d030107", "0603551d0f"))


def request(method, path, **body):
    c = http.client.HTTPSConnection("127.0.0.1", FIRST.port, timeout=120, context=FIRST.tls())
    c.request(method, "/v1/transit/" + path, json.dumps(body), {"X-Vault-Token": (FIRST.directory / "token").read_text().strip()})
    return json.loads(c.getresponse().read() or "{}")


WRAPPING_KEY = load_pem_public_key(request("GET", "wrapping_key")["data"]["public_key"].encode())


def der(tag, *parts):
    content = b"".join(parts)
    size = len(content).to_bytes(1 + (len(content) > 255), "big")
    return bytes([tag, 0x80 + len(size)][:1 + (len(content) > 127)]) + size + content


def pkcs8(algorithm, key, *more, version=0):
    return der(0x30, der(2, bytes([version])), der(0x30, algorithm), der(4, key), *more)


def usage(*values):
    return der(0xA0, der(0x30, USAGE_OID, der(0x31, *values)))


def sec1(key, size=32, form=None):
    point = [der(0xA1, der(3, b"\0", key.public_key().public_bytes(Encoding.X962, form)))] if form else []
    return der(0x30, der(2, b"\1"), der(4, key.private_numbers().private_value.to_bytes(size, "big")), *point)


def point(key):
    return key.public_key().public_bytes(Encoding.X962, PublicFormat.UncompressedPoint)


def pkcs1(key):
    return key.private_bytes(Encoding.DER, PrivateFormat.TraditionalOpenSSL, NoEncryption())


def seed(key):
    return der(4, key.private_bytes(Encoding.Raw, PrivateFormat.Raw, NoEncryption()))


def raw_public(key):
    return key.public_key().public_bytes(Encoding.Raw, PublicFormat.Raw)


NAMED, EXPLICIT = EC_OID + P256_OID, EC_OID + subprocess.check_output("openssl ecparam -name prime256v1 -param_enc explicit -outform DER".split())
KEYS = {"ed25519": ed25519.Ed25519PrivateKey.generate, "rsa-2048": lambda: rsa.generate_private_key(65537, 2048),
        "ecdsa-p256": lambda: ec.derive_private_key(int.from_bytes(os.urandom(31), "big") + 1, ec.SECP256R1())}
FORMS = (
    ("ed25519", "in version 2", lambda k: pkcs8(ED_OID, seed(k), der(0x81, b"\0", raw_public(k)), version=1)),
    ("ed25519", "in version 2 with an explicit tag", lambda k: pkcs8(ED_OID, seed(k), der(0xA1, der(3, b"\0", raw_public(k))), version=1)),
    ("ecdsa-p256", "in version 2 with a usage", lambda k: pkcs8(NAMED, sec1(k), usage(der(3, b"\7\x80")), der(0x81, b"\0", point(k)), version=1)),
    ("ecdsa-p256", "with a compressed point", lambda k: pkcs8(NAMED, sec1(k, form=PublicFormat.CompressedPoint))),
    ("ecdsa-p256", "with explicit parameters", lambda k: pkcs8(EXPLICIT, sec1(k, form=PublicFormat.UncompressedPoint))),
    ("ecdsa-p256", "with a short scalar", lambda k: pkcs8(NAMED, sec1(k, 31))),
    ("ecdsa-p256", "with a sign byte", lambda k: pkcs8(NAMED, sec1(k, 33))),
    ("ecdsa-p256", "with an indefinite length", lambda k: b"\x30\x80" + pkcs8(NAMED, sec1(k))[2:] + b"\0\0"),
    ("ecdsa-p256", "followed by a line feed", lambda k: pkcs8(NAMED, sec1(k)) + b"\n"),
    ("rsa-2048", "for RSA-PSS", lambda k: pkcs8(PSS_OID, pkcs1(k))),
    ("rsa-2048", "without NULL parameters", lambda k: pkcs8(RSA_OID, pkcs1(k))),
)


def signs_as(key, signature):
    ways = {rsa.RSAPrivateKey: (padding.PKCS1v15(), SHA256), ec.EllipticCurvePrivateKey: (ec.ECDSA(SHA256),), ed25519.Ed25519PrivateKey: ()}
    how = next(way for kind, way in ways.items() if isinstance(key, kind))
    try:
        key.public_key().verify(signature, TEXT, *how)
    except InvalidSignature:
        return False
    return True


def by_command(name, encoded):
    def ringkeep(*arguments):
        subprocess.run([sys.argv[1], "--config", DIR / "client/ringkeep.conf", *arguments, "--pin-file", DIR / "secrets/demo.pin"],
                       check=True, stdout=subprocess.DEVNULL)
    (DIR / name).write_bytes(encoded)
    (DIR / "text").write_bytes(TEXT)
    ringkeep("key", "import", "demo", DIR / name)
    ringkeep("sign", "demo", name, "--in", DIR / "text", "--out", DIR / f"{name}.sig")
    return (DIR / f"{name}.sig").read_bytes()


def by_transit(name, kind, encoded):
    """Returns a signature, or the import's error."""
    temporary = os.urandom(32)
    wrapped = WRAPPING_KEY.encrypt(temporary, padding.OAEP(padding.MGF1(SHA256), SHA256, None)) + keywrap.aes_key_wrap_with_padding(temporary, encoded)
    if errors := request("PUT", f"keys/{name}/import", type=kind, ciphertext=base64.b64encode(wrapped).decode()).get("errors"):
        return errors[0]
    signature = FIRST.transit("sign/" + name, input=base64.b64encode(TEXT).decode(), signature_algorithm="pkcs1v15")["signature"]
    return base64.b64decode(signature.split(":")[2])


def by_kmip(kind, encoded):
    r, algorithm = Raw(FIRST), E.CryptographicAlgorithm.RSA if kind == "rsa-2048" else E.CryptographicAlgorithm.ECDSA
    block = {"key_format_type": E.KeyFormatType.PKCS_8, "key_value": {"key_material": encoded}, "cryptographic_algorithm": algorithm}
    (uid,) = r.get("unique_identifier", "register", object_type=E.ObjectType.PRIVATE_KEY, private_key={"key_block": block},
                   template_attribute={"attribute": [attribute("Cryptographic Usage Mask", 1), attribute("Sensitive", True)]})
    r.ask("activate", uid)
    signing = E.DigitalSignatureAlgorithm.SHA256_WITH_RSA_ENCRYPTION if kind == "rsa-2048" else E.DigitalSignatureAlgorithm.ECDSA_WITH_SHA256
    return r.get("signature_data", "sign", uid, cryptographic_parameters={"digital_signature_algorithm": signing}, data=TEXT)[0]


for number, (kind, form, encode) in enumerate(FORMS):
    key = KEYS[kind]()
    check(f"key import takes {kind} {form}", signs_as(key, by_command(f"file{number}", encode(key))))
    result = by_transit(f"wrapped{number}", kind, encode(key))
    check(f"the transit API takes {kind} {form}", isinstance(result, bytes) and signs_as(key, result) or result)
    if kind != "ed25519":  # which KMIP 1.4 lacks
        check(f"KMIP takes {kind} {form}", signs_as(key, by_kmip(kind, encode(key))))

key, other = KEYS["ecdsa-p256"](), KEYS["ecdsa-p256"]()
for form, encoded in (
    ("a usage in version 2 that excludes signing", pkcs8(NAMED, sec1(key), usage(der(3, b"\3\x08")), der(0x81, b"\0", point(key)), version=1)),
    ("an unreadable usage", pkcs8(NAMED, sec1(key), usage(der(4, b"\x80")))),
    ("another key's point", pkcs8(NAMED, sec1(key, form=PublicFormat.UncompressedPoint).replace(point(key), point(other)))),
    ("data after the key", pkcs8(NAMED, sec1(key)) + b"more"),
    ("a truncated key", pkcs8(NAMED, sec1(key))[:-1]),
    ("a DSA key", dsa.generate_private_key(1024).private_bytes(Encoding.DER, PrivateFormat.PKCS8, NoEncryption())),
):
    check("the transit API refuses " + form, "does not unwrap" in str(by_transit("refused", "ecdsa-p256", encoded)))
sys.exit(1 if failed else 0)
