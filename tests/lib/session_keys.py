# SPDX-License-Identifier: Apache-2.0
"""Uses session keys as the Crypto User: session_keys.py MODULE TOKEN PIN_FILE [COMMAND...]

The token has the keys `kek` and `data`, and the file data.wrapped is the second under the first. With a command, which
takes a cluster of an HA group away, the imported and unwrapped keys must still work after it.
"""
import subprocess
import sys
from ctypes import byref, c_ulong
from pathlib import Path

from p11 import must
from p11_keys import (AES, AES_GEN, CLASS, DIGEST, EC_GEN, EC_POINT, ECB, ECDSA, EXTRACTABLE, KEY_TYPE, KWP, LABEL, P256, TOKEN,
                      VALUE, VALUE_LEN, find, make, session, template, use)

NOT_LOGGED_IN = 0x101


def verify(key: c_ulong) -> None:
    must("VerifyInit", session, ECDSA, key)
    must("Verify", session, DIGEST, signature)


make("GenerateKey", AES_GEN, {VALUE_LEN: 32, TOKEN: b"\1"}, rv=NOT_LOGGED_IN)
generated = make("GenerateKey", AES_GEN, {VALUE_LEN: 32})
use("Encrypt", ECB, generated)
must("DestroyObject", session, generated)

public, private, point = c_ulong(), c_ulong(), template({EC_POINT: bytes(67)})
must("GenerateKeyPair", session, EC_GEN, *template(P256), *template({}), byref(public), byref(private))
must("GetAttributeValue", session, public, *point)
signature = use("Sign", ECDSA, private)
verify(public)
peer = make("CreateObject", {CLASS: 2, KEY_TYPE: 3, EC_POINT: point[0].values[0].raw, **P256})
verify(peer)

imported = make("CreateObject", {VALUE: DIGEST, **AES})
must("SetAttributeValue", session, imported, *template({LABEL: b"renamed"}))
copy = make("CopyObject", find(b"renamed"), {})
unwrapped = make("UnwrapKey", KWP, find(b"kek"), Path("data.wrapped").read_bytes(), {EXTRACTABLE: b"\1", **AES})
expected = use("Encrypt", ECB, imported), use("Encrypt", ECB, find(b"data"))
if sys.argv[4:]:
    subprocess.run(sys.argv[4:], check=True)
assert (use("Encrypt", ECB, copy), use("Encrypt", ECB, unwrapped)) == expected
verify(peer)
must("Finalize", None)
