# SPDX-License-Identifier: Apache-2.0
"""What PKCS#11 sees of an AES key, and may change. Arguments: MODULE PIN_FILE LABEL protected|unprotected"""
import sys
from pathlib import Path

from token_session import DECRYPT, ENCRYPT, LABEL, NO, PROHIBITED, TOKEN, YES, Refused, Token, arguments_of

ID, COPYABLE, DESTROYABLE = 0x102, 0x171, 0x172
module, pin_file, label, state = sys.argv[1:]
token = Token(module, "demo", Path(pin_file).read_bytes().strip())


def flag(handle: int, attribute: int) -> bytes:
    template, count = arguments_of([{attribute: b"?"}])
    token.call("GetAttributeValue", handle, template, count)
    return template.kept[0].raw


destroyable = NO if state == "protected" else YES
key = token.find({LABEL: label.encode(), TOKEN: YES, DESTROYABLE: destroyable})
assert flag(key, DESTROYABLE) == destroyable
token.call("SetAttributeValue", key, {ID: state.encode(), ENCRYPT: YES})
copy = token.copy(key, {ENCRYPT: NO})
token.call("SetAttributeValue", copy, {DECRYPT: NO})
assert flag(copy, DESTROYABLE) == YES
token.call("DestroyObject", copy)
for attribute in ENCRYPT, DECRYPT, COPYABLE:
    try:
        token.call("SetAttributeValue", key, {attribute: NO})
    except Refused as refusal:
        assert refusal.args[0] == PROHIBITED
    assert flag(key, attribute) == (YES if state == "protected" else NO)
