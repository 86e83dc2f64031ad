#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Tests a member's REST listener as an application would use it. Prints one line per check and exits 1 if any fails.

rest.py PORT CLIENT_DIR ADMIN MONITOR: CLIENT_DIR holds the client's files, including ca.crt; ADMIN and MONITOR are the
tokens of two accounts. If Debian's openapi-specification is installed, the OpenAPI document is validated against
its schema."""
import concurrent.futures
import http.client
import json
import ssl
import sys
import urllib.parse
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "lib"))
from admin_table import COMMANDS, route

PORT, CLIENT_DIR, ADMIN, MONITOR = sys.argv[1:]
SPECIFICATION = Path("/usr/share/openapi-specification/schemas/v3.0/schema.json")
TIMEOUT_S = 90
failed = []


def report(good, what, seen=""):
    print(f"{'ok' if good else 'not ok'} {what}{'' if good else f': {seen}'}", flush=True)
    if not good:
        failed.append(what)


def trust():
    return ssl.create_default_context(cafile=f"{CLIENT_DIR}/ca.crt")


def ask(method, path, token=ADMIN, body=None, kind="application/json", context=None):
    """Returns the status, the headers and the body, which is parsed if it is JSON."""
    c = http.client.HTTPSConnection("127.0.0.1", int(PORT), timeout=TIMEOUT_S, context=context or trust())
    headers = {"Content-Type": kind} if body is not None else {}
    if token:
        headers["Authorization"] = "Bearer " + token
    c.request(method, path, body, headers)
    answer = c.getresponse()
    data = answer.read()
    c.close()
    is_json = answer.headers["Content-Type"] == "application/json" and data != b""
    return answer.status, answer.headers, json.loads(data) if is_json else data


def strict(schema):
    """Returns a copy of the schema that forbids undocumented fields."""
    if isinstance(schema, dict):
        schema = {k: strict(v) for k, v in schema.items()}
        if schema.get("type") == "object" and "properties" in schema:
            schema["additionalProperties"] = False
    return [strict(s) for s in schema] if isinstance(schema, list) else schema


def document():
    status, _, doc = ask("GET", "/api/openapi.json", token=None)
    report(status == 200, "the OpenAPI document needs no authentication", status)
    different = set(doc["paths"]) ^ {route(command) for command in COMMANDS}
    report(not different, "the OpenAPI document has one route for each command", different)
    try:
        import jsonschema
    except ImportError:
        return doc, None
    if SPECIFICATION.exists():
        schema = json.loads(SPECIFICATION.read_text(encoding="utf-8"))
        faults = [e.message[:200] for e in jsonschema.validators.validator_for(schema)(schema).iter_errors(doc)]
        report(faults == [], "the document is valid OpenAPI 3.0", faults)
    else:
        print("skip the document is valid OpenAPI 3.0 # there is no package openapi-specification here")
    return doc, jsonschema


def first_of(group, field):
    return {field: ask("GET", f"/api/v1/{group}/list")[2]["rows"][0][field]}


def questions(doc, jsonschema):
    """Calls every GET route and validates the response against its documented schema."""
    known = {"member": "m1", "keyring": "demo", "client": "demo-client", "account": "rita", "role": "po"}
    special = {"/partition/show": {"keyring": "shop"}, "/module/show": {"name": "empty"}, "/ped/show": first_of("ped", "request"),
               "/approval/show": first_of("approval", "request"), "/backup/read": first_of("backup", "backup") | {"offset": 0}}
    for path, item in doc["paths"].items():
        if "get" not in item:
            continue
        needed = [p["name"] for p in item["get"]["parameters"] if p["required"]]
        query = "?" + urllib.parse.urlencode({n: (known | special.get(path, {}))[n] for n in needed}) if needed else ""
        status, _, answer = ask("GET", "/api/v1" + path + query)
        good = status == 200 and answer["ok"] is True
        report(good, f"GET {path}", answer)
        if good and jsonschema:
            schema = strict(item["get"]["responses"]["200"]["content"]["application/json"]["schema"]) | {"components": doc["components"]}
            faults = [f"{list(e.path)}: {e.message[:200]}" for e in jsonschema.Draft4Validator(schema).iter_errors(answer)]
            report(faults == [], f"GET {path} matches its documented schema", faults)


REFUSED = (
    # check name, method, path, token, body, content type, expected status, error name, part of the error text
    ("a missing token", "GET", "/api/v1/status", None, None, "", 401, "LOGIN_REQUIRED", "Authorization: Bearer"),
    ("a wrong token", "GET", "/api/v1/status", "rkt_" + "0" * 64, None, "", 401, "IDENTITY", "belongs to no account"),
    ("an insufficient role", "POST", "/api/v1/member/promote", MONITOR, '{"member": "m1"}', "application/json", 403, "ROLE", "operator"),
    ("no such path", "GET", "/api/v1/member/nonsense", ADMIN, None, "", 404, "NOTFOUND", "openapi.json"),
    ("a client-only command", "POST", "/api/v1/key/generate", ADMIN, "{}", "application/json", 404, "NOTFOUND", "no such path"),
    ("a change by GET", "GET", "/api/v1/member/invite", ADMIN, None, "", 405, "UNSUPPORTED", "takes POST"),
    ("a query by POST", "POST", "/api/v1/status", ADMIN, "{}", "application/json", 405, "UNSUPPORTED", "takes GET"),
    ("a cross-site form post", "POST", "/api/v1/cluster/inherit", ADMIN, "{}", "text/plain", 415, "UNSUPPORTED", "Content-Type"),
    ("invalid JSON", "POST", "/api/v1/member/promote", ADMIN, "{", "application/json", 400, "USAGE", "not valid JSON"),
    ("an unknown argument", "POST", "/api/v1/member/promote", ADMIN, '{"name": "m1"}', "application/json", 400, "USAGE", "it takes member"),
    ("no password", "POST", "/api/v1/member/promote", ADMIN, '{"member": "m1"}', "application/json", 400, "USAGE", "envelope"),
    ("an unknown name", "GET", "/api/v1/keyring/roles?keyring=none", ADMIN, None, "", 404, "NOTFOUND", "no such keyring"),
    ("an unknown module", "GET", "/api/v1/module/show?keyring=demo&name=none", ADMIN, None, "", 409, "MODULE_ABSENT", "no module of this name"),
    ("a body of 1 MB", "POST", "/api/v1/member/promote", ADMIN, " " * 1000000, "application/json", 413, "TOO_LARGE", "exceeds"),
)


def refusals():
    for what, method, path, token, body, kind, status, error, words in REFUSED:
        try:
            seen, headers, answer = ask(method, path, token, body, kind)
        except (ConnectionError, ssl.SSLError):  # the server closed the connection before the body was sent
            report(status == 413, f"{what}: the connection is closed")
            continue
        good = seen == status and answer["error"] == error and words in answer["text"] and (status != 401 or headers["WWW-Authenticate"] == "Bearer")
        report(good, f"{what}: {status}", (seen, answer))


def pages():
    status, headers, _ = ask("GET", "/", token=None)
    policy = headers["Content-Security-Policy"]
    report(status == 200 and "default-src 'none'" in policy and "unsafe" not in policy, "the page comes with a strict policy", policy)
    report(ask("GET", "/metrics", token=None)[0] == 401, "metrics require authentication")
    status, _, text = ask("GET", "/metrics")
    report(status == 200 and b"ringkeep_ready" in text, "an account reads the metrics", status)
    status, headers, text = ask("HEAD", "/api/v1/status")
    report(status == 200 and text == b"" and int(headers["Content-Length"]) > 100, "HEAD has no body", (status, text))


def certificate():
    """Authenticates with the client certificate whose key belongs to the account "cert"."""
    context = trust()
    context.load_cert_chain(f"{CLIENT_DIR}/client.crt", f"{CLIENT_DIR}/client.key")
    status, _, answer = ask("GET", "/api/v1/whoami", token=None, context=context)
    report(status == 200 and answer["account"] == "cert" and answer["origin"] == "https 127.0.0.1", "a certificate proves its account", answer)


def ask_until_held(statuses):
    context = trust()
    for _ in range(500):
        if 429 not in statuses:
            statuses.add(ask("GET", "/api/v1/whoami", token=MONITOR, context=context)[0])


def shares():
    """A flooding account is rate-limited, and other accounts are not. Four threads are needed to exceed the limit
    on a busy machine as well."""
    statuses = set()
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        list(pool.map(ask_until_held, [statuses] * 4))
    report(statuses == {200, 429}, "a flooding account gets 429", statuses)
    report(ask("GET", "/api/v1/whoami")[0] == 200, "another account is not rate-limited")


doc, jsonschema = document()
questions(doc, jsonschema)
refusals()
pages()
certificate()
shares()
sys.exit(1 if failed else 0)
