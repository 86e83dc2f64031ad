#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs every command with every role over REST, over SSH and from an administrator's workstation, and compares the
results and `whoami` with proto/table/admin.def. Internal commands cannot be typed, so they go over REST only.
Called by tests/e2e/accounts/admin_week.sh with the accounts and their roles as the argument.

No request carries a password, there is no terminal to prompt at, and commands that need no password get arguments
that name nothing. So nothing changes, which is verified at the end. The exceptions are `keyring request`, which
leaves only an audit record, and `console`, whose links are ended."""
import concurrent.futures
import contextlib
import json
import os
import re
import ssl
import subprocess
import sys
import time
import urllib.error
import urllib.request
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "lib"))
from admin_table import COMMANDS, route

DIR, BUILD, URL = Path(os.environ["DIR"]), os.environ["BUILD"], os.environ["URL"]
TEAM = [one.split(":") for one in sys.argv[1].split()]
TRUST = ssl.create_default_context(cafile=DIR / "client/ca.crt")
# Arguments that the CLI requires before it contacts the member.
OPTIONS = {"keyring request": ["--out", "/dev/null"], "approval approve": ["00"], "approval reject": ["00"],
           "ped present": ["--holder-key", "/dev/null"]}
# The member checks a REST request's form before the role, so values that are not strings must be well formed. The
# last two make a request fail that would otherwise change something.
BODIES = {"keyring batch": {"keyring": [{"label": "00", "id": "00" * 16}]}, "policy set": {"changes": {"15": 1}},
          "backup drilled": {"cluster_id": "00" * 16}, "backup put": {"offset": 7}}
SUCCEEDS = ("status", "whoami", "console", "console sessions", "approval list", "partition list", "ped list")
LEVELS = {"monitor": {"LOOK"}, "audit": {"LOOK", "AUDIT"}, "operator": {"LOOK", "AUDIT", "OPERATE"},
          "admin": {"LOOK", "AUDIT", "OPERATE", "GOVERN"}}
# The commands of admin_week.sh's custom role, followed by those that every role may run.
HELPDESK = {"status", "status production", "keyring list", "client list", "client revoke",
            "whoami", "challenge", "console sign-in", "console sign-out", "console passwords"}
# Commands whose output changes with time or after a failed command.
VOLATILE = ("status", "challenge", "cluster load", "audit status", "audit heads", "audit read", "backup progress")
SILENT = ("UNREACHABLE", "TIMEOUT", "IDENTITY", "PROTOCOL", "nothing")  # errors that occur before the role check
# Refused commands are recorded, and so are the few that need neither a password nor an argument.
ATTEMPTS = (r'keyring of another cluster asked for|"what":"((command|dry run): [^"]*|PED_LOAD)","result":"(?!OK")'
            r'|"what":"command: (keyring request|cluster inherit|console|console end)"')


def value(verb):
    """Returns an argument that makes the command fail. A note has at most 256 bytes, and a schedule may have 0 hours."""
    return {"audit note": "0" * 300, "backup schedule": "99999999"}.get(verb, "00")


# -- interfaces: each returns the error name, or OK --


def fetch(request):
    while True:
        try:
            with urllib.request.urlopen(request, context=TRUST, timeout=90) as answer:
                return json.load(answer)
        except urllib.error.HTTPError as refused:
            if refused.code != 429:
                return json.load(refused)
            time.sleep(1)


def ask(who, path):
    token = (DIR / f"own/{who}.token").read_text().strip()
    return urllib.request.Request(f"{URL}/api/v1{path}", headers={"Authorization": f"Bearer {token}"})


def rest(who, verb, item):
    request = ask(who, route(verb))
    if "post" in item:
        schema = item["post"]["requestBody"]["content"]["application/json"]["schema"]
        body = {name: value(verb) for name in schema.get("required", []) if name != "logins"}
        request.data = json.dumps(body | BODIES.get(verb, {})).encode()
        request.add_header("Content-Type", "application/json")
    else:
        needed = [p["name"] for p in item["get"]["parameters"] if p["required"]]
        request.full_url += "?" + "&".join(f"{name}=00" for name in needed) if needed else ""
    return fetch(request).get("error", "OK")


def run(who, command):
    """Runs the command in a new session, so that it has no terminal to prompt at, and in DIR, since `app add` writes files."""
    out = subprocess.run(command, capture_output=True, text=True, timeout=300, check=False, stdin=subprocess.DEVNULL, start_new_session=True,
                         cwd=DIR,
                         env=os.environ | {"KEY": f"{DIR}/own/{who}", "SHARED": f"{DIR}/own/{who}.ssh", "PATH": f"{DIR}/desk:{os.environ['PATH']}"})
    last = out.stdout.splitlines()[-1:]
    return json.loads(last[0]).get("error", "OK") if last else "nothing"


def shell(who, verb, words):
    return run(who, [f"{DIR}/ssh", f"{who}@127.0.0.1", " ".join([verb, *words, "--json"])])


def desk(who, verb, words):
    return run(who, [f"{BUILD}/ringkeep", "--member", f"{who}@127.0.0.1", "--pins", f"{DIR}/own/cores", "--json", *verb.split(), *words,
                     *OPTIONS.get(verb, [])])


@contextlib.contextmanager
def one_login(who):
    """Opens one SSH master connection, which all of the account's commands share."""
    shared = DIR / f"own/{who}.ssh"
    with subprocess.Popen([f"{DIR}/ssh", "-M", "-N", f"{who}@127.0.0.1"], env=os.environ | {"KEY": f"{DIR}/own/{who}", "SHARED": str(shared)}) as master:
        end = time.monotonic() + 20
        while not shared.exists() and master.poll() is None and time.monotonic() < end:
            time.sleep(0.02)
        try:
            yield
        finally:
            master.terminate()


