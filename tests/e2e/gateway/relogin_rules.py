#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Ends a gateway's logins under its clients: relogin_rules.py KEYRING[,KEYRING] GATEWAY GATEWAY.
The gateway runs with RINGKEEP_DEBUG, which logs each login. No request is retried."""
import json
import os
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import kmip_rules
import kms_rules
from gateway_fixture import DIR, Gateway, check, failed

KEYRINGS, G, PIN, NEXT = sys.argv[1].split(","), Gateway(sys.argv[2]), DIR / "secrets/demo.pin", DIR / "next.pin"


def ringkeep(*arguments):
    command = [os.environ["BUILD"] + "/ringkeep", "--config", DIR / "client/ringkeep.conf", *arguments]
    return subprocess.run(command, check=True, stdout=subprocess.PIPE).stdout


def transit():
    try:
        return "ciphertext" in G.transit("encrypt/etcd", plaintext="YQ==")
    except AssertionError as error:
        return str(error)


def kmip():
    client = kmip_rules.Raw(G)
    return isinstance(client.ask("create", **kmip_rules.aes()), dict) or client.last["result_message"]


def kms():
    return kms_rules.call("Encrypt", b"seed")[0] == 0


def logins():
    return (G.directory / "gateway.log").read_text().count("logging in again: done")


def wait_for(condition):
    end = time.monotonic() + 30
    while not condition():
        assert time.monotonic() < end
        time.sleep(0.05)


def under_load():
    stop = threading.Event()

    def keep_calling(request):
        results = [request()]
        while not stop.wait(0.05):
            results.append(request())
        return [r for r in [*results, request()] if r is not True]

    with ThreadPoolExecutor(3) as pool:
        clients, before = {r.__name__: pool.submit(keep_calling, r) for r in (transit, kmip, kms)}, logins()
        try:
            for keyring in KEYRINGS:  # removing a role ends all logins, and leaves the password as it is
                ringkeep("role", "set", keyring, "cu", "--pin-file", PIN, "--new-pin-file", DIR / "secrets/po.pin")
                ringkeep("role", "remove", keyring, "cu", "--pin-file", PIN)
            wait_for(lambda: logins() >= before + len(KEYRINGS))
        finally:
            stop.set()
    for name, client in clients.items():
        check(f"{sys.argv[1]}: no {name} request fails while the login is repeated", client.result(), [])


def attempts_left():
    return {min(row["tries_left"] for row in json.loads(ringkeep("--json", "keyring", "roles", k))["rows"]) for k in KEYRINGS}


def new_password(request):
    NEXT.write_text(os.urandom(8).hex())
    for keyring in KEYRINGS:
        ringkeep("keyring", "password", keyring, "--end-sessions", "--pin-file", PIN, "--new-pin-file", NEXT)
    wait_for(lambda: request() is not True)
    with ThreadPoolExecutor(8) as pool:
        results = list(pool.map(lambda r: r(), [transit, kmip] * 4))
    wait_for(lambda: 10 not in attempts_left())  # the member that lists the roles may apply the count a moment later
    left = attempts_left()
    check(f"{sys.argv[1]}: an outdated file fails {request.__name__}, and costs one attempt", (True in results, left), (False, {9}))
    NEXT.replace(PIN)
    check(f"{sys.argv[1]}: the first {request.__name__} request after the file's change succeeds", request())


under_load()
for protocol in (transit, kmip, kms):
    new_password(protocol)
sys.exit(1 if failed else 0)
