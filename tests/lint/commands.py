#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Requires a row in commands.txt for every command of ringkeep and ringkeep-gateway, whose check CI runs."""
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

TABLE = Path("tests/lint/commands.txt")
sys.path.insert(0, "tests/lib")
sys.dont_write_bytecode = True
import admin_table  # noqa: E402


def commands() -> set[str]:
    """The commands that a user can type, under the names that help shows."""
    admin = [name for name, command in admin_table.COMMANDS.items() if not command.internal]
    local = re.findall(r'^(?:LOCAL|CLIENT)\("([^"]+)",[^"]*"[^"]', Path("cli/local.def").read_text(), re.M)
    public = dict(re.findall(r'"(.*)", "(.*)"', Path("proto/answer.c").read_text().split("renamed[] =")[1].split(";")[0]))
    gateway = re.findall(r"ringkeep-gateway \[--config FILE] ([a-z-]+)", Path("gateway/gateway_main.c").read_text())
    return {public.get(name, name) for name in admin + local} | {f"ringkeep-gateway {name}" for name in gateway}


def ci_code(name: str) -> str:
    """A script without its comments, or nothing if CI does not run it."""
    script = next(Path("tests/e2e").glob(f"*/{name}.sh"), Path(f"tests/e2e/{name}.sh"))
    asked = subprocess.run(["bash", "-c", '. tests/run/suites.sh && in_ci_suite "$0"', name], check=False)
    if asked.returncode != 0 or not script.exists():
        return ""
    return re.sub(r"(?m)^\s*#.*", "", script.read_text())


def problems() -> Iterator[str]:
    listed: set[str] = set()
    script = code = ""
    for line in re.findall(r"(?m)^ *[^#\s].*", TABLE.read_text()):
        if not line.startswith(" "):
            script, code = line, ci_code(line)
            continue
        names, check = line.strip().split(": ", 1)
        listed.update(names.split(", "))
        if check not in code:
            yield f"{names}: CI runs no check '{check}' in {script}"
    existing = commands()
    yield from (f"{name}: add a check of its effect to CI's tests, and name it here" for name in sorted(existing - listed))
    yield from (f"{name}: there is no such command" for name in sorted(listed - existing))


if __name__ == "__main__":
    sys.exit("\n".join(f"{TABLE}: {problem}" for problem in problems()) or 0)
