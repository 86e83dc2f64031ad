# SPDX-License-Identifier: Apache-2.0
"""Turns a route into cases: each field absent, valid, respelled, empty, mistyped and invalid, and each capability alone."""
import json
import re
import typing

from server import Step

RIGHTS = {name: name.split("_") for name in ("create", "read", "update", "delete", "list", "sudo", "create_read_update_delete_list",
                                             "create_read_update_delete_list_sudo")}
USUAL = {"string": ["word"], "boolean": [True, False], "integer": [2], "seconds": [7200], "array": [["one", "Two"]], "object": [{"a": "b"}]}
# Values for fields that the gateway has on a route, and OpenBao has not.
FOREIGN = {**dict.fromkeys(("no_expiry", "force_no_cache", "token_reviewer_jwt_set", "convergent_encryption", "external_entropy_access"), True),
           **dict.fromkeys(("associated_data", "context"), "$OTHER"), **dict.fromkeys(("ttl", "max_ttl"), 1200), "num_uses": 2,
           "auto_rotate_period": 7200, "key_version": 1,
           "bound_cidrs": "127.0.0.0/8", "nonce": "AAAAAAAAAAAAAAAA", "padding_scheme": "pkcs1v15", "hash_algorithm": "sha2-512", "jwks": "$JWKS"}


class Route(typing.NamedTuple):
    step: Step
    before: list = []
    after: list = []  # shows the request's effect
    values: dict = {}  # valid values, where those of USUAL are not
    note: str = ""  # tells apart the uses of one route
    only: str = ""  # limits the variants to these kinds


def put(path, body=None, **options):
    return Step("PUT " + path, {} if body is None else body, **options)


def get(path, **options):
    return Step("GET " + path, **options)


def given(path, body=None, **options):
    return put(path, body, shows="", **options)


def variants(field, kind, valid):
    yield from (("valid", value) for value in valid)
    yield from (("empty", value) for value in (None, "", *{"integer": [0], "seconds": [0], "array": [[]], "object": [{}]}.get(kind, [])))
    first = valid[0]
    if re.search("_url$|_host$|_servers_", field):  # a server must contact only the test's issuer
        return
    if kind == "boolean":
        spelled, mistyped, invalid = ["true", "False", "1", 1, 0], [2], ["yes"]
    elif kind == "integer":
        spelled, mistyped, invalid = [str(first)], [True, first + 0.5, f"0{first:o}", hex(first)], [-1, "x"]
    elif kind == "seconds":
        spelled, mistyped, invalid = ["7200", "1h30m", "1.5h", "40d"], [7200.5], [-7200, "x"]
    elif kind == "array" and isinstance(first[0], str):
        spelled, mistyped, invalid = [first[0], ", ".join(first * 2), [f" {first[0]} "]], [7, [*first, ""]], [{"a": "b"}]
    elif kind == "string":
        spelled, mistyped, invalid = [first.swapcase()] if isinstance(first, str) and "$" not in first else [], [7], ["?", ["x"]]
        if first == "$DATA":
            spelled, invalid = ["$DATA\n"], [*invalid, "$UNPADDED", "$URLSAFE"]
    else:
        spelled, mistyped, invalid = [], ["a=b", ["a=b"], {"a": 7}], [7]
    for label, values in (("spelled", spelled), ("mistyped", mistyped), ("invalid", invalid)):
        yield from ((label, value) for value in values)


def template_of(line, schema):
    """The most literal of OpenBao's routes that matches a request."""
    line = re.sub(r"auth/(\w+)-\$n", r"auth/\1", line.split("?")[0])
    found = [name for name in schema if re.fullmatch(re.sub(r"{\w+}", "[^/]+", name.replace("{path}", ".+")), line)]
    return max(found, key=lambda name: len(re.sub(r"{\w+}", "", name)), default=None)


def shown(value):
    return json.dumps(value, separators=(",", ":"), default=lambda function: function.__doc__).replace('"', "'")


def requests_of(route, schema):
    step = route.step
    yield "plain", step
    if isinstance(step.body, dict):
        yield "unknown field", step._replace(body={**step.body, "surplus": "word"})
        for field, kind in sorted(({field: "string" for field in step.body} | schema.get(template_of(step.line, schema), {})).items()):
            if kind == "foreign":
                value = FOREIGN.get(field, "word")
                yield f"valid foreign {field}={shown(value)}", step._replace(body={**step.body, field: value})
                continue
            if re.search("(^|_)(ttl|period|lease|leeway|increment|age)$", field):
                kind = "seconds"
            rest = {name: value for name, value in step.body.items() if name != field}
            valid = route.values.get(field) or ([step.body[field]] if step.body.get(field) else USUAL[kind])
            if field in step.body:
                yield f"absent {field}", step._replace(body=rest)
            for label, value in variants(field, kind, valid):
                yield f"{label} {field}={shown(value)}", step._replace(body={**rest, field: value})
            yield f"capitals {field}", step._replace(body={**rest, field.upper(): valid[0]})


def cases_of(route, schema):
    """Yields (group, variant, steps)."""
    group = f"{route.step.line} {route.note}".strip()
    for variant, step in dict(requests_of(route, schema)).items():
        if variant == "plain" or re.match(route.only, variant):
            yield group, variant, [*route.before, step, *route.after]
    if re.match(route.only, "right"):
        for right in (*RIGHTS, "default"):
            holder = given("auth/token/create", {"policies": [right], "no_default_policy": right != "default"}, keep="holder")
            yield group, "right " + right, [holder, *route.before, route.step._replace(token="$holder", shows="denied")]
        yield group, "right anonymous", [*route.before, route.step._replace(token="", shows="denied")]
