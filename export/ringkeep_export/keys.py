# SPDX-License-Identifier: Apache-2.0
"""The key types, and the conversion of their stored material to PKCS#8 and SubjectPublicKeyInfo."""
from typing import NamedTuple

from . import der, libcrypto
from .codec import Reader
from .errors import NEWER, Unreadable, require

# PKCS#11's key types.
RSA, EC, EDWARDS, MONTGOMERY, ML_KEM, ML_DSA, SLH_DSA = 0, 3, 0x40, 0x41, 0x49, 0x4A, 0x4B
POST_QUANTUM = (ML_KEM, ML_DSA, SLH_DSA)
SECRET_NAMES = {0x1F: "aes", 0x33: "chacha20", 0x35: "aes-xts"}  # the others are generic secrets and HMAC keys
RSA_ALGORITHM = der.oid("2a864886f70d010101") + der.item(der.NULL)
EC_ALGORITHM = der.oid("2a8648ce3d0201")
NIST = "60864801650304"  # 2.16.840.1.101.3.4


class Parameters(NamedTuple):
    """A curve, or a post-quantum parameter set."""
    name: str
    oid: bytes
    private_size: int
    public_size: int


def _slh_dsa(number: int) -> Parameters:
    level, fast, shake = number // 4, number // 2 % 2, number % 2
    name = f"slh-dsa:{('sha2', 'shake')[shake]}-{128 + 64 * level}{'sf'[fast]}"
    return Parameters(name, der.oid(f"{NIST}03{20 + 6 * shake + 2 * level + fast:02x}"), 64 + 32 * level, 32 + 16 * level)


# By key type, and the number that section K has at offset 4.
PARAMETERS = {
    (EC, 22): Parameters("ec:secp256k1", der.oid("2b8104000a"), 32, 65),
    (EC, 23): Parameters("ec:P-256", der.oid("2a8648ce3d030107"), 32, 65),
    (EC, 24): Parameters("ec:P-384", der.oid("2b81040022"), 48, 97),
    (EC, 25): Parameters("ec:P-521", der.oid("2b81040023"), 66, 133),
    (EC, 26): Parameters("ec:brainpoolP256r1", der.oid("2b2403030208010107"), 32, 65),
    (EC, 27): Parameters("ec:brainpoolP384r1", der.oid("2b240303020801010b"), 48, 97),
    (EC, 28): Parameters("ec:brainpoolP512r1", der.oid("2b240303020801010d"), 64, 129),
    (MONTGOMERY, 29): Parameters("ec:X25519", der.oid("2b656e"), 32, 32),
    (MONTGOMERY, 30): Parameters("ec:X448", der.oid("2b656f"), 56, 56),
    (EDWARDS, 0x0807): Parameters("ec:Ed25519", der.oid("2b6570"), 32, 32),
    (EDWARDS, 0x0808): Parameters("ec:Ed448", der.oid("2b6571"), 57, 57),
    (ML_KEM, 1): Parameters("ml-kem:512", der.oid(NIST + "0401"), 64, 800),
    (ML_KEM, 2): Parameters("ml-kem:768", der.oid(NIST + "0402"), 64, 1184),
    (ML_KEM, 3): Parameters("ml-kem:1024", der.oid(NIST + "0403"), 64, 1568),
    (ML_DSA, 1): Parameters("ml-dsa:44", der.oid(NIST + "0311"), 32, 1312),
    (ML_DSA, 2): Parameters("ml-dsa:65", der.oid(NIST + "0312"), 32, 1952),
    (ML_DSA, 3): Parameters("ml-dsa:87", der.oid(NIST + "0313"), 32, 2592),
    **{(SLH_DSA, number + 1): _slh_dsa(number) for number in range(12)},
}
ED25519 = 0x0807
# What the transit API calls the types that it can import.
TRANSIT_TYPES = {"aes:128": "aes128-gcm96", "aes:256": "aes256-gcm96", "chacha20:256": "chacha20-poly1305", "ec:Ed25519": "ed25519",
                 "ec:P-256": "ecdsa-p256", "ec:P-384": "ecdsa-p384", "ec:P-521": "ecdsa-p521",
                 "rsa:2048": "rsa-2048", "rsa:3072": "rsa-3072", "rsa:4096": "rsa-4096"}
