# SPDX-License-Identifier: Apache-2.0
"""stale_parent.py MODULE PIN_FILE: logs in to demo, and creates parent.ready. Once the file `ended` exists, it forks
children that log in with the same password, as libp11 does. Fails unless each gets CKR_PIN_INCORRECT."""
import os
import sys
import time
from pathlib import Path

import p11

CKU_USER, CKR_PIN_INCORRECT = 1, 0xA0
CHILDREN, WAIT_S = 12, 300
pin = Path(sys.argv[2]).read_bytes().strip()


def log_in() -> int:
    return p11.call("Login", p11.open_session("demo")[1], CKU_USER, pin)


assert log_in() == 0
Path("parent.ready").touch()
deadline = time.monotonic() + WAIT_S
while not Path("ended").exists():
    assert time.monotonic() < deadline and Path("parent.ready").exists()
    time.sleep(0.1)
for _ in range(CHILDREN):
    if os.fork() == 0:
        os._exit(log_in() != CKR_PIN_INCORRECT)
    assert os.wait()[1] == 0
