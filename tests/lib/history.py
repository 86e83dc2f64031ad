# SPDX-License-Identifier: Apache-2.0
"""Checks what readers were told against what another process wrote, for `make chaos`, `make damage` and `make lifecycle`.

A majority must have been reachable throughout the history. The violations are:

- missed: a key was reported as missing after its creation was acknowledged, and before its destruction began.
- stale: a key worked more than STALE_SECONDS after its destruction was acknowledged.
- failed: a call returned another error, although the test named no pause for that time.
- idle: a reader never used a confirmed key or never tried a destroyed one, so its history proves nothing.

A write that failed may take effect later or never. A pause excuses errors, but no wrong answer.
"""
from collections import namedtuple

STALE_SECONDS = 5
Call = namedtuple("Call", "process action key start end result")  # create, destroy or use; ok, missing or an error's text


def violations(calls, readers, pauses=(), stale_seconds=STALE_SECONDS):
    """Yields a line for each violation. A pause is a pair of times."""
    created = {c.key: c.end for c in calls if (c.action, c.result) == ("create", "ok")}
    destructions = {c.key: c for c in calls if c.action == "destroy"}
    saw_live, saw_destroyed = set(), set()
    for call in calls:
        if call.result not in ("ok", "missing"):
            if not any(start <= call.end and call.start <= end for start, end in pauses):
                yield f"failed: {call.process} cannot {call.action} {call.key}, after {call.end - call.start:.1f} s: {call.result}"
            continue
        if call.key not in created or call.start < created[call.key]:
            continue
        destruction = destructions.get(call.key)
        if destruction in (None, call) or call.end < destruction.start:
            saw_live.add(call.process)
            if call.result == "missing":
                yield f"missed: {call.process} does not find {call.key}, {call.start - created[call.key]:.3f} s after its creation"
        elif destruction.result == "ok" and call.start > destruction.end:
            saw_destroyed.add(call.process)
            if call.result == "ok" and call.start > destruction.end + stale_seconds:
                yield f"stale: {call.process} uses {call.key}, {call.start - destruction.end:.1f} s after its destruction"
    for reader in sorted(set(readers) - (saw_live & saw_destroyed)):
        yield f"idle: {reader} has not tried both a confirmed and a destroyed key"
