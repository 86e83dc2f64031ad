# SPDX-License-Identifier: Apache-2.0
"""Reads a KMIP object's attributes, and the values that KMIP stores as data objects."""
from typing import NamedTuple

from cryptography.exceptions import UnsupportedAlgorithm
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.serialization import Encoding, PrivateFormat, PublicFormat

from . import keys, limits
from .codec import Reader, date, text
from .errors import require

STRUCTURE, INTEGER, LONG, BIG, ENUMERATION, BOOLEAN, TEXT, BYTES, DATE, INTERVAL = range(1, 11)
ATTRIBUTE_NAME, ATTRIBUTE_VALUE, NAME_VALUE = 0x42000A, 0x42000B, 0x420055
KEY_BLOCK, KEY_VALUE, KEY_MATERIAL, KEY, OPAQUE_VALUE, CERTIFICATE_VALUE = 0x420040, 0x420045, 0x420043, 0x42003F, 0x42005A, 0x42001E
LINK_TYPE, LINKED_ID = 0x42004B, 0x42004C
REPLACEMENT, REPLACED = 0x106, 0x107  # types of a Link
RSA_NUMBERS = (0x420052, 0x42006C, 0x420063, 0x42005E, 0x420071, 0x420060, 0x420061, 0x420027)  # in PKCS#1's order
OBJECT_TYPES = {1: "certificate", 2: "symmetric key", 3: "public key", 4: "private key", 7: "secret data", 8: "opaque object"}
APPLICATION = b"kmip"
ALGORITHM_END = 24  # a SubjectPublicKeyInfo has named its algorithm by this byte
# The bits of the Cryptographic Usage Mask that give each usage of PKCS#11.
USAGE_BITS = {"private key": {"decrypt": 0x8, "sign": 0x1, "derive": 0xA00}, "public key": {"encrypt": 0x4, "verify": 0x2}}


class Item(NamedTuple):
    tag: int
    type: int
    value: bytes

    @property
    def number(self) -> int:
        return int.from_bytes(self.value[:8], "big", signed=self.type in (INTEGER, LONG, DATE))

    def find(self, tag: int) -> "Item":
        children = parse(self.value) if self.type == STRUCTURE else []
        return next((child for child in children if child.tag == tag), ABSENT)


ABSENT = Item(0, 0, b"")


def parse(encoded: bytes) -> list[Item]:
    reader, items = Reader(encoded), []
    while reader.left:
        head = reader.take(8)
        size = int.from_bytes(head[4:], "big")
        items.append(Item(int.from_bytes(head[:3], "big"), head[3], reader.take(size)))
        reader.take(-size % 8)
    return items


def _for_json(item: Item, depth: int = 0) -> object:
    require(depth <= limits.TTLV_DEPTH)
    if item.type == STRUCTURE:
        return [{"tag": f"{child.tag:06x}", "value": _for_json(child, depth + 1)} for child in parse(item.value)]
    if item.type in (INTEGER, LONG, ENUMERATION, INTERVAL):
        return item.number
    if item.type == BOOLEAN:
        return bool(item.number)
    if item.type == DATE:
        return date(item.number)
    return text(item.value) if item.type == TEXT else item.value.hex()


class Attributes:
    def __init__(self, record_value: bytes) -> None:
        items = parse(record_value)
        require(len(items) == 1 and items[0].type == STRUCTURE)
        self._all = [(text(a.find(ATTRIBUTE_NAME).value), a.find(ATTRIBUTE_VALUE)) for a in parse(items[0].value)]
        self.names = [text(value.find(NAME_VALUE).value) for name, value in self._all if name == "Name"]
        self.imported_id = text(self._first("y-ringkeep-id").value)
        self.owner = self._first("y-ringkeep-owner").value
        self.object_type = OBJECT_TYPES.get(self._first("Object Type").number, "")

    def _first(self, wanted: str) -> Item:
        return next((value for name, value in self._all if name == wanted), ABSENT)

    @property
    def application(self) -> str:
        """Each application has its own names and identifiers. Other owners share theirs."""
        return text(self.owner) if self.owner.startswith(b"app:") else ""

    def linked(self, link_type: int) -> list[str]:
        return [text(value.find(LINKED_ID).value) for name, value in self._all if name == "Link" and value.find(LINK_TYPE).number == link_type]

    def _state(self, now: int) -> str:
        deactivation, activation = self._first("Deactivation Date"), self._first("Activation Date")
        if self._first("Compromise Date").tag:
            return "compromised"
        if self._first("Revocation Reason").tag or (deactivation.tag and deactivation.number <= now):
            return "deactivated"
        return "active" if activation.tag and activation.number <= max(now, self._first("Last Change Date").number) else "pre-active"

    def key_fields(self, public: bytes) -> dict[str, object]:
        """Lets a token store an RSA or EC key that KMIP keeps as a data object."""
        mask = self._first("Cryptographic Usage Mask").number
        usages = [usage for usage, bits in USAGE_BITS[self.object_type].items() if mask & bits]
        for key_type, algorithm in (keys.RSA, keys.RSA_ALGORITHM), (keys.EC, keys.EC_ALGORITHM):
            if algorithm in public[:ALGORITHM_END]:
                return {"key_type": key_type, "usages": usages}
        return {}

    def fields(self, object_id: bytes, now: int) -> dict[str, object]:
        # The stored State is stale, and a Digest would let anyone test guesses at a secret.
        attributes = [{"name": name, "value": _for_json(value)} for name, value in self._all if name not in ("State", "Digest")]
        return {"unique_identifier": self.imported_id or object_id.hex(), "object_type": self.object_type, "names": self.names,
                "state": self._state(now), "attributes": attributes}


def material(fields: bytes) -> Item:
    """The key material, certificate or opaque value among an object's fields."""
    stored = Item(0, STRUCTURE, fields)
    value = stored.find(KEY_BLOCK).find(KEY_VALUE).find(KEY_MATERIAL)
    candidates = (value.find(KEY), value, stored.find(OPAQUE_VALUE), stored.find(CERTIFICATE_VALUE))
    return next((item for item in candidates if item.tag), ABSENT)


def private_key(value: Item) -> keys.Pair | None:
    """Returns None for a format that has no PKCS#8 form."""
    if value.type == STRUCTURE:
        numbers = [value.find(tag).value for tag in RSA_NUMBERS]
        return keys.rsa_private(numbers) if all(numbers) else None
    try:
        key = serialization.load_der_private_key(value.value, None)
    except (ValueError, TypeError, UnsupportedAlgorithm):
        return None
    return keys.Pair(key.private_bytes(Encoding.DER, PrivateFormat.PKCS8, serialization.NoEncryption()),
                     key.public_key().public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo))


def public_key(value: Item) -> bytes | None:
    if value.type == STRUCTURE:
        n, e = (value.find(tag).value for tag in RSA_NUMBERS[:2])
        return keys.rsa_public(n, e) if n and e else None
    try:
        return bytes(serialization.load_der_public_key(value.value).public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo))
    except (ValueError, UnsupportedAlgorithm):
        return None
