#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Tests a member's REST listener as an application would use it. Prints one line per check and exits 1 if any fails.

rest.py PORT FOLDER ADMIN MONITOR: FOLDER holds the client's files, including ca.crt; ADMIN and MONITOR are the
tokens of two accounts. If Debian's openapi-specification is installed, the OpenAPI document is validated against
its schema."""
import concurrent.futures
import http.client
import json
import ssl
import sys
import urllib.parse
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "lib"))
from admin_table import COMMANDS, route

PORT, FOLDER, ADMIN, MONITOR = sys.argv[1:]
SPECIFICATION = Path("/usr/share/openapi-specification/schemas/v3.0/schema.json")
PATIENCE = 90
failed = []


def say(good, what, seen=""):
    print(f"{'ok' if good else 'not ok'} {what}{'' if good else f': {seen}'}", flush=True)
    if not good:
        failed.append(what)


def trust():
    return ssl.create_default_context(cafile=f"{FOLDER}/ca.crt")


def ask(method, path, token=ADMIN, body=None, kind="application/json", context=None):
    """Status, headers, and the body as JSON where it is some."""
    c = http.client.HTTPSConnection("127.0.0.1", int(PORT), timeout=PATIENCE, context=context or trust())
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
    """Objects have the fields that the document names, and no others."""
    if isinstance(schema, dict):
        schema = {k: strict(v) for k, v in schema.items()}
        if schema.get("type") == "object" and "properties" in schema:
            schema["additionalProperties"] = False
    return [strict(s) for s in schema] if isinstance(schema, list) else schema


def document():
    status, _, doc = ask("GET", "/api/openapi.json", token=None)
    say(status == 200, "the OpenAPI document is there for everybody", status)
    different = set(doc["paths"]) ^ {route(command) for command in COMMANDS}
    say(not different, "it has one route for each command", different)
    try:
        import jsonschema
    except ImportError:
        return doc, None
    if SPECIFICATION.exists():
        schema = json.loads(SPECIFICATION.read_text(encoding="utf-8"))
        faults = [e.message[:200] for e in jsonschema.validators.validator_for(schema)(schema).iter_errors(doc)]
        say(faults == [], "it keeps to the specification", faults)
    else:
        print("skip it keeps to the specification # there is no package openapi-specification here")
    return doc, jsonschema


def first_of(group, field):
    return {field: ask("GET", f"/api/v1/{group}/list")[2]["rows"][0][field]}


def questions(doc, jsonschema):
    """Whatever can be asked by GET is answered with the fields that the document has."""
    known = {"keyring": "demo", "client": "demo-client", "account": "rita", "role": "po"}
    special = {"/partition/show": {"keyring": "shop"}, "/module/show": {"name": "empty"}, "/ped/show": first_of("ped", "request"),
               "/approval/show": first_of("approval", "request"), "/backup/read": first_of("backup", "backup") | {"offset": 0}}
    for path, item in doc["paths"].items():
        if "get" not in item:
            continue
        needed = [p["name"] for p in item["get"]["parameters"] if p["required"]]
        query = "?" + urllib.parse.urlencode({n: (known | special.get(path, {}))[n] for n in needed}) if needed else ""
        status, _, answer = ask("GET", "/api/v1" + path + query)
        good = status == 200 and answer["ok"] is True
        say(good, f"GET {path}", answer)
        if good and jsonschema:
            schema = strict(item["get"]["responses"]["200"]["content"]["application/json"]["schema"]) | {"components": doc["components"]}
            faults = [f"{list(e.path)}: {e.message[:200]}" for e in jsonschema.Draft4Validator(schema).iter_errors(answer)]
            say(faults == [], f"GET {path} answers what the document says", faults)


REFUSED = (
    # what, method, path, token, body, type, status, name of the error, words of its text
    ("who has no token", "GET", "/api/v1/status", None, None, "", 401, "LOGIN_REQUIRED", "Authorization: Bearer"),
    ("a wrong token", "GET", "/api/v1/status", "rkt_" + "0" * 64, None, "", 401, "IDENTITY", "belongs to no account"),
    ("a role that may not", "POST", "/api/v1/member/promote", MONITOR, '{"member": "m1"}', "application/json", 403, "ROLE", "operator"),
    ("no such path", "GET", "/api/v1/member/nonsense", ADMIN, None, "", 404, "NOTFOUND", "openapi.json"),
    ("a verb of the client", "POST", "/api/v1/key/generate", ADMIN, "{}", "application/json", 404, "NOTFOUND", "no such path"),
    ("a change by GET", "GET", "/api/v1/member/invite", ADMIN, None, "", 405, "UNSUPPORTED", "takes POST"),
    ("a question by POST", "POST", "/api/v1/status", ADMIN, "{}", "application/json", 405, "UNSUPPORTED", "takes GET"),
    ("a form of another site", "POST", "/api/v1/cluster/inherit", ADMIN, "{}", "text/plain", 415, "UNSUPPORTED", "Content-Type"),
    ("no JSON", "POST", "/api/v1/member/promote", ADMIN, "{", "application/json", 400, "USAGE", "not valid JSON"),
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
        except (ConnectionError, ssl.SSLError):  # the door has closed before all was sent
            say(status == 413, f"{what}: let go")
            continue
        good = seen == status and answer["error"] == error and words in answer["text"] and (status != 401 or headers["WWW-Authenticate"] == "Bearer")
        say(good, f"{what}: {status}", (seen, answer))


def pages():
    status, headers, _ = ask("GET", "/", token=None)
    policy = headers["Content-Security-Policy"]
    say(status == 200 and "default-src 'none'" in policy and "unsafe" not in policy, "the page comes with a strict policy", policy)
    say(ask("GET", "/metrics", token=None)[0] == 401, "metrics are for accounts")
    status, _, text = ask("GET", "/metrics")
    say(status == 200 and b"ringkeep_ready" in text, "who get them", status)
    status, headers, text = ask("HEAD", "/api/v1/status")
    say(status == 200 and text == b"" and int(headers["Content-Length"]) > 100, "HEAD has no body", (status, text))


def certificate():
    """The client's own certificate, which the account cert names."""
    context = trust()
    context.load_cert_chain(f"{FOLDER}/client.crt", f"{FOLDER}/client.key")
    status, _, answer = ask("GET", "/api/v1/whoami", token=None, context=context)
    say(status == 200 and answer["account"] == "cert" and answer["origin"] == "https 127.0.0.1", "a certificate proves its account", answer)


def ask_until_held(statuses):
    context = trust()
    for _ in range(500):
        if 429 not in statuses:
            statuses.add(ask("GET", "/api/v1/whoami", token=MONITOR, context=context)[0])


def shares():
    """One account that asks without end is held up, and another one is not. Four ask at once, to be too fast
    on a busy machine as well."""
    statuses = set()
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        list(pool.map(ask_until_held, [statuses] * 4))
    say(statuses == {200, 429}, "who asks without end is told to wait", statuses)
    say(ask("GET", "/api/v1/whoami")[0] == 200, "others are answered meanwhile")


doc, jsonschema = document()
questions(doc, jsonschema)
refusals()
pages()
certificate()
shares()
sys.exit(1 if failed else 0)
