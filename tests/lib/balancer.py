#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A round-robin TCP proxy on loopback, without health checks: balancer.py PORT BACKEND_PORT..."""
import asyncio
import contextlib
import itertools
import sys

BACKENDS = itertools.cycle(sys.argv[2:])


async def relay(source: asyncio.StreamReader, target: asyncio.StreamWriter) -> None:
    with contextlib.closing(target), contextlib.suppress(OSError):
        while data := await source.read(65536):
            target.write(data)
            await target.drain()


async def accept(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    with contextlib.closing(writer), contextlib.suppress(OSError):
        replies, requests = await asyncio.open_connection("127.0.0.1", int(next(BACKENDS)))
        await asyncio.gather(relay(reader, requests), relay(replies, writer))


async def main() -> None:
    server = await asyncio.start_server(accept, "127.0.0.1", int(sys.argv[1]))
    await server.serve_forever()


asyncio.run(main())
