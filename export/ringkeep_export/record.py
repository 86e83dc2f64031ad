# SPDX-License-Identifier: Apache-2.0
"""Opens the record of a keyring or of the cluster, and unwraps a keyring's key with a role's password."""
import hmac
from typing import NamedTuple

from .codec import Reader
from .crypto import TAG, gcm_open, hk, key_id, scrypt, xaes_open
from .errors import NEWER, require

KEYRING, CLUSTER = 16, 21
KEY_LABELS = {KEYRING: "record", CLUSTER: "cluster-record"}
HEADER, ROW = 96, 112
KRSO, KRCO = 5, 6
NO_WRAP = 4  # a row's flag
SCRYPT, FAST = 0, 1  # a row's derivation
MASKING_KEYS, KEY_HOLDERS, ACTIVATIONS, APPROVAL_RULES = 2, 3, 4, 5  # sections of the annex
ACTIVATION, HOLDER = 152, 128


class SmkShare(NamedTuple):
    """What one keyring needs of an SMK."""
    private: bytes  # KS
    public: bytes  # PUB


class Record:
    def __init__(self, sealed: bytes, key: bytes) -> None:
        require(len(sealed) >= HEADER and sealed[:2] == b"RK")
        require(sealed[2] in (1, 2) and sealed[3] == 1, NEWER)
        require(len(sealed) == HEADER + int.from_bytes(sealed[56:60], "little") + TAG)
        self.owner = sealed[24:40]
        reader = Reader(xaes_open(key, sealed[64:88], sealed[:HEADER], sealed[HEADER:]))
        _, _, row_count, share_count = reader.take(4)
        self.kk_id = reader.take(16)
        reader.take(5 * reader.number(1))  # policies
        self.earlier_smks: dict[bytes, SmkShare] = {}
        for _ in range(share_count):
            share = reader.take(88)
            self.earlier_smks[share[:16]] = SmkShare(share[16:48], share[48:80])
        reader.take(16 * reader.number(1))  # trusted keys
        self.rows = {row[0]: row for row in (reader.take(ROW) for _ in range(row_count))}
        self.annex: dict[int, bytes] = {}
        require(sealed[2] == 2 or not reader.left)
        while reader.left:
            section = reader.number(2)
            self.annex[section] = reader.take(reader.number(2))

    def has_key_holders(self, role: int) -> bool:
        """An entry counts while it has the salt of the role's row, or of the row that an activation has displaced."""
        salt = self.rows.get(role, b"")[16:24]
        activation = self.annex.get(ACTIVATIONS, b"")[(role - KRSO) * ACTIVATION:][:ACTIVATION]
        if activation[:8] == salt:
            salt = activation[-ROW:][16:24]
        reader = Reader(self.annex.get(KEY_HOLDERS, b""))
        while reader.left:
            entry, quorum = reader.take(9), reader.take(52)
            reader.take(quorum[3] * HOLDER)
            if entry == bytes([role]) + salt:
                return True
        return False

    def wraps_key(self, role: int) -> bool:
        return role in self.rows and not self.rows[role][1] & NO_WRAP

    def keyring_key(self, role: int, password: bytes) -> bytes | None:
        """Returns KK, or None if the password is wrong."""
        row, bound = self.rows[role], self.owner + bytes([role])
        require(row[6] in (SCRYPT, FAST), NEWER)
        salt = row[16:48] + bound
        derived = hk(password, salt, "role-password", b"", 64) if row[6] == FAST else scrypt(password, salt, row[2], 64)
        if not hmac.compare_digest(hk(derived, b"", "role-check", bound, 16), row[48:64]):
            return None
        key = gcm_open(hk(derived, b"", "role-wrap", bound + self.kk_id), bound + self.kk_id, row[64:])
        require(key_id(key, self.owner) == self.kk_id)
        return key


def open_record(sealed: bytes, kind: int, cluster_id: bytes, smks: dict[bytes, bytes]) -> Record:
    require(sealed[4:5] == bytes([kind]))
    require(sealed[8:24] in smks, "a record is sealed under an SMK that the backup lacks")
    return Record(sealed, hk(smks[sealed[8:24]], b"", KEY_LABELS[kind], cluster_id))
