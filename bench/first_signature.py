#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Times a command that logs in and signs, beside a keyring's password hash. Usage: first_signature.py COMMAND..."""
import hashlib
import statistics
import subprocess
import sys
import time
from typing import Callable

PROOF_S = 10.5  # a core skips the hash for LIMIT_PROOF_MS after a correct login
RUNS = 3


def ms(work: Callable[[], object]) -> float:
    began = time.monotonic()
    work()
    return (time.monotonic() - began) * 1000


def main() -> None:
    hashes, logins = [], []
    for _ in range(RUNS):
        time.sleep(PROOF_S)
        hashes.append(ms(lambda: hashlib.scrypt(b"password", salt=bytes(16), n=1 << 15, r=8, p=1, maxmem=1 << 26)))
        logins.append(ms(lambda: subprocess.run(sys.argv[1:], check=True, stdout=subprocess.DEVNULL)))
    login, base = statistics.median(logins), statistics.median(hashes)
    print(f"bench first_signature ratio={login / base:.3f} ms={login:.0f} hash_ms={base:.0f} added_ms={login - base:.0f}")


if __name__ == "__main__":
    main()
