# SPDX-License-Identifier: Apache-2.0
"""The notation of docs/internals/formats.md, on python3-cryptography."""
import hashlib

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.asymmetric.x25519 import X25519PrivateKey, X25519PublicKey
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from cryptography.hazmat.primitives.ciphers.algorithms import AES
from cryptography.hazmat.primitives.cmac import CMAC
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.kdf.hkdf import HKDF
from cryptography.hazmat.primitives.kdf.scrypt import Scrypt
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

from . import limits
from .errors import Unreadable, require

TAG = 16


def sha256(*parts: bytes) -> bytes:
    return hashlib.sha256(b"".join(parts)).digest()


def hkdf(key: bytes, salt: bytes, info: bytes, size: int) -> bytes:
    return HKDF(SHA256(), size, salt or None, info).derive(key)


def hk(key: bytes, salt: bytes, label: str, context: bytes, size: int = 32) -> bytes:
    return hkdf(key, salt, b"ringkeep/1/" + label.encode() + b"\0" + context, size)


def key_id(key: bytes, owner: bytes = b"") -> bytes:
    return hk(key, b"", "id", owner, 16)


def scrypt(password: bytes, salt: bytes, log_n: int, size: int) -> bytes:
    require(1 <= log_n <= limits.SCRYPT_LOG_N)
    return Scrypt(salt, size, 1 << log_n, 8, 1).derive(password)


def gcm_open(key: bytes, aad: bytes, sealed: bytes, iv: bytes = bytes(12)) -> bytes:
    try:
        return AESGCM(key).decrypt(iv, sealed, aad)
    except InvalidTag:
        raise Unreadable("it is damaged, or was modified") from None


def xaes_key(key: bytes, nonce: bytes) -> bytes:
    """XAES-256-GCM's key for a nonce, which the counter KDF of SP 800-108 derives with CMAC."""
    derived = b""
    for counter in (1, 2):
        mac = CMAC(AES(key))
        mac.update(bytes([0, counter]) + b"X\0" + nonce[:12])
        derived += mac.finalize()
    return derived


def xaes_open(key: bytes, nonce: bytes, aad: bytes, sealed: bytes) -> bytes:
    return gcm_open(xaes_key(key, nonce), aad, sealed, nonce[12:])


def x25519_public(private: bytes) -> bytes:
    return X25519PrivateKey.from_private_bytes(private).public_key().public_bytes(Encoding.Raw, PublicFormat.Raw)


def x25519(private: bytes, public: bytes) -> bytes:
    try:
        return X25519PrivateKey.from_private_bytes(private).exchange(X25519PublicKey.from_public_bytes(public))
    except ValueError:
        raise Unreadable("its ephemeral key is invalid") from None
