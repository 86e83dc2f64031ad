# SPDX-License-Identifier: Apache-2.0
"""Keeps the process's memory, which Python cannot wipe, off the disks and from other processes."""
import ctypes
import os
import resource
from pathlib import Path

from .errors import Exit, Failure

PR_SET_DUMPABLE = 4


def forbid_dumps() -> None:
    """The limit alone does not bind a core_pattern that pipes to a program. The flag also stops the user's debuggers."""
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    arguments = (ctypes.c_ulong(0) for _ in range(4))
    if ctypes.CDLL(None, use_errno=True).prctl(PR_SET_DUMPABLE, *arguments) != 0:
        raise Failure(Exit.REFUSED, f"cannot forbid core dumps: {os.strerror(ctypes.get_errno())}")


def refuse_swap(proc: Path = Path("/proc")) -> None:
    if (proc / "self").exists() and not (proc / "swaps").exists():
        return  # the kernel cannot swap
    try:
        devices = [line.split()[0] for line in (proc / "swaps").read_text(errors="replace").splitlines()[1:]]
    except OSError as error:
        raise Failure(Exit.REFUSED, f"cannot tell whether swap is active: {error.strerror}; mount /proc, or add --allow-swap") from None
    if devices:
        raise Failure(Exit.REFUSED, f"swap is active on {', '.join(devices)}, so keys could reach a disk: "
                                    "run 'swapoff -a', or add --allow-swap if the swap is encrypted")
