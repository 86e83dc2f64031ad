# SPDX-License-Identifier: Apache-2.0
"""Joins a keyring's objects with their records, selects them, and sorts them, in memory that does not grow with their number.

The objects wait in a temporary SQLite file, which has no name. They stay sealed there; only ids, labels and the names in
certificates are in the clear."""
import functools
import re
import sqlite3
from collections.abc import Callable, Iterable, Iterator
from typing import NamedTuple

from . import kmip, limits, named
from .backup import Row, Table
from .blob import Attribute, Class, Object, Opener, object_id
from .codec import Message, text
from .errors import Exit, Failure, Unreadable
from .report import printable

MODULE_PREFIX = b"\xffRKFM\xff"
SCHEMA = f"""
    PRAGMA cache_size = -{limits.INDEX_CACHE_KIB};
    PRAGMA journal_mode = OFF;
    PRAGMA temp_store = FILE;
    CREATE TABLE objects (number INTEGER PRIMARY KEY, id, deleted, internal, class, label, key_id, subject, issuer, blob);
    CREATE INDEX objects_by_id ON objects (id);
    CREATE INDEX objects_by_subject ON objects (subject) WHERE subject IS NOT NULL;
    CREATE TABLE parts (id, record, version, part, PRIMARY KEY (id, record)) WITHOUT ROWID;
    CREATE TABLE chosen (number INTEGER PRIMARY KEY);
    CREATE TABLE replacements (older, newer, PRIMARY KEY (older, newer)) WITHOUT ROWID;
    CREATE TABLE rekeyed (uid, id, name);
"""
# Groups the keys that KMIP's ReKey has linked, by the oldest one's identifier. A chain has the names and labels of all its keys.
CHAINS = """
    CREATE TABLE chains AS WITH RECURSIVE chain (uid, oldest) AS (
        SELECT older, older FROM replacements WHERE older NOT IN (SELECT newer FROM replacements)
        UNION SELECT newer, oldest FROM chain JOIN replacements ON older = uid)
    SELECT id, oldest, name FROM chain JOIN rekeyed USING (uid);
    CREATE INDEX chains_by_id ON chains (id);
    CREATE TABLE chain_names AS SELECT oldest, 0 AS is_label, name FROM chains WHERE name != x''
        UNION SELECT oldest, 1, label FROM chains JOIN objects USING (id) WHERE label != x'';
    CREATE INDEX chain_names_by_oldest ON chain_names (oldest);
"""
# Adds the public keys and certificates that share a chosen object's CKA_ID, and then the certificates' issuers.
COMPANIONS = f"""
    INSERT OR IGNORE INTO chosen SELECT number FROM objects
        WHERE class IN ({Class.PUBLIC_KEY:d}, {Class.CERTIFICATE:d}) AND key_id != x''
        AND (key_id, deleted > 0) IN (SELECT key_id, deleted > 0 FROM chosen JOIN objects USING (number));
    WITH RECURSIVE chain (number, issuer) AS (
        SELECT number, issuer FROM chosen JOIN objects USING (number) WHERE issuer IS NOT NULL
        UNION SELECT objects.number, objects.issuer FROM chain JOIN objects ON objects.subject = chain.issuer WHERE NOT deleted)
    INSERT OR IGNORE INTO chosen SELECT number FROM chain;
"""


class Stored(NamedTuple):
    """An object with what the keyring's records say about it."""
    id: bytes
    deletion: int  # 0, or a number that tells the deleted objects with one id apart
    opened: Object | Unreadable
    versions: list[named.Version]  # a key can have two names
    kmip: kmip.Attributes | None
    label: str | None  # replaces a label that KMIP has outdated
    chain_names: list[str]  # of the keys that ReKey has linked it with

    @property
    def is_deleted(self) -> bool:
        return self.deletion > 0 or (bool(self.versions) and all(v.key.flags & named.BEING_DELETED for v in self.versions))

    def matches(self, selector: str) -> bool:
        names = [name for version in self.versions for name in (version.key.name, version.name)]
        ids = [self.id.hex()]
        if isinstance(self.opened, Object):
            ids.append(self.opened.get(Attribute.ID).hex())
            names.append(text(self.opened.get(Attribute.LABEL)))
        if self.kmip:
            names += [*self.kmip.names, *self.chain_names, self.kmip.imported_id, self.label or ""]
        return selector in names or selector.lower() in ids


