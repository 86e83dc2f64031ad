# SPDX-License-Identifier: Apache-2.0
"""For tests/lib/tenants.sh, in its directory.

tenants.py relay JOURNAL  sends each input line "GATEWAY TOKEN METHOD PATH BODY", prints "STATUS BODY", and notes what it did
tenants.py check          compares the audit log in the file `stated` with all journals
"""
import http.client
import json
import os
import pathlib
import ssl
import sys
import time

KILLED = 1
STATEMENT_WAIT_S = 1  # a slower response may have left before its statement was stored


def relay(journal):
    """Like a balancer, it repeats a request at the other gateway if the killed one does not answer."""
    tls = ssl.create_default_context(cafile=os.environ["VAULT_CACERT"])
    links = [http.client.HTTPSConnection(os.environ[name].removeprefix("https://"), context=tls, timeout=120)
             for name in ("VAULT_ADDR", "SECOND_ADDR")]

    def send(gateway, token, method, path, body):
        began = time.monotonic()
        links[gateway].request(method, "/v1/" + path, body, {"X-Vault-Token": token})
        response = links[gateway].getresponse()
        text = response.read().decode().strip()
        print(json.dumps({"gateway": gateway, "token": token, "method": method, "path": path, "status": response.status,
                          "answer": json.loads(text or "{}"), "slow": time.monotonic() - began >= STATEMENT_WAIT_S}),
              file=journal, flush=True)
        print(response.status, text, flush=True)

    for line in sys.stdin:
        gateway, *request = line.rstrip("\n").split(" ", 4)
        try:
            send(int(gateway), *request)
        except (OSError, http.client.HTTPException):
            if int(gateway) != KILLED or not os.path.exists("killed"):
                raise
            links[KILLED].close()
            send(1 - KILLED, *request)


def check():
    done = [json.loads(line) for path in pathlib.Path().glob("journal.*") for line in path.read_text().splitlines()]
    failed = [r for r in done if r["status"] >= 300 and not (r["status"] == 403 and r["path"].startswith("transit/decrypt/"))]
    assert not failed, [(r["path"], r["answer"]) for r in failed[:5]]
    logins = {r["answer"]["auth"]["client_token"]: r["answer"]["auth"] for r in done if r["path"] == "auth/approle/login"}
    expected, excused = set(), set()
    for r in (r for r in done if r["path"].startswith("transit/")):
        _, route, key, *_ = r["path"].split("/")
        if route == "keys":
            fact = ("changed", key, "root", None)
        else:
            login = logins[r["token"]]
            fact = ("used" if r["status"] == 200 else "was refused", key, "approle/" + login["metadata"]["role_name"], login["accessor"])
        expected.add(fact)
        if r["gateway"] == KILLED and r["slow"]:
            excused.add(fact)
    records = [json.loads(line) for line in pathlib.Path("stated").read_text().splitlines()]
    stated = {(r["what"].removeprefix("stated: caller ").removesuffix(" a key"), r["key_name"],
               *((r["caller_role"], r["accessor"]) if r.get("caller_role") else (r["caller"], None)))
              for r in records if "key_name" in r}
    print(f"# {len(done)} requests, {len(expected)} facts, {len(expected - stated)} lost with the gateway")
    assert {r["gateway"] for r in done} == {0, 1}
    assert not stated - expected, f"never happened: {sorted(stated - expected)[:5]}"
    assert not expected - stated - excused, f"not in the log: {sorted(expected - stated - excused)[:5]}"


if sys.argv[1] == "relay":
    with open(sys.argv[2], "a", encoding="utf-8") as file:
        relay(file)
else:
    check()
