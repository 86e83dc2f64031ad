# SPDX-License-Identifier: Apache-2.0
"""The Locate row of bench/gateway.sh: gateway_locate.py GATEWAY_DIRECTORY PORT KEYS. Each group has five keys."""
import concurrent.futures
import statistics
import sys
import time

from kmip_export import ATTRIBUTE, ATTRIBUTE_NAME, ATTRIBUTE_VALUE, ENUMERATION, ID, INTEGER, LOCATE, OBJECT_TYPE, STRUCTURE, TEXT, Server, item, values

CREATE, TEMPLATE, SYMMETRIC_KEY, AES = 1, 0x91, 2, 3
FEW, MANY, GROUP, WRITERS, SAMPLES = 100, int(sys.argv[3]), 5, 8, 300


def connect():
    return Server("127.0.0.1", int(sys.argv[2]), *(f"{sys.argv[1]}/{name}" for name in ("ca.crt", "client.crt", "client.key")), 4)


def attribute(name, kind, value):
    return item(ATTRIBUTE, STRUCTURE, item(ATTRIBUTE_NAME, TEXT, name) + item(ATTRIBUTE_VALUE, kind, value))


def group(key):
    return attribute(b"Object Group", TEXT, b"%d" % (key // GROUP))


def create(keys):
    server, aes = connect(), attribute(b"Cryptographic Algorithm", ENUMERATION, AES) + attribute(b"Cryptographic Length", INTEGER, 256)
    for key in keys:
        server.ask(CREATE, item(OBJECT_TYPE, ENUMERATION, SYMMETRIC_KEY) + item(TEMPLATE, STRUCTURE, aes + group(key)))


def measure(present, wanted):
    """Milliseconds of the first Locate, which may still index new keys, and the median of those that follow."""
    with concurrent.futures.ThreadPoolExecutor(WRITERS) as pool:
        list(pool.map(create, (range(present + i, wanted, WRITERS) for i in range(WRITERS))))
    server, times = connect(), []
    for i in range(SAMPLES):
        filters = attribute(b"Object Type", ENUMERATION, SYMMETRIC_KEY) + group(i * (wanted - GROUP) // SAMPLES)
        start = time.perf_counter()
        found = server.ask(LOCATE, filters)
        times.append(1000 * (time.perf_counter() - start))
        assert len(values(found, ID)) == GROUP
    return times[0], statistics.median(times[1:])


(_, few), (first, many) = measure(0, FEW), measure(FEW, MANY)
print(f"KMIP Locate by group, {GROUP} results: {few:.2f} ms among {FEW} keys, {many:.2f} ms among {MANY}: {many / few:.2f} times; "
      f"the first one after creating them: {first:.0f} ms")
