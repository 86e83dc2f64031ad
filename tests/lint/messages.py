#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks that every command-line message has a test case. Each message in cli, and each refusal in
the daemon's ADMIN_DIRECTORIES, must be covered by a row of tests/unit/cli/cli_errors.def or of the
table in tests/e2e/cli/cli_errors.sh. A row covers the message that its text matches best."""
import re
import sys
from collections.abc import Iterator
from difflib import SequenceMatcher
from pathlib import Path
from typing import NamedTuple

TABLE, SCRIPT = "tests/unit/cli/cli_errors.def", "tests/e2e/cli/cli_errors.sh"
ADMIN_DIRECTORIES = ("account", "admin", "admin_listener", "audit", "command", "health", "keyring")
STRING = r'"(?:[^"\\]|\\.)*"'
TOKEN = re.compile(rf"{STRING}|'(?:[^'\\]|\\.)+'|[(),]|[^\"'(),]+")
# The index of each function's message argument. Later arguments may hold further parts of the message.
PRINTERS = {"cli_error": 2, "failure_set": 2, "notice": 1, "fault": 1, "doctor_add_finding": 3, "loss_add_sign": 1,
            "cli_warning": 1, "cli_note": 1, "cli_remark": 1, "fprintf": 1, "screen_printf": 1}
# What precedes the format of these functions. cli/cli.h has a macro with the same name for each.
PREFIXES = {"cli_warning": "ringkeep: warning: ", "cli_note": "ringkeep: note: ", "cli_remark": "ringkeep: "}
REFUSES = {"admin_fail": 2, "send_failure": 2, "begin_zeroize": 2}
MIN_MATCH = 10  # characters that a row must share with a message to cover it
NO_REFUSAL = r"\b(?:admin_text|admin_step(?:_as)?|admin_core|admin_propose|admin_preview|log_\w+)\("


class Message(NamedTuple):
    source: str
    line: int
    text: str


class Row(NamedTuple):
    source: str  # empty to match any source
    words: str


def unquote(text: str) -> str:
    return re.sub(r"\\(.)", lambda m: {"n": "\n", "r": "\r"}.get(m[1], m[1]), text)


def joined(text: str) -> list[str]:
    """Returns the string literals of C code, with adjacent ones concatenated."""
    return [unquote("".join(re.findall(r'"((?:[^"\\]|\\.)*)"', m[0]))) for m in re.finditer(rf"{STRING}(?:\s*{STRING})*", text)]


def arguments(text: str, at: int) -> list[str]:
    """Returns the arguments of the call whose opening parenthesis precedes `at`."""
    depth, out = 1, [""]
    while depth > 0:
        token = TOKEN.match(text, at)
        assert token is not None
        at = token.end()
        depth += (token[0] == "(") - (token[0] == ")")
        if token[0] == "," and depth == 1:
            out.append("")
        elif depth > 0:
            out[-1] += token[0]
    return out


def source_name(path: Path) -> str:
    """Returns the path without its top-level directory and suffix."""
    return "/".join(path.with_suffix("").parts[1:])


def source_text(path: Path) -> str:
    """Returns the file with its comments blanked, which keeps the line numbers."""
    text = path.read_text(encoding="utf-8")
    return re.sub(r"/\*.*?\*/", lambda m: re.sub(r"[^\n]", " ", m[0]), text, flags=re.S)


def of_shell(path: Path) -> Iterator[Message]:
    text = re.sub(r"\bCLI_(WARNING|NOTE|REMARK)\b", lambda m: f'"{PREFIXES[m[0].lower()]}"', source_text(path))
    for call in re.finditer(rf"\b({'|'.join(PRINTERS)})\(", text):
        given = arguments(text, call.end())
        if "DOCTOR_OK(" in ", ".join(a.strip() for a in given) or (call[1].endswith("printf") and not given[0].endswith("err")):
            continue
        line = text.count("\n", 0, call.start()) + 1
        for i, argument in enumerate(given[PRINTERS[call[1]]:]):
            for literal in joined(argument):
                if call[1].endswith("printf") and not literal.startswith(("ringkeep: ", "problem: ")):
                    continue  # not an error message
                if i == 0:
                    yield Message(source_name(path), line, PREFIXES.get(call[1], "") + literal)
                elif literal.count(" ") > 2 and call[1] not in PREFIXES:
                    yield Message(source_name(path), line, literal)


def refusals_only(text: str) -> str:
    """Blanks the arguments of calls whose strings are not refusals: reply fields, log lines and progress texts."""
    for call in re.finditer(NO_REFUSAL, text):
        inside = "".join(arguments(text, call.end())) + "," * (len(arguments(text, call.end())) - 1)
        text = text[:call.end()] + re.sub(r"[^\n]", " ", inside) + text[call.end() + len(inside):]
    return text


def functions(text: str) -> dict[str, tuple[int, str]]:
    found = re.finditer(r"^[a-z][^;{}()]*?\b(\w+)\([^;{}]*\)\n\{\n(.*?)^\}", text, re.M | re.S)
    return {m[1]: (m.start(2), m[2]) for m in found}


def of_member(path: Path) -> Iterator[Message]:
    """Yields the sentences in the daemon's functions that refuse a command, and in the helpers that supply their text."""
    text = refusals_only(source_text(path))
    known = functions(text)
    refusing = {n for n, (_, body) in known.items() if re.search(rf"\b(?:{'|'.join(REFUSES)})\(", body)}
    refusing |= {n for n in known if re.search(rf"^static const char \*{n}\(", text, re.M) and any(f"{n}(" in known[r][1] for r in refusing)}
    pieces = [known[n] for n in refusing] if path.stem != "error_text" else [(0, text)]
    for start, body in pieces:
        for m in re.finditer(rf"{STRING}(?:\s*{STRING})*", body):
            for literal in joined(m[0]):
                if literal.count(" ") > 1 and "doing = " not in body[max(0, m.start() - 9):m.start()]:
                    yield Message(source_name(path), text.count("\n", 0, start + m.start()) + 1, literal)


