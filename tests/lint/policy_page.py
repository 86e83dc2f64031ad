#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Generates the tables of docs/reference/policies.md from proto/table/policy.def.

policy_page.py          fails if the page is out of date
policy_page.py --write  updates the page; text outside the "generated" markers is kept
"""
import re
import sys
from collections import namedtuple
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PAGE = "docs/reference/policies.md"
BLOCK = re.compile(r"(<!-- generated: (HSM|KEYRING) (settable|fixed) -->\n).*?(<!-- end -->)", re.S)
DESTRUCTIVE = {"NEVER": "no", "UP": "raising", "DOWN": "lowering", "BOTH": "both"}
# Defaults that policy_first() in proto/policy.c overrides. The test policy_coverage compares the page with that function.
DEFAULTS = {("KEYRING", "DELAY_LOCKOUT"): 1, ("KEYRING", "KEY_GRACE_DAYS"): 7}

Policy = namedtuple("Policy", "scope number name default minimum maximum looser destructive text")


def read():
    limits = dict(re.findall(r"^#define (LIMIT_\w+)\s+(\d+)u\b", (ROOT / "base/limits.h").read_text(), re.M))
    for head, text in re.findall(r'^POLICY\(([^"]*),\s*"(.*)"\)', (ROOT / "proto/table/policy.def").read_text(), re.M):
        scope, number, name, *values, looser, destructive, _ = re.split(r",\s*", head)
        initial, minimum, maximum = (int(limits.get(value, value)) for value in values)
        yield Policy(scope, number, name.removeprefix("HSM_").lower(), DEFAULTS.get((scope, name), initial), minimum, maximum,
                     looser, DESTRUCTIVE[destructive], text)


def settable(policies):
    yield "|No.|Name|Default|Range|Destructive|Meaning|\n|---|---|---|---|---|---|\n"
    for p in policies:
        yield f"|{p.number}|`{p.name}`|{p.default}|{p.minimum}..{p.maximum}|{p.destructive}|{p.text}|\n"
    stricter = ", ".join(f"`{p.name}`" for p in policies if p.looser == "DOWN")
    yield f"\nA higher value is more permissive, except for {stricter}.\n"


def fixed(policies):
    yield "|No.|Name|Value|Meaning|\n|---|---|---|---|\n"
    for p in policies:
        yield f"|{p.number}|`{p.name}`|{p.default}|{p.text}|\n"


def block(match):
    begin, scope, kind, end = match.groups()
    policies = [p for p in read() if p.scope == scope and (p.minimum == p.maximum) == (kind == "fixed")]
    return begin + "".join((fixed if kind == "fixed" else settable)(policies)) + end


def main():
    current = (ROOT / PAGE).read_text()
    expected, blocks = BLOCK.subn(block, current)
    if blocks != 4:
        return f"{PAGE} must have four generated blocks: settable and fixed policies of each scope"
    if sys.argv[1:] == ["--write"]:
        (ROOT / PAGE).write_text(expected)
    elif current != expected:
        return f"{PAGE} is out of date: run tests/lint/policy_page.py --write"
    return 0


sys.exit(main())
