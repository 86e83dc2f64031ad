#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Selects tests by the table tests/run/areas.txt. Run it at the top of the checkout.

changed.py since COMMIT  prints each test that the differences from COMMIT concern, and a file that selects it; "" stands
                         for the commit where this branch left its upstream, or else main; ONLY narrows the selection
changed.py feature NAME  prints the value of ONLY for the row @NAME
changed.py check         fails if the table omits a directory, a file of tests or a long script, or names what does not exist
"""
import functools
import os
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

sys.dont_write_bytecode = True
import needs  # noqa: E402

TABLE = "tests/run/areas.txt"
TEST = re.compile(r"tests/(?:e2e/\w+/(\w+)\.sh|unit/.+/(\w+)\.c|standalone/(\w+)\.run)")
# Scripts name the files of these directories without a path.
NEARBY = ("tests/e2e/gateway", "tests/lib")


def git(*arguments: str) -> str | None:
    done = subprocess.run(["git", *arguments], capture_output=True, text=True, errors="replace")
    return done.stdout if done.returncode == 0 else None


def listed(command: str, *arguments: str) -> set[str]:
    names = git(command, "-z", *arguments)
    if names is None:
        sys.exit(f"error: git {command} failed; selecting tests needs a Git checkout")
    return set(names.split("\0")) - {""}


@functools.cache
def files() -> set[str]:
    return {path for path in listed("ls-files", "-co", "--exclude-standard") if os.path.isfile(path)}


@functools.cache
def tests() -> dict[str, str]:
    """The file of each test that tests/run/run.sh knows."""
    return {m[m.lastindex]: m[0] for m in map(TEST.fullmatch, files()) if m} | {"lint": TABLE}


# -- the table --

@functools.cache
def table() -> dict[str, list[str]]:
    rows: dict[str, list[str]] = {}
    for row in re.findall(r"(?m)^[^#\s].*(?:\n[ \t]+\S.*)*", Path(TABLE).read_text()):
        key, *words = row.split()
        rows.setdefault(key, []).extend(words)
    return rows


def words_of(key: str) -> list[str]:
    """The row's prefixes and targets, with those of its subjects."""
    return [word for one in table().get(key, []) for word in (words_of(one) if one[0] == "@" else [one])]


@functools.cache
def pattern_of(key: str) -> re.Pattern:
    glob = (key + "*" if key.endswith("/") else key).removeprefix("./")
    return re.compile(re.escape(glob).replace(r"\*\*", ".+").replace(r"\*", "[^/]*"))


def keys_of(path: str) -> list[str]:
    return [key for key in table() if key[0] != "@" and pattern_of(key).fullmatch(path)]


def is_directory(key: str) -> bool:
    return key.endswith(("/", "/**"))


@functools.cache
def tests_of(key: str) -> set[str]:
    return {name for name in tests() if name.startswith(tuple(words_of(key)))}


# -- what the tests use --

@functools.cache
def used_by(path: str) -> set[str]:
    """The files that a test's file names. A header or .run file stands for the C files that begin with its name."""
    if not path.startswith("tests/") or not path.endswith((".c", ".h", ".def", ".run", ".sh", ".py")):
        return set()
    text, named = needs.read(Path(path))
    used = {str(one) for one in named}
    if path.endswith((".c", ".h", ".def")):
        text = " ".join(re.findall(r'"((?:tests/|docs/)[\w./-]+|\w+\.\w+)"', Path(path).read_text()))
    if path.endswith(".h"):
        used |= {str(one) for one in Path(path).parent.glob(f"{Path(path).stem}*.c")}
    if path.endswith(".run"):
        used.add(path.removesuffix("run") + "c")
    for word in set(re.findall(r"[\w./-]+", text)):
        parts = word.split("/")
        used |= {"/".join(parts[i:]) for i in range(len(parts) - 1)} | {f"tests/standalone/{parts[-1]}.c"}
        used |= {f"{directory}/{parts[-1]}" for directory in (*NEARBY, os.path.dirname(path))}
    return used & files()


