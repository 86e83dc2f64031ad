#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Prints which passwords of a keyring have fast rows, such as "krco cu old-cu". Usage: fast_rows.py BACKUP SHARE KEYRING"""
import sys

import backup
from ringkeep_export import keyrings
from ringkeep_export.box import Box

ROLES = ["krso", "krco", "lco", "cu"]

b = backup.read(sys.argv[1])
bits = keyrings.find(b.rows(Box(backup.checked_box(b, [sys.argv[2]])).rows_key), sys.argv[3], False).record[61]
print(*(name for i, name in enumerate(ROLES + [f"old-{role}" for role in ROLES]) if bits >> i & 1))
