# SPDX-License-Identifier: Apache-2.0
"""A second implementation of proto/module.h.

module.py pack NAME VERSION WASM KEY   writes the signed file to standard output
module.py ids NAME WASM KEY_ID         prints the ids of the first chunk and of the key's state
module.py der FILE                     converts a raw ECDSA signature for OpenSSL
"""
import base64
import hashlib
import struct
import subprocess
import sys
from pathlib import Path


def pack(name: str, version: str, wasm: str, key: str) -> bytes:
    code = Path(wasm).read_bytes()
    manifest = struct.pack("<8s32s4I", b"RKFM\1", name.encode(), int(version), 10_000_000, 16, len(code))
    manifest += hashlib.sha256(code).digest()
    command = ["ssh-keygen", "-q", "-Y", "sign", "-n", "ringkeep-module", "-f", key]
    armored = subprocess.run(command, input=manifest, capture_output=True, check=True).stdout
    return manifest + code + base64.b64decode(b"".join(armored.splitlines()[1:-1]))


def ids(name: str, wasm: str, key_id: str) -> bytes:
    def derive(kind: bytes, rest: bytes) -> str:
        return (b"\xffRKFM\xff" + hashlib.sha256(kind + bytes([len(name)]) + name.encode() + rest).digest()[:10]).hex()

    chunk = hashlib.sha256(Path(wasm).read_bytes()).digest()[:8] + b"\0"
    return f"{derive(b'C', chunk)} {derive(b'S', bytes.fromhex(key_id))}\n".encode()


def der(path: str) -> bytes:
    raw, body = Path(path).read_bytes(), b""
    for half in raw[:32], raw[32:]:
        number = int.from_bytes(half, "big")
        size = number.bit_length() // 8 + 1
        body += bytes([2, size]) + number.to_bytes(size, "big")
    return bytes([0x30, len(body)]) + body


if __name__ == "__main__":
    action, *arguments = sys.argv[1:]
    sys.stdout.buffer.write(pack(*arguments) if action == "pack" else ids(*arguments) if action == "ids" else der(*arguments))
