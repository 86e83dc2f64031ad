#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Reads a backup with the decoders of ringkeep-export, an independent implementation of docs/internals/formats.md 10.
Importing this file makes the package ringkeep_export importable.
  backup.py FILE SHARE...   opens the backup with its shares and checks it against that page
  backup.py --wrong SHARE   writes a share with a different secret and a valid checksum"""
import io
import struct
import sys
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "export"))
from ringkeep_export import shares  # noqa: E402
from ringkeep_export.backup import BACKUP, Backup, Table  # noqa: E402
from ringkeep_export.box import Box, open_box  # noqa: E402
from ringkeep_export.crypto import hk, key_id  # noqa: E402

__all__ = ["hk"]


def to_words(data: bytes) -> str:
    c, v = shares.CONSONANTS, shares.VOWELS
    numbers = struct.unpack(f">{len(data) // 2}H", data)
    return "-".join(c[n >> 12] + v[n >> 10 & 3] + c[n >> 6 & 15] + v[n >> 4 & 3] + c[n & 15] for n in numbers)


def read_share(path: str) -> shares.Share:
    share = shares.parse(Path(path).read_text(encoding="utf-8"))
    assert not share.has_pin
    return share


def read(path: str, kind: int = BACKUP, suite: int = 1) -> Backup:
    b = Backup(io.BytesIO(Path(path).read_bytes()), kind)
    assert b.suite == suite, "a file of this suite"
    return b


def secret_of(b: Backup, share_files: list[str]) -> bytes:
    manifest, given = shares.Manifest(b.manifest, b.recovery_key), [read_share(path) for path in share_files]
    assert len(given) == manifest.needed and all(map(manifest.accepts, given)), "the manifest commits to these shares"
    return shares.combine({share.x: share.value for share in given})


def checked_box(b: Backup, share_files: list[str]) -> bytes:
    plain = open_box(b, secret_of(b, share_files))
    assert key_id(plain[120:152]) == b.smk_id or plain[113:117] != bytes(4), "until a rollover, the SMK is that of the head"
    assert plain[184:248] == bytes(64), "neither ticket nor login key"
    return plain


def main() -> None:
    if sys.argv[1] == "--wrong":
        share = read_share(sys.argv[2])
        fields = bytes([1, share.x, 0, 2]) + bytes(4) + bytes(c ^ 1 for c in share.value)
        print(to_words(fields + shares.checksum(fields)))
        return
    b = read(sys.argv[1])
    tables = [row.table for row in b.rows(Box(checked_box(b, sys.argv[2:])).rows_key)]
    assert tables[0] == Table.CLUSTER and tables == sorted(tables), "the tables' order"
    print(f"{len(tables)} rows, all as the specification says")


if __name__ == "__main__":
    main()
