# SPDX-License-Identifier: Apache-2.0
"""Runs commands in the test's directory, and keeps the transcript that a failure prints."""
import json
import os
import shlex
import subprocess
import time
from pathlib import Path

import history

REPO = Path(__file__).resolve().parents[2]
BUILD, BASE = os.environ["BUILD"], int(os.environ["BASE"])
WAIT_FACTOR = int(os.environ["WAIT_FACTOR"])
RECOVERY_SECONDS = 10 * WAIT_FACTOR  # time limit for an application to work again after a pause
STALE_SECONDS = history.STALE_SECONDS * WAIT_FACTOR  # time limit for a destruction or revocation to reach every client
PROCEDURE_SECONDS = 45 * WAIT_FACTOR  # time limit for a step of a procedure to take effect
CALL_SECONDS = 90 * WAIT_FACTOR  # a command or call that takes longer counts as hung
transcript = []


class Failure(Exception):
    pass


def require(condition, problem):
    if not condition:
        raise Failure(problem)


def note(text):
    transcript.append(f"# {text}")


def run(line, codes=(0,), record=True):
    """Fails unless the exit status is among the codes; None accepts any."""
    if record:
        transcript.append(line)
    program, *arguments = shlex.split(line)
    program = f"{BUILD}/{program}" if program.startswith("ringkeep") else program
    result = subprocess.run([program, *arguments], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=CALL_SECONDS)
    require(codes is None or result.returncode in codes, f"{line}: exit {result.returncode}: {(result.stderr or result.stdout).strip()}")
    return result


def fields(result):
    return json.loads(result.stdout.splitlines()[-1])


def spawn(directory, line, log, **environment):
    """Starts a server under deploy/trial/watch.sh, which reports a crash."""
    transcript.append(f"{line} &")
    with open(f"{directory}/{log}", "a") as output:
        return subprocess.Popen([REPO / "deploy/trial/watch.sh", Path(directory).resolve(), *shlex.split(f"{BUILD}/{line}")],
                                stdin=subprocess.DEVNULL, stdout=output, stderr=output, env=os.environ | environment, start_new_session=True)


def eventually(what, check, seconds=PROCEDURE_SECONDS):
    """Waits until the check raises no Failure, and returns its result."""
    deadline, pause = time.monotonic() + seconds, 0.1
    while True:
        try:
            return check()
        except Failure as failure:
            if time.monotonic() > deadline:
                raise Failure(f"not within {seconds} s: {what}: {failure}") from None
        time.sleep(pause)
        pause = min(1.5 * pause, 0.5)


def retrying(what, action):
    """Like eventually, for an action that may fail while the cluster recovers. Reports a retry as tests/lib/tally.sh does."""
    began = time.monotonic()
    try:
        return action()
    except Failure as failure:
        cause = str(failure).partition("\n")[0]
    try:
        return eventually(what, action, RECOVERY_SECONDS)
    finally:
        with open(os.environ.get("RINGKEEP_TEST_RETRIES", "/dev/stderr"), "a") as retries:
            print(f"retry {what}, for {time.monotonic() - began:.0f} s: {cause}", file=retries)


def new_password(name):
    """Returns the file of a new password. Such files never change, so the model can refer to earlier ones."""
    path = Path(f"secrets/{name}.pin")
    path.touch(0o600, exist_ok=False)
    path.write_text(os.urandom(10).hex())
    return str(path)
