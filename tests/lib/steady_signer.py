# SPDX-License-Identifier: Apache-2.0
"""Logs in once, and signs with the token's private key until it is stopped: steady_signer.py MODULE TOKEN PIN_FILE

Prints each call's result."""
import sys
import time
from ctypes import addressof, byref, c_ulong, create_string_buffer
from pathlib import Path

from p11 import call, must, open_session

USER, CLASS, PRIVATE_KEY, ECDSA = 1, 0, c_ulong(3), 0x1041

_, session = open_session(sys.argv[2])
must("Login", session, USER, Path(sys.argv[3]).read_bytes().strip())
key, found = c_ulong(), c_ulong()
must("FindObjectsInit", session, (c_ulong * 3)(CLASS, addressof(PRIVATE_KEY), 8), 1)
must("FindObjects", session, byref(key), 1, byref(found))
must("FindObjectsFinal", session)
while True:
    rv = (call("SignInit", session, (c_ulong * 3)(ECDSA), key)
          or call("Sign", session, bytes(32), create_string_buffer(64), byref(c_ulong(64))))
    print(f"{rv:#x}", flush=True)
    time.sleep(0.2)
