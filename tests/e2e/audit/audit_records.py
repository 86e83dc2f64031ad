#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Sends every changing command of admin.def, as the OpenAPI document lists them, and checks its audit record.
Arguments name nothing that exists and no password is given, so next to nothing changes. For audit_records.sh.

audit_records.py socket|ssh|rest ACCOUNT   each command has one record with account, arguments and outcome
audit_records.py fill                      fills the log
audit_records.py add COUNT                 adds that many long records
audit_records.py full                      no command succeeds
"""
import json
import os
import socket
import ssl
import struct
import subprocess
import sys
import time
import urllib.error
import urllib.request
from pathlib import Path

DIR, BUILD = Path(os.environ["DIR"]), os.environ["BUILD"]
SOCKET = str(DIR / "m1/ctl/admin.sock")
# Commands that any role may run; arguments that a record omits or reformats; and non-text arguments for REST.
FOR_EVERY_ROLE = {"approval approve", "approval reject", "ped present", "console", "console end", "console sign-in", "console sign-out"}
NOT_TEXT = ("token", "spki", "keyring_id", "to", "data", "file", "changes", "plan", "answer", "quorum")
TYPED = {"keyring batch": {"keyring": [{"label": "00", "id": "00" * 16}]}, "policy set": {"changes": {"33": 10}}}
ERRORS = {int(line.split(",")[0][6:]): line.split(",")[1].strip()
          for line in (Path(__file__).parents[3] / "base/err.h").read_text().splitlines() if line.startswith("    X(")}


def commands():
    """Yields the name and the required arguments of each changing command."""
    text = subprocess.run([f"{BUILD}/ringkeep", "manual", "openapi"], capture_output=True, check=True).stdout
    for path, item in json.loads(text)["paths"].items():
        if "post" in item:
            schema = item["post"]["requestBody"]["content"]["application/json"]["schema"]
            yield path.removeprefix("/api/v1").strip("/").replace("/", " "), [n for n in schema.get("required", []) if n != "logins"]


def field(number, data):
    size = len(data)
    return bytes([number << 3 | 2] + ([size] if size < 128 else [size & 127 | 128, size >> 7])) + data


def over_frames(stream_in, stream_out):
    def ask(name, arguments):
        body = field(1, name.encode()) + b"".join(field(2, field(1, k.encode()) + field(2, v.encode())) for k, v in arguments.items())
        stream_out.write(struct.pack("<IHHQ", len(body) + 12, 64, 0, 1) + body)
        stream_out.flush()
        reply = stream_in.read(struct.unpack("<I", stream_in.read(4))[0])
        return ERRORS[reply[13] if reply[13] < 128 else reply[13] & 127 | reply[14] << 7]
    return ask


def over_socket():
    connection = socket.socket(socket.AF_UNIX)
    connection.connect(SOCKET)
    return over_frames(connection.makefile("rb"), connection.makefile("wb"))


def over_ssh(account):
    relay = subprocess.Popen([f"{DIR}/ssh", f"{account}@127.0.0.1", "relay"], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                             env=os.environ | {"KEY": f"{DIR}/own/{account}"})
    return over_frames(relay.stdout, relay.stdin)


def over_rest(account):
    trust = ssl.create_default_context(cafile=DIR / "client/ca.crt")
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=trust))
    headers = {"Authorization": f"Bearer {(DIR / f'{account}.token').read_text().strip()}", "Content-Type": "application/json"}

    def ask(name, arguments):
        arguments = arguments | TYPED.get(name, {})
        request = urllib.request.Request(f"{os.environ['URL']}/api/v1/{name.replace(' ', '/')}", json.dumps(arguments).encode(), headers)
        while True:
            try:
                with opener.open(request, timeout=90):
                    return "OK"
            except urllib.error.HTTPError as refused:
                if refused.code != 429:
                    return json.load(refused)["error"]
                time.sleep(0.2)
    return ask


def records():
    lines = [line for file in sorted((DIR / "m1/audit").glob("*.log")) for line in file.read_text().splitlines(True)]
    return [json.loads(line) for line in lines if line.startswith('{"n":') and line.endswith("\n")]


def exported(mark):
    """Writes a marker note, waits until it is exported, and returns all records."""
    assert over_socket()("audit note", {"text": mark}) == "OK"
    end = time.monotonic() + 60
    while not any(r.get("note") == mark for r in records()):
        assert time.monotonic() < end, "the log is not exported"
        time.sleep(0.1)
    return records()


def check_records(ask, mode, account):
    start = len(exported(f"before {mode}"))
    sent = []
    for name, required in commands():
        arguments = {a: "" if name == "audit note" else "00" for a in required}
        sent.append((name, arguments, ask(name, arguments)))
    new, wrong = exported(f"after {mode}")[start:], []
    for name, arguments, result in sent:
        found = [r for r in new if r["what"] == f"command: {name}" and "job=ended" not in r.get("note", "")]
        named = [f"{k}={v}" for k, v in arguments.items() if k not in NOT_TEXT]
        if [(r["result"], r.get("account")) for r in found] != [(result, account)] or \
                not all(word in found[0].get("note", "").split() for word in named) or "token=" in found[0].get("note", ""):
            wrong.append(f"{name} {arguments} gave {result}, and its records are {found}")
    allowed = {name for name, _, result in sent if result != "ROLE"}
    assert len(sent) > 50 and (account == "root" or allowed == FOR_EVERY_ROLE), allowed
    return wrong


def main():
    mode = sys.argv[1]
    ask = over_ssh(sys.argv[2]) if mode == "ssh" else over_rest(sys.argv[2]) if mode == "rest" else over_socket()
    if mode == "fill":
        filled = any(ask("backup delete", {"backup": "\1" * 200}) == "AUDIT_FULL" for _ in range(5000))
        wrong = [] if filled else ["the log does not fill"]
    elif mode == "add":
        for _ in range(int(sys.argv[2])):
            ask("backup delete", {"backup": "\1" * 200})
        wrong = []
    elif mode == "full":
        wrong = [f"{name} succeeded" for name, required in commands() if ask(name, dict.fromkeys(required, "00")) == "OK"]
    else:
        wrong = check_records(ask, mode, sys.argv[2])
    print("\n".join(wrong))
    return 1 if wrong else 0


sys.exit(main())
