#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks that proto/table/admin.def lists exactly the reply fields that the command handlers return."""
import re
import subprocess
import sys
from pathlib import Path

TABLE = Path("proto/table/admin.def")
FIELDS = Path("proto/table/admin_field.def")
TEXT = r'"((?:[^"\\]|\\.)*)"'
table = re.sub(r",\n +", ", ", re.sub(r'"\n +"', "", TABLE.read_text(encoding="utf-8") + FIELDS.read_text(encoding="utf-8")))
rows = re.findall(rf'^ADMIN\({TEXT}, \w+, \w+, \w+, (PIN_[^"]*), {TEXT}, {TEXT}, {TEXT}, (\w+), {TEXT}, {TEXT}, {TEXT}\)$', table, re.M)
fields = re.findall(rf'^FIELD\((\w+), (\w+), {TEXT}\)$', table, re.M)
sources = subprocess.run(["git", "ls-files", "-co", "--exclude-standard", "appliance/*.c"], capture_output=True, text=True, check=True).stdout.split()
found = []


def report(text: str) -> None:
    found.append(f"{TABLE}: {text}")


for command in set(re.findall(rf'^ADMIN\({TEXT}', table, re.M)) - {r[0] for r in rows}:
    report(f"'{command}' does not have the columns that the head of the table names")
for command, logins, _, _, _, does, takes, gives, _ in rows:
    if does == "DESTROYS" and not ("dry_run" in takes.split() and "would" in gives.split()):
        report(f"'{command}' has a dry run: it takes dry_run and gives would")
    if does == "READS" and logins != "PIN_NONE":
        report(f"'{command}' wants passwords, which a GET has no place for: ACTS")

names, meanings = set(), set()
for *_, arguments, _, _, takes, gives, of_rows in rows:
    meanings |= set(re.findall(r"\w+", arguments))
    for word in f"{takes} {gives} {of_rows}".replace("!", "").split():
        meanings.add(word.split("=")[-1])
    names |= {word.split("=")[0] for word in f"{gives} {of_rows}".split()}
known = [f[0] for f in fields]
for meaning in sorted(meanings ^ set(known)):
    report(f"'{meaning}' stands in a list and has no FIELD row" if meaning in meanings else f"no list has '{meaning}'")
for meaning in {m for m in known if known.count(m) > 1}:
    report(f"'{meaning}' has several FIELD rows")

answered = {}
for source in sources:
    for name in re.findall(r'\badmin_(?:text|number|hex|data)\(\s*[\w>.-]+,\s*"(\w+)"', Path(source).read_text(encoding="utf-8")):
        answered.setdefault(name, source)
for name in sorted(answered.keys() - names):
    report(f"no command answers '{name}', but {answered[name]} does")
for name in sorted(names - answered.keys()):
    report(f"no handler answers '{name}'")
print("\n".join(found))
sys.exit(1 if found else 0)
