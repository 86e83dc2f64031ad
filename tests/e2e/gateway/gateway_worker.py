# SPDX-License-Identifier: Apache-2.0
"""A client of transit, KMIP and KMS that answers like current_worker.py: gateway_worker.py - GATEWAY GATEWAY.

The arguments are those of kmip_rules.py, whose client it uses."""
import http.client
import json
import os
import signal
import sys
import time

import kms_rules
from kmip_rules import FIRST, Raw, attribute, named

TOKEN = (FIRST.directory / "token").read_text().strip()
SEED = b"seed"
kmip = Raw(FIRST)


def send(path, body=None, token=TOKEN, timeout=25):
    c = http.client.HTTPSConnection("127.0.0.1", FIRST.port, timeout=timeout, context=FIRST.tls())
    c.request("PUT" if body else "GET", "/v1/" + path, body, {"X-Vault-Token": token})
    return c


def status(path, body=None):
    return send(path, body).getresponse().status


def unknown_token():
    return send("auth/token/lookup-self", token=TOKEN[:-10] + TOKEN[:-11:-1]).getresponse().status


def create(name):
    return kmip.create(named(name), attribute("Object Group", name))


def locate(by, name):
    found = kmip.ask("locate", attribute=named(name) if by == "name" else attribute("Object Group", name))
    return found if isinstance(found, str) else len(found.get("unique_identifier", []))


def exists(uid):
    found = kmip.ask("get_attributes", uid)
    return isinstance(found, dict) or found


def kms_encrypt():
    kms_rules.call("Status")  # announces the latest version
    return b" ".join(kms_rules.call("Encrypt", SEED)[1:]).decode()


def kms_decrypt(text, key_id):
    code, *seed = kms_rules.call("Decrypt", text.encode(), b"", key_id.encode())
    assert code or seed == [SEED], "the seed is wrong"
    return code


def promptly(function, *values):
    """Three calls give the same result in less than the 20 seconds that one would wait for a majority."""
    results, end = set(), time.monotonic() + 15
    for _ in range(3):
        results.add(globals()[function](*values))
        assert time.monotonic() < end, "the calls wait"
    return results.pop() if len(results) == 1 else results


def outlasts_pause(key, *daemons):
    items = [{"plaintext": f"{i:04}"} for i in range(100)]
    sealed = FIRST.transit("encrypt/" + key, batch_input=items)["batch_results"]  # caches the token and the key
    try:
        for pid in daemons:
            os.kill(int(pid), signal.SIGSTOP)
        waiting = send("transit/rewrap/" + key, json.dumps({"batch_input": [{"ciphertext": s["ciphertext"]} for s in sealed]}))
        for _ in range(12):
            time.sleep(.25)
            send("sys/health", timeout=3).getresponse()
    finally:
        for pid in daemons:
            os.kill(int(pid), signal.SIGCONT)
    answer = json.load(waiting.getresponse())
    assert "data" in answer, answer
    again = [{"ciphertext": s["ciphertext"]} for s in answer["data"]["batch_results"]]
    return [{"plaintext": p["plaintext"]} for p in FIRST.transit("decrypt/" + key, batch_input=again)["batch_results"]] == items


for line in sys.stdin:
    command, *arguments = line.split()
    try:
        print(globals()[command](*arguments), flush=True)
    except (AssertionError, OSError, TypeError) as error:
        print(error, flush=True)
