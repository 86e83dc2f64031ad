# SPDX-License-Identifier: Apache-2.0
"""What a context means for keys that are not derived, and the version that a rewrap gives."""
import concurrent.futures
import json
import os

from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from common import DIR, SECOND, Api, b64, payload, ringkeep, run

TEXT = b"attack at dawn"
DATA, ONE, TWO, ROW = map(b64, (TEXT, b"one", b"two", b"row"))


def answer(api, path, **fields):
    status, body = api.send("PUT", "transit/" + path, fields)
    assert status == 200, (path, body)
    return body["data"], " ".join(body["warnings"] or [])


def opens_only_for_one(api, name, sealed):
    assert answer(api, "decrypt/" + name, ciphertext=sealed, context=ONE) == ({"plaintext": DATA}, "")
    for route in ("decrypt/", "rewrap/"):
        for other in ({"context": TWO}, {}, {"context": TWO, "associated_data": ONE}):
            api.refuses(400, "authentication failed", "transit/" + route + name, ciphertext=sealed, **other)


def check_a_new_cipher_authenticates_the_context(api):
    api.put("transit/keys/bound-aes")
    api.put("transit/keys/bound-chacha", type="chacha20-poly1305")
    api.put("transit/encrypt/bound-upserted", plaintext=DATA)
    ringkeep("key", "create", "demo", "bound-cli")
    for name in ("bound-aes", "bound-chacha", "bound-upserted", "bound-cli"):
        key = api.get("transit/keys/" + name)
        assert key["context_since_version"] == 1 and key["supports_encryption"] and not key["derived"]
        sealed = api.put("transit/encrypt/" + name, plaintext=DATA, context=ONE)["ciphertext"]
        opens_only_for_one(api, name, sealed)
        assert api.put("transit/decrypt/" + name, ciphertext=sealed, associated_data=ONE) == {"plaintext": DATA}
        api.put(f"transit/keys/{name}/rotate")
        opens_only_for_one(api, name, api.put("transit/rewrap/" + name, ciphertext=sealed, context=ONE)["ciphertext"])
        made = api.put("transit/datakey/plaintext/" + name, context=ONE)  # as Ceph RGW does
        assert api.put("transit/decrypt/" + name, ciphertext=made["ciphertext"], context=ONE)["plaintext"] == made["plaintext"]
        api.refuses(400, "authentication failed", "transit/decrypt/" + name, ciphertext=made["ciphertext"], context=TWO)
        bare = api.put("transit/encrypt/" + name, plaintext=DATA, context="")["ciphertext"]  # Tink without associated data
        assert api.put("transit/decrypt/" + name, ciphertext=bare) == {"plaintext": DATA}
        api.refuses(400, "authentication failed", "transit/decrypt/" + name, ciphertext=bare, context=ONE)
    large = api.put("transit/encrypt/bound-aes", plaintext=b64(bytes(100000)), context=ONE)["ciphertext"]
    assert api.put("transit/decrypt/bound-aes", ciphertext=large, context=ONE)["plaintext"] == b64(bytes(100000))
    api.refuses(400, "authentication failed", "transit/decrypt/bound-aes", ciphertext=large, context=TWO)


def check_a_context_and_associated_data_stay_apart(api):
    api.put("transit/keys/apart")
    sealed = api.put("transit/encrypt/apart", plaintext=DATA, context=ONE, associated_data=ROW)["ciphertext"]
    both = b64(b"ringkeep/1/context\0\0\0\0\3onerow")
    assert api.put("transit/decrypt/apart", ciphertext=sealed, associated_data=both) == {"plaintext": DATA}
    api.refuses(400, "reserved", "transit/decrypt/apart", ciphertext=sealed, context=both)
    for context, data in ((b"on", b"erow"), (b"onerow", b""), (b"", b"onerow"), (b"row", b"one")):
        api.refuses(400, "authentication failed", "transit/decrypt/apart", ciphertext=sealed, context=b64(context), associated_data=b64(data))
    for size, more in ((49088, {}), (49062, {"associated_data": ROW})):
        sealed = api.put("transit/encrypt/apart", plaintext=DATA, context=b64(bytes(size)), **more)["ciphertext"]
        assert api.put("transit/decrypt/apart", ciphertext=sealed, context=b64(bytes(size)), **more) == {"plaintext": DATA}
        api.refuses(400, "too long", "transit/encrypt/apart", plaintext=DATA, context=b64(bytes(size + 1)), **more)


