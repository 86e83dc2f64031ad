#!/usr/bin/env -S python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Checks that calls only go down the layers: between directories as for includes (includes.py), and between a
directory's modules in the order below. Calls are read from the object files in build/dev, so a local declaration
cannot hide one. Without those files it exits 3, and only the includes are checked."""
import subprocess
import sys
from pathlib import Path

from includes import ALLOWED

BUILD = Path("build/dev")
# The lowest first, as the folders of docs/ARCHITECTURE.md. Rooms on one line may call each other.
# Where a feature's folder spans layers, a file that is listed has that layer instead of its folder's.
LAYERS = """
base
base/crypt
http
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
hsm-sim/audit hsm-sim/boundary hsm-sim/object hsm-sim/mechanism hsm-sim/multibuf
hsm-sim/state hsm-sim/core/state/stc_identities.c hsm-sim/core/state/ped_lifetime.c
hsm-sim/login hsm-sim/member hsm-sim/tamper hsm-sim/approval hsm-sim/ped hsm-sim/stc
hsm-sim/masking
hsm-sim/ca
hsm-sim/rollover
hsm-sim/keymgr hsm-sim/core/keymgr/module_registry.c
hsm-sim/launcher/run_child.c
hsm-sim/worker hsm-sim/module hsm-sim/core/worker/approval.c hsm-sim/core/worker/stc_tunnel.c
hsm-sim
appliance/task
appliance/state
appliance/ssh
appliance/listener
appliance/request appliance/object appliance/masking appliance/stc appliance/rollover appliance/module \
    appliance/state/approval_obtain.c appliance/state/approval_tally.c
appliance/periodic
appliance/admin appliance/account appliance/backup appliance/approval appliance/ca appliance/partition appliance/ped \
    appliance/module/commands.c appliance/console_session/commands.c appliance/command/console_passwords.c \
    appliance/console_session/lookup.c appliance/console_session/sessions.c
appliance/monitoring
appliance/rest
appliance/console
appliance/web
appliance/snmp
appliance
client/base
client/link client/stc
client client/ha client/named client/stc_identities.c
client/pkcs11 client/pkcs11/object client/pkcs11/operation
client/cli client/cli/command client/cli/key client/cli/backup client/cli/module client/cli/partition client/cli/ped
gateway gateway/api gateway/auth gateway/kmip gateway/kms gateway/transit
"""
LEVEL = {room: level for level, line in enumerate(LAYERS.split("\n")) for room in line.split()}


def symbols(sources: list[str]) -> tuple[dict[str, str], list[tuple[str, str]]]:
    """Who defines each symbol; who wants which."""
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


def room(source: str) -> str:
    return source if source in LEVEL else str(Path(source).parent)


def may_call(source: str, target: str) -> bool:
    allowed = ALLOWED[source.split("/")[0]]
    return target.split("/")[0] in allowed or target.removesuffix(".c") + ".h" in allowed


def main() -> int:
    listed = subprocess.run(["git", "ls-files", "*.c"], capture_output=True, text=True, check=True).stdout.split()
    sources = [s for s in listed if s.split("/")[0] in ALLOWED and not s.startswith("bench/")]
    missing = [s for s in sources if not (BUILD / s).with_suffix(".o").exists()]
    if missing:
        print(f"{BUILD} has no object of {missing[0]}, nor of {len(missing) - 1} others")
        return 3
    found = [f"{r}/: no layer of its own in LAYERS" for r in sorted({room(s) for s in sources} - LEVEL.keys())]
    defined, wanted = symbols(sources)
    for source, name in wanted if not found else []:
        target = defined.get(name, source)
        if not may_call(source, target):
            found.append(f"{source}: may not use {name} of {target}")
        elif LEVEL[room(source)] < LEVEL[room(target)]:
            found.append(f"{source}: uses {name} of {target}, which is above it")
    print("\n".join(found))
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
