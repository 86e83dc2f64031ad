#!/usr/bin/python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Compares a new gateway's answers with OpenBao's recorded ones. The arguments are a command that imports the key on its input."""
import collections
import json
import os
import pathlib
import re
import subprocess
import sys

import recording
from auth_cases import CONFIGS, METHODS
from meaning import KEYS
from run import connected, gateway_routes, observations
from transit_cases import SHARED

TABLE = pathlib.Path(__file__).with_name("differences.txt")


def differences(theirs, ours):
    """Yields "FIELD THEIRS > OURS", up to the first step that only one server refuses."""
    warned = ", warned" if "warned" in ours else ""
    for step in sorted({int(name.split(".")[0]) for name in theirs | ours if name != "warned"}):
        status = f"{step}.status"
        pair = theirs.get(status, 200), ours.get(status, 200)
        if (pair[0] < 300) != (pair[1] < 300):
            yield f"{status} {pair[0]} > {pair[1]}{warned}"
            return
        for name in sorted(name for name in theirs | ours if name.startswith(f"{step}.")):
            one, other = (json.dumps(side[name], separators=(",", ":")) if name in side else "absent" for side in (theirs, ours))
            if one != other and name.endswith("policies") and one[0] == other[0] == "[" and set(theirs[name]) == set(map(str.lower, ours[name])):
                yield f"{name} has another order or case"
            elif one != other:
                yield f"{name} {one} > {other}{warned}"


def intended():
    """Returns the table's rows as {(cases, difference): count}."""
    rows = (re.split(r" {2,}", line.strip()) for line in TABLE.read_text().splitlines() if line.startswith(" "))
    return {(re.compile(cases), re.compile(rf"(\d+\.)?(?:{difference})(, warned)?")): int(count) for count, cases, difference in rows}


def by_case(groups):
    return {f"{group}: {variant}": seen for group, variants in groups.items() for variant, seen in variants.items()}


def classified(theirs, ours, rows):
    """Returns {row: {case: [difference]}}. The row of unlisted differences is None."""
    found = collections.defaultdict(dict)
    for case in filter(theirs.__contains__, ours):
        for difference in differences(theirs[case], ours[case]):
            row = next((row for row in rows if row[1].fullmatch(difference) and row[0].search(case)), None)
            found[row].setdefault(case, []).append(difference)
    return found


def uncovered(routes, sent):
    fields = collections.defaultdict(set)
    for line, body in sent:
        path, _, query = re.sub(r"auth/(\w+)-n\w{10}/", r"auth/\1/", line).partition("?")
        fields[re.sub(r"\bn[0-9a-f]{10}\b", "n", path)].update(re.findall(r"(\w+)=", query), re.findall(r'"(\w+)": ', json.dumps(body)))
    for route in routes:
        lines = list(filter(route["pattern"].fullmatch, fields))
        missing = set(route["fields"]).difference(*(fields[line] for line in lines))
        if missing or not lines:
            yield " ".join([*route["methods"], route["path"], *sorted(missing)])


def check(claim, problems):
    problems = list(problems)
    print(*problems, ("not ok " if problems else "ok ") + claim, sep="\n")
    return not problems


def judge(recorded, observed, sent):
    theirs, ours, rows = by_case(recorded["answers"]), by_case(observed), intended()
    found = classified(theirs, ours, rows)
    routes = gateway_routes()
    differing = {case: each for cases in found.values() for case, each in cases.items()}
    opposite = [case for case in differing if any(re.search(r"status (2.. > [45]|[45].. > 2)|denied", each) for each in differences(theirs[case], ours[case]))]
    print(f"# {len(ours) - len(differing)} cases are equal, {len(differing) - len(opposite)} differ in data or status, "
          f"and {len(opposite)} are refused by only one server")
    return all([
        check(f"OpenBao answered the same {len(ours)} cases ({len(sent)} requests, {len(SHARED)} shared keys)",
              (f"run recording.py for {case}" for case in sorted(theirs.keys() ^ ours.keys()))),
        check("every difference is intended", (f"{case}  {'; '.join(each)}" for case, each in found[None].items())),
        check(f"each of the {len(rows)} rows of {TABLE.name} has its number of cases",
              (f"{len(found[row])} cases, not {count}: {row[0].pattern}  {row[1].pattern}" for row, count in rows.items() if len(found[row]) != count or not count)),
        check(f"the requests cover the gateway's {len(routes)} routes and their {sum(len(route['fields']) for route in routes)} fields", uncovered(routes, sent))])


