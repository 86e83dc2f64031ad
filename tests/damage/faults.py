# SPDX-License-Identifier: Apache-2.0
"""Damages one file, or stalls or fills one disk. Files are changed in place, as a failing disk does."""
import os
import subprocess
from contextlib import contextmanager
from pathlib import Path

from commands import note, run

PAGE = 4096
DISK_BYTES = 1 << 30  # sparse
THAW_SECONDS = 60  # a stall ends by itself, even if the test is killed


def used_offset(path, random):
    """Chooses a byte that is not zero, because most of a segment or an audit ring is unused."""
    data = path.read_bytes()
    pages = [at for at in range(0, len(data), PAGE) if data[at:at + PAGE].strip(b"\0")]
    page = random.choice(pages)
    return random.choice([page + i for i, byte in enumerate(data[page:page + PAGE]) if byte])


def flipped_bit(path, random, _):
    at = used_offset(path, random)
    with open(path, "r+b", buffering=0) as file:
        os.pwrite(file.fileno(), bytes([os.pread(file.fileno(), 1, at)[0] ^ 1 << random.randrange(8)]), at)
    return f"a bit of byte {at} flips"


def zeroed_page(path, random, _):
    at = used_offset(path, random) // PAGE * PAGE
    with open(path, "r+b", buffering=0) as file:
        os.pwrite(file.fileno(), bytes(min(PAGE, path.stat().st_size - at)), at)
    return f"the page at {at} is zeroed"


def truncation(path, random, _):
    size = used_offset(path, random)
    os.truncate(path, size)
    return f"it is cut to {size} bytes"


def deletion(path, _random, _older):
    path.unlink()
    return "it is deleted"


def older_copy(path, _, older):
    with open(path, "r+b") as file:
        file.write(older)
        file.truncate()
    return "an older copy overwrites it"


def mount_disk(directory):
    """Gives the directory a file system of its own. The test's mount namespace takes it away at the end."""
    image = Path(f"{directory.replace('/', '-')}.image")
    image.touch()
    os.truncate(image, DISK_BYTES)
    run(f"mkfs.ext4 -q -m 0 -E lazy_itable_init=1,lazy_journal_init=1 {image}")
    Path(directory).mkdir(parents=True, exist_ok=True)
    run(f"mount -o loop,noinit_itable {image} {directory}")
    Path(directory, "lost+found").rmdir()
    if "/" in directory:
        run(f"install -d -m 700 -o {'ringkeep-core' if directory.endswith('/core') else 'ringkeep'} {directory}")


@contextmanager
def stall(directory):
    note(f"writes to {directory} hang")
    thaw = subprocess.Popen(["bash", "-c", f'read -r -t {THAW_SECONDS}; fsfreeze --unfreeze "$0"', directory],
                            stdin=subprocess.PIPE, start_new_session=True)
    try:
        run(f"fsfreeze --freeze {directory}")
        yield
    finally:
        thaw.communicate()
        note(f"{directory} answers again")


@contextmanager
def full(directory):
    note(f"{directory} is full")
    descriptor = os.open(directory, os.O_TMPFILE | os.O_WRONLY)
    try:
        size, step = 0, DISK_BYTES
        while step >= PAGE:
            try:
                os.posix_fallocate(descriptor, size, step)
                size += step
            except OSError:
                step //= 2
        yield
    finally:
        os.close(descriptor)
        note(f"{directory} has space again")
