# SPDX-License-Identifier: Apache-2.0
"""The commands `list` and `wrap`, which take the same steps up to the last."""
import contextlib
import dataclasses
from collections.abc import Callable, Iterator

from . import guards, inputs, keyrings, libcrypto, record, shares
from .backup import Backup, Row
from .blob import Opener
from .box import Box, open_box
from .codec import date
from .entries import Choices, Entry, entries_of
from .errors import Exit, Failure, Unreadable
from .index import Index, Stored
from .options import Options
from .output import Output
from .recipient import Recipient
from .report import Progress, note, printable

KEYRING_ROW = "{:32}  {:>7}  {:32}  {}"
OBJECT_ROW = "{:32}  {:11}  {:18}  {:12}  {:8}  {}"


@dataclasses.dataclass
class Counts:
    wrapped: int = 0
    public: int = 0
    left_out: int = 0
    derived: int = 0
    bound: int = 0
    deleted: int = 0

    def add(self, entry: Entry) -> None:
        self.derived += "context" in entry.fields
        self.bound += "context_as" in entry.fields and "left_out" not in entry.fields
        if "left_out" in entry.fields:
            self.left_out += 1
        elif entry.secret:
            self.wrapped += 1
        else:
            self.public += 1


class Source:
    """A backup that has been verified, and opened with its shares."""

    def __init__(self, backup: Backup, options: Options) -> None:
        self.backup = backup
        backup.verify(self._progress("checking the backup"))
        if backup.suite == 2:
            libcrypto.need("its post-quantum envelope (suite 2)")
        note(f"backup of the cluster '{backup.cluster}' from {date(backup.time)}; it lacks any later key or version")
        if not backup.had_majority:
            note("warning: the backup was made without a majority, so it may be older than that")
        manifest = shares.Manifest(backup.manifest, backup.recovery_key)
        self.box = Box(open_box(backup, inputs.recovery_secret(manifest, options.share, options.share_pin_file)))

    def _progress(self, title: str) -> Callable[[int], None]:
        progress = Progress(title)
        return lambda done: progress(done >> 10, self.backup.size >> 10)

    def rows(self, title: str | None = None) -> Iterator[Row]:
        return self.backup.rows(self.box.rows_key, self._progress(title) if title else lambda _: None)

    def open_record(self, sealed: bytes, kind: int = record.KEYRING) -> record.Record:
        return record.open_record(sealed, kind, self.backup.cluster_id, self.box.smks)

    def approval_rules(self) -> list[guards.Rule]:
        return guards.parse_rules(self.open_record(self.box.cluster_record, record.CLUSTER).annex.get(record.APPROVAL_RULES, b""))


def _list_keyrings(source: Source) -> Exit:
    print(KEYRING_ROW.format("KEYRING", "OBJECTS", "ID", "NOTE"))
    for keyring in keyrings.each(source.rows()):
        try:
            obstacle = keyrings.obstacle(source.open_record(keyring.record))
        except Unreadable as problem:
            obstacle = f"its record cannot be read: {problem}"
        notes = "; ".join(filter(None, ("deleted" if keyring.deleted else None, obstacle)))
        print(KEYRING_ROW.format(printable(keyring.label), keyring.objects, keyring.id.hex(), notes).rstrip())
    return Exit.DONE


def _unlock(source: Source, keyring: keyrings.Keyring, pin_file: str | None) -> Opener:
    opened = source.open_record(keyring.record)
    if obstacle := keyrings.obstacle(opened):
        raise Failure(Exit.REFUSED, f"cannot open the keyring '{keyring.label}': {obstacle}")
    if pin_file is None:
        saved = inputs.ask(f"KRCO password of '{keyring.label}'", f"give the KRCO password of '{keyring.label}' with --pin-file")
    else:
        saved = inputs.read_file("the password file", pin_file)
    for password in inputs.password_forms(saved):
        if key := opened.keyring_key(record.KRCO, password):
            if record.MASKING_KEYS in opened.annex:
                note("the keyring can keep keys outside, as blobs, which no backup holds: insert those first, and take a new backup")
            return keyrings.opener(opened, key, source.box.smks)
    raise Failure(Exit.SECRET, f"wrong password for the keyring '{keyring.label}'{inputs.password_oddity(saved)}: "
                               f"give the one that its KRCO had on {date(source.backup.time)}, not an application's")


def _title(stored: Stored, entry: Entry) -> str:
    names = [entry.fields.get("label"), *(version.name for version in stored.versions), *(stored.kmip.names if stored.kmip else ())]
    title = str(next(filter(None, names), ""))
    return f"{title} (context {entry.fields['context']})" if "context" in entry.fields else title


