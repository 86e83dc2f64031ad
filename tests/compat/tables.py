#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Applies releases.txt, private.txt and differences.txt for tests/compat/run.sh.

tables.py releases FROM                      prints RELEASE=COMMIT for the releases in FROM, or for all if that is empty
tables.py select RELEASE SOURCES ONLY        prints the release's scripts that use only public interfaces
tables.py helpers SOURCES NAME...            prints the make targets of the release's helper programs that these use
tables.py amend RELEASE COPY                 replaces the listed assertions in a copy of the release's sources
tables.py judge RELEASE NAME EXIT_CODE LOG   rewrites a script's log, so that exactly the listed differences pass

In private.txt and differences.txt, a line such as [1.0.0] names the releases that the following rows concern.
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
REPLACEMENT = re.compile(r"(\S+): (.+) => ?(.*)")


def cells(table: pathlib.Path, line: str, columns: int) -> list[str]:
    first, _, rest = line.partition(" | ")
    row = [cell.strip() for cell in [first, *rest.rsplit(" | ", columns - 2)]]  # a replaced text may have a pipe
    if len(row) != columns or not all(row):
        sys.exit(f"error: {table}: the row for '{row[0]}' needs {columns} columns, of which the last is the reason")
    return row


def lines_of(table: pathlib.Path) -> list[str]:
    return [line for line in table.read_text().splitlines() if line and not line.startswith("#")]


def commits(wanted: list[str]) -> dict[str, str]:
    """The commit of each wanted release, or of all releases if none is named."""
    table = HERE / "releases.txt"
    known = {row[0]: row[1] for row in (cells(table, line, 2) for line in lines_of(table))}
    if unknown := set(wanted) - set(known):
        sys.exit(f"error: {table} has no release {' '.join(sorted(unknown))}; it has {' '.join(known)}")
    return {release: commit for release, commit in known.items() if not wanted or release in wanted}


def rows(table: pathlib.Path, columns: int, release: str) -> list[list[str]]:
    found, concerned = [], commits([])
    for line in lines_of(table):
        if line.startswith("["):
            concerned = commits(line.strip("[]").split())
        elif release in concerned:
            found.append(cells(table, line, columns))
    return found


def select(release: str, sources: str, only: str) -> None:
    scripts = {path.stem for path in pathlib.Path(sources, "tests/e2e").rglob("*.sh")}
    private = {name for names, _ in rows(HERE / "private.txt", 2, release) for name in names.split()}
    public = scripts - private
    if stale := (private - scripts) | ({row[0] for row in rows(DIFFERENCES, 3, release)} - public):
        sys.exit(f"error: the tables in tests/compat name scripts that {release} lacks or that do not run: {' '.join(sorted(stale))}")
    pattern = "|".join(filter(None, only.split(",")))
    for name in sorted(public, key=lambda name: (not name.endswith("_long"), name)):
        if re.search(pattern, name):
            print(name)


def helpers(sources: str, names: list[str]) -> None:
    os.chdir(sources)
    targets = set()
    for name in names:
        # Every script sources e2e.sh, but few use its key generator.
        text = needs.text_of(needs.script_of(name), {pathlib.Path("tests/lib/e2e.sh")})
        targets.update(needs.programs_in(re.sub("maker_begin|while_making", "key_generator", text)))
    for target in sorted(targets):
        print(f"build/dev/{target}")


def unescape(text: str) -> str:
    return re.sub(r"\\([\\n])", lambda escape: escape[1].replace("n", "\n"), text)


def amend(release: str, copy: str) -> None:
    for _, check, _ in rows(DIFFERENCES, 3, release):
        if found := REPLACEMENT.fullmatch(check):
            name, released, today = (unescape(part) for part in found.groups())
            file = pathlib.Path(copy, name)
            text = file.read_text() if file.is_file() else ""
            if text.count(released) != 1:
                sys.exit(f"error: {DIFFERENCES}: {name} of {release} must contain '{released}' exactly once")
            file.write_text(text.replace(released, today))


def judge(release: str, name: str, code: int, log: pathlib.Path) -> None:
    listed = {check: reason for script, check, reason in rows(DIFFERENCES, 3, release) if script == name}
    lines = log.read_text(errors="replace").splitlines()
    for found in filter(None, map(REPLACEMENT.fullmatch, list(listed))):
        lines.append(f"# difference: {release} {name}: an assertion in {found[1]}: {listed.pop(found[0])}")
    if code != 0 and (code != 1 or not any(line.startswith("not ok ") for line in lines)):
        lines.append(f"not ok the script exits with {code}")
    seen = set()
    for number, line in enumerate(lines):
        check = line.removeprefix("not ok ")
        pattern = next((pattern for pattern in listed if check != line and fnmatch.fnmatchcase(check, pattern)), None)
        if pattern is not None:
            seen.add(pattern)
            lines[number] = f"ok differs as listed: {check}\n# difference: {release} {name}: {check}: {listed[pattern]}"
    lines += [f"not ok a listed difference has vanished: {pattern}" for pattern in listed if pattern not in seen]
    log.write_text("".join(f"{line}\n" for line in lines))


if __name__ == "__main__":
    match sys.argv[1:]:
        case ["releases", wanted]:
            print(*(f"{release}={commit}" for release, commit in commits(wanted.replace(",", " ").split()).items()))
        case ["select", release, sources, only]:
            select(release, sources, only)
        case ["helpers", sources, *names]:
            helpers(sources, names)
        case ["amend", release, copy]:
            amend(release, copy)
        case ["judge", release, name, code, log]:
            judge(release, name, int(code), pathlib.Path(log))
        case _:
            sys.exit(__doc__)
