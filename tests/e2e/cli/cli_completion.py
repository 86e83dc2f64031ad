#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Types lines with Tab into a real shell, and compares the arguments that the command then receives.

cli_completion.py SHELL RINGKEEP runs in the cluster directory of cli_names.sh.
"""
import os
import pty
import select
import subprocess
import sys
import time
from pathlib import Path

SHELL, RINGKEEP = sys.argv[1:]
MEMBER, CLIENT = "--socket m1/ctl/admin.sock ", "--config ~/client/ringkeep.conf "
LABEL = "my $(date) keys"
CASES = [  # what is typed, and the last arguments that result
    ("keyr\tpassw\t", ["keyring", "password"]),
    ("smk rol\tab\t", ["smk", "rollover", "abort"]),
    ("help key gen\t", ["gen"]),
    ("key create demo --rotate\t", ["--rotate-every"]),
    ("hagroup only of\t", ["off"]),
    ("sign demo tls --in client/ringkeep.con\t", ["client/ringkeep.conf"]),
    ("sign demo tls --in=client/ringkeep.con\t", ["--in=client/ringkeep.conf"]),
    (CLIENT + "key list d\t", ["demo"]),
    (CLIENT + "key list 'd\t", ["demo"]),
    (CLIENT + "key list my\t", ["my"]),
    (MEMBER + "keyring assign d\td\t", ["demo", "demo-client"]),
    (MEMBER + "member show \t", ["m1"]),
    (MEMBER + "policy list --keyring d\t", ["demo"]),
    (MEMBER + "policy list --keyring=d\t", ["--keyring=demo"]),
    (MEMBER + "keyring show my\t", [LABEL]),
    (MEMBER + "keyring show my\\ \t", [LABEL]),
    ("--socket none keyring show d\t", ["d"]),
]
work = Path.cwd() / SHELL
START = {  # the shell's options, the script's name, and how the shell finds it
    "bash": (["--norc"], "ringkeep.bash", f"source {work}/ringkeep.bash"),
    "zsh": (["-f"], "_ringkeep", f"fpath=({work} $fpath); autoload compinit; compinit -uD"),
    "fish": (["--no-config", "--private"], "ringkeep.fish", f"set fish_complete_path {work}"),
}
options, script, load = START[SHELL]
work.mkdir()
(work / script).write_bytes(subprocess.check_output([RINGKEEP, "manual", SHELL]))
received = work / "received"
(work / "ringkeep").write_text(f"""#!/bin/sh
[ "$1" != __complete ] || exec {RINGKEEP} "$@"
printf '%s\\n' "$@" >{received}.new && mv {received}.new {received}
""")
(work / "ringkeep").chmod(0o755)
pid, terminal = pty.fork()
if pid == 0:
    os.execvpe(SHELL, [SHELL, *options, "-i"],
               os.environ | {"PATH": f"{work}:{os.environ['PATH']}", "HOME": os.getcwd(), "TERM": "dumb"})


def enter(line: str) -> list[str]:
    screen, deadline = b"", time.monotonic() + 60
    os.write(terminal, line.encode() + b"\n")
    while not received.exists():
        if time.monotonic() > deadline:
            sys.exit(f"{line!r} did not run: {screen[-600:]!r}")
        if select.select([terminal], [], [], 0.02)[0]:
            screen += os.read(terminal, 65536)
    arguments = received.read_text().splitlines()
    received.unlink()
    return arguments


enter(load + "; command env ringkeep")
faults = [f"{typed!r} became {got}" for typed, wanted in CASES if (got := enter("ringkeep " + typed))[-len(wanted):] != wanted]
os.close(terminal)
os.waitpid(pid, 0)
sys.exit("\n".join(faults) or 0)
