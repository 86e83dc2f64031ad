# SPDX-License-Identifier: Apache-2.0
"""The command line of the cluster that tests/lib/key_states.sh starts."""
import json
import os
import subprocess
import time
from pathlib import Path

from token_session import Refused

DIR, BUILD = Path(os.environ["DIR"]), Path(os.environ["BUILD"])
PIN_FILE = DIR / "secrets/demo.pin"
PIN = PIN_FILE.read_bytes().strip()


def ringkeep(*arguments, data: bytes = b"", program=BUILD / "ringkeep") -> bytes:
    done = subprocess.run([program, *arguments, "--pin-file", PIN_FILE], input=data, capture_output=True, check=False)
    if done.returncode != 0:
        raise Refused(f"exit {done.returncode}: {done.stderr.decode().strip()}")
    return done.stdout


def applied_indexes():
    for socket in DIR.glob("m*/ctl/admin.sock"):
        done = subprocess.run([BUILD / "ringkeep", "--socket", socket, "--json", "status"], capture_output=True, check=False)
        if done.returncode == 0:
            yield int(json.loads(done.stdout)["applied"])


def settle(token: str) -> None:
    """An HA group's keyrings cannot be strict, so this waits until every running member has applied the latest change."""
    if token != "pair":
        return
    ringkeep("key", "list", "right", "--linearizable")
    latest, end = max(applied_indexes()), time.monotonic() + 60
    while min(applied_indexes()) < latest:
        assert time.monotonic() < end, "a member lags"
        time.sleep(0.05)


def outcome(function, *arguments):
    """Returns the function's result, or the code or text of its refusal."""
    try:
        return function(*arguments)
    except Refused as refusal:
        return refusal.args[0]
