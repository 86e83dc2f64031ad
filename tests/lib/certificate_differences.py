#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""certificate_differences.py ALLOWED (SOURCE RESULT PRINTED)...

Compares certificates or revocation lists in PEM with a DER reader of its own. The fields that differ must be exactly those
that the file PRINTED names, and must match the regular expression ALLOWED."""
import base64
import re
import subprocess
import sys
from pathlib import Path

OBJECTS = subprocess.check_output(["openssl", "list", "-objects"], text=True)
NAMES = {line.split()[-1]: line.split()[0] for line in OBJECTS.splitlines() if " = " in line}
CERTIFICATE = ["serial number", "signature algorithm", "issuer", "validity", "subject", "public key"]


def bounds(der: bytes) -> tuple[int, int]:
    """Returns where the first value's content starts and ends."""
    if der[1] < 0x80:
        return 2, 2 + der[1]
    start = 2 + der[1] - 0x80
    return start, start + int.from_bytes(der[2:start], "big")


def children(der: bytes) -> list[bytes]:
    rest, found = der[bounds(der)[0]:], []
    while rest:
        found.append(rest[:bounds(rest)[1]])
        rest = rest[len(found[-1]):]
    return found


def name_of(oid: bytes) -> str:
    arcs, arc = [], 0
    for byte in oid[2:]:
        arc = arc << 7 | byte & 0x7F
        if byte < 0x80:
            arcs.append(arc)
            arc = 0
    first = min(arcs[0] // 40, 2)
    dotted = ".".join(map(str, [first, arcs[0] - 40 * first, *arcs[1:]]))
    return NAMES.get(dotted, dotted)


def fields(path: str) -> dict[str, bytes]:
    title, text = re.findall(r"-----BEGIN (.*?)-----(.*?)-----", Path(path).read_text(encoding="utf-8"), re.DOTALL)[0]
    body = children(children(base64.b64decode(text))[0])
    version, extensions, names = (2, 0xA0, CERTIFICATE[1:3]) if "CRL" in title else (0xA0, 0xA3, CERTIFICATE)
    found = {"version": body.pop(0) if body[0][0] == version else b""}
    found.update((name, body.pop(0)) for name in names)
    if body and body[-1][0] == extensions:
        found.update((name_of(children(e)[0]), e) for e in children(children(body.pop())[0]))
    found["unique ids, or dates and entries"] = b"".join(body)
    return found


def check(allowed: str, source: str, result: str, printed: str) -> None:
    old, new = fields(source), fields(result)
    actual = {("removed", name) for name in old if name not in new} | {("added", name) for name in new if name not in old}
    actual |= {("changed", name) for name, value in old.items() if new.get(name, value) != value}
    told = set(re.findall(r"^ringkeep: (added|changed|removed) (.*?): \S", Path(printed).read_text(encoding="utf-8"), re.MULTILINE))
    assert told == actual, f"{source}: printed {told}, but found {actual}"
    assert all(re.fullmatch(allowed, name) for _, name in actual), f"{source}: too much differs: {actual}"
    assert [name for name in old if name in new] == [name for name in new if name in old], f"{source}: the order differs"


assert len(sys.argv) > 2
for at in range(2, len(sys.argv), 3):
    check(sys.argv[1], *sys.argv[at:at + 3])
