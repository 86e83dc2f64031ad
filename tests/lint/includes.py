#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Enforces the table in docs/ARCHITECTURE.md of which directory may include which, and keeps the client library
portable."""
import re
import subprocess
import sys

ALLOWED = {
    "base": {"base"},
    "host": {"host", "base"},
    "http": {"http", "base"},
    "proto": {"proto", "base"},
    "sks": {"sks", "base", "proto"},
    "keyring": {"keyring", "base", "proto", "sks/blob.h"},
    "raft-glue": {"raft-glue", "base", "proto", "keyring"},
    "cluster": {"cluster", "base", "proto", "keyring", "raft-glue"},
    "hsm-sim": {"hsm-sim", "base", "host", "proto", "sks"},
    "client": {"client", "base", "proto"},
    "cli": {"cli", "base", "host", "proto", "client"},
    "appliance": {"appliance", "base", "host", "http", "proto", "sks", "keyring", "raft-glue", "cluster",
                  "hsm-sim/driver/core_client.h"},
    "gateway": {"gateway", "base", "host", "http", "proto", "client"},
    "bench": {"bench", "base", "proto", "client"},
}
# Maps a header to the only path prefixes that may include it.
ONLY = {
    "llhttp.h": ("http/",),
    "lmdb.h": ("keyring/",),
    "raft.h": ("raft-glue/",),
    "raft/uv.h": ("raft-glue/",),
    "openssl/": ("base/crypt/", "base/unicode.c", "hsm-sim/", "bench/bench_verify", "bench/stream_main"),
    "seccomp.h": ("hsm-sim/core/sandbox/", "hsm-sim/module/sandbox_module"),
}
# Each runs in a different process. What they share is in hsm-sim/boundary/.
PROCESSES = ("hsm-sim/core/", "hsm-sim/driver/", "hsm-sim/launcher/", "hsm-sim/module/")
# The client library also builds for Windows, so it may include only the system headers that MinGW-w64 has.
LIBRARY = re.compile("base/(?!os/)|proto/|client/")
LINUX_ONLY = re.compile(r"base/(child|control|disk_space|executor\w*|launcher_report|listen_check|location|mailbox|reject)\.|proto/audit/order\.")
PORTABLE = re.compile(r"(assert|ctype|errno|fcntl|inttypes|limits|pthread|sched|search|std\w+|strings?|time|unistd"
                      r"|sys/(param|stat|types)|jansson|\w+\.pb-c|(openssl|p11-kit|protobuf-c)/.*)\.h")
INCLUDE = re.compile(r'^\s*#\s*include\s+([<"])([^>"]+)[>"]')


def may_include(path: str, header: str) -> bool:
    allowed = ALLOWED[path.split("/")[0]]
    other_process = any(header.startswith(p) and not path.startswith(p) for p in PROCESSES)
    return header in allowed or (header.split("/")[0] in allowed and not other_process)


def problems(path):
    folder = path.split("/")[0]
    for number, line in enumerate(open(path, encoding="utf-8"), 1):
        match = INCLUDE.match(line)
        if not match:
            continue
        kind, name = match.groups()
        if path.endswith(".h") and name.endswith(".pb-c.h"):
            yield f"{path}:{number}: {name} in a header"
        specific = name.startswith(("base/os/linux", "base/os/windows")) or (kind == "<" and not PORTABLE.fullmatch(name))
        if specific and LIBRARY.match(path) and not LINUX_ONLY.match(path):
            yield f"{path}:{number}: {name} is not portable; use base/os/os.h"
        for header, prefixes in ONLY.items():
            if name == header or (header.endswith("/") and name.startswith(header)):
                if not path.startswith(prefixes):
                    yield f"{path}:{number}: <{name}> only in {', '.join(prefixes)}"
        if kind == '"' and "/" in name and folder in ALLOWED:
            if not may_include(path, name):
                yield f"{path}:{number}: may not include {name}"


def main() -> int:
    files = subprocess.run(["git", "ls-files", "*.c", "*.h"], capture_output=True, text=True, check=True).stdout.split()
    found = [p for f in files if not f.startswith("tests/") for p in problems(f)]
    print("\n".join(found))
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
