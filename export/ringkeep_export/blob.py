# SPDX-License-Identifier: Apache-2.0
"""Opens a stored object: its attributes, and its key with the rules for using it."""
import enum
from typing import NamedTuple

from .codec import Reader
from .crypto import TAG, hk, xaes_open
from .errors import NEWER, require
from .record import SmkShare

HEADER = 128
PRIVATE_KIND, PUBLIC_KIND = 1, 4


class Class(enum.IntEnum):
    DATA = 0
    CERTIFICATE = 1
    PUBLIC_KEY = 2
    PRIVATE_KEY = 3
    SECRET_KEY = 4


class Attribute(enum.IntEnum):
    CLASS = 0
    LABEL = 3
    APPLICATION = 0x10
    VALUE = 0x11
    ISSUER = 0x81
    CHECK_VALUE = 0x90
    KEY_TYPE = 0x100
    SUBJECT = 0x101
    ID = 0x102
    START_DATE = 0x110
    END_DATE = 0x111
    MODULUS = 0x120
    MODULUS_BITS = 0x121
    PUBLIC_EXPONENT = 0x122
    VALUE_LEN = 0x161
    EC_PARAMS = 0x180
    EC_POINT = 0x181
    PARAMETER_SET = 0x61D
    ALLOWED_MECHANISMS = 0x40000600
    INHERITED_RULE = 0xD24B0071
    STATE = 0xD24B0081
    MORE_STATE = 0xD24B0083


class Flag(enum.IntEnum):
    SENSITIVE = 1 << 0
    EXTRACTABLE = 1 << 1
    ALWAYS_AUTHENTICATE = 1 << 5
    AUTHORIZATION = 1 << 11
    MODULE = 1 << 14
    PROTECTED = 1 << 16
    DECRYPT_ONLY = 1 << 17
    DISABLED = 1 << 18
    RECORDED = 1 << 19
    LIMITED = 1 << 20


KNOWN_FLAGS = (1 << 21) - 1
# In the order of section K's bits, each with its attribute.
USAGES = {"encrypt": 0x104, "decrypt": 0x105, "wrap": 0x106, "unwrap": 0x107, "sign": 0x108, "sign_recover": 0x109,
          "verify": 0x10A, "verify_recover": 0x10B, "derive": 0x10C, "encapsulate": 0x633, "decapsulate": 0x634}


class KeySection(NamedTuple):
    key_type: int
    size: int  # bits, or the number of a curve or parameter set
    usages: list[str]
    flags: int
    not_before: int
    not_after: int
    mechanisms: list[int]
    material: bytes


def parse_attributes(plain: bytes) -> dict[int, bytes]:
    reader, attributes = Reader(plain), {}
    while reader.left:
        attribute = reader.number(4)
        attributes[attribute] = reader.take(reader.number(4))
    return attributes


def parse_key_section(plain: bytes) -> KeySection:
    reader = Reader(plain)
    version, _, key_type, size, count, usage, flags, not_before, not_after, _, verifier_size, _ = (
        reader.number(width) for width in (1, 1, 2, 2, 2, 4, 4, 8, 8, 8, 1, 7))
    require(version == 1 and flags <= KNOWN_FLAGS, NEWER)
    mechanisms = [reader.number(4) for _ in range(count)]
    reader.take(verifier_size)
    usages = [name for bit, name in enumerate(USAGES) if usage >> bit & 1]
    return KeySection(key_type, size, usages, flags, not_before, not_after, mechanisms, reader.rest())


class Object:
    """Opening it decrypts only the attributes."""

    def __init__(self, blob: bytes, key: bytes) -> None:
        size_a, size_k = int.from_bytes(blob[96:100], "little"), int.from_bytes(blob[100:104], "little")
        require(len(blob) == HEADER + size_a + size_k + 2 * TAG)
        self._header, self._key, self._sealed_k = blob[:HEADER], key, blob[HEADER + size_a + TAG:]
        self.id, self.is_private = object_id(blob), blob[4] == PRIVATE_KIND
        self.attributes = parse_attributes(self._open(b"A", blob[HEADER:HEADER + size_a + TAG]))
        require(Attribute.CLASS in self.attributes and self.number(Attribute.CLASS) <= max(Class), NEWER)
        self.class_ = Class(self.number(Attribute.CLASS))

    def _open(self, section: bytes, sealed: bytes) -> bytes:
        return xaes_open(self._key, self._header[104:127] + section, self._header, sealed)

    def get(self, attribute: int) -> bytes:
        return self.attributes.get(attribute, b"")

    def number(self, attribute: int) -> int:
        return int.from_bytes(self.get(attribute), "little")

    def key_section(self) -> KeySection:
        require(self.is_private)
        section = parse_key_section(self._open(b"K", self._sealed_k))
        if not section.flags & Flag.LIMITED:
            return section
        # Minimum versions and KMIP's state leave with the key's settings. Only an officer's states are guards (proto/key/restriction.h).
        use = max(self.number(Attribute.STATE) & 0b110, self.number(Attribute.MORE_STATE) >> 3 & 0b110)
        return section._replace(flags=section.flags & ~(Flag.DECRYPT_ONLY | Flag.DISABLED) | use << 16)

    def retirement(self) -> str | None:
        """The use to which enforced minimum versions or KMIP's deactivation limit the key."""
        flags = self.number(Attribute.MORE_STATE)
        return "disabled" if flags & 1 << 8 else "decrypt-only" if flags & 0b11 << 6 else None

    def value(self) -> bytes:
        """The content of a certificate or data object."""
        return self.key_section().material if self.is_private else self.get(Attribute.VALUE)


def object_id(blob: bytes) -> bytes:
    return blob[56:72]


class Opener:
    """Holds one keyring's sealing keys, under each SMK of which it has a share."""

    def __init__(self, keyring_id: bytes, kk_id: bytes, kk: bytes, shares: dict[bytes, SmkShare]) -> None:
        self._keys: dict[tuple[int, bytes], bytes] = {}  # by kind, and by the header's smk_id, keyring_id and kk_id
        for smk_id, share in shares.items():
            ids = smk_id + keyring_id + kk_id
            self._keys[PRIVATE_KIND, ids] = hk(kk, share.private, "blob", ids)
            self._keys[PUBLIC_KIND, smk_id + keyring_id + bytes(16)] = share.public

    def open(self, blob: bytes) -> Object:
        require(len(blob) >= HEADER and blob[:2] == b"RK")
        require(blob[2:4] == b"\1\1", NEWER)
        require((blob[4], blob[8:56]) in self._keys, "it is sealed under a key that the backup lacks")
        return Object(blob, self._keys[blob[4], blob[8:56]])
