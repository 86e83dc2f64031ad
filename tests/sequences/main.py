# SPDX-License-Identifier: Apache-2.0
"""Runs random sequences of changes to a key, and judges them by model.py: main.py COUNT GATEWAY GATEWAY.

SEED       the first seed (default 1); the others follow it
SEQUENCES  replaces COUNT
KINDS      a comma-separated selection from steps.KINDS
ORIGIN     home or pair: creates every key in the single keyring, or in the HA group
STEPS      runs this sequence instead, as a failure prints it; | separates several
SHRINK     how many different failures are shrunk (default 3)"""
import collections
import dataclasses
import os
import random
import shutil
import sys
import time
from typing import Iterator, Optional

import steps
from actions import perform
from model import GROUP
from probes import PRIVATE, PUBLIC, SECRET, Fault, World
from product import CLEANERS, SHELL, USERS, ringkeep
from steps import Step
from token_session import CLASS, PROHIBITED, TOKEN, UNIQUE_ID, YES, Refused

DATA_OBJECT = 0
PURGE_EVERY = 10  # sequences in a keyring
PROGRESS_EVERY = 25  # seeds
taken: collections.Counter[str] = collections.Counter()
emptied: collections.Counter[str] = collections.Counter()


@dataclasses.dataclass
class Failure:
    rule: str
    detail: str
    sequence: list[Step]


def empty(w: World, ring: str) -> None:
    """An archive takes the whole keyring, so a sequence leaves nothing behind."""
    login = CLEANERS[ring]

    def stays(handle: int) -> bool:
        try:
            login.call("DestroyObject", handle)
        except Refused as refusal:
            return refusal.args[0] == PROHIBITED
        return False

    objects = [handle for of_class in (PRIVATE, PUBLIC, SECRET, DATA_OBJECT) for handle in login.find_all({CLASS: of_class, TOKEN: YES})]
    objects = [handle for handle in objects if stays(handle)]
    # The id of a conflict copy's version lifts its protection only once the key's record is gone, so each id gets two turns.
    names = iter([*map(w.argument, w.ids), *2 * [login.attribute(handle, UNIQUE_ID).decode() for handle in objects]])
    while objects:
        SHELL("key", "config", ring, next(names), "--deletion", "allow")
        objects = [handle for handle in objects if stays(handle)]
    emptied[ring] += 1
    if emptied[ring] % PURGE_EVERY == 0:
        ringkeep("key", "purge", ring, "--all-objects", "--confirm", ring)


def clean_up(w: World) -> None:
    for held, handle in zip(w.model.held, w.held):
        if held.own is None:
            USERS[held.ring].call("DestroyObject", handle)
    for ring in sorted(w.rings - {GROUP}):
        empty(w, ring)
    shutil.rmtree("files")


def attempt(w: World, sequence: Iterator[Step]) -> Optional[Failure]:
    done = []
    os.mkdir("files")
    try:
        for step in sequence:
            if steps.applies(w.model, step):
                done.append(step)
                taken[step.action] += 1
                perform(w, step)
        if w.silences:
            raise w.silences[0]
    except Fault as fault:
        return Failure(*fault.args, done)
    finally:
        clean_up(w)
    return None


def drawn(w: World, seed: int) -> Iterator[Step]:
    chance = random.Random(seed)
    first = steps.creation(chance, os.environ.get("KINDS", ",".join(steps.KINDS)).split(","), os.environ.get("ORIGIN", ""))
    yield first
    for scene in steps.PLOT:
        yield from steps.draw(chance, w.model, first.ring, scene)


def smaller(sequence: list[Step], i: int) -> Iterator[list[Step]]:
    if i > 0:
        yield sequence[:i] + sequence[i + 1:]
    for step in sequence[i].simpler():
        yield [*sequence[:i], step, *sequence[i + 1:]]


def shrunk(failure: Failure) -> Failure:
    """Drops or simplifies steps, from the last to the first, as long as the same rule is broken."""
    i = len(failure.sequence) - 1
    while i >= 0:
        tries = (attempt(World(), iter(sequence)) for sequence in smaller(failure.sequence, i))
        better = next((f for f in tries if f is not None and f.rule == failure.rule), None)
        if better is None or len(better.sequence) < len(failure.sequence):
            i -= 1
        failure = better or failure
        i = min(i, len(failure.sequence) - 1)
    return failure


def report(what: str, failure: Failure) -> None:
    print(f"not ok {what}: {failure.rule}: {' '.join(failure.detail.split())}")
    print(f"#   STEPS='{'; '.join(map(str, failure.sequence))}' tests/e2e/copies/key_sequences.sh", flush=True)


def search(first: int, count: int) -> bool:
    seen: set[tuple[str, str]] = set()
    failures, began = 0, time.monotonic()
    for seed in range(first, first + count):
        w = World()
        failure = attempt(w, drawn(w, seed))
        if failure is not None:
            failures += 1
            is_new = (failure.rule, failure.sequence[0].ring) not in seen and len(seen) < int(os.environ.get("SHRINK", "3"))
            if is_new:
                seen.add((failure.rule, failure.sequence[0].ring))
            report(f"seed {seed}{', shrunk' if is_new else ''}", shrunk(failure) if is_new else failure)
        if seed % PROGRESS_EVERY == 0:
            print(f"# seeds {first} to {seed} are done after {time.monotonic() - began:.0f} s", flush=True)
    print(f"# {time.monotonic() - began:.0f} s; steps: {', '.join(f'{n} {action}' for action, n in taken.most_common())}")
    if failures == 0:
        print(f"ok the model agrees with the sequences of the seeds {first} to {first + count - 1}")
    return failures == 0


def repeat(text: str) -> bool:
    sequence = steps.parse(text)
    taken.clear()
    failure = attempt(World(), iter(sequence))
    if failure is not None:
        report("the given sequence", failure)
    elif taken.total() < len(sequence):
        print(f"not ok only {taken.total()} of the {len(sequence)} given steps apply")
    else:
        print("ok the model agrees with the given sequence")
        return True
    return False


if __name__ == "__main__":
    if "STEPS" in os.environ:
        sys.exit(not all([repeat(text) for text in os.environ["STEPS"].split("|")]))
    sys.exit(not search(int(os.environ.get("SEED", "1")), int(os.environ.get("SEQUENCES", sys.argv[1]))))
