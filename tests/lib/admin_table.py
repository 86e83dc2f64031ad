# SPDX-License-Identifier: Apache-2.0
"""Reads proto/table/admin.def, so that tests do not depend on the member for the list of commands."""
import re
from pathlib import Path
from typing import NamedTuple


class Command(NamedTuple):
    may: str  # the required permission, as named in admin.def
    internal: bool  # only programs send it; it cannot be typed


_TEXT = (Path(__file__).resolve().parents[2] / "proto/table/admin.def").read_text(encoding="utf-8")
COMMANDS = {name: Command(may, summary == "")
            for name, may, summary in re.findall(r'^ADMIN\("([^"]+)",\s+\w+,\s+\w+,\s+(\w+),\s+PIN_[^"]*"([^"]*)"', _TEXT, re.M)}
assert len(COMMANDS) == _TEXT.count("\nADMIN("), "a row of admin.def was not understood"


def route(command: str) -> str:
    return "/" + command.replace(" ", "/")
