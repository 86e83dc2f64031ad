# SPDX-License-Identifier: Apache-2.0
"""Data keys and derived keys under concurrent requests. `envelope.py record` writes the known answers; run it against
the gateway of release 0.7.0."""
import base64
import concurrent.futures
import json
import os
import pathlib
import subprocess
import sys
import threading

from common import DIR, SECOND, Api, b64, eventually, ringkeep, run
from imports import DATA, USUAL, backup, imports

ANSWERS = pathlib.Path(__file__).parents[2] / "vectors/transit-derived.json"
KEYRING = os.environ.get("KEYRING", "demo")
DERIVED = [name for name in USUAL if backup(name)["policy"]["derived"]]
CONTEXTS = [b64(b"tenant %d" % n) for n in range(24)]
THREADS = 8


def in_parallel(work, jobs):
    """Calls work(api, job) for each job, on several connections."""
    def share(number):
        api = Api()
        for job in jobs[number::THREADS]:
            work(api, job)
    with concurrent.futures.ThreadPoolExecutor(THREADS) as pool:
        list(pool.map(share, range(THREADS)))


def batch(api, path, items):
    return api.put("transit/" + path, batch_input=items)["batch_results"]


def produce(api, name, context):
    if "ed25519" in name:
        signed = api.put("transit/sign/" + name, input=DATA, context=context, key_version=1)
        return signed["signature"] + " " + signed["public_key"]
    return api.put("transit/encrypt/" + name, plaintext=DATA, context=context, key_version=1)["ciphertext"]


def record(api):
    for name in DERIVED:
        imports(backup(name))
    answers = {name: [produce(api, name, context) for context in CONTEXTS] for name in DERIVED}
    ANSWERS.write_text(json.dumps({"credit": "Made by the gateway of release 0.7.0.", "keys": answers}, indent=1) + "\n")


def signatures_hold(api, name, rows):
    signed = api.put("transit/sign/" + name, key_version=1, batch_input=[{"input": DATA, "context": c} for c, _ in rows])
    assert [r["signature"] + " " + r["publickey"] for r in signed["batch_results"]] == [known for _, known in rows]
    items = [{"input": DATA, "context": c, "signature": known.split()[0]} for c, known in rows]
    verdicts = batch(api, "verify/" + name, [*items, {**items[0], "context": DATA}])
    assert [r["valid"] for r in verdicts] == [True] * len(rows) + [False]


def ciphertexts_hold(api, name, rows):
    items = [{"context": c, "ciphertext": known} for c, known in rows]
    rewrapped = batch(api, "rewrap/" + name, [*items, {**items[0], "context": DATA}, {"ciphertext": rows[0][1]}])
    assert "context" in rewrapped.pop()["error"] and "authentication failed" in rewrapped.pop()["error"]
    items += [{"context": c, "ciphertext": r["ciphertext"]} for (c, _), r in zip(rows, rewrapped)]
    assert [r["plaintext"] for r in batch(api, "decrypt/" + name, items)] == [DATA] * 2 * len(rows)
    if backup(name)["policy"]["convergent_encryption"]:
        sealed = batch(api, "encrypt/" + name, [{"context": c, "plaintext": DATA, "key_version": 1} for c, _ in rows])
        assert [r["ciphertext"] for r in sealed] == [known for _, known in rows]


def check_derived_keys_give_the_released_answers(api):
    answers = json.loads(ANSWERS.read_text())["keys"]
    assert sorted(answers) == sorted(DERIVED)

    def single(own, job):
        name, context, known = job
        made = produce(own, name, context)
        if "ed25519" in name or backup(name)["policy"]["convergent_encryption"]:
            assert made == known, job
        else:
            assert all(own.put("transit/decrypt/" + name, ciphertext=c, context=context)["plaintext"] == DATA for c in (known, made))

    def batches(own, job):  # consecutive items with the same context share a derivation
        name, repeats = job
        rows = [row for row in zip(CONTEXTS, answers[name]) for _ in range(repeats)]
        (signatures_hold if "ed25519" in name else ciphertexts_hold)(own, name, rows)

    for name in DERIVED:
        imports(backup(name))
    in_parallel(single, [(name, *row) for name in DERIVED for row in zip(CONTEXTS, answers[name])])
    in_parallel(batches, [(name, repeats) for name in DERIVED for repeats in (1, 3)])


