#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""tpm_relay.py SOCKET SWTPM_SOCKET FAULT_FILE: passes commands to a test's software TPM, and injects one fault.

FAULT_FILE holds a command code and a response code in hexadecimal. The next such command gets that response instead of
reaching the TPM, and the file is removed."""
import socket
import socketserver
import struct
import sys
from pathlib import Path

HEADER = struct.Struct(">HII")  # tag, size, and the command or response code
NO_SESSIONS = 0x8001


def read_frame(stream):
    header = stream.read(HEADER.size)
    return header and header + stream.read(HEADER.unpack(header)[1] - HEADER.size)


def answer(command):
    fault = Path(sys.argv[3])
    if fault.exists():
        code, response = (int(word, 16) for word in fault.read_text().split())
        if code == HEADER.unpack_from(command)[2]:
            fault.unlink()
            return HEADER.pack(NO_SESSIONS, HEADER.size, response)
    with socket.socket(socket.AF_UNIX) as tpm:
        tpm.connect(sys.argv[2])
        tpm.sendall(command)
        return read_frame(tpm.makefile("rb"))


class Relay(socketserver.StreamRequestHandler):
    def handle(self):
        while command := read_frame(self.rfile):
            self.wfile.write(answer(command))


socketserver.UnixStreamServer(sys.argv[1], Relay).serve_forever()
