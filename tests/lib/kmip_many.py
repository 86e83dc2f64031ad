# SPDX-License-Identifier: Apache-2.0
"""Creates and locates many KMIP keys, in groups of five: kmip_many.py APPLICATION_DIRECTORY PORT CODE"""
import concurrent.futures
import contextlib
import io
import socket
import statistics
import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parents[2] / "examples"))
from kmip_export import ATTRIBUTE, ATTRIBUTE_NAME, ATTRIBUTE_VALUE, ENUMERATION, ID, INTEGER, LOCATE, OBJECT_TYPE, STRUCTURE, TEXT, Server, item, values

CREATE, TEMPLATE, LENGTH, SYMMETRIC_KEY, AES = 1, 0x91, 0x2A, 2, 3
GROUP, WRITERS = 5, 16


def connect():
    return Server("127.0.0.1", int(sys.argv[2]), *(f"{sys.argv[1]}/{name}" for name in ("ca.crt", "client.crt", "client.key")), 4)


def attribute(name, kind, value):
    return item(ATTRIBUTE, STRUCTURE, item(ATTRIBUTE_NAME, TEXT, name) + item(ATTRIBUTE_VALUE, kind, value))


def group(key):
    return attribute(b"Object Group", TEXT, b"%d" % (key // GROUP))


def volumes(numbers):
    return attribute(b"x-volumes", STRUCTURE, b"".join(item(LENGTH, INTEGER, n) for n in numbers))


def create(keys, more=lambda key: b""):
    """Returns the identifiers, in the order of the keys' numbers."""
    aes = attribute(b"Cryptographic Algorithm", ENUMERATION, AES) + attribute(b"Cryptographic Length", INTEGER, 256)

    def write(part):
        server, kind = connect(), item(OBJECT_TYPE, ENUMERATION, SYMMETRIC_KEY)
        return [(key, values(server.ask(CREATE, kind + item(TEMPLATE, STRUCTURE, aes + group(key) + more(key))), ID)[0]) for key in part]
    with concurrent.futures.ThreadPoolExecutor(WRITERS) as pool:
        return [uid for _, uid in sorted(sum(pool.map(write, (keys[i::WRITERS] for i in range(WRITERS))), []))]


def locate(filters=b"", server=None):
    return values((server or connect()).ask(LOCATE, filters), ID)


def await_index():
    while True:
        try:
            return locate(group(0))
        except OSError as error:
            if "still indexing" not in str(error):
                raise


def stall():
    """Leaves large responses unread until the gateway refuses another, and then closes their connections."""
    def refusal():
        try:
            connect().ask(LOCATE, b"")
        except OSError as error:
            return str(error)
        return ""
    stalled = []
    while "have yet to read" not in refusal():
        assert len(stalled) < 64, "no response was refused"
        for _ in range(8):
            stalled.append(connect())
            stalled[-1].socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
            stalled[-1].file = io.BytesIO()
            for _ in range(2):  # the kernel's send buffer of 4 MiB can take one whole response
                with contextlib.suppress(OSError):  # it finds no response in that file
                    stalled[-1].ask(LOCATE, b"")
            stalled[-1].socket.recv(1)
    assert len(locate(group(0))) == GROUP
    for server in stalled:
        server.socket.close()
    deadline = time.monotonic() + 30
    while refusal():
        assert time.monotonic() < deadline, "large responses are still refused"


def median_ms(searches, count):
    """The median time of these searches, each of which must find `count` keys. It excludes decoding the identifiers."""
    server, times = connect(), []
    for filters in searches:
        start = time.perf_counter()
        answer = server.ask(LOCATE, filters)
        times.append(1000 * (time.perf_counter() - start))
        assert len(values(answer, ID)) == count
    return f"{statistics.median(times):.2f} ms"


def group_ms(keys, samples=300):
    return median_ms((group(i * (keys - GROUP) // samples) for i in range(samples)), GROUP)


exec(sys.argv[3])