def check_guards_reach_a_used_context(api):
    other, context = Api(address=SECOND), {"context": CONTEXTS[0]}
    text = {"plaintext": DATA, **context}

    def catch_up():  # after a write of its own, the gateway uses no member that lacks an earlier one
        api.put("transit/keys/clock/rotate")

    def set_state(state):
        ringkeep("key", "config", KEYRING, "guarded", "--state", state)
        catch_up()

    def encrypt():
        sealed = {"ciphertext": api.put("transit/encrypt/guarded", **text)["ciphertext"], **context}
        assert api.put("transit/decrypt/guarded", **sealed)["plaintext"] == DATA
        return sealed

    api.put("transit/keys/clock")
    api.put("transit/keys/guarded", derived=True)
    first = encrypt()
    set_state("decrypt-only")
    api.refuses(400, "disabled", "transit/encrypt/guarded", **text)
    api.refuses(400, "disabled", "transit/datakey/plaintext/guarded", **context)
    assert api.put("transit/decrypt/guarded", **first)["plaintext"] == DATA
    set_state("disabled")
    api.refuses(400, "disabled", "transit/decrypt/guarded", **first)
    assert ["disabled" in r["error"] for r in batch(api, "rewrap/guarded", [first] * 40)] == [True] * 40
    set_state("enabled")
    assert api.put("transit/decrypt/guarded", **first)["plaintext"] == DATA

    api.put("transit/keys/guarded/rotate")
    api.put("transit/keys/guarded/config", min_decryption_version=2, min_encryption_version=2, deletion_allowed=True)
    api.refuses(400, "too old", "transit/decrypt/guarded", **first)
    api.put("transit/keys/guarded/trim", min_available_version=2)
    api.refuses(400, "too old", "transit/decrypt/guarded", **first)

    second = encrypt()
    other.put("transit/keys/clock/rotate")
    other.call("DELETE", "transit/keys/guarded")
    other.put("transit/keys/guarded", derived=True)
    catch_up()
    key = api.put("transit/datakey/plaintext/guarded", **context)
    assert other.put("transit/decrypt/guarded", ciphertext=key["ciphertext"], **context)["plaintext"] == key["plaintext"]
    api.refuses(400, "too new", "transit/decrypt/guarded", **second)


def data_keys_survive(api, disturb):
    """No request may fail, and none is retried."""
    made, stop = [], threading.Event()

    def ask(number):
        own, name, bits = Api(), ("plain", "tenants")[number % 2], (128, 256, 512)[number % 3]
        while not stop.is_set():
            context = {"context": CONTEXTS[len(made) % len(CONTEXTS)]} if name == "tenants" else {}
            key = own.put("transit/datakey/plaintext/" + name, bits=bits, **context)
            assert len(base64.b64decode(key["plaintext"])) * 8 == bits
            made.append((name, key["plaintext"], {"ciphertext": key["ciphertext"], **context}))

    def rewrap():  # with two contexts in turn, items find keys that others have derived
        own, texts = Api(), [{"plaintext": b64(b"%d" % n), "context": CONTEXTS[n // 3 % 2]} for n in range(120)]
        items = [{"ciphertext": r["ciphertext"], "context": t["context"], "key_version": r["key_version"]}  # the latest needs every keyring
                 for t, r in zip(texts, batch(own, "encrypt/tenants", texts))]
        while not stop.is_set():
            results = batch(own, "rewrap/tenants", items)
            assert not {r["error"] for r in results if r.get("error")}
            items = [{**item, "ciphertext": r["ciphertext"]} for item, r in zip(items, results)]
        assert [r["plaintext"] for r in batch(own, "decrypt/tenants", items)] == [t["plaintext"] for t in texts]

    def encrypt_large():  # more than one frame, so a thread makes the calls
        own, text = Api(), {"plaintext": b64(bytes(70000)), "context": CONTEXTS[0]}
        while not stop.is_set():
            items = [{"ciphertext": r["ciphertext"], "context": CONTEXTS[0]} for r in batch(own, "encrypt/tenants", [text] * 8)]
            assert [r["plaintext"] for r in batch(own, "decrypt/tenants", items)] == [text["plaintext"]] * 8

    def await_more():
        wanted = len(made) + 200
        eventually(lambda: len(made) >= wanted or any(client.done() for client in clients))

    api.put("transit/keys/plain")
    api.put("transit/keys/tenants", derived=True)
    with concurrent.futures.ThreadPoolExecutor(THREADS + 2) as pool:
        clients = [pool.submit(rewrap), pool.submit(encrypt_large), *(pool.submit(ask, number) for number in range(THREADS))]
        try:
            await_more()
            disturb()
            await_more()
        finally:
            stop.set()
    for client in clients:
        client.result()
    assert len({base64.b64decode(key)[:16] for _, key, _ in made}) == len(made)
    for name in ("plain", "tenants"):
        rows = [row for row in made if row[0] == name]
        assert rows
        for part in (rows[at:at + 1000] for at in range(0, len(rows), 1000)):
            assert [r["plaintext"] for r in batch(api, "decrypt/" + name, [row[2] for row in part])] == [row[1] for row in part]
    return f"{len(made)} keys"


def check_data_keys_survive_a_new_login(api):
    """The gateway runs with RINGKEEP_DEBUG, which logs each login."""
    def logins():
        return (DIR / "gateway/gateway.log").read_text().count("logging in again: done")

    def end_logins():  # removing a role ends all logins, and leaves the password as it is
        before = logins()
        ringkeep("role", "set", KEYRING, "cu", "--new-pin-file", DIR / "secrets/po.pin")
        ringkeep("role", "remove", KEYRING, "cu")
        eventually(lambda: logins() > before)
    return data_keys_survive(api, end_logins)


def check_data_keys_survive_a_failover(api):
    """$OUTAGE is the command that causes it."""
    return data_keys_survive(api, lambda: subprocess.run(["bash", "-ec", os.environ["OUTAGE"]], check=True))


if sys.argv[1:] == ["record"]:
    record(Api())
else:
    run(globals())
