#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Applies private.txt and differences.txt for tests/compat/run.sh.

tables.py select SOURCES ONLY        prints the release's scripts that use only public interfaces
tables.py helpers SOURCES NAME...    prints the make targets of the release's helper programs that these use
tables.py amend COPY                 replaces the listed assertions in a copy of the release's sources
tables.py judge NAME EXIT_CODE LOG   rewrites a script's log, so that exactly the listed differences pass
"""
import fnmatch
import os
import pathlib
import re
import sys

HERE = pathlib.Path(__file__).resolve().parent
sys.dont_write_bytecode = True
sys.path.insert(0, str(HERE.parent / "run"))
import needs  # noqa: E402

DIFFERENCES = pathlib.Path(os.environ.get("DIFFERENCES", HERE / "differences.txt"))
REPLACEMENT = re.compile(r"(\S+): (.+) => (.+)")


def rows(table: pathlib.Path, columns: int) -> list[list[str]]:
    lines = [line for line in table.read_text().splitlines() if line and not line.startswith("#")]
    found = [[cell.strip() for cell in line.split(" | ", columns - 1)] for line in lines]
    for row in found:
        if len(row) != columns or not all(row):
            sys.exit(f"error: {table}: the row for '{row[0]}' needs {columns} columns, of which the last is the reason")
    return found


def select(sources: str, only: str) -> None:
    scripts = {path.stem for path in pathlib.Path(sources, "tests/e2e").glob("*.sh")}
    private = {name for names, _ in rows(HERE / "private.txt", 2) for name in names.split()}
    public = scripts - private
    if stale := (private - scripts) | ({row[0] for row in rows(DIFFERENCES, 3)} - public):
        sys.exit(f"error: the tables in tests/compat name scripts that the release lacks or that do not run: {' '.join(sorted(stale))}")
    pattern = "|".join(filter(None, only.split(",")))
    chosen = [name for name in public if re.search(pattern, name)]
    if not chosen:
        sys.exit(f"error: no public script of the last release has '{only}' in its name; see tests/compat/private.txt")
    print("\n".join(sorted(chosen, key=lambda name: (not name.endswith("_long"), name))))


def helpers(sources: str, names: list[str]) -> None:
    os.chdir(sources)
    targets = set()
    for name in names:
        # Every script sources e2e.sh, but few use its key generator.
        text = needs.text_of(pathlib.Path(f"tests/e2e/{name}.sh"), {pathlib.Path("tests/lib/e2e.sh")})
        targets.update(needs.programs_in(re.sub("maker_begin|while_making", "key_generator", text)))
    for target in sorted(targets):
        print(f"build/dev/{target}")


def amend(copy: str) -> None:
    for _, check, _ in rows(DIFFERENCES, 3):
        if found := REPLACEMENT.fullmatch(check):
            name, released, today = (part.replace(r"\n", "\n") for part in found.groups())
            file = pathlib.Path(copy, name)
            text = file.read_text() if file.is_file() else ""
            if text.count(released) != 1:
                sys.exit(f"error: {DIFFERENCES}: the release's {name} must contain '{released}' exactly once")
            file.write_text(text.replace(released, today))


def judge(name: str, code: int, log: pathlib.Path) -> None:
    listed = {check: reason for script, check, reason in rows(DIFFERENCES, 3) if script == name}
    lines = log.read_text(errors="replace").splitlines()
    for found in filter(None, map(REPLACEMENT.fullmatch, list(listed))):
        lines.append(f"# difference: {name}: an assertion in {found[1]}: {listed.pop(found[0])}")
    if code != 0 and (code != 1 or not any(line.startswith("not ok ") for line in lines)):
        lines.append(f"not ok the script exits with {code}")
    seen = set()
    for number, line in enumerate(lines):
        check = line.removeprefix("not ok ")
        pattern = next((pattern for pattern in listed if check != line and fnmatch.fnmatchcase(check, pattern)), None)
        if pattern is not None:
            seen.add(pattern)
            lines[number] = f"ok differs as listed: {check}\n# difference: {name}: {check}: {listed[pattern]}"
    lines += [f"not ok a listed difference has vanished: {pattern}" for pattern in listed if pattern not in seen]
    log.write_text("".join(f"{line}\n" for line in lines))


if __name__ == "__main__":
    match sys.argv[1:]:
        case ["select", sources, only]:
            select(sources, only)
        case ["helpers", sources, *names]:
            helpers(sources, names)
        case ["amend", copy]:
            amend(copy)
        case ["judge", name, code, log]:
            judge(name, int(code), pathlib.Path(log))
        case _:
            sys.exit(__doc__)