# -- every role with every command --


def verbs():
    """Maps each command to its OpenAPI path item and to the arguments that the CLI requires."""
    document = fetch(urllib.request.Request(f"{URL}/api/openapi.json"))
    found = {}
    for verb, command in COMMANDS.items():
        item = document["paths"][route(verb)]
        found[verb] = (item, [])
        if not command.internal:
            shown = subprocess.run([f"{BUILD}/ringkeep", "help", *verb.split()], capture_output=True, text=True, check=True).stdout
            found[verb] = (item, [value(verb)] * shown.splitlines()[0].count("<"))
    return found


def state(all_verbs):
    """Returns the audit log and the cluster state that an administrator can read, without the volatile parts."""
    search = [f"{BUILD}/ringkeep", "--socket", "m1/ctl/admin.sock", "audit", "search"]
    log = subprocess.run(search, capture_output=True, text=True, check=True, cwd=DIR).stdout.splitlines()
    seen = {"audit search": [line for line in log if not re.search(ATTEMPTS, line)]}
    for verb, (item, words) in all_verbs.items():
        if "get" in item and not words and verb not in VOLATILE:
            seen[verb] = fetch(ask(TEAM[0][0], route(verb)))
    return seen


def main():
    all_verbs, wrong, cells = verbs(), [], {}
    before = state(all_verbs)
    for who, role in TEAM:
        allowed = HELPDESK if role == "helpdesk" else {verb for verb, command in COMMANDS.items() if command.may in LEVELS[role]}
        listed = {row["may"] for row in fetch(ask(who, "/whoami"))["rows"]}
        wrong += [f"whoami: {role}, {verb}" for verb in listed ^ {verb for verb in allowed if not COMMANDS[verb].internal}]
        with one_login(who), concurrent.futures.ThreadPoolExecutor(4) as pool:
            asked = []
            for verb, (item, words) in all_verbs.items():
                asked.append(("REST", verb, pool.submit(rest, who, verb, item)))
                if COMMANDS[verb].internal:
                    continue
                asked.append(("SSH", verb, pool.submit(shell, who, verb, words)))
                asked.append(("the command line", verb, pool.submit(desk, who, verb, words)))
            for interface, verb, error in asked:
                cells[interface] = cells.get(interface, 0) + 1
                if error.result() in SILENT or (error.result() == "ROLE") == (verb in allowed):
                    wrong.append(f"{interface}: {role}, {verb}: {error.result()}")
                elif verb in allowed and verb in SUCCEEDS and error.result() != "OK":
                    wrong.append(f"{interface}: {role}, {verb}: {error.result()}")
        shell(who, "console end", ["all"])
    after = state(all_verbs)
    logged = before.pop("audit search")
    wrong += [f"audited: {line}" for line in after["audit search"] if line not in logged]
    wrong += [f"changed: {verb}: {before[verb]}, then {after[verb]}" for verb in before if before[verb] != after[verb]]
    print("\n".join(wrong))
    counts = ", ".join(f"{count} checks by {interface}" for interface, count in cells.items())
    print(f"{'not ok' if wrong else 'ok'} each role may run exactly its own commands: {counts}")
    sys.exit(1 if wrong else 0)


main()
