#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks that only one product file uses the fields of libraft's struct raft. The sources are parsed against a copy of
raft.h in which those fields are deprecated, so the compiler reports each use, whatever the variable is called."""
import re
import subprocess
import sys
import tempfile
from pathlib import Path

OWNER = "raft-glue/workarounds/libraft.h"
INCLUDE = Path("build/borrowed/raft/usr/include")


def sources() -> list[str]:
    """Returns the product's sources that include raft.h, directly or not."""
    lines = subprocess.check_output(["git", "grep", "^#include", "--", "*.[ch]", ":!tests"], text=True)
    includes = re.findall(r'^(.+?):#include [<"](.+?)[>"]', lines, re.M)
    found = {"raft.h", "raft/uv.h"}
    while more := {name for name, header in includes if header in found} - found:
        found |= more
    return sorted(name for name in found if name.endswith(".c"))


def deprecate(struct: re.Match) -> str:
    return re.sub(r"(?<=[\w\]]);", ' __attribute__((deprecated("private to libraft")));', struct[0])


def main() -> int:
    header = (INCLUDE / "raft.h").read_text(encoding="utf-8")
    with tempfile.TemporaryDirectory() as directory:
        Path(directory, "raft.h").write_text(re.sub(r"(?ms)^struct raft\n\{.*?^\};", deprecate, header), encoding="utf-8")
        result = subprocess.run(["gcc", "-fsyntax-only", "-fdiagnostics-plain-output", "-std=gnu11", "-D_GNU_SOURCE", "-I.",
                                 f"-I{directory}", f"-I{INCLUDE}", "-Ibuild/gen", "-I/usr/include/p11-kit-1", *sources()],
                                capture_output=True, text=True, check=False)
    uses = set(re.findall(r"^(?:\./)?(\S+?):(\d+):.*private to libraft", result.stderr, re.M))
    if result.returncode != 0 or not uses:
        print("cannot find the uses of struct raft", *re.findall(r".*error.*", result.stderr), sep="\n")
        return 1
    outside = sorted(use for use in uses if use[0] != OWNER)
    for name, line in outside:
        print(f"{name}:{line}: uses a private field of libraft: call a function of {OWNER}")
    return 1 if outside else 0


sys.exit(main())
