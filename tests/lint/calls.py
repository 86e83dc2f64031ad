#!/usr/bin/env -S python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Checks that calls between directories only go down the layers, and that the core links exactly the files of its
list. Calls are read from the object files in build/dev, so a local declaration cannot hide one. Exits with 3 if those
files are missing."""
import re
import subprocess
import sys
from pathlib import Path

from includes import ALLOWED, may_include

BUILD = Path("build/dev")
CORE_MAIN, CORE_LIST = "hsm-sim/core/hsm_main.c", "hsm-sim/core/files.txt"
# The lowest layer comes first. Directories on one line may not call each other, which rules out cycles,
# except in these libraries.
PEERS_MAY_CALL = re.compile("proto/|sks/|client/")
LAYERS = """
base
base/crypt
host/rsyslog host http
proto/key proto/kmip
proto
proto/audit proto/backup proto/ped proto/stc proto/stored
sks sks/membership sks/smk
keyring/store
keyring/apply
raft-glue/workarounds
raft-glue
cluster/link
cluster/log
cluster/health
cluster/transfer
cluster/join
cluster
hsm-sim/boundary
hsm-sim/core/audit hsm-sim/core/fastkey hsm-sim/core/sandbox hsm-sim/core/stc
hsm-sim/core/multibuf hsm-sim/core/state
hsm-sim/core/mechanism hsm-sim/core/quorum hsm-sim/core/tamper
hsm-sim/core/object hsm-sim/core/ped
hsm-sim/core/login
hsm-sim/core/approval hsm-sim/core/ca hsm-sim/core/masking hsm-sim/core/member
hsm-sim/core/rollover
hsm-sim/core/keymgr hsm-sim/core/worker
hsm-sim/core hsm-sim/driver hsm-sim/launcher hsm-sim/module
appliance/task appliance/ssh
appliance/listener appliance/state
appliance/rollover
appliance/request
appliance/object appliance/stc
appliance/client_listener
appliance/audit/export
appliance/health/service
appliance/command appliance/periodic
appliance/approval appliance/console_session appliance/keyring appliance/module appliance/ped
appliance/backup appliance/partition
appliance/health/checklist
appliance/account appliance/audit
appliance/admin
appliance/health
appliance/ca
appliance/admin_listener
appliance/monitoring appliance/rest
appliance/console
appliance/check appliance/web
appliance appliance/snmp
client/base
client/link client/stc
client client/entry client/named
client/ha
client/certificate client/transit
client/pkcs11 client/pkcs11/object client/pkcs11/operation
cli/admin
cli
cli/key cli/ped
cli/backup
cli/approval cli/audit cli/client cli/partition cli/policy
cli/ha cli/health cli/keyring
cli/member
cli/apply
cli/agent cli/app cli/module cli/setup
cli/main
gateway/quota
gateway/common
gateway/api
gateway/auth gateway/transit
gateway/kmip gateway/kms gateway/server gateway/setup
gateway/copy
gateway
"""
LEVEL = {name: level for level, line in enumerate(LAYERS.split("\n")) for name in line.split()}
# The only call up the layers, which hands over the functions of struct virtual_slots (client/link/virtual.h).
UPWARD = {("client/open.c", "ha_open")}

# Library functions that some files may not call: a pattern of the files, the functions, and the reason.
FORBIDDEN = (
    ("cli/admin/", "v?f?printf|f?puts|f?putc|putchar|fwrite|stdout|stderr|readpassphrase|os_read_password|os_read_answer",
     "this layer neither prints nor prompts"),
    (r"cli/(?!main/|app/(kmip_)?lines\.c|member/unseal_way\.c)", "pipe2?|open_memstream",
     "a command shares functions with another, and does not feed it or read its output"),
)


def symbols(sources: list[str]) -> tuple[dict[str, str], list[tuple[str, str]]]:
    """Returns the file that defines each symbol, and a (file, symbol) pair for each reference."""
    objects = [str(BUILD / s.removesuffix(".c")) + ".o" for s in sources]
    listed = subprocess.run(["nm", "-A", "-g", *objects], capture_output=True, text=True, check=True).stdout
    defined: dict[str, str] = {}
    wanted: list[tuple[str, str]] = []
    for line in listed.splitlines():
        path, rest = line.split(":", 1)
        source = path.removeprefix(f"{BUILD}/").removesuffix(".o") + ".c"
        *address, _, name = rest.split()
        if address:
            defined[name] = source
        else:
            wanted.append((source, name))
    return defined, wanted


def directory(source: str) -> str:
    """base/os/ implements some headers of base/, so the two are one layer."""
    return source.replace("base/os/", "base/").rpartition("/")[0]


def layer_problems(defined: dict[str, str], wanted: list[tuple[str, str]]) -> list[str]:
    found = []
    for source, name in wanted:
        target = defined.get(name, source)
        if directory(source) == directory(target) or (source, name) in UPWARD:
            continue
        descent = LEVEL[directory(source)] - LEVEL[directory(target)]
        if not may_include(source, target.removesuffix(".c") + ".h"):
            found.append(f"{source}: may not use {name} of {target}")
        elif descent < 0 or (descent == 0 and not PEERS_MAY_CALL.match(source)):
            found.append(f"{source}: uses {name} of {target}, which is not in a lower layer")
    return found


def forbidden_calls(wanted: list[tuple[str, str]]) -> list[str]:
    return [f"{source}: uses {name}, but {reason}" for files, functions, reason in FORBIDDEN for source, name in wanted
            if re.match(files, source) and re.fullmatch(f"(__)?({functions})(_chk)?", name)]


def core_problems(defined: dict[str, str], wanted: list[tuple[str, str]]) -> list[str]:
    """The linker loads each file that a loaded file refers to, and then drops the unreachable functions."""
    linked = {CORE_MAIN}
    while more := {defined[name] for source, name in wanted if source in linked and name in defined} - linked:
        linked |= more
    kept = subprocess.check_output(["nm", "--defined-only", BUILD / "ringkeep-hsm"], text=True).split()
    used = {CORE_MAIN} | {defined[name] for name in kept if name in defined}
    listed = {line for line in Path(CORE_LIST).read_text(encoding="utf-8").splitlines() if not line.startswith("#")}
    in_directory = {s for s in defined.values() if s.startswith(directory(CORE_MAIN) + "/")}
    problems = (
        (linked - listed, f"the core links it: review it, and add it to {CORE_LIST}"),
        (listed - linked, f"the core does not link it: remove it from {CORE_LIST}"),
        (linked - used, "the core links it but uses none of it: move its callers out of the core's files"),
        (in_directory - linked, "the core does not link it: move it out of the core's directory"),
    )
    return [f"{source}: {text}" for sources, text in problems for source in sorted(sources)]


def main() -> int:
    listed = subprocess.run(["git", "ls-files", "*.c"], capture_output=True, text=True, check=True).stdout.split()
    sources = [s for s in listed if s.split("/")[0] in ALLOWED and not re.match("bench/|.*windows", s)]
    missing = [s for s in sources if not (BUILD / s).with_suffix(".o").exists()]
    if missing:
        print(f"{BUILD} has no object of {missing[0]}, nor of {len(missing) - 1} others")
        return 3
    found = [f"{d}/: add it to LAYERS" for d in sorted(set(map(directory, sources)) - LEVEL.keys())]
    defined, wanted = symbols(sources)
    found = (found or layer_problems(defined, wanted)) + forbidden_calls(wanted) + core_problems(defined, wanted)
    print("\n".join(found))
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
