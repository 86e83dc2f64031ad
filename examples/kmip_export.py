#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Reads all objects that a KMIP server shows to one client, and prints them for `ringkeep-gateway kmip-import`.
The output holds the keys in clear. If an object cannot be read, nothing is printed."""
import argparse
import json
import socket
import ssl
import sys

STRUCTURE, INTEGER, ENUMERATION, TEXT = 1, 2, 5, 7
LOCATE, GET, GET_ATTRIBUTES, GET_ATTRIBUTE_LIST = 8, 10, 11, 12
ATTRIBUTE, ATTRIBUTE_NAME, ATTRIBUTE_VALUE, BATCH_COUNT, BATCH_ITEM = 0x08, 0x0A, 0x0B, 0x0D, 0x0F
NAME_TYPE, NAME_VALUE, OBJECT_TYPE, OPERATION, VERSION, MAJOR, MINOR = 0x54, 0x55, 0x57, 0x5C, 0x69, 0x6A, 0x6B
HEADER, REQUEST, REQUEST_PAYLOAD, RESPONSE_PAYLOAD, MESSAGE, STATUS, ID, OFFSET = 0x77, 0x78, 0x79, 0x7C, 0x7D, 0x7F, 0x94, 0xD4
DESTROYED = (5, 6)


def item(tag, kind, value):
    value = value.to_bytes(4, "big") if isinstance(value, int) else value
    return ((0x420000 + tag) << 40 | kind << 32 | len(value)).to_bytes(8, "big") + value + bytes(-len(value) % 8)


def fields(data):
    at = 0
    while at < len(data):
        size = int.from_bytes(data[at + 4:at + 8], "big")
        yield int.from_bytes(data[at:at + 3], "big") - 0x420000, data[at + 8:at + 8 + size]
        at += 8 + size + -size % 8


def values(data, tag):
    return [value for own, value in fields(data) if own == tag]


class Server:
    def __init__(self, host, port, ca, certificate, key, minor):
        tls = ssl.create_default_context(cafile=ca)
        tls.load_cert_chain(certificate, key)
        self.socket = tls.wrap_socket(socket.create_connection((host, port), 60), server_hostname=host)
        self.file, self.minor = self.socket.makefile("rb"), minor

    def ask(self, operation, payload):
        version = item(VERSION, STRUCTURE, item(MAJOR, INTEGER, 1) + item(MINOR, INTEGER, self.minor))
        batch = item(BATCH_ITEM, STRUCTURE, item(OPERATION, ENUMERATION, operation) + item(REQUEST_PAYLOAD, STRUCTURE, payload))
        self.socket.sendall(item(REQUEST, STRUCTURE, item(HEADER, STRUCTURE, version + item(BATCH_COUNT, INTEGER, 1)) + batch))
        size = int.from_bytes(self.file.read(8)[4:], "big")
        response = self.file.read(size)
        if len(response) < size or not values(response, BATCH_ITEM):
            raise OSError("the server sent no complete KMIP response")
        result = dict(fields(values(response, BATCH_ITEM)[0]))
        if any(result[STATUS]):
            raise OSError(f"the server refused: {result.get(MESSAGE, b'').decode(errors='replace')!r}")
        return result.get(RESPONSE_PAYLOAD, b"")

    def identifiers(self):
        """A server may limit each response, and from KMIP 1.3 on the rest can be requested."""
        found = {}
        while True:
            before = len(found)
            found.update(dict.fromkeys(values(self.ask(LOCATE, item(OFFSET, INTEGER, before) if before else b""), ID)))
            if len(found) == before or self.minor < 3:
                return [uid.decode() for uid in reversed(found)]

    def entries(self, uid):
        """The object's entry, or none if it was destroyed."""
        target, names, rest = item(ID, TEXT, uid.encode()), [], b""
        wanted = dict.fromkeys(values(self.ask(GET_ATTRIBUTE_LIST, target), ATTRIBUTE_NAME))
        for attribute in values(self.ask(GET_ATTRIBUTES, target + b"".join(item(ATTRIBUTE_NAME, TEXT, n) for n in wanted)), ATTRIBUTE):
            name, value = (values(attribute, tag)[0] for tag in (ATTRIBUTE_NAME, ATTRIBUTE_VALUE))
            if name == b"State" and value[-1] in DESTROYED:
                return []
            if name == b"Name" and values(value, NAME_TYPE)[0][-1] == 1:
                names += [text.decode() for text in values(value, NAME_VALUE) if text]
            else:
                rest += item(ATTRIBUTE, STRUCTURE, attribute)
        value = b"".join(item(tag, STRUCTURE, v) for tag, v in fields(self.ask(GET, target)) if tag not in (ID, OBJECT_TYPE))
        return [{"id": uid, "names": names, "object": value.hex(), "attributes": rest.hex()}]


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    for name in ("host", "ca", "certificate", "key"):
        parser.add_argument(name)
    parser.add_argument("--port", type=int, default=5696)
    parser.add_argument("--minor", type=int, choices=range(5), default=4, help="speak KMIP 1.MINOR")
    parser.add_argument("--id", action="append", help="read only this object; may be repeated")
    a = parser.parse_args()
    entries, subject = [], a.host
    try:
        server = Server(a.host, a.port, a.ca, a.certificate, a.key, a.minor)
        for uid in a.id or server.identifiers():
            subject = f"object {uid!r}"
            entries += server.entries(uid)
    except OSError as error:
        sys.exit(f"cannot read {subject}: {error}")
    print(json.dumps(entries, indent=1))


if __name__ == "__main__":
    main()
