# SPDX-License-Identifier: Apache-2.0
"""The post-quantum algorithms of OpenSSL 3.5, which python3-cryptography does not expose, through its public C API."""
import contextlib
import ctypes
import functools
from collections.abc import Iterator
from ctypes import POINTER, byref, c_char_p, c_int, c_long, c_size_t, c_ulong, c_void_p

from .errors import Unreadable, require

NAME = "libcrypto.so.3"
FIRST_VERSION = 0x30500000
PUBLIC_MAX = 4096  # ML-DSA-87's SubjectPublicKeyInfo has 2,614 bytes


@functools.cache
def _library() -> ctypes.CDLL | None:
    try:
        library = ctypes.CDLL(NAME)
    except OSError:
        return None
    library.OpenSSL_version_num.restype = c_ulong
    if library.OpenSSL_version_num() < FIRST_VERSION:
        return None
    library.d2i_AutoPrivateKey.argtypes = [c_void_p, POINTER(c_char_p), c_long]
    library.d2i_AutoPrivateKey.restype = c_void_p
    library.i2d_PUBKEY.argtypes = [c_void_p, POINTER(c_void_p)]
    library.EVP_PKEY_CTX_new_from_pkey.argtypes = [c_void_p, c_void_p, c_char_p]
    library.EVP_PKEY_CTX_new_from_pkey.restype = c_void_p
    library.EVP_PKEY_decapsulate_init.argtypes = [c_void_p, c_void_p]
    library.EVP_PKEY_decapsulate.argtypes = [c_void_p, c_char_p, POINTER(c_size_t), c_char_p, c_size_t]
    library.EVP_PKEY_decapsulate.restype = c_int
    for free in library.EVP_PKEY_free, library.EVP_PKEY_CTX_free:
        free.argtypes, free.restype = [c_void_p], None
    return library


def need(user: str) -> ctypes.CDLL:
    """Returns the library, or raises Unreadable with the reason that `user` needs it."""
    library = _library()
    if library is None:
        raise Unreadable(f"{user} needs OpenSSL 3.5 or later: run ringkeep-export on a system that has it, such as Debian 13")
    return library


@contextlib.contextmanager
def _loaded(pkcs8: bytes) -> Iterator[tuple[ctypes.CDLL, int]]:
    library = need("a post-quantum key")
    key = library.d2i_AutoPrivateKey(None, byref(c_char_p(pkcs8)), len(pkcs8))
    try:
        require(key, "OpenSSL cannot load the post-quantum key")
        yield library, key
    finally:
        library.EVP_PKEY_free(key)
        library.ERR_clear_error()  # python3-cryptography shares the queue, and expects it to be empty


def public_key(pkcs8: bytes) -> bytes:
    """Computes a private key's SubjectPublicKeyInfo."""
    with _loaded(pkcs8) as (library, key):
        require(0 < library.i2d_PUBKEY(key, None) <= PUBLIC_MAX, "OpenSSL cannot encode the public key")
        out = ctypes.create_string_buffer(PUBLIC_MAX)
        size = library.i2d_PUBKEY(key, byref(c_void_p(ctypes.addressof(out))))
        return out.raw[:size]


def decapsulate(pkcs8: bytes, ciphertext: bytes) -> bytes:
    """Returns ML-KEM's shared secret."""
    with _loaded(pkcs8) as (library, key):
        secret, size = ctypes.create_string_buffer(32), c_size_t(32)
        context = library.EVP_PKEY_CTX_new_from_pkey(None, key, None)
        done = (context and library.EVP_PKEY_decapsulate_init(context, None) == 1 and
                library.EVP_PKEY_decapsulate(context, secret, byref(size), ciphertext, len(ciphertext)) == 1)
        library.EVP_PKEY_CTX_free(context)
        require(done, "OpenSSL cannot decapsulate its ML-KEM ciphertext")
        return secret.raw
