#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Prints the make targets that the named tests need: needs.py BUILD NAME...

A script needs the product, and every test program that it, or a script that it names, mentions.
"""
import pathlib
import re
import sys

SCRIPT = re.compile(r"\b(?:tests|bench)/[\w/.-]+\.(?:sh|py)\b|\.\./lib/[\w.-]+\.sh\b")
# Text in a script, and the targets below BUILD that it stands for.
PROGRAMS = {
    "ringkeep-bench": ["ringkeep-bench", "ringkeep-bench-p11"],
    "ringkeep-hsm-hooks": ["ringkeep-hsm-hooks"],
    "ringkeep-bench-module": ["ringkeep-bench-module"],
    "ringkeep-bench-stream": ["ringkeep-bench-stream"],
    "ringkeep-sim": ["ringkeep-sim"],
    "tests/attacks/attacks": ["tests/attacks/attacks"],
    "tests/chaos/bin": ["tests/chaos/bin/ringkeepd", "tests/chaos/chaos_client"],
    "tests/conformance/conformance": ["tests/conformance/conformance"],
    "tests/stc/bin": ["tests/stc/bin/ringkeepd"],
    "tests/older": ["tests/older/ringkeepd"],
    "tests/version4": ["tests/version4/ringkeepd"],
}


def text_of(script: pathlib.Path, seen: set[pathlib.Path]) -> str:
    """The script without its comments, followed by all scripts that it names."""
    if script in seen or not script.is_file():
        return ""
    seen.add(script)
    text = re.sub(r"(?m)^\s*#.*", "", script.read_text())
    named = (pathlib.Path(name.replace("../lib/", "tests/lib/")) for name in SCRIPT.findall(text))
    return text + "".join(text_of(other, seen) for other in named)


def script_needs(build: str, script: pathlib.Path) -> list[str]:
    text = text_of(script, set())
    words = set(re.findall(r"\w+", text))
    needs = ["tests/quick/ringkeep-hsm"]
    needs += [target for mention, targets in PROGRAMS.items() if mention in text for target in targets]
    needs += [f"tests/standalone/{p.stem}" for p in pathlib.Path("tests/standalone").glob("*.c") if p.stem in words]
    workarounds = ["workarounds-build"] if "tests/workarounds" in text else []
    return ["programs"] + workarounds + [f"{build}/{target}" for target in needs]


def needs_of(build: str, name: str) -> list[str]:
    for kind in ("unit", "standalone"):
        if any(pathlib.Path(f"tests/{kind}").rglob(f"{name}.c")):
            return [f"{build}/tests/{kind}/{name}"]
    return script_needs(build, pathlib.Path(f"tests/e2e/{name}.sh"))


if __name__ == "__main__":
    print("\n".join(sorted({target for name in sys.argv[2:] for target in needs_of(sys.argv[1], name)})))
