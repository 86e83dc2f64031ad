#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Prints the make targets that the named tests need: needs.py BUILD NAME...

A script needs the product, and every test program that it, or a script that it names, mentions.
`needs.py --packages NAME...` prints the purposes of deploy/toolchain/packages.txt that they need instead.
"""
import functools
import os
import pathlib
import re
import sys

SCRIPT = re.compile(r"\b(?:tests|bench)/[\w/.-]+\.(?:sh|py)\b|(?:\.\./)+lib/[\w.-]+\.sh\b")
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
}
# Text in a script, and the make target that it stands for.
TARGETS = {
    "tests/workarounds": "workarounds-build",
    "tests/replay": "replay-build",
    "build/go/x509_verify": "x509-verifier",
    "build/go/transit": "transit-clients",
    "build/go/keysutil": "transit-clients",
    "build/go/kmip_go": "kms-kmip-clients",
    "build/go/kms_kmip": "kms-kmip-clients",
}


def scripts_named(text: str) -> list[pathlib.Path]:
    return [pathlib.Path(re.sub(r"^(\.\./)+", "tests/", name)) for name in SCRIPT.findall(text)]


def script_of(name: str) -> pathlib.Path:
    """Finds a test's script, also in a release that keeps them all in one directory."""
    return next(pathlib.Path("tests/e2e").rglob(f"{name}.sh"), pathlib.Path(name))


def text_of(script: pathlib.Path, seen: set[pathlib.Path]) -> str:
    """The script without its comments, followed by all scripts that it names."""
    if script in seen or not script.is_file():
        return ""
    seen.add(script)
    text = re.sub(r"(?m)^\s*#.*", "", script.read_text())
    return text + "".join(text_of(other, seen) for other in scripts_named(text))


def programs_in(text: str) -> list[str]:
    """The test programs that a script's text mentions."""
    words = set(re.findall(r"\w+", text))
    standalone = [f"tests/standalone/{p.stem}" for p in pathlib.Path("tests/standalone").glob("*.c") if p.stem in words]
    return standalone + [target for mention, targets in PROGRAMS.items() if mention in text for target in targets]


def script_needs(build: str, script: pathlib.Path) -> list[str]:
    text = text_of(script, {pathlib.Path("tests/run/needs.py")})  # the tables here name everything
    needs = ["tests/quick/ringkeep-hsm", *programs_in(text)]
    named = [target for mention, target in TARGETS.items() if mention in text]
    return ["programs", *named, *(f"{build}/{target}" for target in needs)]


def needs_of(build: str, name: str) -> list[str]:
    for kind in ("unit", "standalone"):
        if any(pathlib.Path(f"tests/{kind}").rglob(f"{name}.c")):
            return [f"{build}/tests/{kind}/{name}"]
    return script_needs(build, script_of(name))


@functools.cache
def python_files() -> dict[str, list[pathlib.Path]]:
    by_name: dict[str, list[pathlib.Path]] = {}
    for path in pathlib.Path("tests").rglob("*.py"):
        by_name.setdefault(path.stem, []).append(path)
    return by_name


@functools.cache
def read(source: pathlib.Path) -> tuple[str, list[pathlib.Path]]:
    """What a file mentions, and the files that it uses: headers of tests, scripts, and Python's modules."""
    text = source.read_text()
    if source.suffix in (".c", ".h"):
        included = re.findall(r'#include "(tests/.*)"', text)
        return " ".join(included) + " ", [pathlib.Path(header) for header in included]
    text = re.sub(r"(?m)^\s*#.*", "", text)
    modules = re.findall(r"(\w+)\.py\b", text) + re.findall(r"\b(?:from|import) (\w+)", text)
    modules += [f"{subject}_rules" for subject in re.findall(r"\brules (\w+)", text)]  # see tests/lib/kms_kmip.sh
    return text, scripts_named(text) + [path for module in modules for path in python_files().get(module, [])]


def all_text_of(source: pathlib.Path, seen: set[pathlib.Path]) -> str:
    """Like text_of, but also follows the headers of tests, Python's imports, and Python files without a path."""
    if source in seen or not source.is_file():
        return ""
    seen.add(source)
    text, used = read(source)
    return text + "".join(all_text_of(other, seen) for other in used)


def purposes_of(name: str, patterns: set[str]) -> list[str]:
    if name == "lint":
        return ["lint/style", "test/."] if os.environ.get("ANALYZERS") == "no" else ["lint", "test/."]
    sources = [*pathlib.Path("tests/unit").rglob(f"{name}.c"), pathlib.Path(f"tests/standalone/{name}.c"), script_of(name)]
    text = "".join(all_text_of(source, set()) for source in sources) + " "
    fuzz = ["fuzz"] if "MODE=fuzz" in text else []
    verifiers = ["clients"] if "tests/clients/x509" in text else []
    return fuzz + verifiers + [f"test/{pattern}" for pattern in patterns if re.search(pattern, text)]


def main(first: str, names: list[str]) -> None:
    if first == "--packages":
        patterns = set(re.findall(r"(?m)^test/(\S+)", pathlib.Path("deploy/toolchain/packages.txt").read_text()))
        needed = {purpose for name in names for purpose in purposes_of(name, patterns)}
    else:
        needed = {target for name in names for target in needs_of(first, name)}
    print("\n".join(sorted(needed)))


if __name__ == "__main__":
    main(sys.argv[1], sys.argv[2:])
