#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Edits the Raft directory of a stopped member like an attacker who has disk access and knows the format: all
checksums remain valid. Prints what it changed.
  entry DIR           changes a byte in the middle of the most recently created object
  term DIR TERM VOTE  sets the term and this member's vote in it
  snapshot DIR INDEX  sets the index that the newest snapshot requires the store to have reached"""
import pathlib
import struct
import sys

COMMAND, LARGE = 1, 400  # an object's blob is larger, all else that is written to the log smaller


def crc(data):
    """CRC-32, highest bit first, begun with 0, not inverted, as libraft has it."""
    value = 0
    for byte in data:
        value ^= byte << 24
        for _ in range(8):
            value = value << 1 ^ (0x104C11DB7 if value & 0x80000000 else 0)
    return value


def batches(data):
    """(start, entries, end) of each: two sums, the count, then term, type and size of each entry, then their bytes."""
    at = 8
    while at + 16 <= len(data):
        count = struct.unpack_from("<Q", data, at + 8)[0]
        if count == 0:
            return
        heads = [struct.unpack_from("<QB3xI", data, at + 16 + 16 * i) for i in range(count)]
        start = at + 16 + 16 * count
        entries = []
        for _, kind, size in heads:
            entries.append((kind, start, size))
            start += size
        yield at, entries, start
        at = start


def segments(folder):
    """Closed ones by their first index, then open ones that were begun."""
    closed = sorted(p for p in folder.iterdir() if p.name[0].isdigit())
    opened = sorted((p for p in folder.glob("open-*")), key=lambda p: int(p.name[5:]))
    return closed + [p for p in opened if any(p.read_bytes()[:24])]


def edit_entry(folder):
    for path in reversed(segments(folder)):
        data = bytearray(path.read_bytes())
        found = [(at, entries, end, e) for at, entries, end in batches(data) for e in entries if e[0] == COMMAND and e[2] > LARGE]
        if not found:
            continue
        at, entries, end, (_, start, size) = found[-1]
        data[start + size // 2] ^= 0x10
        struct.pack_into("<I", data, at + 4, crc(data[entries[0][1]:end]))
        path.write_bytes(data)
        print(f"{path.name}: a byte of an entry of {size}")
        return
    sys.exit("no entry that is large enough")


def edit_term(folder, term, vote):
    newest = max((p.read_bytes()[8:16][::-1], p) for p in folder.glob("metadata?") if p.stat().st_size == 32)[1]
    data = newest.read_bytes()
    newest.write_bytes(data[:16] + struct.pack("<QQ", term, vote))
    print(f"{newest.name}: term {term}, vote {vote}")


def edit_snapshot(folder, index):
    path = max((p for p in folder.glob("snapshot-*") if p.suffix != ".meta"), key=lambda p: int(p.name.split("-")[2]))
    data = bytearray(path.read_bytes())
    struct.pack_into("<Q", data, 48, index)
    path.write_bytes(data)
    print(f"{path.name}: up to {index}")


verb, where, numbers = sys.argv[1], pathlib.Path(sys.argv[2]), [int(n, 0) for n in sys.argv[3:]]
{"entry": edit_entry, "term": edit_term, "snapshot": edit_snapshot}[verb](where, *numbers)
