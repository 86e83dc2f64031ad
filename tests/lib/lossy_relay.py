# SPDX-License-Identifier: Apache-2.0
"""A --via command that loses one request or its reply: lossy_relay.py SOCKET request|reply LOG COMMAND...

Each use of a listed command is appended to LOG. The first use of each ends the connection.
"""
import os
import select
import socket
import sys
from pathlib import Path


def main(path, lose, log, *commands):
    member = socket.socket(socket.AF_UNIX)
    member.connect(path)
    Path(log).touch()
    doomed = False
    while True:
        if member in select.select([0, member], [], [])[0]:
            data = member.recv(65536)
            if doomed or not data:
                return
            sys.stdout.buffer.write(data)
            sys.stdout.buffer.flush()
            continue
        data = os.read(0, 65536)
        for command in commands:
            if bytes([10, len(command)]) + command.encode() in data:  # field 1 of AdminRequest
                seen = Path(log).read_text(encoding="ascii")
                doomed = command not in seen.splitlines()
                Path(log).write_text(f"{seen}{command}\n", encoding="ascii")
        if not data or (doomed and lose == "request"):
            return
        member.sendall(data)


main(*sys.argv[1:])
