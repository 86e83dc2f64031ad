#!/usr/bin/env -S python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Requires each %s in a printed command to get its text from base/shell_word.h, since users paste such lines into a
shell. quoting.txt lists the arguments that cannot hold a user's text. With file names, it checks only those files."""
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

from conditions import PRODUCT
from messages import STRING, arguments, joined

EXCEPTIONS = "tests/lint/quoting.txt"
TOKEN = re.compile(rf"/\*.*?\*/|{STRING}|'(?:[^'\\]|\\.)+'|\b(\w+)\(", re.S)
FORMAT = re.compile(rf"\s*(?:[A-Z_0-9]+\s*)*{STRING}(?:\s*(?:{STRING}|[A-Z][\w]*))*\s*")
CONVERSION = re.compile(r"%%|%[-+ #0]*(\*|\d*)(?:\.(\*|\d*))?(?:hh?|ll?|[zjt])?([a-zA-Z]?)")
PROGRAMS = r"ringkeep(?:d|-[a-z]+)?|vault|bao|ssh|systemctl|journalctl|kubectl|openssl|curl|chown|chmod|mkdir|rm|mv|cp"
# A command begins with a program after a colon, quote, indentation or verb. Advice can also name only options.
BEGIN = re.compile(rf"(?:(?:^|: |  |['`]|\b(?:run|see|with|check|use|exec) )(?:{PROGRAMS}) (?=[-a-z%\d])"
                   r"|(?:\b(?:add|with|give|write|and|use|or|it:) |^ +|\n +)(?=--[a-z]))")
END = re.compile(r"[;,:.)](?:\s|$)|(?<!\\)\n|`| \(| (?:and|or|on|as|to|at|in|is|has|from|if|for|with|which|that|of) ")
CONSTANT = rf"(?:{STRING}|[A-Z][A-Z_\d]+)(?:\s*{STRING})*"
SAFE = re.compile(rf"{CONSTANT}|(?:SHELL_WORD\w*|shell_word_or|role_name|hex_from)\(.*\)|(?:s->)?command->name", re.S)
HELP = "cli/main/"  # prints only the names and examples of commands
NOT_PRINTED = {"syserr", "syserr_code"}  # these name a failed system call, such as chmod


def commands(text: str) -> Iterator[tuple[int, int]]:
    for begin in BEGIN.finditer(text):
        end = END.search(text, begin.end() - 1)
        stop = end.start() if end else len(text)
        closing = re.search(r"(?<![ =])'(?= |$)", text[begin.end():stop]) if begin[0][0] == "'" else None
        yield begin.end(), begin.end() + closing.start() if closing else stop


def is_safe(argument: str, quoted: list[str]) -> bool:
    """`quoted` has the variables that hold a quoted word. Both values of a conditional expression must be safe."""
    choice = re.fullmatch(rf"[^?]*\? ({CONSTANT}|[^:]*) : (.*)", argument)
    if choice and not SAFE.fullmatch(argument):
        return all(is_safe(value, quoted) for value in choice.groups())
    return argument in quoted or SAFE.fullmatch(argument) is not None


def of_call(given: list[str], quoted: list[str]) -> Iterator[tuple[str, str]]:
    """Yields each argument that a command takes unquoted, or that the format would damage, with the problem."""
    at = next((i for i, a in enumerate(given) if FORMAT.fullmatch(a) and "%" in a), None)
    if at is None:
        return
    text, rest = "".join(joined(given[at])), (" ".join(a.split()) for a in given[at + 1:])
    spans = list(commands(text))
    for c in (c for c in CONVERSION.finditer(text) if c[0] != "%%"):
        argument = [next(rest, "") for _ in range(1 + c[0].count("*"))][-1]
        if argument.startswith("SHELL_WORD") and (c[2] is not None or text[c.start() - 1:c.end() + 1] == "'%s'"):
            yield argument, "is quoted already, so print it with a plain %s"
        elif c[3] == "s" and argument and any(a <= c.start() < b for a, b in spans) and not is_safe(argument, quoted):
            yield argument, f"is part of a command; print it with SHELL_WORD, or explain in {EXCEPTIONS} why it is safe"


def of_file(name: str) -> Iterator[tuple[int, str, str]]:
    text = Path(name).read_text(encoding="utf-8")
    code = TOKEN.sub(lambda m: re.sub(r"[^\n]", " ", m[0]) if m[0].startswith("/*") else m[0], text)
    for call in TOKEN.finditer(code):
        if call[1] and call[1] not in NOT_PRINTED and "%" in code[call.end():code.find(";\n", call.end())]:
            function = code[code.rfind("\n{", 0, call.start()):call.start()]
            for argument, problem in of_call(arguments(code, call.end()), re.findall(r"(\w+) = SHELL_WORD", function)):
                yield code.count("\n", 0, call.start()) + 1, argument, problem


def sources() -> list[str]:
    tracked = subprocess.run(["git", "ls-files", *PRODUCT], capture_output=True, text=True, check=True).stdout.split()
    return [name for name in tracked if name.endswith(".c") and not name.startswith(HELP)]


def main() -> int:
    names = sys.argv[1:] or sources()
    rows = [line.split(" | ") for line in Path(EXCEPTIONS).read_text(encoding="utf-8").splitlines() if line[:1] != "#"]
    allowed = {(name, argument) for name, argument, _ in rows if name in names}
    found = [(name, *finding) for name in names for finding in of_file(name)]
    wrong = [f"{name}:{line}: {argument} {problem}" for name, line, argument, problem in found if (name, argument) not in allowed]
    wrong += [f"{EXCEPTIONS}: no command in {name} takes {argument}" for name, argument in sorted(allowed - {(f[0], f[2]) for f in found})]
    for problem in wrong:
        print(problem)
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main())
