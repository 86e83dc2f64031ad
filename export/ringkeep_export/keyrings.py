# SPDX-License-Identifier: Apache-2.0
"""Finds a keyring among a backup's rows, and opens it with its officer's password."""
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from . import limits
from .backup import Row, Table
from .blob import Opener
from .codec import Message, text
from .crypto import hk
from .errors import Exit, Failure
from .record import KRCO, Record, SmkShare


class Keyring(NamedTuple):
    id: bytes
    label: str
    record: bytes
    objects: int
    deleted: bool


def each(rows: Iterable[Row]) -> Iterator[Keyring]:
    for row in rows:
        if row.table in (Table.KEYRING, Table.DELETED_KEYRING):
            deleted = row.table == Table.DELETED_KEYRING
            fields = Message(Message(row.value).string(1) if deleted else row.value)
            yield Keyring(row.key, text(fields.string(2)), fields.string(3), fields.number(7), deleted)


def find(rows: Iterable[Row], name: str, with_deleted: bool) -> Keyring:
    """Takes a label or an id. A deleted keyring's label may be in use again, and then means the other keyring."""
    live: Keyring | None = None
    deleted: Keyring | None = None
    deleted_count = 0
    labels: list[str] = []
    for keyring in each(rows):
        if name == keyring.label or name.lower() == keyring.id.hex():
            if keyring.deleted:
                deleted, deleted_count = keyring, deleted_count + 1
            else:
                live = keyring
        elif not keyring.deleted and len(labels) <= limits.KEYRINGS_NAMED:
            labels.append(keyring.label if len(labels) < limits.KEYRINGS_NAMED else "...")
    if live:
        return live
    if not deleted:
        raise Failure(Exit.NOT_FOUND, f"the backup has no keyring '{name}'; it has: {', '.join(labels) or 'none'}")
    if not with_deleted:
        raise Failure(Exit.NOT_FOUND, f"the keyring '{name}' had been deleted when the backup was made; to open it, add --with-deleted")
    if deleted_count > 1:
        raise Failure(Exit.USAGE, f"several deleted keyrings have the label '{name}'; give the id that 'list' shows without --keyring")
    return deleted


def obstacle(record: Record) -> str | None:
    """Says why no password can open the keyring."""
    if record.has_key_holders(KRCO):
        return ("its KRCO has key holders, who are out of this program's reach: have them run "
                "'ringkeep ped remove krco' with --keyring, and take a new backup")
    if not record.wraps_key(KRCO):
        return "its KRCO has no password that opens keys, as in a keyring that was never used"
    return None


def opener(record: Record, keyring_key: bytes, smks: dict[bytes, bytes]) -> Opener:
    shares = {smk_id: SmkShare(hk(smk, b"", "share", record.owner), hk(smk, b"", "public", record.owner)) for smk_id, smk in smks.items()}
    return Opener(record.owner, record.kk_id, keyring_key, shares | record.earlier_smks)
