# SPDX-License-Identifier: Apache-2.0
"""register_clients.py ADMIN_SOCKET PO_TOKEN_FILE COUNT [DIRECTORY]: registers the clients host-1 to host-COUNT, without a process for each.
DIRECTORY receives their keys and certificates."""
import base64
import socket
import ssl
import struct
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat, PublicFormat

FRAME_ADMIN, CONNECTIONS = 64, 8
TOKEN = base64.b64decode(Path(sys.argv[2]).read_text().strip().removeprefix("rkl_"))


def field(number, data):
    """A length-delimited protobuf field of less than 16 KiB."""
    size = [len(data)] if len(data) < 128 else [len(data) & 127 | 128, len(data) >> 7]
    return bytes([number << 3 | 2, *size]) + data


def save(path, key, reply):
    rest = reply.partition(field(1, b"certificate"))[2][3:]  # skips the value's tag and size
    Path(f"{path}.crt").write_text(ssl.DER_cert_to_PEM_cert(rest[:4 + int.from_bytes(rest[2:4], "big")]))
    Path(f"{path}.key").write_bytes(key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption()))


def register(first):
    with socket.socket(socket.AF_UNIX) as connection:
        connection.settimeout(60)
        connection.connect(sys.argv[1])
        replies = connection.makefile("rb")
        for n in range(first + 1, int(sys.argv[3]) + 1, CONNECTIONS):
            key = ec.generate_private_key(ec.SECP256R1())
            spki = key.public_key().public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo)
            request = (field(1, b"client register") + field(2, field(1, b"name") + field(2, b"host-%d" % n))
                       + field(2, field(1, b"spki") + field(3, spki)) + field(3, field(1, b"po") + field(2, b"") + field(3, TOKEN)))
            connection.sendall(struct.pack("<IHHQ", 12 + len(request), FRAME_ADMIN, 0, n) + request)
            reply = replies.read(struct.unpack("<I", replies.read(4))[0])[12:]
            assert reply[:2] == b"\x08\x00", (n, reply)
            if len(sys.argv) > 4:
                save(f"{sys.argv[4]}/host-{n}", key, reply)


with ThreadPoolExecutor(CONNECTIONS) as pool:
    list(pool.map(register, range(CONNECTIONS)))