@functools.cache
def users() -> dict[str, set[str]]:
    """The tests that use each file, directly or not."""
    found: dict[str, set[str]] = {}
    for name, source in tests().items():
        pending = [source]
        while pending:
            path = pending.pop()
            if name not in found.setdefault(path, set()):
                found[path].add(name)
                pending += used_by(path)
    return found


def concerned_by(path: str) -> set[str]:
    units = {name for name, source in tests().items() if source.startswith(f"tests/unit/{path.split('/')[0]}/")}
    return {"lint"}.union(units, users().get(path, ()), *map(tests_of, keys_of(path)))


# -- the commands --

def commit_of(given: str) -> str:
    if given:
        commit = git("rev-parse", "--verify", "--end-of-options", given + "^{commit}")
    else:
        commit = git("merge-base", "HEAD", "@{upstream}") or git("merge-base", "HEAD", "main")
    if commit is None:
        problem = f"this checkout has no commit '{given}'" if given else "found neither an upstream branch nor main"
        sys.exit(f"error: {problem}; name the commit before your change, as in SINCE=HEAD~2")
    return commit.strip()


def since(given: str) -> None:
    commit = commit_of(given)
    changed = sorted(listed("diff", "--name-only", "--no-renames", commit, "--") | listed("ls-files", "-o", "--exclude-standard"))
    only = "|".join(filter(None, os.environ.get("ONLY", "").split(",")))
    selected = {name: path for path in reversed(changed) for name in concerned_by(path) if re.search(only, name)}
    if only and not selected:
        sys.exit(f"error: ONLY matches none of the tests for the differences from {commit[:8]}")
    for name in sorted(selected):
        print(f"{name:40} {selected[name]}")
    print(f"files that differ from {commit[:8]}: {len(changed)}; tests selected: {len(selected)}", file=sys.stderr)
    targets = {word for path in changed for key in keys_of(path) for word in words_of(key) if word.startswith("make:")}
    if targets:
        print("run these separately:", ", ".join(sorted(targets)).replace(":", " "), file=sys.stderr)


def feature(name: str) -> None:
    if not words_of("@" + name):
        sys.exit(f"error: {TABLE} has no row @{name}")
    print(",".join("^" + prefix for prefix in words_of("@" + name)))


def omissions() -> Iterator[str]:
    for path in files():
        if not path.startswith("tests/"):
            if not any(map(is_directory, keys_of(path))):
                yield f"the directory {os.path.dirname(path)}/ has no row"
        elif path not in users() and not keys_of(path):
            yield f"no test names {path}, and it has no row"
    selected = set().union(*(tests_of(key) for key in table() if is_directory(key) and not key.startswith("tests/")))
    script = '. tests/run/suites.sh; for name; do ! is_long "$name" || echo "$name"; done'
    for name in subprocess.check_output(["bash", "-c", script, "bash", *(set(tests()) - selected)], text=True).split():
        yield f"no source directory selects the long script {name}; add its prefix to the rows of those that it tests"


def stale_entries() -> Iterator[str]:
    targets = {"make:" + name for name in re.findall(r"(?m)^([\w-]+):", Path("tests/targets.mk").read_text())}
    for key, words in table().items():
        if not words:
            yield f"the row {key} is empty"
        if key[0] != "@" and not any(map(pattern_of(key).fullmatch, files())):
            yield f"{key} matches no file"
        for word in words:
            if word not in table() and word not in targets and not any(name.startswith(word) for name in tests()):
                yield f"{word} in the row {key} is no subject, target or beginning of a test's name"


def check() -> None:
    sys.exit("\n".join(f"{TABLE}: {problem}" for problem in sorted({*omissions(), *stale_entries()})) or 0)


if __name__ == "__main__":
    command = {("since", 3): since, ("feature", 3): feature, ("check", 2): check}.get(("".join(sys.argv[1:2]), len(sys.argv)))
    sys.exit(command(*sys.argv[2:]) if command else __doc__)
