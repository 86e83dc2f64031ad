# SPDX-License-Identifier: Apache-2.0
"""The steps of audit_callers.sh, which runs them in its directory."""
import http.client
import json
import os
import re
import ssl
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from kmip import enums
from kmip.pie.exceptions import KmipOperationFailure

RINGKEEP = os.environ["BUILD"] + "/ringkeep"
USED, REFUSED, CHANGED = (f"stated: caller {verb} a key" for verb in ("used", "was refused", "changed"))
DATA = {"plaintext": "aGk="}
FLOOD_KEYS, FLOOD_TOKENS = 66, 66
failed = False


def check(what, got, want=True):
    global failed
    print(f"ok {what}" if got == want else f"not ok {what}: {got!r:.600}, not {want!r:.600}", flush=True)
    failed = failed or got != want


class Caller:
    def __init__(self, auth, gateway="gateway"):
        self.token, self.accessor = auth["client_token"], auth.get("accessor")
        host = "127.0.0.2" if gateway == "gateway2" else "127.0.0.1"
        tls = ssl.create_default_context(cafile=f"{gateway}/ca.crt")
        self.connection = http.client.HTTPSConnection(host, int(os.environ["TRANSIT_PORT"]), timeout=60, context=tls)

    def __call__(self, path, /, status=(200, 204), method="PUT", **body):
        self.connection.request(method, "/v1/" + path, json.dumps(body), {"X-Vault-Token": self.token})
        response = self.connection.getresponse()
        text = response.read()
        assert response.status in status, (path, response.status, text)
        return json.loads(text or "{}")


root = Caller({"client_token": Path("gateway/token").read_text().strip()})


def issue(name, policy, **more):
    return root("auth/token/create", display_name=name, policies=[policy], **more)["auth"]


def run_search(*terms):
    return subprocess.run([RINGKEEP, "--socket", "m1/ctl/admin.sock", "audit", "search", *terms], capture_output=True, text=True, check=True)


def search(*terms):
    return [json.loads(line) for line in run_search(*terms).stdout.splitlines()]


def story(key):
    return [(r["what"], r["caller"], r["operation"], r.get("status")) for r in search("caller=", f"key={key}")]


def is_in_access_log(record):
    entries = map(json.loads, Path("gateway/access.log").read_text().splitlines())
    same = [(e["operation"], e["accessor"]) for e in entries if e.get("request_id") == record["request_id"]]
    return same == [(record["operation"], record["accessor"])]


def last_caller(key):
    settings = dict(reversed(re.findall(r"^(\w+) *= *(.*)$", Path("gateway/gateway.conf").read_text(), re.M)))  # the first mount's
    command = [RINGKEEP, "--config", settings["client"], "--json", "key", "show", settings["keyring"], key, "--pin-file", "../secrets/demo.pin"]
    deadline = time.monotonic() + 30
    while not (caller := json.loads(subprocess.check_output(command, cwd="gateway"))["last_caller"]) and time.monotonic() < deadline:
        time.sleep(0.5)
    return caller


