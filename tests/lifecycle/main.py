# SPDX-License-Identifier: Apache-2.0
"""Runs one seed in the directory that seed.sh has prepared: main.py SEED COUNT|EVENT[:TARGET],..."""
import random
import sys
import time
import traceback

import samples
from checks import check_all
from commands import Failure, note, require, transcript
from events import EVENTS
from world import World


def generate(w, seed, count):
    """The choices depend only on the seed and the model, never on timing. Absent members return at the end."""
    generator = random.Random(seed)
    for _ in range(count):
        names = [name for name, event in EVENTS.items() if event.possible(w)]
        name, = generator.choices(names, [EVENTS[name].weight for name in names])
        yield f"{name}:{generator.choice(EVENTS[name].targets(w))}" if EVENTS[name].targets else name
    for member in w.absent:
        yield f"{'clear' if member.tampered else 'start'}:{member}"


def apply(w, step):
    name, _, wanted = step.partition(":")
    event = EVENTS[name]
    require(event.possible(w), "this event is not possible now")
    targets = [target for target in event.targets(w) if wanted in ("", str(target))] if event.targets else []
    require(targets or not wanted, f"this event cannot apply to {wanted} now")
    event.apply(w, *targets[:1])


def main(seed, plan):
    if not plan.isdigit() and any(step.partition(":")[0] not in EVENTS for step in plan.split(",")):
        sys.exit(f"error: EVENTS must be a count, or a comma-separated list of: {' '.join(EVENTS)}")
    w, steps, title = World(), [], "setup"
    try:
        w.random = random.Random(f"{seed}/setup")
        w.set_up()
        samples.store_all(w)
        check_all(w)
        print(f"ok seed {seed}, setup")
        transcript.clear()
        for step in generate(w, seed, int(plan)) if plan.isdigit() else plan.split(","):
            steps.append(step)
            title, began = f"event {len(steps)}: {step}", time.monotonic()
            w.random = random.Random(f"{seed}/{len(steps)}")
            note(title)
            apply(w, step)
            check_all(w)
            print(f"ok seed {seed}, {title} ({time.monotonic() - began:.0f} s)")
    except Exception as error:
        print(*transcript, sep="\n")
        if not isinstance(error, Failure):
            traceback.print_exc()
        print(f"not ok seed {seed}, {title}: {error}")
        print(f"To repeat it: make lifecycle SEED={seed} EVENTS={','.join(steps) or 0} KEEP=1")
        sys.exit(1)
    finally:
        w.close()


if __name__ == "__main__":
    main(*sys.argv[1:])
