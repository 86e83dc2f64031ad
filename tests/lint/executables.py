#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Refuses tracked machine code, also inside compressed files and archives, because nobody can review it.

A test that needs an earlier release's programs builds them with tests/lib/release_build.sh.
"""
import bz2
import gzip
import io
import lzma
import pathlib
import subprocess
import sys
import tarfile
import zipfile
from collections.abc import Iterator

# ELF, static libraries and Debian packages, Mach-O, and Java classes.
EXECUTABLE = (b"\x7fELF", b"!<arch>\n", b"\xcf\xfa\xed\xfe", b"\xca\xfe\xba\xbe")
COMPRESSED = {b"\xfd7zXZ\0": lzma.decompress, b"\x5d\0\0": lzma.decompress, b"\x1f\x8b\x08": gzip.decompress, b"BZh": bz2.decompress}
# zstd, LZ4 and 7-Zip, which Python cannot open.
OPAQUE = (b"\x28\xb5\x2f\xfd", b"\x04\x22\x4d\x18", b"7z\xbc\xaf")


def contents(data: bytes) -> Iterator[tuple[str, bytes]]:
    """The names and contents of the files that a compressed file or an archive holds."""
    for magic, decompress in COMPRESSED.items():
        if data.startswith(magic):
            yield "", decompress(data)
    if data.startswith(b"PK\x03\x04"):
        with zipfile.ZipFile(io.BytesIO(data)) as archive:
            yield from ((f":{name}", archive.read(name)) for name in archive.namelist())
    if data[257:262] == b"ustar":
        with tarfile.open(fileobj=io.BytesIO(data)) as archive:
            yield from ((f":{entry.name}", archive.extractfile(entry).read()) for entry in archive if entry.isfile())


def findings(name: str, data: bytes) -> Iterator[str]:
    is_windows = data.startswith(b"MZ") and b"PE\0\0" in data[:1024]
    if data.startswith(EXECUTABLE) or is_windows:
        yield f"{name} is an executable; build it from its sources in the test that needs it"
    if data.startswith(OPAQUE):
        yield f"{name} cannot be searched for executables; compress it with xz"
    for inner, content in contents(data):
        yield from findings(name + inner, content)


def main() -> int:
    tracked = sys.argv[1:] or subprocess.check_output(["git", "ls-files", "-z"], text=True).split("\0")
    found = [line for path in map(pathlib.Path, tracked) if path.is_file() for line in findings(str(path), path.read_bytes())]
    for line in found:
        print(line)
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
