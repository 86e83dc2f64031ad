#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs a command on its own terminal and answers its prompts.

typist.py PATTERN=ANSWER.. -- COMMAND..: each prompt gets the answer of the first pattern that it contains. A
prompt is output that ends in ": ", or that matches PROMPT (for ssh and an account's shell). Prints all of the
command's output, and appends each prompt to the file that TYPIST_PROMPTS names. TYPIST_COLUMNS sets the
terminal's width, which is otherwise unknown."""
import fcntl
import os
import pty
import re
import select
import struct
import sys
import termios

PROMPT = re.compile(r"(: |\)\? |\w@\w+> )$")
HINT = "(press TAB for no echo) "  # systemd prints this after a prompt, sometimes in a separate write
at = sys.argv.index("--")
answers = [a.split("=", 1) for a in sys.argv[1:at]]
pid, terminal = pty.fork()
if pid == 0:
    if "TYPIST_COLUMNS" in os.environ:
        fcntl.ioctl(0, termios.TIOCSWINSZ, struct.pack("4H", 24, int(os.environ["TYPIST_COLUMNS"]), 0, 0))
    os.execvp(sys.argv[at + 1], sys.argv[at + 1 :])
output = asked = ""
while select.select([terminal], [], [], 240)[0]:
    try:
        piece = os.read(terminal, 4096).decode(errors="replace")
    except OSError:  # the command has ended
        break
    if not piece:
        break
    output += piece
    asked += piece.replace(HINT, "")
    if PROMPT.search(asked):
        prompt = asked.splitlines()[-1]
        answer = next((a for p, a in answers if re.search(p, prompt)), None)
        if answer is None and select.select([terminal], [], [], 5)[0]:
            continue  # a read has ended in the middle of a line that only resembles a prompt
        if answer is None:
            sys.exit(f"{output}\nno answer to: {prompt}")
        with open(os.environ.get("TYPIST_PROMPTS", os.devnull), "a", encoding="utf-8") as prompts:
            print(prompt, file=prompts)
        os.write(terminal, answer.encode() + b"\n")
        asked = ""
print(output.replace("\r", ""))
sys.exit(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))
