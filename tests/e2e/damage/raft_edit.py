#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Edits the Raft directory of a stopped member like an attacker who has disk access and knows the format: all
checksums remain valid. Prints what it changed.
  entry DIR           changes a byte in the middle of the most recently created object
  term DIR TERM VOTE  sets the term and this member's vote in it
  snapshot DIR INDEX  sets the index that the newest snapshot requires the store to have reached
These damage the last segment instead:
  cut DIR             shortens the file so that it ends inside its last batch
  tear DIR            adds half a batch, as a crash during a write does
  stray DIR           writes into the unused space after the last batch"""
import pathlib
import struct
import sys

COMMAND, LARGE = 1, 400  # only entries with an object's blob exceed LARGE bytes


def crc(data):
    """libraft's CRC-32: most significant bit first, initial value 0, no final inversion."""
    value = 0
    for byte in data:
        value ^= byte << 24
        for _ in range(8):
            value = value << 1 ^ (0x104C11DB7 if value & 0x80000000 else 0)
    return value


def batches(data):
    """Yields (start, entries, end) per batch. Layout: two CRCs, a count, each entry's term, type and size, the data."""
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


def segments(directory):
    """Returns the closed segments in index order, then the non-empty open segments."""
    closed = sorted(p for p in directory.iterdir() if p.name[0].isdigit())
    opened = sorted((p for p in directory.glob("open-*")), key=lambda p: int(p.name[5:]))
    return closed + [p for p in opened if any(p.read_bytes()[:24])]


def edit_entry(directory):
    for path in reversed(segments(directory)):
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


def edit_term(directory, term, vote):
    newest = max((p.read_bytes()[8:16][::-1], p) for p in directory.glob("metadata?") if p.stat().st_size == 32)[1]
    data = newest.read_bytes()
    newest.write_bytes(data[:16] + struct.pack("<QQ", term, vote))
    print(f"{newest.name}: term {term}, vote {vote}")


def edit_snapshot(directory, index):
    path = max((p for p in directory.glob("snapshot-*") if p.suffix != ".meta"), key=lambda p: int(p.name.split("-")[2]))
    data = bytearray(path.read_bytes())
    struct.pack_into("<Q", data, 48, index)
    path.write_bytes(data)
    print(f"{path.name}: up to {index}")


def last_batch(directory):
    path = segments(directory)[-1]
    data = path.read_bytes()
    at, _, end = list(batches(data))[-1]
    return path, data, at, end


def cut(directory):
    path, data, _, end = last_batch(directory)
    path.write_bytes(data[:end - 4])
    print(f"{path.name}: cut at {end - 4}")


def tear(directory):
    path, data, at, end = last_batch(directory)
    half = data[at:(at + end) // 2]
    path.write_bytes(data[:end] + half + data[end + len(half):])
    print(f"{path.name}: torn after {end}")


def stray(directory):
    path, data, _, end = last_batch(directory)
    at = end + 4096
    path.write_bytes(data[:at] + b"stray" + data[at + 5:])
    print(f"{path.name}: stray data at {at}")


action, where, numbers = sys.argv[1], pathlib.Path(sys.argv[2]), [int(n, 0) for n in sys.argv[3:]]
{"entry": edit_entry, "term": edit_term, "snapshot": edit_snapshot, "cut": cut, "tear": tear, "stray": stray}[action](where, *numbers)
