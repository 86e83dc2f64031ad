# SPDX-License-Identifier: Apache-2.0
"""The program's failures and exit codes, which mean what they mean for the `ringkeep` command."""
import enum


class Exit(enum.IntEnum):
    DONE = 0
    REFUSED = 1
    USAGE = 2
    SECRET = 4
    NOT_FOUND = 5
    EXISTS = 6
    LEFT_OUT = 8
    INTERNAL = 70
    INTERRUPTED = 130


class Failure(Exception):
    """Ends the run. The message is for the user, and never holds a secret."""

    def __init__(self, code: Exit, message: str) -> None:
        super().__init__(message)
        self.code = code


class Unreadable(Exception):
    """Stored data cannot be decoded. The message is a clause about it, such as "it is truncated"."""


NEWER = "it comes from a newer release: use that release's ringkeep-export"


def require(condition: object, problem: str = "its content is malformed") -> None:
    if not condition:
        raise Unreadable(problem)
