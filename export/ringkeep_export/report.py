# SPDX-License-Identifier: Apache-2.0
"""Messages and progress on standard error."""
import sys

LARGE = 1000  # objects or KiB; smaller steps show no progress
_line_open = False


def printable(text: str) -> str:
    """Escapes what a terminal would interpret, because labels come from the keyring's users."""
    return "".join(c if c.isprintable() else c.encode("unicode_escape").decode() for c in text)


def note(message: str) -> None:
    global _line_open
    print("\n" * _line_open + "ringkeep-export: " + printable(message), file=sys.stderr, flush=True)
    _line_open = False


class Progress:
    """Shows each percent on a terminal, and each quarter in a log."""

    def __init__(self, title: str) -> None:
        self._title, self._shown = title, 0
        self._step = 1 if sys.stderr.isatty() else 25

    def __call__(self, done: int, total: int) -> None:
        global _line_open
        percent = 100 * done // total // self._step * self._step if total >= LARGE else 0
        if percent <= self._shown:
            return
        self._shown = percent
        if self._step > 1:
            note(f"{self._title}: {percent}%")
            return
        _line_open = percent < 100
        print(f"\r{self._title}: {percent}%", end="" if _line_open else "\n", file=sys.stderr, flush=True)
