# SPDX-License-Identifier: Apache-2.0
"""Reads little-endian fields and protobuf messages, and turns stored bytes into text."""
import time

from .errors import require


class Reader:
    """Takes fields off the front of a byte string. Reading beyond its end raises Unreadable."""

    def __init__(self, data: bytes) -> None:
        self._data, self._at = data, 0

    @property
    def left(self) -> int:
        return len(self._data) - self._at

    def take(self, size: int) -> bytes:
        require(size <= self.left)
        self._at += size
        return self._data[self._at - size:self._at]

    def number(self, size: int) -> int:
        return int.from_bytes(self.take(size), "little")

    def rest(self) -> bytes:
        return self.take(self.left)

    def varint(self) -> int:
        value = 0
        for shift in range(0, 70, 7):
            byte = self.number(1)
            value |= (byte & 0x7F) << shift
            if byte < 0x80:
                break
        require(byte < 0x80)
        return value


class Message:
    """A protobuf message's fields by number. A field that is absent reads as empty or as 0."""

    def __init__(self, data: bytes) -> None:
        self._strings: dict[int, bytes] = {}
        self._numbers: dict[int, int] = {}
        reader = Reader(data)
        while reader.left:
            field, wire_type = divmod(reader.varint(), 8)
            require(wire_type in (0, 1, 2, 5))
            if wire_type == 2:
                self._strings[field] = reader.take(reader.varint())
            elif wire_type == 0:
                self._numbers[field] = reader.varint()
            else:
                self._numbers[field] = reader.number(8 if wire_type == 1 else 4)

    def string(self, field: int) -> bytes:
        return self._strings.get(field, b"")

    def number(self, field: int) -> int:
        return self._numbers.get(field, 0)


def text(stored: bytes) -> str:
    """A label without its padding. Bytes that are not UTF-8 appear as \\xNN."""
    return stored.rstrip(b"\0").decode("utf-8", "backslashreplace")


def date(seconds: int) -> str:
    last = 253402300799  # the end of the year 9999
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(min(max(seconds, 0), last)))
