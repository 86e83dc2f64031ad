# SPDX-License-Identifier: Apache-2.0
"""Takes `status --check` at its word: once it has passed for 15 seconds, any member may stop, and a write must succeed."""
import time

from commands import WAIT_FACTOR, Failure, eventually, note, require

HEALTHY_SECONDS = 15


def keeps_passing(members, passes, seconds):
    """Returns whether the check passes for so long at any one member. It may first fail briefly, as during an election."""
    began = time.monotonic()
    since = dict.fromkeys(members, began)
    while since:
        time.sleep(1)
        for member in list(since):
            asked = time.monotonic()
            if passes(member):
                if asked - since[member] >= seconds:
                    return True
            elif asked - began < HEALTHY_SECONDS:
                since[member] = time.monotonic()
            else:
                del since[member]
    return False


def stop_if_healthy(members, passes, stopped, write, under_fault=True):
    """Tries one write inside the context `stopped()`. Returns False instead if every member reports the fault in time."""
    if not under_fault:
        eventually("the cluster stays healthy", lambda: require(keeps_passing(members, passes, HEALTHY_SECONDS), "status --check fails"))
    elif not keeps_passing(members, passes, HEALTHY_SECONDS * WAIT_FACTOR):
        return False
    claim = f"status --check has passed for {HEALTHY_SECONDS} s"
    note(claim)
    with stopped():
        try:
            write()
        except Failure as failure:
            raise Failure(f"{claim}, but a write fails after one member has stopped: {failure}") from None
    return True