def rows() -> Iterator[Row]:
    text = "".join(p.read_text(encoding="utf-8") for p in sorted(Path(TABLE).parent.glob("cli_errors*.def")))
    for m in re.finditer(r"^(OFFLINE|HEARS|TYPES|TESTED|NEVER)\(", text, re.M):
        given = arguments(text, m.end())
        source, words = joined(given[0])[0], joined(given[1])[0]
        if m[1] == "TESTED" and words not in Path(joined(given[2])[0]).read_text(encoding="utf-8"):
            sys.exit(f"{TABLE}: {joined(given[2])[0]} has no '{words}'")
        yield Row(source, words)
    for m in re.finditer(r"^\d+\|([^|]+)\|", Path(SCRIPT).read_text(encoding="utf-8"), re.M):
        yield from (Row("", piece.strip()) for piece in m[1].split(".*"))


def fixed(message: str) -> list[str]:
    """Returns the constant parts of a format string."""
    return [p.strip() for p in re.split(r"%[-.*\d]*(?:ll|z)?[a-z]|\n", message.removeprefix("ringkeep: "))]


def weight(message: str, words: str) -> int:
    """Returns how many characters of the message occur in `words`, or 0 if too few do to identify it."""
    pieces = fixed(message)
    if not re.search("[a-z]{3}", "".join(pieces)):
        return 1  # the entire text comes from the system or the library
    common = [SequenceMatcher(None, p, words, False).find_longest_match().size for p in pieces]
    return sum(c for c in common if c > 3) if max(common) >= min(MIN_MATCH, max(map(len, pieces))) else 0


def main() -> int:
    messages = [m for p in sorted(Path("cli").rglob("*.c")) for m in of_shell(p)]
    messages += [m for name in ADMIN_DIRECTORIES for p in sorted(Path("appliance", name).glob("*.c")) for m in of_member(p)]
    own = [m for m in messages if re.search("[a-z]{3}", "".join(fixed(m.text)))]
    named: set[tuple[str, str]] = set()
    wrong: list[str] = []
    for row in rows():
        fits = [(weight(m.text, row.words), m) for m in messages if row.source in ("", m.source)]
        best = max((w for w, _ in fits), default=0)
        named |= {(m.source, m.text) for w, m in fits if w == best > 0}
        if best == 0 and row.source != "" and len(row.words) >= MIN_MATCH:
            wrong.append(f"{TABLE}: {row.source} does not say '{row.words}'")
    wrong += [f"{m.source}.c:{m.line}: no case for: {m.text.strip()}" for m in own if (m.source, m.text) not in named]
    print("\n".join(wrong) if wrong else f"{len({(m.source, m.text) for m in own})} messages have a case")
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main())
