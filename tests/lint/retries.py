#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Refuses a test script that repeats an action without reporting it, because that would hide an outage.

An action is a command that logs in, uses a key or restarts a member, directly or through shell functions. It gets one
attempt, or retry_ok, or repeat_until (tests/lib/tally.sh); a loop of its own must call `retried`. Waiting for a refusal
is allowed. If failing is the purpose of a repetition, say why in a comment `# no retry: ...` on its line or the one before.
"""
import pathlib
import re
import subprocess
import sys
from collections.abc import Iterator

WORD = r"""(?:"[^"]*"|'[^']*'|\S+)"""
WAIT = re.compile(rf"\b(?:(?:wait_ok|wait_for) {WORD} {WORD}|until_true|^\s*until|[{{;] until) (.*)")
LOOP = re.compile(r"(?:^\s*|[{;] )(?:while|for (?:_|try|attempt) in) ")
LEAVES_ON_SUCCESS = re.compile(r"(?:.*; )?(.*) && (?:return(?: 0)?|break)\s*(?:;|$)")
DEFINITION = re.compile(r"^(\s*)(\w+)\(\) [({](.*)")
ACTION = re.compile(r"""pin-file|--login\b|\$\{(?:po|co|so|krco|officers)\[@\]\}|\b(?:stop_member|start_member|asked)\b"""
                    r"""|\b(?:backup create|key create)\b|\b(?:en|de)crypt/|>&"?(?:\d\b(?<![12])|\$calls)""")
WRAPPER = re.compile(r'(?:^|[;&]|=\S+)\s*"\$@"')
REFUSAL = re.compile(r"\s*(?:refused(?:_text)? [1-9]|asked \S+ '\^error)")


def code_of(path: pathlib.Path) -> list[str]:
    """The script's lines without comments. A continued line moves to its first line."""
    lines = [re.sub(r"(?:^|\s)#(?: .*|!.*)?$", "", line) for line in path.read_text().split("\n")]
    for i in reversed(range(len(lines) - 1)):
        if lines[i].endswith(("\\", "&&", "||")):
            lines[i:i + 2] = [lines[i].rstrip("\\ ") + " " + lines[i + 1].strip(), ""]
    return lines


def block(lines: list[str], first: int, end: str) -> list[str]:
    """The lines from `first` to the one that has the same indentation and begins with `end`."""
    if re.search(rf"{end}[;\s}}]*$", lines[first].split("()", 1)[-1]):
        return [lines[first]]
    indent = re.match(r"\s*", lines[first])[0]
    last = next((i for i in range(first + 1, len(lines)) if re.match(indent + end, lines[i])), first)
    return lines[first:last + 1]


def functions_of(path: pathlib.Path, seen: set[pathlib.Path]) -> dict[str, str]:
    """The bodies of the functions that the script and its libraries define."""
    if path in seen or not path.is_file():
        return {}
    seen.add(path)
    functions = {}
    for library in re.findall(r"# shellcheck source=(\S+)", path.read_text()):
        functions |= functions_of(pathlib.Path(library), seen)
    lines = code_of(path)
    for number, line in enumerate(lines):
        if found := DEFINITION.match(line):
            functions[found[2]] = "\n".join([found[3], *block(lines, number, r"[})]")[1:]])
    return functions


def acts(command: str, functions: dict[str, str], seen: set[str]) -> bool:
    if REFUSAL.match(command):
        return False
    if ACTION.search(command):
        return True
    unquoted = re.sub(r'"[^"$]*"', '""', command)
    # A function is called at the start of a command, or by a wrapper such as `other signs`.
    starts = re.findall(r"(?:^|[;&|({\n])\s*(?:(?:then|do|else|if) |eval ')?!?\s*(?:\w+=\S+ )*(\w+)(?: (\w+))?", unquoted)
    called = {first for first, _ in starts} | {second for first, second in starts if WRAPPER.search(functions.get(first, ""))}
    called = (called & functions.keys()) - seen
    seen |= called
    return any(acts(functions[name], functions, seen) for name in called)


def repeated(lines: list[str]) -> Iterator[tuple[int, str]]:
    """The line index and the text of each command that is repeated silently until it succeeds."""
    for number, line in enumerate(lines):
        for part in re.split(r" && | \|\| |(?<=\S); (?=do\b|done\b|local\b|})", line):
            if (found := WAIT.search(part)) and "retried" not in "".join(block(lines, number, "done") if "until " in part else []):
                yield number, found[1]
        if LOOP.search(line) and "retried" not in "".join(body := block(lines, number, "done")):
            yield from ((number, found[1]) for found in map(LEAVES_ON_SUCCESS.match, body) if found)


def findings(path: pathlib.Path) -> Iterator[str]:
    functions, written = functions_of(path, set()), path.read_text().split("\n")
    for number, command in repeated(code_of(path)):
        if "# no retry: " not in written[number] + written[number - 1] and acts(command, functions, set()):
            yield f"{path}:{number + 1}: `{command.strip()[:60]}` is repeated silently; use one attempt, retry_ok or repeat_until"


def main() -> int:
    scripts = sys.argv[1:] or subprocess.check_output(["git", "ls-files", "tests/*.sh"], text=True).split()
    found = [line for path in scripts for line in findings(pathlib.Path(path))]
    for line in found:
        print(line)
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