class Index:
    def __init__(self, opener: Opener, with_deleted: bool) -> None:
        self._opener, self._with_deleted = opener, with_deleted
        self._selectors: list[str] = []
        self._db = sqlite3.connect("")
        self._db.executescript(SCHEMA)
        self._named_key = functools.lru_cache(maxsize=4)(self._read_named_key)
        self.gateway_records = 0

    def close(self) -> None:
        self._db.close()

    def load(self, rows: Iterable[Row], keyring_id: bytes) -> None:
        for row in rows:
            if row.table == Table.OBJECT and row.key[:16] == keyring_id:
                self._add(row.key[16:], Message(row.value).string(1), 0)
            elif row.table == Table.DELETED_OBJECT and row.key[:16] == keyring_id:
                blob = Message(Message(row.value).string(1)).string(1)
                self._add(object_id(blob), blob, int.from_bytes(row.key[16:24], "big") % (1 << 62) + 1)
        self._db.executescript(CHAINS)

    def _add_links(self, id_hex: str, attributes: kmip.Attributes) -> None:
        """Both directions count, so that a chain holds across a destroyed key."""
        def scoped(uid: str) -> str:
            return uid if re.fullmatch("[0-9a-f]{32}", uid) else f"{attributes.owner.hex()}/{uid}"

        uid = scoped(attributes.imported_id or id_hex)
        links = [(scoped(older), uid) for older in attributes.linked(kmip.REPLACED)]
        links += [(uid, scoped(newer)) for newer in attributes.linked(kmip.REPLACEMENT)]
        if links and re.fullmatch("([0-9a-f]{2})+", id_hex):
            self._db.executemany("INSERT OR IGNORE INTO replacements VALUES (?, ?)", links)
            self._db.executemany("INSERT INTO rekeyed VALUES (?, ?, ?)",
                                 ((uid, bytes.fromhex(id_hex), name.encode()) for name in attributes.names or [""]))

    def _add(self, id: bytes, blob: bytes, deletion: int) -> None:
        """A record that cannot be read does not count as internal, so that the export names it."""
        key = None
        try:
            stored = self._opener.open(blob)
            space = named.space_of(stored)
            if space == named.KEY_SPACE:
                key = named.NamedKey(stored.get(Attribute.APPLICATION), named.record_value(stored))
            elif space == named.KMIP_SPACE:
                attributes = kmip.Attributes(named.record_value(stored))
                attributes.fields(id, 0)
                self._add_links(text(stored.get(Attribute.APPLICATION)), attributes)
            elif space and space.startswith(b"gateway/"):
                self.gateway_records += 1
            internal = named.is_internal(space) if space else id.startswith(MODULE_PREFIX) and not stored.is_private
            chain = [stored.get(a) or None if stored.class_ == Class.CERTIFICATE else None for a in (Attribute.SUBJECT, Attribute.ISSUER)]
            columns = (internal, int(stored.class_), stored.get(Attribute.LABEL), stored.get(Attribute.ID), *chain)
        except Unreadable:
            columns = (False, None, b"", b"", None, None)
        number = self._db.execute("INSERT INTO objects VALUES (NULL, ?, ?, ?, ?, ?, ?, ?, ?, ?)", (id, deletion, *columns, blob)).lastrowid
        if key:
            self._db.executemany("INSERT OR IGNORE INTO parts VALUES (?, ?, ?, ?)",
                                 ((part_id, number, version, part) for part_id, version, part in key.parts(self._with_deleted)))

    def _read_named_key(self, number: int) -> named.NamedKey:
        stored = self._opener.open(self._db.execute("SELECT blob FROM objects WHERE number = ?", (number,)).fetchone()[0])
        return named.NamedKey(stored.get(Attribute.APPLICATION), named.record_value(stored))

    def _versions(self, id: bytes, deletion: int) -> list[named.Version]:
        """A deleted record describes only deleted objects. The name that the user has selected comes first."""
        rows = self._db.execute("SELECT record, version, part FROM parts JOIN objects ON number = record "
                                "WHERE parts.id = ? AND (? OR NOT deleted) ORDER BY deleted > 0, deleted DESC, number", (id, deletion > 0))
        versions: dict[str, named.Version] = {}
        for record, number, part in rows:
            key = self._named_key(record)
            versions.setdefault(key.name, named.Version(key, number, part))
        return sorted(versions.values(), key=lambda v: v.key.name not in self._selectors and v.name not in self._selectors)

    def _kmip(self, id: bytes, deletion: int) -> kmip.Attributes | None:
        row = self._db.execute("SELECT blob FROM objects WHERE id = ? AND internal AND (? OR NOT deleted) ORDER BY deleted > 0, deleted DESC",
                               (named.record_id(named.KMIP_SPACE, id.hex().encode()), deletion > 0)).fetchone()
        return kmip.Attributes(named.record_value(self._opener.open(row[0]))) if row else None

    def _holder(self, name: str, object_type: str, owner: bytes | None = None) -> bytes | None:
        """The id of the object that has this name in KMIP: the first one to take it, or the one with this owner's own claim."""
        space = named.KMIP_PUBLIC_NAMES if object_type == "public key" else named.KMIP_NAMES
        claim = name.encode() if owner is None else named.own_claim(space, name.encode(), owner)
        row = self._db.execute("SELECT blob FROM objects WHERE id = ? AND internal AND NOT deleted", (named.record_id(space, claim),)).fetchone()
        id = named.record_value(self._opener.open(row[0]))[:16] if row else b""
        exists = self._db.execute("SELECT 1 FROM objects WHERE id = ? AND NOT deleted", (id,)).fetchone()
        attributes = self._kmip(id, 0) if exists else None
        return id if attributes and name in attributes.names else None

    def _chain_names(self, id: bytes) -> list[str]:
        rows = self._db.execute("SELECT name FROM chain_names WHERE oldest IN (SELECT oldest FROM chains WHERE id = ?) ORDER BY is_label, name",
                                (id,))
        return [text(name) for name, in rows]

    def _label(self, stored: Object, attributes: kmip.Attributes, chain_names: list[str]) -> str | None:
        """ReKey moves a name to a key without a label, and the old key keeps the label. Other stores know only labels."""
        label = text(stored.get(Attribute.LABEL))
        holders = {self._holder(label, attributes.object_type, owner) for owner in (None, attributes.owner)} if label else set()
        if label and holders <= {None, stored.id}:
            return None
        own = next((name for name in attributes.names if self._holder(name, attributes.object_type) == stored.id), None)
        shared = (name for name in attributes.names if self._holder(name, attributes.object_type, attributes.owner) == stored.id)
        own = own or next((f"{name}.{stored.id.hex()}" for name in shared), None)
        former = label or next(iter(chain_names), "")
        return own or (f"{former}.replaced-{stored.id.hex()}" if former else None)

    def _stored(self, number: int) -> Stored:
        id, deletion, blob = self._db.execute("SELECT id, deleted, blob FROM objects WHERE number = ?", (number,)).fetchone()
        opened: Object | Unreadable
        attributes, label = self._kmip(id, deletion), None
        chain_names = self._chain_names(id) if attributes else []
        try:
            opened = self._opener.open(blob)
            if opened.id != id:
                opened = Unreadable("it is stored under another object's id")
            elif attributes:
                label = self._label(opened, attributes, chain_names)
        except Unreadable as problem:
            opened = problem
        return Stored(id, deletion, opened, self._versions(id, deletion), attributes, label, chain_names)

    def select(self, selectors: list[str], progress: Callable[[int, int], None]) -> None:
        """Chooses everything if there are no selectors, and fails if one of them matches nothing."""
        self._selectors = selectors
        self._db.execute("INSERT INTO chosen SELECT number FROM objects WHERE NOT internal")
        if not selectors:
            return
        total = self.count()
        self._db.execute("DELETE FROM chosen")
        found: set[str] = set()
        only_deleted: set[str] = set()
        holders: dict[str, dict[str, str]] = {}  # for each selector, an object of each application
        for done, (number,) in enumerate(self._db.execute("SELECT number FROM objects WHERE NOT internal"), 1):
            stored = self._stored(number)
            matching = {selector for selector in selectors if stored.matches(selector)}
            if matching:
                (only_deleted if stored.is_deleted and not self._with_deleted else found).update(matching)
                self._db.execute("INSERT INTO chosen VALUES (?)", (number,))
            if stored.kmip and stored.kmip.application and (self._with_deleted or not stored.is_deleted):
                for selector in matching:
                    known = holders.setdefault(selector, {})
                    if stored.kmip.application not in known or selector in stored.kmip.names:
                        known[stored.kmip.application] = stored.id.hex()
            progress(done, total)
        for selector in selectors:
            if len(holders.get(selector, ())) > 1:
                ids = ", ".join(f"{id} ({printable(owner)})" for owner, id in sorted(holders[selector].items()))
                raise Failure(Exit.USAGE, f"several KMIP applications have the name or identifier '{selector}'; select an object by its id: {ids}")
            if selector in only_deleted - found:
                raise Failure(Exit.NOT_FOUND, f"the key '{selector}' had been deleted when the backup was made; to export it, add --with-deleted")
            if selector not in found:
                raise Failure(Exit.NOT_FOUND, f"the keyring has no key '{selector}' in this backup; 'list' without --key shows its keys")
        self._db.executescript(COMPANIONS)

    def count(self) -> int:
        return int(self._db.execute("SELECT count(*) FROM chosen").fetchone()[0])

    def chosen(self) -> Iterator[Stored]:
        for (number,) in self._db.execute("SELECT number FROM chosen JOIN objects USING (number) ORDER BY label, deleted, class DESC, id"):
            yield self._stored(number)
