# SPDX-License-Identifier: Apache-2.0
"""Records, which are data objects with a unique name, and the record of a named key."""
import hmac
from collections.abc import Iterator
from typing import NamedTuple

from . import limits
from .blob import Attribute, Class, Object
from .codec import Reader, date, text
from .crypto import hkdf, sha256
from .errors import NEWER, require

PREFIX = b"ringkeep/"
KEY_SPACE, KMIP_SPACE, KMIP_NAMES, KMIP_PUBLIC_NAMES = b"key", b"kmip", b"kmip-name", b"kmip-public-name"
BOUND_FROM_CREATION = (2, 3)
AEAD_TYPES = (0x1F, 0x33)  # CKK_AES, CKK_CHACHA20
DERIVED, BEING_DELETED, CONVERGENT, COUNTER_KDF, DERIVES_PAIRS = 1 << 1, 1 << 7, 1 << 11, 1 << 13, 1 << 14
PARTS = {"key": b"k", "public": b"p", "hmac": b"h"}


def record_id(space: bytes, name: bytes) -> bytes:
    return sha256(b"ringkeep/1/named-record\0", space, b"\0", name)[:16]


def own_claim(space: bytes, name: bytes, owner: bytes) -> bytes:
    """The name of the record with which one owner claims a KMIP name (gateway/kmip/names.h)."""
    return f"{record_id(space, name).hex()}/{record_id(b'y-ringkeep-owner', owner).hex()}@1".encode()


def space_of(stored: Object) -> bytes | None:
    """Returns None unless the object is a record."""
    label = stored.get(Attribute.LABEL)
    if stored.class_ != Class.DATA or not stored.is_private or not label.startswith(PREFIX):
        return None
    space = label.removeprefix(PREFIX)
    return space if stored.id == record_id(space, stored.get(Attribute.APPLICATION)) else None


def is_internal(space: bytes) -> bool:
    """Whether such records are Ringkeep's own, and not an application's."""
    return space in (KEY_SPACE, KMIP_SPACE, KMIP_NAMES, KMIP_PUBLIC_NAMES, b"ha-destroyed", b"ha-behind") or space.startswith(b"gateway/")


def record_value(stored: Object) -> bytes:
    value = stored.value()
    require(value[:16] == stored.id)
    return value[16:]


class NamedKey:
    def __init__(self, name: bytes, value: bytes) -> None:
        reader = Reader(value)
        require(reader.number(2) in (1, 2), NEWER)
        self.name, self.flags = text(name), reader.number(2)
        self.key_type, self._key_size, self.latest, self.oldest = (reader.number(4) for _ in range(4))
        self._min_decryption, self._min_encryption, _ = (reader.number(4) for _ in range(3))
        self._period, _ = reader.number(8), reader.number(8)
        self._instance = reader.take(16)
        self._adopted = {"key": reader.take(16), "public": reader.take(16)}
        self._type, origin, _ = text(reader.take(18)), reader.number(1), reader.take(9)
        self._context_since = reader.number(4) or int(origin in BOUND_FROM_CREATION)
        self._created = reader.rest()
        require(self.oldest >= 1 and len(self._created) == 8 * (self.latest + 1 - self.oldest) <= 8 * limits.VERSIONS)

    def parts(self, with_trimmed: bool) -> Iterator[tuple[bytes, int, str]]:
        """Yields the object id, version and part of each object that the key may have."""
        for version in range(max(1, self.oldest - limits.VERSIONS * with_trimmed), self.latest + 1):
            for part, letter in PARTS.items():
                if version == 1 and part in self._adopted and any(self._adopted["key"]):
                    yield self._adopted[part], version, part
                else:
                    yield sha256(b"ringkeep/1/named-version\0", self._instance, version.to_bytes(4, "little"), letter)[:16], version, part

    def created(self, version: int) -> int:
        """Returns 0 if the time is unknown."""
        if version < self.oldest:
            return 0
        return int.from_bytes(self._created[8 * (version - self.oldest):][:8], "little")

    def settings(self) -> dict[str, object]:
        kdf = "counter" if self.flags & COUNTER_KDF else "hkdf"
        return {"type": self._type, "latest_version": self.latest, "oldest_version": self.oldest,
                "min_decryption_version": self._min_decryption, "min_encryption_version": self._min_encryption,
                "rotate_every_s": self._period, "derived": kdf if self.flags & DERIVED else False,
                "convergent": bool(self.flags & CONVERGENT), "context_since_version": self._context_since}

    def authenticates_context(self, version: int) -> bool:
        """Whether the version's ciphertexts have the transit API's context as their associated data."""
        return self.key_type in AEAD_TYPES and 0 < self._context_since <= version

    def import_type(self) -> str | None:
        """A derived key is stored as a generic secret. The transit API can import it only to derive secret keys by the counter KDF."""
        return self._type if self.flags & COUNTER_KDF and not self.flags & DERIVES_PAIRS else None

    def derive(self, base: bytes, context: bytes) -> bytes:
        """A context's secret key, or its Ed25519 seed, as Vault's transit engine derives it."""
        size = 32 if self.flags & DERIVES_PAIRS else self._key_size
        require(0 < size <= 32)
        if self.flags & COUNTER_KDF:
            return hmac.digest(base, bytes(4) + context + (256).to_bytes(4, "big"), "sha256")[:size]
        return hkdf(base, b"", context, size)


class Version(NamedTuple):
    """An object's place in a named key."""
    key: NamedKey
    number: int
    part: str

    @property
    def name(self) -> str:
        return f"{self.key.name}@{self.number}"

    def fields(self) -> dict[str, object]:
        created = self.key.created(self.number)
        bound = {"context_as": "associated_data"} if self.part == "key" and self.key.authenticates_context(self.number) else {}
        return {"name": self.key.name, "version": self.number, "part": self.part, **bound,
                "created": date(created) if created else None, "named_key": self.key.settings()}