TRANSIT_TYPES |= {f"hmac:{8 * size}": "hmac" for size in range(32, 513)}  # the sizes that OpenBao takes


class Pair(NamedTuple):
    private: bytes  # PKCS#8
    public: bytes  # SubjectPublicKeyInfo


def parameters(key_type: int, number: int) -> Parameters:
    require((key_type, number) in PARAMETERS, NEWER)
    return PARAMETERS[key_type, number]


def curve_number(key_type: int, ec_params: bytes, ec_point: bytes) -> int:
    """Edwards and Montgomery curves have several names in CKA_EC_PARAMS, but each has its own size."""
    for (its_type, number), row in PARAMETERS.items():
        if its_type == key_type and (row.oid == ec_params if key_type == EC else len(ec_point) - row.public_size in (0, 2)):
            return number
    raise Unreadable(NEWER)


def pair_name(key_type: int, number: int) -> str:
    return f"rsa:{number}" if key_type == RSA else parameters(key_type, number).name


def secret_name(key_type: int, size: int) -> str:
    return f"{SECRET_NAMES.get(key_type, 'hmac')}:{8 * size}"


def type_fields(key_type: int, name: str) -> dict[str, object]:
    return {"type": name, "key_type": key_type, "transit_type": TRANSIT_TYPES.get(name)}


def set_fields(key_type: int, number: int) -> dict[str, object]:
    return {"parameter_set": number} if key_type in POST_QUANTUM else {}


def rsa_public(n: bytes, e: bytes) -> bytes:
    return der.spki(RSA_ALGORITHM, der.integers(n, e))


def rsa_private(numbers: list[bytes]) -> Pair:
    """Takes n, e, d, p, q, dp, dq and qi."""
    return Pair(der.pkcs8(RSA_ALGORITHM, der.integers(b"\0", *numbers)), rsa_public(numbers[0], numbers[1]))


def post_quantum_private(key_type: int, number: int, material: bytes) -> bytes:
    row = parameters(key_type, number)
    require(len(material) == row.private_size)
    return der.pkcs8(row.oid, material if key_type == SLH_DSA else der.item(der.IMPLICIT_0, material))


def public_key(key_type: int, number: int, material: bytes) -> bytes:
    if key_type == RSA:
        require(len(material) > 8)
        return rsa_public(material[:-8], material[-8:])
    row = parameters(key_type, number)
    require(len(material) == row.public_size)
    return der.spki(EC_ALGORITHM + row.oid if key_type == EC else row.oid, material)


def private_key(key_type: int, number: int, material: bytes) -> Pair:
    reader = Reader(material)
    if key_type == RSA:
        size, half = (number + 7) // 8, (number + 15) // 16
        require(len(material) == 2 * size + 8 + 5 * half)
        return rsa_private([reader.take(part) for part in (size, 8, size, half, half, half, half, half)])
    if key_type in POST_QUANTUM:
        private = post_quantum_private(key_type, number, material)
        return Pair(private, libcrypto.public_key(private))
    row = parameters(key_type, number)
    scalar, point = der.item(der.OCTET_STRING, reader.take(row.private_size)), reader.rest()
    public = public_key(key_type, number, point)
    if key_type != EC:
        return Pair(der.pkcs8(row.oid, scalar), public)
    sec1 = der.item(der.SEQUENCE, der.integer(b"\1"), scalar, der.item(der.EXPLICIT_1, der.bit_string(point)))
    return Pair(der.pkcs8(EC_ALGORITHM + row.oid, sec1), public)