def transit():
    root("sys/policies/acl/t17", policy='path "transit/+/tenant-17" { capabilities = ["create", "update"] }')
    root("sys/policies/acl/t18", policy='path "transit/+/tenant-18" { capabilities = ["create", "update"] }')
    root("auth/approle/role/billing", token_policies=["t18"])
    role_id = root("auth/approle/role/billing/role-id", method="GET")["data"]["role_id"]
    secret_id = root("auth/approle/role/billing/secret-id")["data"]["secret_id"]
    billing = Caller(root("auth/approle/login", role_id=role_id, secret_id=secret_id)["auth"])
    auth = issue("seventeen", "t17", num_uses=100)
    tenant = Caller(auth)
    root("transit/keys/tenant-17")
    root("transit/keys/tenant-17")
    sealed = [tenant("transit/encrypt/tenant-17", **DATA) for _ in range(5)]
    root("transit/keys/tenant-17/rotate")
    tenant("transit/encrypt/tenant-17", **DATA)
    tenant("transit/decrypt/tenant-17", status=[400], ciphertext="vault:v1:" + "A" * 44)
    for key in "tenant-17", "tenant-17", "tenant-99":
        billing(f"transit/decrypt/{key}", status=[403], ciphertext=sealed[0]["data"]["ciphertext"])
    name = root("auth/token/lookup-accessor", accessor=billing.accessor)["data"]["display_name"]
    check("a key's changes, first uses and first refusals name their callers", story("tenant-17"),
          [(CHANGED, "root", "key-create", None), (USED, "token-seventeen", "encrypt", None), (CHANGED, "root", "key-rotate", None),
           (REFUSED, "token-seventeen", "decrypt", 400), (REFUSED, name, "decrypt", 403)])
    records = search("caller=", "key=tenant-17")
    check("each has the request id of the access log", all(map(is_in_access_log, records)))
    check("a use has that of its response", records[1]["request_id"], sealed[0]["request_id"])
    check("a login's token has its role", (records[4]["caller_role"], records[4]["accessor"]), ("approle/billing", billing.accessor))
    check("the day selects them", records[1] in search("caller=", "key=tenant-17", "day=" + records[1]["at"][:10]))
    check("another day has none", "no caller matches" in run_search("caller=", "key=tenant-17", "day=2020-01-01").stderr)
    check("a key that does not exist has no refusal", story("tenant-99"), [])
    root("transit/keys/tenant-99")
    billing("transit/encrypt/tenant-99", status=[403], **DATA)
    check("it has one once it exists", story("tenant-99")[1:], [(REFUSED, name, "encrypt", 403)])
    billing("transit/encrypt/tenant-18", status=[400], batch_input=[DATA, {"plaintext": "!"}])
    check("a batch that creates its key and partly fails has all three", [s[0] for s in story("tenant-18")], [CHANGED, REFUSED, USED])
    root("transit/keys/limited")
    root("sys/quotas/rate-limit/limited", path="transit/encrypt/limited", rate=1, interval="1h")
    for status in 200, 429, 429:
        root("transit/encrypt/limited", status=[status], **DATA)
    check("a quota's first refusal is stated", story("limited")[2:], [(REFUSED, "root", "encrypt", 429)])
    check("the last use names the caller", last_caller("tenant-17"), f"token-seventeen ({tenant.accessor[:8]})")

    forged = 'x","what":"key destroyed"}\n\x1b[2J' + "é" * 70
    Caller(issue(forged, "t17"))("transit/encrypt/tenant-17", **DATA)
    caller = search("caller=token-x", "key=tenant-17")[0]["caller"]
    check("a caller's name stays text", caller.rstrip("é?"), 'token-x","what":"key destroyed"}??[2J')
    Caller(issue("late", "t17"), "gateway2")("transit/encrypt/tenant-17", **DATA)


def kmip():
    clients = []
    for name in "db", "web":
        printed = {}
        exec(Path(f"{name}.py").read_text(), printed)
        clients.append(printed["kmip"])
        clients[-1].open()
    db, web = clients
    uid = db.create(enums.CryptographicAlgorithm.AES, 256, name="master")
    db.activate(uid)
    for _ in range(3):
        db.get(uid)
        db.get_attributes(uid)
        try:
            web.get(uid)
        except KmipOperationFailure:
            pass
    db.revoke(enums.RevocationReasonCode.CESSATION_OF_OPERATION, uid)
    db.destroy(uid)
    check("a KMIP key's records name the applications", [s[:3] for s in story("master")],
          [(CHANGED, "db", "create"), (CHANGED, "db", "activate"), (USED, "db", "get"), (REFUSED, "web", "get"),
           (CHANGED, "db", "revoke"), (CHANGED, "db", "destroy")])
    check("its id finds them too", story(uid), story("master"))
    check("each has the request id of the access log", all(map(is_in_access_log, search("caller=", "key=master"))))


def killed():
    check("what a killed gateway has answered is in the log", [(r["caller"], r["client_name"]) for r in search("caller=", "key=tenant-17")][-1],
          ("token-late", "gateway-gateway2"))


def flood():
    def refuse_all(auth):
        caller = Caller(auth)
        for key in range(FLOOD_KEYS):
            caller(f"transit/encrypt/flood-{key}", status=[403], **DATA)

    for key in range(FLOOD_KEYS):
        root(f"transit/keys/flood-{key}")
    with ThreadPoolExecutor(8) as threads:
        list(threads.map(refuse_all, [issue("flood", "t18") for _ in range(FLOOD_TOKENS)]))
    Caller(issue("quiet", "t17"))("transit/encrypt/tenant-17", **DATA)
    root("transit/keys/tenant-17/rotate")
    check("a flood crowds out neither another caller nor a change", story("tenant-17")[-2:],
          [(USED, "token-quiet", "encrypt", None), (CHANGED, "root", "key-rotate", None)])


def stopped():
    result = run_search("caller=token-flood")
    left_out = re.search(r"(\d+) statements about callers were left out", result.stderr)
    check("the search warns of what was left out", left_out is not None)
    check("each refusal of the flood is recorded or counted", len(result.stdout.splitlines()) + int(left_out[1]), FLOOD_KEYS * FLOOD_TOKENS)
    ends = {(r["client_name"], r["what"].split()[-1]) for r in search("what=stated: statements")}
    check("only the gateway that was stopped has stated an end", ends,
          {("gateway-gateway", "begin"), ("gateway-gateway", "end"), ("gateway-gateway-kmip", "begin"), ("gateway-gateway-kmip", "end"),
           ("gateway-gateway2", "begin")})


for step in sys.argv[1:]:
    globals()[step]()
sys.exit(failed)
