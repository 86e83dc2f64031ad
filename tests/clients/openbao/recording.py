#!/usr/bin/python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Records OpenBao's answers in tests/vectors/openbao-answers.json. Do so after a change to the cases or to the gateway's
fields. Recorded cases are kept; to ask for all again, delete the file first.

Usage: VAULT_TOKEN=ROOT_TOKEN VAULT_CACERT=FILE recording.py https://127.0.0.1:8200
The server must be a new, disposable OpenBao 2.6.2 on this machine: bao server -dev-tls -dev-no-store-token
"""
import json
import re
import sys

from auth_cases import METHODS
from meaning import KEYS
from run import RECORDING, connected, gateway_routes, observations
from transit_cases import SHARED


def fields_in(openapi, prefix=""):
    schema = {}
    for path, item in openapi["paths"].items():
        path = prefix + path
        if re.match("/(transit/|auth/|sys/(auth|mounts|capabilities|policy|policies/acl|wrapping))", path):
            for method in item.keys() & {"get", "post", "delete"}:
                lists = any(each["name"] == "list" and each.get("required") for each in item[method].get("parameters", []))
                verb, fields = "LIST" if lists else method.upper().replace("POST", "PUT"), {}
                if body := item[method].get("requestBody"):
                    fields = openapi["components"]["schemas"][body["content"]["application/json"]["schema"]["$ref"].split("/")[-1]]["properties"]
                schema[f"{verb} {path.strip('/')}"] = {name: field["type"] for name, field in fields.items()}
    return schema


def schema_of(server):
    """Returns {"METHOD path": {field: type}}. A field that only the gateway has is of the type "foreign"."""
    schema = fields_in(server.must("GET sys/internal/specs/openapi"))
    # The complete document gives JWT roles the fields of CEL roles.
    schema |= fields_in(server.must("GET auth/jwt/role/any?help=1")["openapi"], "/auth/jwt")
    for route in gateway_routes():
        for name in schema:
            if route["pattern"].fullmatch(name.replace("{plaintext}", "plaintext")):
                schema[name] = dict.fromkeys(route["fields"], "foreign") | schema[name]
    return dict(sorted(schema.items()))


def packed(group):
    """Returns rows of [answer, variant...]. An answer with "-" is the first one without those fields, and with its own."""
    first, rows = next(iter(group.values())), {}
    for variant, seen in group.items():
        change = {"-": [name for name in first if name not in seen], **{name: value for name, value in seen.items() if (name, value) not in first.items()}}
        rows.setdefault(json.dumps(seen), [min(seen, change, key=lambda form: len(str(form))) if rows else seen]).append(variant)
    return list(rows.values())


def unpacked(rows):
    for answer, *variants in rows:
        if "-" in answer:
            answer = {name: value for name, value in (rows[0][0] | answer).items() if name not in ("-", *answer["-"])}
        yield from ((variant, answer) for variant in variants)


def load():
    content = json.loads(RECORDING.read_text())
    return content | {"answers": {group: dict(unpacked(rows)) for group, rows in content["answers"].items()}}


def record(address):
    known = load() if RECORDING.exists() else {"samples": {}, "answers": {}}
    with connected(address, known["samples"], recording=True) as server:
        server.must("PUT sys/mounts/transit", {"type": "transit"})
        for kind in METHODS:
            server.must("PUT sys/auth/" + kind, {"type": kind})
        for name in SHARED:
            server.must("PUT transit/restore/" + name, {"backup": KEYS[name]["backup"]})
        schema = schema_of(server)
        content = {"schema": schema, "samples": server.samples,
                   "answers": {name: packed(group) for name, group in observations(server, schema, known["answers"]).items()}}
    parts = (f'"{title}":{{\n' + ",\n".join(json.dumps({name: value}, separators=(",", ":"))[1:-1] for name, value in sorted(part.items())) + "\n}"
             for title, part in content.items())
    RECORDING.write_text("{" + ",\n".join(parts) + "}\n")
    print(f"recorded the answers to {len(server.sent)} requests")


if __name__ == "__main__":
    if len(sys.argv) != 2 or not sys.argv[1].startswith("https://"):
        sys.exit(__doc__)
    record(sys.argv[1])
