# SPDX-License-Identifier: Apache-2.0
"""Tries to remove each usage of an AES key, and prints those that it keeps. Arguments: MODULE PIN_FILE KEYRING LABEL"""
import sys
from pathlib import Path

from token_session import DECRYPT, ENCRYPT, LABEL, NO, PROHIBITED, TOKEN, YES, Refused, Token

module, pin_file, keyring, label = sys.argv[1:]
token = Token(module, keyring, Path(pin_file).read_bytes().strip())
key = token.find({LABEL: label.encode(), TOKEN: YES})
kept = []
for name, usage in (("encrypt", ENCRYPT), ("decrypt", DECRYPT)):
    try:
        token.call("SetAttributeValue", key, {usage: NO})
    except Refused as refusal:
        assert refusal.args[0] == PROHIBITED, hex(refusal.args[0])
        kept.append(name)
print(*kept)