def _print_row(stored: Stored, entry: Entry) -> None:
    state = "deleted" if stored.is_deleted else entry.fields.get("state", "-")
    result = "left out" if "left_out" in entry.fields else "wrapped" if entry.secret else "manifest"
    print(OBJECT_ROW.format(stored.id.hex(), entry.fields.get("class", "-"), entry.fields.get("type", "-"), state, result,
                            printable(_title(stored, entry))))


def _is_unnamed_hmac(stored: Stored, selectors: list[str]) -> bool:
    """Whether a version's HMAC secret only comes with the selected key. Under OAEP alone, a cloud would take it for that key."""
    names = {name for version in stored.versions if version.part == "hmac" for name in (version.key.name, version.name)}
    return bool(names and selectors) and not any(stored.matches(selector) for selector in selectors if selector not in names)


def _each_entry(index: Index, choices: Choices, options: Options, output: Output | None) -> Counts:
    counts = Counts()
    progress, total = Progress("wrapping keys"), index.count()
    for done, stored in enumerate(index.chosen(), 1):
        if stored.is_deleted and not options.with_deleted:
            counts.deleted += 1
        elif choices.capacity is None or not _is_unnamed_hmac(stored, options.key):
            for entry in entries_of(stored, choices):
                if output:
                    output.add(entry)
                else:
                    _print_row(stored, entry)
                if "left_out" in entry.fields:
                    note(f"left out '{_title(stored, entry)}' (object {stored.id.hex()}): {entry.fields['left_out']}")
                counts.add(entry)
        if output:
            progress(done, total)
    if options.context and not counts.derived and not counts.left_out:
        raise Failure(Exit.NOT_FOUND, "--context applies to no key, because none of the selected keys is derived")
    return counts


def _export(source: Source, options: Options, name: str, output: Output | None) -> Exit:
    backup = source.backup
    keyring = keyrings.find(source.rows("finding the keyring"), name, options.with_deleted)
    choices = Choices(guards.Guards(source.approval_rules(), keyring.id), frozenset(options.allow), list(dict.fromkeys(options.context)),
                      backup.time, output.recipient.capacity if output else None)
    with contextlib.closing(Index(_unlock(source, keyring, options.pin_file), options.with_deleted)) as index:
        index.load(source.rows("reading the keyring"), keyring.id)
        index.select(options.key, Progress("selecting keys"))
        if output:
            output.begin({"backup": {"id": backup.id.hex(), "cluster": backup.cluster, "time": date(backup.time), "majority": backup.had_majority},
                          "keyring": {"id": keyring.id.hex(), "label": keyring.label}, "selection": options.key})
        else:
            print(OBJECT_ROW.format("OBJECT", "CLASS", "TYPE", "STATE", "EXPORT", "LABEL"))
        counts = _each_entry(index, choices, options, output)
    if output:
        output.finish(counts.wrapped, counts.left_out)
    if counts.deleted:
        note(f"deleted objects that were omitted: {counts.deleted}; --with-deleted exports them")
    if counts.bound:
        note(f"key versions that authenticate the transit API's context: {counts.bound}; to decrypt elsewhere, give any context "
             "as associated_data (see 'Contexts' in the manual's page on leaving)")
    if index.gateway_records and not options.key:
        note("the gateway's tokens, roles and policies are not exported")
    summary = f"{counts.wrapped} wrapped, {counts.public} only in the manifest, {counts.left_out} left out"
    if output:
        print(printable(f"{output.directory}: {summary}"))
        print(f"SHA-256 of the recipient's key in DER: {output.recipient.fingerprint}")
    else:
        note(f"'wrap' would give: {summary}")
    return Exit.LEFT_OUT if counts.left_out else Exit.DONE


def _recipient(path: str, options: Options) -> Recipient:
    try:
        return Recipient(inputs.read_file("the recipient's key", path), options.hash, options.mechanism)
    except Unreadable as problem:
        raise Failure(Exit.USAGE, f"cannot wrap keys for {path}: {problem}") from None


def _with_backup(options: Options, output: Output | None) -> Exit:
    try:
        file = open(options.backup, "rb")
    except OSError as error:
        raise inputs.cannot_read("the backup", options.backup, error) from None
    with file:
        if not file.seekable():
            raise Failure(Exit.USAGE, f"the backup {options.backup} is a pipe, but must be read several times: save it as a file")
        try:
            source = Source(Backup(file), options)
            return _export(source, options, options.keyring, output) if options.keyring else _list_keyrings(source)
        except Unreadable as problem:
            raise Failure(Exit.REFUSED, f"cannot use the backup {options.backup}: {problem}") from None


def run(options: Options) -> Exit:
    """Checks the recipient, the output and the backup before anybody has to type a secret."""
    output = Output(options.out, _recipient(options.to, options)) if options.to and options.out else None
    try:
        return _with_backup(options, output)
    finally:
        if output:
            output.discard()
