# SPDX-License-Identifier: Apache-2.0
"""shortcuts.py CHECK: compares the shortcut of a small job with a full reading, in the cluster that bench/small_jobs.py has filled."""
import json
import socket
import sys
import threading
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[3] / "bench"))
from small_jobs import DIR, admin, api, app, client, core_calls, post, ringkeep, role


def objects():
    return {row["object"] for row in json.loads(client("--json key list demo --objects"))["rows"]}


def tidy():
    def create(**settings):
        return post("auth/token/create", **settings)["auth"]

    def accessors():
        return set(json.loads(api("LIST", "auth/token/accessors"))["data"]["keys"])
    root, lasting, parent = (DIR / "gateway/token").read_text(), create(), create()
    (DIR / "gateway/token").write_text(parent["client_token"])
    child = create()
    (DIR / "gateway/token").write_text(root)
    before = objects()
    role("ended")
    brief = create(ttl="2s")
    post("auth/token/tidy")
    assert {lasting["accessor"], child["accessor"]} <= accessors()
    post("auth/token/revoke-accessor", accessor=parent["accessor"])
    api("DELETE", "auth/approle/role/ended")
    time.sleep(2)
    post("auth/token/tidy")
    assert accessors() & {token["accessor"] for token in (lasting, parent, child, brief)} == {lasting["accessor"]}
    assert objects() <= before, "the secret id of a deleted role is left"


def tokens():
    login = {name.replace("-", "_"): (DIR / "shown-transit" / name).read_text().strip() for name in ("role-id", "secret-id")}
    for _ in range(20):
        token = post("auth/approle/login", **login)["auth"]["client_token"]
    post("auth/token/renew", token=token)
    assert json.loads(app("show shown --transit --json"))["tokens"] == 21
    assert app("remove shown --transit").count(b"token revoke") == 21


def first():
    def rows(options):
        return json.loads(client(f"--json key list demo --keys {options}"))["rows"]
    everything, before = rows(""), core_calls(None)
    few = rows("--first 3")
    assert core_calls(None) - before < 200, "it reads every named key"
    assert len(few) == 3 and all(row in everything for row in few), few
    ordered = rows("--first 100000")
    assert ordered[:3] == few and len(ordered) == len(everything)
    assert [row for row in ordered if row not in everything] == []


def received(line):
    """Runs the command through a relay, and returns its output and the bytes that the member has sent."""
    sizes = []

    def pump(source, target, counts):
        while data := source.recv(65536):
            counts.append(len(data))
            target.sendall(data)

    def serve(listener):
        while True:
            own, member = listener.accept()[0], socket.socket(socket.AF_UNIX)
            member.connect("m1/ctl/admin.sock")
            for ends in ((own, member, []), (member, own, sizes)):
                threading.Thread(target=pump, args=ends, daemon=True).start()
    relay = socket.socket(socket.AF_UNIX)
    relay.bind("relay.sock")
    relay.listen()
    threading.Thread(target=serve, args=(relay,), daemon=True).start()
    return ringkeep(f"--socket relay.sock --pins secrets/cores {line}"), sum(sizes)


def last():
    admin("audit note early")
    for _ in range(2):
        for _ in range(150):
            post(f"transit/keys/filler-{time.time_ns()}")
        admin("audit rotate --auditor-pin-file secrets/demo.pin")
    admin("audit note late")
    whole = admin("audit search").splitlines()
    newest = json.loads(whole[-1])["n"]
    for count in (1, 50, 400, 100000):
        found = admin(f"audit search last={count}").splitlines()
        numbers = [json.loads(line)["n"] for line in found]
        assert numbers == list(range(max(numbers[-1] - count, 0) + 1, numbers[-1] + 1)) and numbers[-1] >= newest, numbers
        assert set(whole) >= {line for line, number in zip(found, numbers) if number <= newest}
    assert admin("audit search note=early last=1") == admin("audit search note=early") != b""
    output, size = received("audit search last=1")
    assert output.count(b"\n") == 1 and size < sum(path.stat().st_size for path in DIR.glob("m1/audit/*.log")) / 2, size


def versions():
    def export(which=""):
        return json.loads(api("GET", f"transit/export/public-key/spread{which}"))["data"]["keys"]

    def shown():
        return json.loads(client("--json key show demo spread"))["versions"]

    def read():
        return {number: row["public_key"] for number, row in json.loads(api("GET", "transit/keys/spread"))["data"]["keys"].items()}
    post("transit/keys/spread", type="ecdsa-p256")
    for latest in range(2, 21):
        for other in range(100 if latest == 11 else 0):  # the reading ahead gives up among these
            post(f"transit/keys/between-{other}", type="ecdsa-p256")
        post("transit/keys/spread/rotate")
    alone = {str(number): export(f"/{number}")[str(number)] for number in range(1, 21)}
    assert len(set(alone.values())) == 20 and export() == alone and read() == alone
    for number in (3, 15):
        client(f"key config demo spread --state disabled --key-version {number}")
    post("transit/keys/spread/config", deletion_allowed=True)
    for row in shown()[0], shown()[4]:
        client(f"key destroy demo {row['object']} --confirm {row['object']}")
    states = {row["version"]: row["state"] for row in shown() if row["state"] != "enabled"}
    assert states == {1: "destroyed", 3: "disabled", 5: "destroyed", 15: "disabled"}, states
    assert read() == alone | {"1": "", "5": ""}


def applications():
    app("add listed --transit --out listed")
    rows = json.loads(app("list --transit --json"))["rows"]
    names = [row["name"] for row in rows]
    assert "listed" in names and names == sorted(names) and not any(name.startswith("role-") for name in names), names
    assert json.loads(client("--json app list --transit --keyring demo"))["rows"] == rows


def version():
    before = objects()
    post("transit/keys/key-2/rotate")
    for object_id in objects() - before:
        try:
            client(f"key destroy demo {object_id} --confirm {object_id}")
        except RuntimeError as error:
            if "protected from deletion" in str(error):
                return
    raise AssertionError("no version was protected")


globals()[sys.argv[1]]()
