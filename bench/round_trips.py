#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Counts a client's connections and round trips: round_trips.py CONFIG PORT DELAY_MS COMMAND...

Runs COMMAND with a copy of CONFIG in RINGKEEP_CONF, whose only member is a relay to PORT on loopback. The relay adds
DELAY_MS to each round trip, the TCP and TLS handshakes included. Prints the connections, the round trips and the
command's milliseconds.
"""
import asyncio
import contextlib
import os
import re
import sys
import tempfile
import time
from pathlib import Path
from typing import Callable

TIMEOUT_S = 300


class Connection:
    """A round trip ends when a client that is still connected receives data after it has sent some."""

    def __init__(self) -> None:
        self.trips = 1  # the TCP handshake
        self.waits = False

    def sent(self, data: bytes) -> None:
        self.waits = bool(data)

    def received(self, data: bytes) -> None:
        self.trips += self.waits and bool(data)
        self.waits = False


def deliver(target: asyncio.StreamWriter, data: bytes) -> None:
    if not data:
        target.close()
    elif not target.is_closing():
        target.write(data)


async def pump(source: asyncio.StreamReader, take: Callable[[bytes], None]) -> None:
    with contextlib.suppress(OSError):
        while data := await source.read(65536):
            take(data)
    take(b"")


async def relay(reader: asyncio.StreamReader, writer: asyncio.StreamWriter, port: int, delay_s: float,
                counted: Connection) -> None:
    def on_request(data: bytes) -> None:
        counted.sent(data)
        deliver(requests, data)

    def on_reply(data: bytes) -> None:
        counted.received(data)
        deliver(writer, data)

    def delay_reply(data: bytes) -> None:
        asyncio.get_running_loop().call_later(delay_s, on_reply, data)

    with contextlib.closing(writer), contextlib.suppress(OSError, asyncio.CancelledError):
        await asyncio.sleep(delay_s)
        replies, requests = await asyncio.open_connection("127.0.0.1", port)
        await asyncio.gather(pump(reader, on_request), pump(replies, delay_reply))


async def main(config: Path, port: int, delay_s: float, command: list[str]) -> int:
    connections: list[Connection] = []

    async def accept(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        connections.append(Connection())
        await relay(reader, writer, port, delay_s, connections[-1])

    server = await asyncio.start_server(accept, "127.0.0.1", 0)
    text = re.sub(r"(?m)^ *(member|discovery) *=.*\n", "", config.read_text(encoding="utf-8"))
    section = f"[cluster]\nmember = 127.0.0.1:{server.sockets[0].getsockname()[1]}\ndiscovery = no"
    with tempfile.NamedTemporaryFile("w", dir=config.parent, encoding="utf-8") as copy:
        print(text.replace("[cluster]", section), file=copy, flush=True)
        began = time.monotonic()
        child = await asyncio.create_subprocess_exec("timeout", str(TIMEOUT_S), *command, stdout=sys.stderr,
                                                     env={**os.environ, "RINGKEEP_CONF": copy.name})
        code = await child.wait()
    if code == 0:
        print(len(connections), sum(c.trips for c in connections), round((time.monotonic() - began) * 1000))
    return code


if __name__ == "__main__":
    if len(sys.argv) < 5:
        sys.exit(__doc__)
    sys.exit(asyncio.run(main(Path(sys.argv[1]), int(sys.argv[2]), int(sys.argv[3]) / 1000, sys.argv[4:])))
