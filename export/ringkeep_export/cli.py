# SPDX-License-Identifier: Apache-2.0
"""Protects the process, runs the command, and turns each failure into a message and an exit code."""
import io
import os
import signal
import sqlite3
import sys
import traceback

from . import commands, options, process
from .errors import Exit, Failure
from .report import note


def _run(arguments: list[str]) -> Exit:
    process.forbid_dumps()
    chosen = options.parse(arguments)
    if not chosen.allow_swap:
        process.refuse_swap()
    os.umask(0o077)
    for number in signal.SIGTERM, signal.SIGHUP:
        if signal.getsignal(number) != signal.SIG_IGN:  # as under nohup
            signal.signal(number, signal.default_int_handler)
    if isinstance(sys.stdout, io.TextIOWrapper):
        sys.stdout.reconfigure(errors="backslashreplace")
    code = commands.run(chosen)
    sys.stdout.flush()
    return code


def main(arguments: list[str]) -> int:
    try:
        return _run(arguments)
    except Failure as failure:
        note(str(failure))
        return failure.code
    except KeyboardInterrupt:
        note("interrupted")
        return Exit.INTERRUPTED
    except sqlite3.OperationalError as error:
        note(f"cannot write the temporary index: {error}; set TMPDIR to a directory with twice the backup's size free")
        return Exit.REFUSED
    except OSError as error:
        os.dup2(os.open(os.devnull, os.O_WRONLY), 1)  # or Python would flush the same output again at exit
        note(f"cannot read the backup or print the result: {error.strerror}")
        return Exit.REFUSED
    except Exception as error:  # its text could hold a secret, so only its type and place are shown
        frame = traceback.extract_tb(error.__traceback__)[-1]
        note(f"internal error: {type(error).__name__} in {os.path.basename(frame.filename)}, line {frame.lineno}")
        return Exit.INTERNAL
