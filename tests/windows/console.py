#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""console.py PASSWORD_FILE COMMAND..: types a password at Wine's console, and prints the screen's text.
Wine draws a prompt with escape sequences and needs a CR for Enter, so tests/lib/typist.py cannot answer it."""
import contextlib
import os
import pty
import re
import sys
import termios
import time
from pathlib import Path

pid, terminal = pty.fork()
if pid == 0:
    termios.tcsetwinsize(0, (50, 200))
    os.execvp(sys.argv[2], sys.argv[2:])
screen, typed = b"", False
with contextlib.suppress(OSError):  # the command has ended
    while piece := os.read(terminal, 4096):
        screen += piece
        if not typed and b"password:" in screen:
            # Wine makes the terminal raw only when the program reads. Until then, Linux would turn the CR into an LF.
            while termios.tcgetattr(terminal)[3] & termios.ICANON:
                time.sleep(0.01)
            os.write(terminal, Path(sys.argv[1]).read_bytes().rstrip() + b"\r")
            typed = True
sys.stdout.buffer.write(re.sub(rb"\x1b\[[?\d;]*[A-Za-z]", b"", screen))
sys.exit(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))