def check_each_item_has_its_own_context(api):
    api.put("transit/keys/items")
    made = api.put("transit/encrypt/items", batch_input=[{"plaintext": DATA, "context": c} for c in (ONE, TWO)])["batch_results"]
    status, body = api.send("PUT", "transit/decrypt/items", {"batch_input": [{"ciphertext": m["ciphertext"], "context": ONE} for m in made]})
    assert status == 400 and [r.get("plaintext") for r in body["data"]["batch_results"]] == [DATA, None]
    status, body = api.send("PUT", "transit/encrypt/items", {"context": ONE, "batch_input": [{"plaintext": DATA}]})
    assert status == 400 and "each item" in body["data"]["batch_results"][0]["error"]


def check_other_new_keys_refuse_a_context(api):
    for kind in ("rsa-2048", "ed25519"):
        api.put("transit/keys/bound-" + kind, type=kind)
        signature = api.put("transit/sign/bound-" + kind, input=DATA)["signature"]
        api.refuses(400, "cannot be bound", "transit/sign/bound-" + kind, input=DATA, context=ONE)
        api.refuses(400, "cannot be bound", "transit/verify/bound-" + kind, input=DATA, signature=signature, context=ONE)
    sealed = api.put("transit/encrypt/bound-rsa-2048", plaintext=DATA)["ciphertext"]
    api.refuses(400, "cannot be bound", "transit/decrypt/bound-rsa-2048", ciphertext=sealed, context=ONE)
    api.refuses(400, "cannot be bound", "transit/encrypt/bound-rsa-2048", plaintext=DATA, context=ONE)


def check_an_existing_key_changes_only_on_request(api):
    secret, other = os.urandom(32), Api(address=SECOND)
    (DIR / "vault.json").touch(0o600)
    (DIR / "vault.json").write_text(json.dumps({"name": "from-vault", "type": "aes256-gcm96", "keys": {"1": b64(secret)}}))
    ringkeep("key", "import", "demo", DIR / "vault.json")
    ringkeep("key", "create", "demo", "--type", "aes:256", "--label", "ordinary")
    first = payload(api.put("transit/encrypt/from-vault", plaintext=DATA, context=ONE)["ciphertext"])
    assert AESGCM(secret).decrypt(first[:12], first[12:], None) == TEXT
    for name in ("from-vault", "ordinary"):
        assert "context_since_version" not in api.put(f"transit/keys/{name}/rotate")
        made, warning = answer(other, "encrypt/" + name, plaintext=DATA, context=ONE)
        assert made["key_version"] == 2 and "bind_context" in warning
        config = f"transit/keys/{name}/config"
        api.refuses(400, "without other settings", config, bind_context=True, deletion_allowed=True)
        for _ in range(2):
            if name == "ordinary":
                key = json.loads(ringkeep("--json", "key", "config", "demo", name, "--bind-context"))
            else:
                key = api.put(config, bind_context=True)
            assert key["latest_version"] == key["context_since_version"] == 3
        api.refuses(400, "cannot be turned off", config, bind_context=False)
        opens_only_for_one(other, name, other.put("transit/rewrap/" + name, ciphertext=made["ciphertext"], context=ONE)["ciphertext"])
        for context in (ONE, TWO):
            opened, warning = answer(other, "decrypt/" + name, ciphertext=made["ciphertext"], context=context)
            assert opened == {"plaintext": DATA} and "below 3" in warning
        assert api.put(f"transit/keys/{name}/rotate")["context_since_version"] == 3
        opens_only_for_one(api, name, api.put("transit/encrypt/" + name, plaintext=DATA, context=ONE)["ciphertext"])


def check_a_rewrap_gives_the_version_of_any_acknowledged_rotation(api):
    api.put("transit/keys/rewrapped")
    other = Api(address=SECOND)
    item = {"ciphertext": other.put("transit/encrypt/rewrapped", plaintext=DATA)["ciphertext"]}
    acknowledged = 1

    def rewrap_meanwhile():  # so that others arrive while a read of the key is under way
        own = Api(address=SECOND)
        while acknowledged is not None:
            wanted = acknowledged or 0
            assert own.put("transit/rewrap/rewrapped", **item)["key_version"] >= wanted

    with concurrent.futures.ThreadPoolExecutor() as pool:
        jobs = [pool.submit(rewrap_meanwhile) for _ in range(2)]
        try:
            for _ in range(8):
                acknowledged = api.put("transit/keys/rewrapped/rotate")["latest_version"]
                assert other.put("transit/rewrap/rewrapped", **item)["key_version"] == acknowledged
                acknowledged = api.put("transit/keys/rewrapped/rotate")["latest_version"]
                results = other.put("transit/rewrap/rewrapped", batch_input=[item] * 3)["batch_results"]
                assert [r["key_version"] for r in results] == [acknowledged] * 3
        finally:
            acknowledged = None
        for job in jobs:
            job.result()
    other.refuses(400, "not found", "transit/rewrap/never-made", **item)


run(globals())
