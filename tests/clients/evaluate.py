#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""evaluate.py DIR CLIENT: compares one application's checks on Ringkeep and SoftHSM, one line per check.

A check passes if it is ok on both sides. Otherwise differences.def must list it with its kind: better (only
Ringkeep is ok), worse (only SoftHSM is), neither, or unsteady (Ringkeep is ok and SoftHSM fails intermittently). A
number after the kind limits the row to that Debian release. An unlisted difference fails, as does a listed one
that no longer occurs. If both sides skip something, listed checks may be missing."""
import os
import re
import sys

here = os.path.dirname(os.path.abspath(__file__))
KINDS = {(True, True): "", (False, True): "better", (True, False): "worse", (False, False): "neither"}


def debian():
    with open("/etc/os-release", encoding="utf-8") as f:
        return re.search(r'^VERSION_ID="?(\d+)', f.read(), re.M).group(1)


def named(client):
    rows = {}
    with open(os.path.join(here, "differences.def"), encoding="utf-8") as f:
        for line in f:
            if line.strip() and not line.startswith("#"):
                who, check, kind, reason = [part.strip() for part in line.split("|", 3)]
                kind, _, release = kind.partition(" ")
                if who == client and release in ("", debian()):
                    rows[check] = (kind, reason)
    return rows


def verdicts(path):
    found = {}
    with open(path, encoding="utf-8", errors="replace") as f:
        for line in f:
            m = re.match(r"(not ok|ok) (.*)", line)
            if m:
                found[m.group(2)] = found.get(m.group(2), True) and m.group(1) == "ok"
    return found


def skips(path):
    with open(path, encoding="utf-8", errors="replace") as f:
        return [line.rstrip() for line in f if line.startswith("skip ")]


def before(path, check):
    """Returns the last lines that the script printed before this check failed."""
    output = []
    with open(path, encoding="utf-8", errors="replace") as f:
        for line in f:
            if line.strip() == "not ok " + check:
                return output[-12:]
            output = [] if re.match(r"(not )?ok ", line) else output + [line.rstrip()]
    return output[-12:]


def main():
    directory, client = sys.argv[1:]
    logs = [os.path.join(directory, side, client, "log") for side in ("softhsm", "ringkeep")]
    soft, ring = map(verdicts, logs)
    skipped = skips(logs[1])
    print(*skipped, sep="\n", end="\n" if skipped else "")
    expected = named(client)
    for check in dict.fromkeys([*soft, *ring, *([] if skipped and skips(logs[0]) else expected)]):
        pair = (soft.get(check, False), ring.get(check, False))
        kind, reason = KINDS[pair], expected.get(check, ("", ""))[1]
        wanted = expected.get(check, ("", ""))[0]
        good = pair[1] if wanted == "unsteady" else kind == wanted
        if not good:
            for side, log, ok in zip(("SoftHSM", "Ringkeep"), logs, pair):
                if not ok:
                    print(*(f"    {side}: {line}" for line in before(log, check)), sep="\n")
            reason = "not in differences.def" if kind else "named in differences.def, and no longer so"
        words = [("ok" if ok else "not ok").ljust(8) for ok in pair]
        note = f" ({kind + ': ' if kind else ''}{reason})" if kind or not good else ""
        print(f"{'ok' if good else 'not ok':<12} {words[0]} {words[1]} {client}: {check}{note}")


main()
