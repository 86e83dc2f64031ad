#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""docs_block.py FIRST_LINE [TEXT]: prints the fenced block, of any page below docs/, that begins with
FIRST_LINE and contains TEXT. Fails unless there is exactly one."""
import pathlib
import re
import sys

first, text = (sys.argv[1:] + [""])[:2]
docs = pathlib.Path(__file__).resolve().parents[2] / "docs"
blocks = {block for page in docs.rglob("*.md")
          for block in re.findall(r"^```\w*\n(.*?)^```$", page.read_text(encoding="utf-8"), re.M | re.S)
          if block.startswith(first) and text in block}
if len(blocks) != 1:
    sys.exit(f"{len(blocks)} blocks below docs/ begin with '{first}' and contain '{text}'")
print(blocks.pop(), end="")
