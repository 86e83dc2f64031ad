# SPDX-License-Identifier: Apache-2.0
"""The shares of the recovery key: their words, their PINs, and their combination."""
import re
from typing import NamedTuple

from . import limits
from .codec import Reader, text
from .crypto import scrypt, sha256
from .errors import NEWER, require

CONSONANTS, VOWELS = "bdfghjklmnprstvz", "aiou"
ALPHABETS = (CONSONANTS, VOWELS, CONSONANTS, VOWELS, CONSONANTS)  # a word's letters, which encode 16 bits
WORDS = 22
PIN_LOG_N = 17


class Share(NamedTuple):
    header: bytes
    value: bytes

    @property
    def x(self) -> int:
        return self.header[1]

    @property
    def has_pin(self) -> bool:
        return self.header[2] == 1

    def without_pin(self, pin: bytes) -> "Share":
        """A wrong PIN gives another value, which only the manifest can tell from the right one."""
        mask = scrypt(pin, self.header, PIN_LOG_N, 32)
        return Share(self.header, bytes(a ^ b for a, b in zip(self.value, mask)))


class Manifest:
    """The part of a backup that names the holders, and commits to each one's share."""

    def __init__(self, data: bytes, recovery_key: bytes) -> None:
        reader = Reader(data)
        self.needed, count = reader.number(1), reader.number(1)
        require(1 <= self.needed <= count <= limits.SHARES and not any(reader.take(6)))
        rows = [(reader.take(16), text(reader.take(32))) for _ in range(count)]
        self.holders = {x: name for x, (_, name) in enumerate(rows, 1)}
        self._commitments = {x: commitment for x, (commitment, _) in enumerate(rows, 1)}
        self._recovery_key = recovery_key

    def accepts(self, share: Share) -> bool:
        return self._commitments.get(share.x) == sha256(b"ringkeep/1/share", self._recovery_key, bytes([share.x]), share.value)[:16]


def checksum(fields: bytes) -> bytes:
    return sha256(b"ringkeep/1/share-words", fields)[:4]


def _word(letters: str, position: int) -> bytes:
    number = 0
    for letter, alphabet in zip(letters, ALPHABETS):
        require(letter in alphabet, f"word {position} is mistyped")
        number = number * len(alphabet) + alphabet.index(letter)
    return number.to_bytes(2, "big")


def parse(saved: str) -> Share:
    """Case and separators do not matter, and a line that begins with # is a comment."""
    lines = (line for line in saved.lower().splitlines() if not line.lstrip().startswith("#"))
    letters = re.sub("[^a-z]", "", "".join(lines))
    require(len(letters) == 5 * WORDS,
            f"a share is {WORDS} words of five letters, but this has {len(letters)} letters; other lines must begin with #")
    data = b"".join(_word(letters[5 * i:5 * i + 5], i + 1) for i in range(WORDS))
    require(data[40:] == checksum(data[:40]), "its checksum shows that a word is mistyped")
    require(data[0] == 1 and data[2] <= 1, NEWER)
    return Share(data[:8], data[8:40])


def multiply(a: int, b: int) -> int:
    """In GF(2^8), with the polynomial of AES."""
    product = 0
    for bit in range(8):
        product ^= a * (b >> bit & 1)
        a = a << 1 ^ 0x11B * (a >> 7)
    return product


def combine(values: dict[int, bytes]) -> bytes:
    """Interpolates the shares, which are given by their x, at 0."""
    secret = bytes(32)
    for x, value in values.items():
        weight = 1
        for other in values.keys() - {x}:
            quotient = next(q for q in range(256) if multiply(q, other ^ x) == other)
            weight = multiply(weight, quotient)
        secret = bytes(s ^ multiply(y, weight) for s, y in zip(secret, value))
    return secret
