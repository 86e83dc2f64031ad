# SPDX-License-Identifier: Apache-2.0
"""Writes the wrapped keys and their manifest into a directory that gets its name only when it is complete."""
import ctypes
import errno
import json
import os
import shutil
import tempfile
from pathlib import Path

from .crypto import sha256
from .entries import Entry
from .errors import Exit, Failure
from .recipient import Recipient

FORMAT = 1


def _sync_file_system(directory: Path) -> None:
    """One call, because syncing each of 100,000 files would take longer than the export."""
    descriptor = os.open(directory, os.O_RDONLY | os.O_DIRECTORY)
    try:
        if ctypes.CDLL(None, use_errno=True).syncfs(descriptor) != 0:
            raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    finally:
        os.close(descriptor)


class Output:
    """Call `discard` in any case. If the process is killed, DIRECTORY.partial-* remains, without a manifest.json."""

    def __init__(self, directory: str, recipient: Recipient) -> None:
        self.directory, self.recipient = Path(directory), recipient
        if os.path.lexists(self.directory):
            raise self._exists()
        try:
            self._partial = Path(tempfile.mkdtemp(prefix=self.directory.name + ".partial-", dir=self.directory.parent))
        except OSError as error:
            raise self._cannot_write(error) from None
        self._draft, self._separator = self._partial / "manifest.unfinished", ""

    def _exists(self) -> Failure:
        return Failure(Exit.EXISTS, f"{self.directory} exists, and is never overwritten: give --out a new name")

    def _cannot_write(self, error: OSError) -> Failure:
        return Failure(Exit.REFUSED, f"cannot write {self.directory}: {error.strerror}")

    def _append(self, text: str) -> None:
        with open(self._draft, "a", encoding="ascii") as manifest:
            manifest.write(text)

    def begin(self, source: dict[str, object]) -> None:
        head = {"format": FORMAT, **source, "recipient": self.recipient.fields()}
        try:
            (self._partial / "keys").mkdir()
            self._append("{\n" + "".join(f"{json.dumps(name)}: {json.dumps(value)},\n" for name, value in head.items()) + '"objects": [')
        except OSError as error:
            raise self._cannot_write(error) from None

    def add(self, entry: Entry) -> None:
        fields = dict(entry.fields)
        try:
            if entry.secret:
                name, wrapped = f"keys/{entry.stem}.wrapped", self.recipient.wrap(entry.secret)
                with open(os.path.join(self._partial, name), "xb") as file:  # pathlib would intern each name
                    file.write(wrapped)
                # An importer that knows no limits misses the hash, and so does not store the key without them.
                is_limited = isinstance(guards := fields.get("guards"), list) and "limits" in guards
                fields |= {"file": name, "limited_sha256" if is_limited else "sha256": sha256(wrapped).hex()}
            self._append(f"{self._separator}\n{json.dumps(fields)}")
        except OSError as error:
            raise self._cannot_write(error) from None
        self._separator = ","

    def finish(self, wrapped: int, left_out: int) -> None:
        try:
            self._append(f'\n],\n"wrapped": {wrapped},\n"left_out": {left_out},\n"complete": {json.dumps(not left_out)}\n}}\n')
            _sync_file_system(self._partial)
            self._draft.rename(self._partial / "manifest.json")
            self._partial.rename(self.directory)  # fails if another run has filled that name meanwhile
            _sync_file_system(self.directory)
        except OSError as error:
            raise self._exists() if error.errno in (errno.EEXIST, errno.ENOTEMPTY, errno.ENOTDIR) else self._cannot_write(error) from None

    def discard(self) -> None:
        shutil.rmtree(self._partial, ignore_errors=True)
