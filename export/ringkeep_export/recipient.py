# SPDX-License-Identifier: Apache-2.0
"""Wraps keys for the recipient's RSA key, in the form of CKM_RSA_AES_KEY_WRAP or CKM_RSA_PKCS_OAEP."""
import base64
import binascii
import os
import re

from cryptography import x509
from cryptography.exceptions import UnsupportedAlgorithm
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import padding, rsa
from cryptography.hazmat.primitives.keywrap import aes_key_wrap_with_padding

from . import limits
from .crypto import sha256
from .errors import Unreadable, require
from .inputs import saved_text

HASHES: dict[str, hashes.HashAlgorithm] = {"sha1": hashes.SHA1(), "sha256": hashes.SHA256(), "sha384": hashes.SHA384(), "sha512": hashes.SHA512()}
RSA_AES, OAEP = MECHANISMS = ("RSA_AES_KEY_WRAP", "RSA_PKCS_OAEP")
NO_KEY = "it holds no public key or certificate in PEM, DER or Base64"


def _der_of(saved: bytes) -> bytes:
    """PEM may be indented, on one line, or in a JSON string."""
    if saved.startswith(b"\x30\x82"):
        return saved
    text = re.sub(r"\\[nr]", "\n", saved_text(saved)).replace("\\/", "/")
    require("PRIVATE KEY-----" not in text, "it holds a private key: give only the public half, from 'openssl pkey -pubout'")
    blocks = re.findall(r"-----BEGIN [A-Z ]+-----([^-]*)-----END", text)
    require(len(blocks) <= 1, "it holds several keys or certificates: give only the recipient's")
    try:
        return base64.b64decode("".join((blocks[0] if blocks else text).split()), validate=True)
    except (binascii.Error, ValueError):
        raise Unreadable(NO_KEY) from None


def _public_key(encoded: bytes) -> object:
    try:
        return serialization.load_der_public_key(encoded)
    except (ValueError, UnsupportedAlgorithm):
        pass
    try:
        return x509.load_der_x509_certificate(encoded).public_key()
    except (ValueError, UnsupportedAlgorithm, x509.InvalidVersion):
        raise Unreadable(NO_KEY) from None


class Recipient:
    def __init__(self, saved: bytes, hash_name: str, mechanism: str = RSA_AES) -> None:
        key = _public_key(_der_of(saved))
        if not isinstance(key, rsa.RSAPublicKey):
            raise Unreadable("it is not an RSA key")
        bits, numbers = limits.RECIPIENT_BITS, key.public_numbers()
        require(key.key_size in bits, f"it has {key.key_size} bits, and needs {bits[0]} to {bits[-1]}")
        require(numbers.n % 2 and numbers.e % 2 and 3 <= numbers.e < 1 << 64, "its modulus or exponent is invalid")
        self._key, self._hash_name, self._mechanism = key, hash_name, mechanism
        self.capacity = (key.key_size + 7) // 8 - 2 * HASHES[hash_name].digest_size - 2 if mechanism == OAEP else None
        self._oaep = padding.OAEP(padding.MGF1(HASHES[hash_name]), HASHES[hash_name], None)
        self.fingerprint = sha256(key.public_bytes(serialization.Encoding.DER, serialization.PublicFormat.SubjectPublicKeyInfo)).hex()

    def fields(self) -> dict[str, object]:
        return {"sha256": self.fingerprint, "bits": self._key.key_size, "mechanism": "CKM_" + self._mechanism, "hash": self._hash_name}

    def wrap(self, secret: bytes) -> bytes:
        if self._mechanism == OAEP:
            return self._key.encrypt(secret, self._oaep)
        temporary = os.urandom(32)
        return self._key.encrypt(temporary, self._oaep) + aes_key_wrap_with_padding(temporary, secret)
