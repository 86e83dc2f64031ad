#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""An independent audit log verifier, written from docs/internals/audit-format.md alone so that it cannot share a bug
with the product.

audit.py IDENTITY FILE..: verifies the files in order against the core's Ed25519 key (hex). Prints the number of
records, or the error."""
import hashlib
import json
import re
import subprocess
import sys
import tempfile

ED25519 = bytes.fromhex("302a300506032b6570032100")  # DER prefix of an Ed25519 public key


def sha(*parts):
    return hashlib.sha256(b"".join(parts)).digest()


def root(peaks):
    """Computes the Merkle root from the hashes of the complete subtrees, given left to right."""
    if not peaks:
        return sha(b"")
    last = peaks[-1]
    for peak in reversed(peaks[:-1]):
        last = sha(b"\1", peak, last)
    return last


class Log:
    def __init__(self, identity):
        self.identity, self.peaks, self.count, self.last, self.open = identity, [], 0, None, []

    def add(self, line):
        number = json.loads(line)["n"]
        assert number == self.count + 1, f"record {number} stands where {self.count + 1} belongs"
        node = sha(b"\0", line)
        self.open.append(node.hex()[:8])
        self.count += 1
        size = self.count
        while size % 2 == 0:  # one merge for each trailing zero bit of the count
            node = sha(b"\1", self.peaks.pop(), node)
            size //= 2
        self.peaks.append(node)

    def seal(self, line):
        seal = json.loads(line)
        if self.last is None or (seal["seal"] == 0 and seal["log"] != self.last["log"]):
            self.begin(line, seal)
        else:
            assert seal["seal"] == self.last["seal"] + 1 and seal["log"] == self.last["log"], "a seal is missing"
            signed(self.last["next"], b"ringkeep/1/audit-chain", line, b',"signature"', seal["signature"])
            assert seal.get("hashes", "") == "".join(self.open), f"a record before {self.count + 1} was edited"
        assert seal["count"] == self.count and seal["root"] == root(self.peaks).hex(), "the root is another"
        signed(self.identity, b"ringkeep/1/audit-head", line, b',"by_core"', seal["by_core"])
        self.last, self.open = seal, []

    def begin(self, line, seal):
        assert "peaks" in seal and not self.open, "the beginning is missing"
        self.peaks = [bytes.fromhex(p) for p in re.findall("." * 64, seal["peaks"])]
        self.count = seal["count"]
        assert len(self.peaks) == bin(self.count).count("1"), "as many peaks as the count has bits"


def signed(key, label, line, field, signature):
    with tempfile.TemporaryDirectory() as directory:
        parts = {"key": ED25519 + bytes.fromhex(key), "text": label + line[: line.index(field)],
                 "sig": bytes.fromhex(signature)}
        for name, content in parts.items():
            with open(f"{directory}/{name}", "wb") as file:
                file.write(content)
        done = subprocess.run(["openssl", "pkeyutl", "-verify", "-rawin", "-pubin", "-keyform", "DER", "-inkey", "key",
                               "-in", "text", "-sigfile", "sig"], cwd=directory, capture_output=True, check=False)
    assert done.returncode == 0, "a signature does not match"


def main():
    log, records = Log(sys.argv[1]), 0
    for path in sys.argv[2:]:
        with open(path, "rb") as file:
            for line in file.read().split(b"\n")[:-1]:
                is_seal = line.startswith(b'{"seal":')
                records += 0 if is_seal else 1
                (log.seal if is_seal else log.add)(line)
    assert not log.open, "the last records have no seal"
    print(records)


try:
    main()
except (AssertionError, KeyError, ValueError) as error:
    sys.exit(f"wrong: {error}")
