#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Generates requests from the member's OpenAPI document and checks that the member agrees with it.

openapi.py PORT CA TOKEN: TOKEN is an admin's. Passwords are well formed but answer no challenge, so whatever
needs one changes nothing.
"""
import http.client
import json
import re
import ssl
import sys
import time
import urllib.parse

import jsonschema

PORT, CA, TOKEN = sys.argv[1:]
TLS = ssl.create_default_context(cafile=CA)
# Valid values for arguments that cannot be generated from their schema type alone.
VALUES = {"keyring": "demo", "client": "demo-client", "account": "rita", "member": "m1", "role": "monitor",
          "address": "127.0.0.1:1", "spki": "ab" * 32, "needed": "1", "verbs": "status", "classes": "manage",
          "word": "delete", "operation": "invite", "interval": "90d", "need": "1",
          "approvers": "alice=SHA256:" + "A" * 43, "id": "ab" * 16, "key": "ab" * 32}
VALUES |= {"request": "ab" * 16, "suite": "2", "size": "4K", "hours": "0", "keep": "14", "checks": "gateways", "allow": "off", "confirm": "demo"}
# Overrides for routes on which an argument has a different meaning.
ROUTE_VALUES = {"/ped/present": {"answer": "ab" * 80}, "/partition/create": {"rate": "10", "partition_version": "1"},
                "/partition/resize": {"rate": "10"}}
ROUTE_VALUES |= dict.fromkeys(("/ped/enroll", "/ped/holders", "/ped/remove"), {"role": "po"})
ROUTE_VALUES |= dict.fromkeys(("/ped/login", "/role/activate", "/role/deactivate", "/app/password"), {"role": "krco"})
ROUTE_VALUES["/audit/encryption"] = {"encryption": "on", "public_key": "12" * 32}
# Matches errors about a request's syntax, as opposed to refusals of the operation.
FORM = re.compile(r"' (must be|needs|does not take)|has no argument|must have|is missing")
# Routes that require a file or a token that only another cluster or command can produce.
OPAQUE = {"/member/join", "/keyring/export", "/keyring/import", "/backup/open", "/smk/restore", "/client/register",
          "/member/address", "/ped/load", "/app/add", "/po/reset"}
# These refuse a bearer token; console_api.py tests them with a session.
CONSOLE = {"/console/sign-in", "/console/sign-out", "/console/login", "/console/passwd", "/console/keys"}
faults = []


def ask(method, path, values, token=TOKEN):
    headers = {"Authorization": "Bearer " + token} if token else {}
    body = None
    if method == "post":
        body, headers["Content-Type"] = json.dumps(values), "application/json"
    elif values:
        path += "?" + urllib.parse.urlencode({n: v if isinstance(v, str) else json.dumps(v) for n, v in values.items()})
    for _ in range(300):
        c = http.client.HTTPSConnection("127.0.0.1", int(PORT), timeout=90, context=TLS)
        c.request(method.upper(), path, body, headers)
        answer = c.getresponse()
        status, data = answer.status, json.loads(answer.read())
        c.close()
        if status != 429:
            break
        time.sleep(0.1)
    return status, data


DOC = ask("get", "/api/openapi.json", {}, None)[1]


def resolve(schema):
    return DOC["components"]["schemas"][schema["$ref"].split("/")[-1]] if "$ref" in schema else schema


def errors(schema, value):
    validator = jsonschema.Draft4Validator(schema | {"components": DOC["components"]})
    return [e.message[:120] for e in validator.iter_errors(value)]


def sample(schema, name):
    if name == "logins":
        sealed = sample(resolve(schema["items"])["anyOf"][0], "")
        return [sealed | {"purpose": purpose} for purpose in schema["description"].split(": ")[-1].split()]
    schema = resolve(schema)
    if "oneOf" in schema:
        return sample(schema["oneOf"][0], name)
    kind = schema["type"]
    if kind == "object":
        return {n: sample(s, n) for n, s in schema["properties"].items()} if "properties" in schema else {"33": 10}
    if kind == "array":
        return [sample(schema["items"], name)]
    if kind == "string":
        return "ab" * (schema.get("minLength", 32) // 2) if "pattern" in schema else VALUES.get(name, "sample")
    return {"integer": 0, "boolean": False}[kind]


def inputs(operation):
    """The schema of an operation's arguments, whether they are in the body or in the query."""
    if "requestBody" in operation:
        return operation["requestBody"]["content"]["application/json"]["schema"]
    parameters = operation["parameters"]
    return {"properties": {p["name"]: p["schema"] for p in parameters},
            "required": [p["name"] for p in parameters if p["required"]]}


def check(path, method, operation):
    schema, url = inputs(operation), DOC["servers"][0]["url"] + path
    every = {n: sample(s, n) for n, s in schema["properties"].items()} | ROUTE_VALUES.get(path, {})
    required = schema.get("required", [])
    minimal = {n: v for n, v in every.items() if n in required or n == "logins"}
    if path == "/partition/resize":  # it needs either of its optional arguments
        minimal["size"] = every["size"]
    if path == "/audit/encryption":  # only "on" takes a key
        minimal["encryption"] = "off"
    assert not errors(schema, every), path

    def expect(good, what, answer):
        if not good:
            faults.append(f"{method.upper()} {path} {what}: {answer}")

    for values in [minimal] + ([every] if every != minimal else []):
        status, answer = ask(method, url, values)
        text = answer.get("text", "") if status != 200 else ""
        expect(not FORM.search(text), f"refuses the form of {sorted(values)}", answer)
        if path in CONSOLE:
            expect(status == 400 and "console" in text, "does not require a console session", answer)
        else:
            expect(status != 400 or values is every or path in OPAQUE, "needs more than is required", answer)
        response = operation["responses"]["200"] if status == 200 else DOC["components"]["responses"]["Failure"]
        wrong = errors(response["content"]["application/json"]["schema"], answer)
        expect(not wrong, "answers against its schema", wrong)
    for name in required:
        status, answer = ask(method, url, {n: v for n, v in minimal.items() if n != name})
        expect(status == 400 or (name == "logins" and status != 200), f"does not require {name}", answer)
    status, answer = ask(method, url, minimal, None)
    anonymous = {} in operation.get("security", DOC["security"])
    expect((status != 401) == anonymous, "disagrees about anonymous calls", answer)


for route, item in DOC["paths"].items():
    for verb, described in item.items():
        check(route, verb, described)
print("\n".join(faults) or f"{len(DOC['paths'])} operations agree with the document")
sys.exit(1 if faults else 0)
