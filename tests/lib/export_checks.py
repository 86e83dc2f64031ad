#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Checks the parts of ringkeep-export that its output does not show.
  export_checks.py                compares its tables with the product's, and tries its protection of the process
  export_checks.py post-quantum   computes known answers with OpenSSL 3.5
  export_checks.py packaging      finds the Debian package of each file that it installs"""
import ctypes
import fnmatch
import re
import resource
import subprocess
import sys
import tempfile
from pathlib import Path

import backup
from ringkeep_export import box, der, guards, inputs, keys, named, process, report, rules, shares
from ringkeep_export.errors import Failure

ROOT = Path(backup.__file__).resolve().parents[2]


def rows(table: str, macro: str) -> list[list[str]]:
    text = (ROOT / "proto/table" / table).read_text()
    return [[column.strip(' \n"') for column in row.replace("OID(", "").split(",")] for row in re.findall(rf"(?m)^{macro}\(([^)]*)", text)]


def tables() -> None:
    found = {(int(r[2], 0), int(r[1], 0)): (r[6], bytes(int(b, 0) for b in r[7:]), int(r[3]), int(r[4])) for r in rows("curve.def", "CURVE")}
    for r in rows("pqc.def", "PQC"):
        found[getattr(keys, r[1]), int(r[2])] = (r[7], bytes.fromhex(keys.NIST) + bytes(map(int, r[8:])), int(r[3]), int(r[4]))
    assert found.keys() == keys.PARAMETERS.keys()
    for number, (name, oid, *sizes) in found.items():
        own = keys.PARAMETERS[number]
        assert (own.name.removeprefix("ec:").replace(":", "-").lower(), *own[1:]) == (name.lower(), der.item(der.OID, oid), *sizes), name
    wrapping = re.findall(r"(?m)^MECHANISM\((\w+), \w+, \w*WRAPS, (\w+)", (ROOT / "proto/table/mechanism.def").read_text())
    assert [len(rules.WRAPPING_MECHANISMS[number]) for number in (keys.RSA, 0x1F)] == [[row[1] for row in wrapping].count(name) for name in ("RSA", "AES")]
    assert [keys.type_fields(0x10, keys.secret_name(0x10, size))["transit_type"] for size in (20, 31, 32, 512, 513)] == [None, None, "hmac", "hmac", None]
    for name, _, space, *_ in rows("stored.def", "STORED"):
        assert space == "NULL" or named.is_internal(space.encode()), f"ringkeep-export would take a {name} for an application's record"
    operations = {name: int(number) for number, _, name, _ in rows("approval.def", "OPERATION")}
    assert guards.OPERATIONS == tuple(operations[name] for name in ("key", "keyring-export", "extract", "clone"))


def packaging() -> None:
    """Only its own package may claim an installed file, or dpkg would refuse one of the two packages."""
    claims = [(file.stem, line.split()[0]) for file in (ROOT / "deploy/package/debian").glob("*.install") for line in file.read_text().splitlines()]
    with tempfile.TemporaryDirectory() as root:
        subprocess.run(["make", "-C", ROOT, "-s", "install-export", f"DESTDIR={root}", "PREFIX=/usr"], check=True)
        files = [path.relative_to(root) for path in Path(root).rglob("*") if path.is_file()]
    assert files
    for file in files:
        owners = {package for package, pattern in claims if fnmatch.filter(map(str, (file, *file.parents)), pattern)}
        assert owners == {"ringkeep-export"}, f"{file} is in the packages {owners}"


def swap_refusal(files: dict[str, str]) -> str:
    with tempfile.TemporaryDirectory() as proc:
        for name, content in files.items():
            Path(proc, name).write_text(content)
        try:
            process.refuse_swap(Path(proc))
        except Failure as failure:
            return str(failure)
    return ""


def protection() -> None:
    title = "Filename Type Size Used Priority\n"
    assert "swap is active on /dev/sda2" in swap_refusal({"self": "", "swaps": title + "/dev/sda2 partition 8 0 -2\n"})
    assert "cannot tell" in swap_refusal({})
    assert swap_refusal({"self": "", "swaps": title}) == swap_refusal({"self": ""}) == ""
    process.forbid_dumps()
    assert resource.getrlimit(resource.RLIMIT_CORE) == (0, 0) and ctypes.CDLL(None).prctl(3, 0, 0, 0, 0) == 0  # PR_GET_DUMPABLE
    assert report.printable("gr\u00fcn\x1b[2J\n\u202e") == "gr\u00fcn\\x1b[2J\\n\\u202e"


def saved_files() -> None:
    fields = bytes([1, 2, 0, 2]) + bytes(range(36))
    words = "# a comment\n" + backup.to_words(fields + shares.checksum(fields)).upper().replace("-", " \n") + "\n"
    for newline in "\n", "\r\n", "\r":
        for encoding in "utf-8", "utf-8-sig", "utf-16", "utf-16-be":
            assert shares.parse(inputs.saved_text(words.replace("\n", newline).encode(encoding))) == (fields[:8], fields[8:])
        for encoding in "utf-8", "utf-8-sig", "utf-16":
            assert inputs.password_forms(f"gr\u00fcn {newline}".encode(encoding))[0] == "gr\u00fcn ".encode()
    assert inputs.password_forms(b"early\r\n") == [b"early", b"early\r\n", b"early\r"]
    assert inputs.password_forms(b"padded \n \n")[-1] == b"padded"
    assert "quotes" in inputs.password_oddity(b'"password"\n') and not inputs.password_oddity(b"password\r\n")


def post_quantum() -> None:
    known = {name: bytes.fromhex(value) for name, value in re.findall(r"(?m)^(\w+) = (\w+)", (ROOT / "tests/vectors/hybrid.txt").read_text())}
    assert keys.private_key(keys.ML_KEM, 2, known["seed"]).public == keys.public_key(keys.ML_KEM, 2, known["kem"])
    assert box.unseal(known["box"], b"a secret", "backup", known["private"], known["seed"]) == b"a secret"


if __name__ == "__main__":
    for check in [{"post-quantum": post_quantum, "packaging": packaging}[name] for name in sys.argv[1:]] or (tables, protection, saved_files):
        check()
