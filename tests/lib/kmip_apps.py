# SPDX-License-Identifier: Apache-2.0
"""Runs the lines that `ringkeep app add --kmip` has printed, and then a test's code: kmip_apps.py LINES CODE"""
import os
import subprocess
import sys
import time
from pathlib import Path

from kmip import enums
from kmip.pie.exceptions import KmipOperationFailure

REFUSAL_S = 5


def connect(host=None):
    printed = {}
    exec(Path(sys.argv[1]).read_text(), printed)
    client = printed["kmip"]
    if host:
        client.proxy.host_list = [host]
    client.open()
    return client


def create(client, name=None):
    return client.create(enums.CryptographicAlgorithm.AES, 256, name=name)


def refusal(client):
    try:
        client.locate()
    except KmipOperationFailure as failure:
        return str(failure)
    return None


def refused_after(command, *clients, text="no application has this certificate"):
    """The clients keep calling on their connections. No request that begins five seconds after the command may succeed."""
    assert not any(map(refusal, clients))
    subprocess.run(command, shell=True, check=True)
    limit, served = time.monotonic() + REFUSAL_S, list(clients)
    while served:
        for client in list(served):
            is_late, answer = time.monotonic() > limit, refusal(client)
            assert answer or not is_late, "a request has succeeded too late"
            if answer:
                assert text in answer, answer
                served.remove(client)
        time.sleep(0.1)


exec(sys.argv[2], {"kmip": connect(os.environ.get("HOST")), "connect": connect, "create": create, "refused_after": refused_after})
