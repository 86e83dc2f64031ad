#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""half_way.py PID FILE BYTES FILLER [LEFT]: fills a disk in the middle of a write, however fast the machine is.

Waits until FILE has BYTES bytes, pauses the process, grows FILLER until only LEFT bytes are free on its disk, and
resumes the process. FILLER exists, empty, as soon as the script is waiting. A member checks its disk every second;
the pause is longer, so the member checks first when it resumes. If LEFT is `kill`, the process is killed instead
and nothing is filled. FILE may be a pattern."""
import contextlib
import glob
import os
import signal
import sys
import time

pid, path, threshold, filler = int(sys.argv[1]), sys.argv[2], int(sys.argv[3]), sys.argv[4]
left = sys.argv[5] if len(sys.argv) > 5 else "0"
end = time.monotonic() + 60
processors = os.sched_getaffinity(pid)


def move_process(to):
    for thread in os.listdir(f"/proc/{pid}/task"):
        with contextlib.suppress(ProcessLookupError):
            os.sched_setaffinity(int(thread), to)


# This script must run before the file is complete, which takes milliseconds. It has the higher priority, and it
# shares one processor with the process, because a virtual machine's host can pause one processor and not the other.
os.sched_setaffinity(0, {min(processors)})
move_process({min(processors)})
try:
    os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(1))
except PermissionError:
    with contextlib.suppress(PermissionError):
        os.setpriority(os.PRIO_PROCESS, 0, -20)
with open(filler, "wb"):
    pass
while True:
    path = next(glob.iglob(sys.argv[2]), path)
    try:
        if os.stat(path).st_blocks * 512 >= threshold:
            break
    except FileNotFoundError:
        pass
    if time.monotonic() > end:
        move_process(processors)
        sys.exit(f"{path} did not come")
    time.sleep(0.0005)
if left == "kill":
    os.kill(pid, signal.SIGKILL)
    sys.exit()
os.kill(pid, signal.SIGSTOP)
move_process(processors)
os.sched_setscheduler(0, os.SCHED_OTHER, os.sched_param(0))
held = time.monotonic()
try:
    with open(filler, "wb", buffering=0) as file:
        while (disk := os.statvfs(filler)).f_bavail * disk.f_frsize > int(left):
            file.write(bytes(1 << 16))
except OSError:
    pass  # the disk is full
finally:
    time.sleep(max(0.0, held + 1.5 - time.monotonic()))
    os.kill(pid, signal.SIGCONT)
print(f"full with {os.stat(path).st_size if os.path.exists(path) else 'no'} bytes of {path}")
