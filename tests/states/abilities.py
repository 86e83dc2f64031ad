# SPDX-License-Identifier: Apache-2.0
"""Prints what PKCS#11 can do with secret keys. Arguments: MODULE PIN_FILE KEYRING LABEL...

Each key gets a word: `all`, `decrypt` or `none`, and `+kept` if it reads as not destroyable."""
import sys
from pathlib import Path

from token_session import DATA, DECRYPT, ECB, LABEL, NOT_PERMITTED, NO, TOKEN, YES, Refused, Token, arguments_of, mechanism

HMAC, DESTROYABLE, SIGNATURE_INVALID = 0x251, 0x172, 0xC0
module, pin_file, keyring, *labels = sys.argv[1:]
token = Token(module, keyring, Path(pin_file).read_bytes().strip())


def flag(key: int, attribute: int) -> bytes:
    template, count = arguments_of([{attribute: b"?"}])
    token.call("GetAttributeValue", key, template, count)
    return template.kept[0].raw


def verify(key: int) -> None:
    token.call("VerifyInit", mechanism(HMAC), key)
    token.call("Verify", DATA, DATA)


def works(use, *arguments) -> bool:
    try:
        use(*arguments)
    except Refused as refusal:
        assert refusal.args[0] in (NOT_PERMITTED, SIGNATURE_INVALID), hex(refusal.args[0])
        return refusal.args[0] == SIGNATURE_INVALID
    return True


def word(label: str) -> str:
    key = token.find({LABEL: label.encode(), TOKEN: YES})
    if flag(key, DECRYPT) == YES:
        can = works(token.use, "Encrypt", ECB, key), works(token.use, "Decrypt", ECB, key)
    else:
        can = works(token.use, "Sign", HMAC, key), works(verify, key)
    use = {(True, True): "all", (False, True): "decrypt", (False, False): "none"}[can]
    return use + ("+kept" if flag(key, DESTROYABLE) == NO else "")


print(*map(word, labels))