def echo_hashicorp_fields(server):
    """OpenBao lacks these fields of HashiCorp's Vault. The gateway must show them once they are given, and not before."""
    documents = [("auth/kubernetes/config", CONFIGS["kubernetes"], {"use_annotations_as_alias_metadata": True})]
    for kind, (roles, role, _) in METHODS.items():
        ocsp = {"ocsp_max_retries": 4, "ocsp_this_update_max_age": 60} if kind == "cert" else {}
        documents.append((f"auth/{kind}/{roles}/hashicorp", role | {"token_ttl": 60}, ocsp | {"alias_metadata": {"team": "a"}}))
    for path, body, fields in documents:
        for given in ({}, fields):
            server.must("PUT " + path, server.filled(body) | given)
            assert {name: value for name, value in server.must("GET " + path)["data"].items() if name in fields} == given, path
        server.sent.append(("PUT " + path, fields))


def refuse_unbinding(server):
    """OpenBao lacks `bind_context`, whose effect tests/clients/transit checks. Both routes must read it."""
    for route in ("config", "import_version"):
        line, body = "PUT transit/keys/aes256/" + route, {"bind_context": False}
        status, answer = server.send(line, body)[:2]
        assert status == 400 and "cannot be turned off" in json.dumps(answer), (line, answer)
        server.sent.append((line, body))


def keep_quota(server):
    """The recording has no quotas, whose effect tests/clients/transit checks. The gateway must show one as it was given."""
    path = "sys/quotas/rate-limit/sample"
    body = {"name": "sample", "type": "rate-limit", "path": "transit/hash", "role": "", "rate": 897.5, "interval": 2, "block_interval": 3,
            "group_by": "ip", "inheritable": False, "secondary_rate": 0}
    server.must("PUT " + path, body)
    assert server.must("GET " + path)["data"] == body
    assert server.must("LIST sys/quotas/rate-limit")["data"]["keys"] == ["sample"]
    server.must("DELETE " + path)
    server.sent += [("PUT " + path, body), ("GET " + path, {}), ("LIST sys/quotas/rate-limit", {}), ("DELETE " + path, {})]


def erase_key(server):
    """OpenBao neither undeletes nor purges, whose effects gateway_erase checks."""
    path = "transit/keys/erased"
    server.must("PUT " + path, {})
    server.must(f"PUT {path}/config", {"deletion_allowed": True})
    for route, status in (("undelete", 200), ("purge", 404)):
        server.must("DELETE " + path)
        server.must(f"PUT {path}/{route}", {})
        assert server.send("GET " + path, None)[0] == status, route
        server.sent.append((f"PUT {path}/{route}", {}))


def replay(recorded, importer):
    for name in SHARED:
        subprocess.run(importer, input=KEYS[name]["backup"], text=True, check=True, stdout=subprocess.DEVNULL)
    with connected(os.environ["VAULT_ADDR"], recorded["samples"]) as server:
        observed = observations(server, recorded["schema"], known={})
        server.connection.close()  # it was idle while other threads ran the cases
        echo_hashicorp_fields(server)
        refuse_unbinding(server)
        keep_quota(server)
        erase_key(server)
        return observed, server.sent


if __name__ == "__main__":
    RECORDED = recording.load()
    sys.exit(not judge(RECORDED, *replay(RECORDED, sys.argv[1:])))
