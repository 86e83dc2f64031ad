# SPDX-License-Identifier: Apache-2.0
"""Crosses every state of a key with every way to use, copy or destroy it:
matrix.py TOKEN GATEWAY GATEWAY quick|all [OLD_BUILD]. The gateway is named twice, as kmip_rules.py expects.

This process and the gateway log in once. Each way in ways.py is prepared and tried while its key is enabled. Another
process then changes the state, and the way must work or give its interface's refusal, as the table says."""
import re
import sys

import ways
from cluster import settle
from gateway_fixture import check, failed
from keys import Keys
from token_session import Refused

# produce: sign, encrypt, wrap or be wrapped. consume: decrypt, verify or unwrap. Both use the latest of two versions.
# old: consume with version 1. direct: destroy one object through PKCS#11 or the C API. object: trim, or destroy an ordinary key.
# named: delete a named key, which obeys its settings.
TABLE = """
state               produce  consume  old  copy  direct  object  named  options of key config
enabled             yes      yes      yes  yes   yes     yes     yes
deny                yes      yes      yes  yes   no      yes     no     --deletion deny
protected           yes      yes      yes  yes   no      no      no     --deletion protect
decrypt-only        no       yes      yes  yes   yes     yes     yes    --state decrypt-only
disabled            no       no       no   no    yes     yes     yes    --state disabled
version-1-disabled  yes      yes      no   yes   yes     yes     yes    --state disabled --key-version 1
version-2-disabled  no       no       yes  no    yes     yes     yes    --state disabled --key-version 2
compromised         no       yes      yes  yes   yes     yes     yes
enabled-again       yes      yes      yes  yes   yes     yes     yes    --state disabled --deletion protect; --state enabled --deletion allow
"""
QUICK = "protected", "decrypt-only", "disabled"
HEAD, *ROWS = (line.split(maxsplit=8) for line in TABLE.strip().splitlines())
RING, EXTENT = sys.argv[1], sys.argv[4]


def result_of(way, attempt) -> str:
    try:
        attempt()
    except Refused as refusal:
        expected = way.interface.kept if way.destroys else way.interface.stopped
        return "no" if re.fullmatch(expected, str(refusal), re.S) else f"another refusal: {refusal}"
    except AssertionError as wrong:
        return f"a wrong result: {wrong}"
    return "yes"


def prepare(keys):
    for way in ways.ALL:
        if keys.offers(way) and (EXTENT == "all" or way.is_quick):
            key = keys.get(way)
            attempt = way.prepare(way.interface, key)
            if not way.changes:
                attempt()
            yield way, key, attempt


def cross(state, expected, options):
    keys = Keys(state)
    cells = list(prepare(keys))
    for key in keys.made:
        if state == "compromised":
            key.compromise()
        for step in filter(None, options.split(";")):
            key.configure(step.split())
    settle(RING)
    for way, key, attempt in cells:
        got = result_of(way, attempt)
        if way.destroys:
            settle(RING)
        if way.destroys and got in ("yes", "no") and key.exists() != (got == "no"):
            got += ", but the key's objects say otherwise"
        check(f"{RING}, {state}: {way.name}: {expected[way.effect]}", got, expected[way.effect])
    keys.end()


for name, *columns in ROWS:
    if EXTENT == "all" or name in QUICK:
        cross(name, dict(zip(HEAD[1:8], columns)), "".join(columns[7:]))
sys.exit(1 if failed else 0)
