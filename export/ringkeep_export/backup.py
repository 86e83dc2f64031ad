# SPDX-License-Identifier: Apache-2.0
"""Reads a backup or a migration file in order, one chunk at a time, and checks it against its signed trailer."""
import enum
import hashlib
import struct
from collections.abc import Callable, Iterator
from typing import BinaryIO, NamedTuple

from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey

from . import limits
from .codec import Reader, text
from .crypto import TAG, gcm_open
from .errors import NEWER, Unreadable, require

BACKUP, SMK_BACKUP, MIGRATION = 40, 41, 45
OTHER_FILES = {
    SMK_BACKUP: "it is an SMK backup, which holds no keyring: use a file of 'ringkeep backup create'",
    MIGRATION: "it is an exported keyring, which only its destination can open: use a file of 'ringkeep backup create'",
}
HEAD, TRAILER, ROW_HEAD = 200, 152, 6
DAMAGED = "it is damaged, or was modified: copy it again, or use another one"


class Table(enum.IntEnum):
    CLUSTER = 1
    OBJECT = 7
    DELETED_KEYRING = 8
    KEYRING = 11
    DELETED_OBJECT = 13


class Row(NamedTuple):
    table: int
    key: bytes
    value: bytes


class Backup:
    """Each pass over the file reports the number of bytes that it has read to `progress`."""

    def __init__(self, file: BinaryIO, kind: int = BACKUP) -> None:
        self._file = file
        self.size = file.seek(0, 2)
        file.seek(0)
        head = file.read(HEAD)
        require(head, "it is empty")
        require(len(head) >= 8 and head[:2] == b"RK", "it is not a Ringkeep backup")
        require(head[4] == kind, OTHER_FILES.get(head[4], "it is not a Ringkeep backup"))
        require(head[2] == 1 and head[3] in (1, 2) and not any(head[5:8]), "it is damaged, or " + NEWER)
        head += self._read(HEAD - len(head))
        reader = Reader(head[8:])
        self.suite = head[3]
        self.cluster_id, self.smk_id, self.id, _ = (reader.take(16) for _ in range(4))
        self._signer, _, self.recovery_key = reader.take(32), reader.take(8), reader.take(32)
        self.time, _, self.cluster = reader.number(8), reader.take(8), text(reader.take(32))
        manifest_size, box_size = reader.number(4), reader.number(4)
        require(manifest_size <= limits.SHARE_MANIFEST and box_size <= limits.BOX, DAMAGED)
        self.manifest, self.box = self._read(manifest_size), self._read(box_size)
        self.clear = head + self.manifest
        self._trailer = b""

    @property
    def had_majority(self) -> bool:
        return not self.id.endswith(b"NOQUORUM")

    def _read(self, size: int) -> bytes:
        data = self._file.read(size)
        require(len(data) == size, "it is truncated: copy it again, or use another one")
        return data

    def _chunks(self, progress: Callable[[int], None]) -> Iterator[tuple[bytes, bytes]]:
        """Yields each chunk's IV and ciphertext, and then checks the trailer."""
        self._file.seek(len(self.clear) + len(self.box))
        digest, count, last = hashlib.sha256(self.clear + self.box), 0, 0
        while not last:
            head = self._read(4)
            last, size = divmod(int.from_bytes(head, "little"), 1 << 31)
            require(size <= limits.CHUNK, DAMAGED)
            sealed = self._read(size + TAG)
            digest.update(head + sealed)
            yield struct.pack("<Q3xB", count, last), sealed
            count += 1
            progress(self._file.tell())
        trailer = self._read(TRAILER)
        require(not self._file.read(1), "it has trailing data: copy it again, or use another one")
        require(trailer[:8] == struct.pack("<Q", count) and trailer[56:88] == digest.digest(), DAMAGED)
        try:
            signed = b"ringkeep/1/backup" + self.cluster_id + self.id + trailer[:88]
            Ed25519PublicKey.from_public_bytes(self._signer).verify(trailer[88:], signed)
        except InvalidSignature:
            raise Unreadable(DAMAGED) from None
        self._trailer = trailer
        progress(self.size)

    def verify(self, progress: Callable[[int], None] = lambda _: None) -> None:
        """Needs no secret, so damage is never mistaken for a wrong share."""
        for _ in self._chunks(progress):
            pass

    def rows(self, key: bytes, progress: Callable[[int], None] = lambda _: None) -> Iterator[Row]:
        """The rows are known to be complete only once the iteration has ended."""
        digest, count, objects, rest = hashlib.sha256(), 0, 0, b""
        for iv, sealed in self._chunks(progress):
            plain, at = rest + gcm_open(key, self.id, sealed, iv), 0
            while at + ROW_HEAD <= len(plain):
                table, key_size, value_size = struct.unpack_from("<BBI", plain, at)
                require(value_size <= limits.ROW, DAMAGED)
                value_at = at + ROW_HEAD + key_size
                end = value_at + value_size
                if end > len(plain):
                    break
                if count:
                    digest.update(plain[at:end])
                yield Row(table, plain[at + ROW_HEAD:value_at], plain[value_at:end])
                count, objects, at = count + 1, objects + (table == Table.OBJECT), end
            rest = plain[at:]
        require(not rest and self._trailer[8:56] == struct.pack("<QQ", count, objects) + digest.digest(), DAMAGED)
