#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""An independent implementation of docs/internals/hybrid.md, with ML-KEM-768 written from FIPS 203. For tests only.
  hybrid.py vectors              prints tests/vectors/hybrid.txt
  hybrid.py opens FILE SHARE...  opens a suite 2 backup, and checks that its X25519 key alone does not"""
import hmac
import sys
from hashlib import sha3_256, sha3_512, sha256, shake_128, shake_256

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.asymmetric.x25519 import X25519PrivateKey, X25519PublicKey
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from cryptography.hazmat.primitives.kdf.hkdf import HKDF

sys.dont_write_bytecode = True
import backup  # noqa: E402

# -- ML-KEM-768 ------------------------------------------------------------------------------------
Q, RANK, CIPHERTEXT = 3329, range(3), 1088
POWERS = [pow(17, i, Q) for i in range(256)]
ROOTS = [2 * int(f"{i:07b}"[::-1], 2) + 1 for i in range(128)]
Poly = list[int]


def ntt(f: Poly) -> Poly:
    return [sum(f[2 * j + odd] * POWERS[r * j % 256] for j in range(128)) % Q for r in ROOTS for odd in (0, 1)]


def inverse(f: Poly) -> Poly:
    scale = pow(128, -1, Q)
    return [scale * sum(f[2 * i + odd] * POWERS[-r * j % 256] for i, r in enumerate(ROOTS)) % Q
            for j in range(128) for odd in (0, 1)]


def add(*terms: Poly) -> Poly:
    return [sum(f[i] for f in terms) % Q for i in range(256)]


def dot(left: list[Poly], right: list[Poly]) -> Poly:
    out = [0] * 256
    for k in RANK:
        for i, r in enumerate(ROOTS):
            (a, b), (c, d) = left[k][2 * i:2 * i + 2], right[k][2 * i:2 * i + 2]
            out[2 * i] += a * c + b * d * POWERS[r]
            out[2 * i + 1] += a * d + b * c
    return out


def unpack(data: bytes, bits: int) -> Poly:
    number = int.from_bytes(data, "little")
    return [(number >> at) % (1 << bits) for at in range(0, 8 * len(data), bits)]


def pack(f: Poly, bits: int) -> bytes:
    return sum(x << bits * i for i, x in enumerate(f)).to_bytes(32 * bits, "little")


def compress(f: Poly, bits: int) -> bytes:
    return pack([((x << bits) + Q // 2) // Q % (1 << bits) for x in f], bits)


def decompress(data: bytes, bits: int) -> Poly:
    return [(x * Q + (1 << bits - 1)) >> bits for x in unpack(data, bits)]


def matrix(rho: bytes, row: int, column: int) -> Poly:
    return [x for x in unpack(shake_128(rho + bytes([column, row])).digest(900), 12) if x < Q][:256]


def noise(seed: bytes, n: int) -> Poly:
    return [(x & 3).bit_count() - (x >> 2).bit_count() for x in unpack(shake_256(seed + bytes([n])).digest(128), 4)]


def generate(seed: bytes) -> tuple[bytes, list[Poly]]:
    both = sha3_512(seed[:32] + b"\3").digest()
    rho, sigma = both[:32], both[32:]
    s = [ntt(noise(sigma, i)) for i in RANK]
    t = [add(dot([matrix(rho, i, j) for j in RANK], s), ntt(noise(sigma, 3 + i))) for i in RANK]
    return b"".join(pack(f, 12) for f in t) + rho, s


def encapsulate(kem: bytes, message: bytes) -> tuple[bytes, bytes]:
    both = sha3_512(message + sha3_256(kem).digest()).digest()
    y = [ntt(noise(both[32:], i)) for i in RANK]
    u = [add(inverse(dot([matrix(kem[-32:], j, i) for j in RANK], y)), noise(both[32:], 3 + i)) for i in RANK]
    t = [unpack(kem[384 * i:384 * i + 384], 12) for i in RANK]
    v = add(inverse(dot(t, y)), noise(both[32:], 6), decompress(message, 1))
    return both[:32], b"".join(compress(f, 10) for f in u) + compress(v, 4)


def decapsulate(kem: bytes, s: list[Poly], ciphertext: bytes) -> bytes:
    mask = inverse(dot(s, [ntt(decompress(ciphertext[320 * i:320 * i + 320], 10)) for i in RANK]))
    secret, again = encapsulate(kem, compress(add(decompress(ciphertext[960:], 4), [-x for x in mask]), 1))
    assert again == ciphertext, "the ciphertext is for this key"
    return secret


# -- suite 2 ---------------------------------------------------------------------------------------
def hk(key: bytes, salt: bytes, label: str, context: bytes = b"", size: int = 32) -> bytes:
    return HKDF(hashes.SHA256(), size, salt or None, f"ringkeep/1/{label}\0".encode() + context).derive(key)


def public(private: bytes) -> bytes:
    key = X25519PrivateKey.from_private_bytes(private).public_key()
    return key.public_bytes(serialization.Encoding.Raw, serialization.PublicFormat.Raw)


def exchange(private: bytes, other: bytes) -> bytes:
    return X25519PrivateKey.from_private_bytes(private).exchange(X25519PublicKey.from_public_bytes(other))


def salt_of(share: bytes, kem: bytes, x25519: bytes) -> bytes:
    return sha256(b"ringkeep/2/hybrid" + share + kem + x25519).digest()


def vectors() -> None:
    private, seed, zero, text = bytes(range(32)), bytes(range(64, 128)), bytes(32), b"a secret"
    kem, ephemeral, shared = generate(seed)[0], public(zero), exchange(zero, public(private))
    secret, ciphertext = encapsulate(kem, bytes(range(32, 64)))
    share, mark, sign = ciphertext + ephemeral, b"RK\1\2\0\0\0\0", Ed25519PrivateKey.from_private_bytes(private).sign

    def key(label: str, context: bytes = b"") -> bytes:
        return hk(secret + shared, salt_of(share, kem, public(private)), label, context)

    def envelope(label: str, context: bytes, plain: bytes) -> bytes:
        return share + AESGCM(key(label, context)).encrypt(bytes(12), plain, label.encode() + context)

    offer = b"ringkeep/2/offer" + sha256(b"\1" + kem).digest()
    th2 = sha256(bytes(378) + ephemeral + zero + kem + ciphertext).digest()
    kj = HKDF(hashes.SHA256(), 32, zero, b"ringkeep/1/clone-J" + th2).derive(key("clone") + zero)
    signature = sign(b"ringkeep/1/clone J" + th2)
    channel = hk(key("stc"), zero, "stc-keys", sha256(zero + share).digest(), 96)
    print("# Written by tests/lib/hybrid.py vectors")
    for name, value in {
        "private": private, "seed": seed, "kem": kem,
        "pin": envelope("pin", bytes(81), (b"\1\10\0" + text).ljust(545, b"\0")),
        "import": mark + envelope("import", bytes(112), b"\10\0\0\0" + text),
        "box": share + AESGCM(key("backup")).encrypt(bytes(12), text, text),
        "accept": len(share).to_bytes(2, "little") + share + channel[64:],
        "transfer": mark + ciphertext + bytes(80) + ephemeral,
        "transferkey": hk(key("domain-share"), zero, "domain-transfer", bytes(80) + ephemeral),
        "m2": ephemeral + zero + signature + hmac.digest(kj, th2 + signature, "sha256") + ciphertext,
        "signed": b"\1" + kem + sign(offer),
        "tagged": b"\1" + kem + hk(shared, ephemeral + public(private), "suite-offer", offer) + zero,
    }.items():
        print(name, "=", value.hex())


def opens(path: str, shares: list[str]) -> None:
    b = backup.read(path, suite=2)
    secret = backup.secret_of(b, shares)
    kem, s = generate(hk(secret, b"", "recovery-kem", b.cluster_id + b.smk_id, 64))
    share, sealed = b.box[:CIPHERTEXT + 32], b.box[CIPHERTEXT + 32:]
    shared = exchange(hk(secret, b"", "recovery", b.cluster_id + b.smk_id), share[-32:])
    salt = salt_of(share, kem, b.recovery_key)
    key = hk(decapsulate(kem, s, share[:-32]) + shared, salt, "backup")
    assert list(b.rows(AESGCM(key).decrypt(bytes(12), sealed, b.clear)[80:112]))
    for guess in (hk(shared, share[-32:] + b.recovery_key, "backup"), hk(bytes(32) + shared, salt, "backup")):
        try:
            AESGCM(guess).decrypt(bytes(12), sealed, b.clear)
        except InvalidTag:
            continue
        sys.exit("the X25519 key alone opens the backup")


if __name__ == "__main__":
    if sys.argv[1] == "vectors":
        vectors()
    else:
        opens(sys.argv[2], sys.argv[3:])
