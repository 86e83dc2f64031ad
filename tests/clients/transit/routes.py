# SPDX-License-Identifier: Apache-2.0
"""Every transit route through hvac, and bad input. OpenSSL checks the results through python3-cryptography."""
import base64
import hashlib
import hmac
import os

from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, padding, utils
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from hvac import exceptions

from common import DIR, ROOT, SECOND, Api, b64, hvac_client, payload, raises, ringkeep, run

TEXT = b"attack at dawn"
DATA = b64(TEXT)
transit = hvac_client().secrets.transit


def public_key(name):
    return serialization.load_pem_public_key(transit.read_key(name)["data"]["keys"]["1"]["public_key"].encode())


def check_an_empty_mount(api):
    assert api.send("LIST", "transit/keys") == api.send("GET", "transit/keys/none") == (404, {"errors": []})
    assert Api("").send("GET", "sys/health")[1]["sealed"] is False
    assert hvac_client().is_authenticated() and not hvac_client("wrong").is_authenticated()
    assert not hvac_client().sys.is_sealed()
    hvac_client().sys.enable_secrets_engine("transit")
    raises(exceptions.InvalidRequest, hvac_client().sys.enable_secrets_engine, "kv")
    assert {path: mount["type"] for path, mount in api.get("sys/mounts").items()} == {"transit/": "transit"}


def check_the_life_of_a_key(api):
    transit.create_key("life")
    assert api.put("transit/keys/life", type="ed25519")["type"] == "aes256-gcm96"
    first = transit.encrypt_data("life", DATA)["data"]["ciphertext"]
    transit.rotate_key("life")
    second = transit.rewrap_data("life", first)["data"]["ciphertext"]
    assert first.startswith("vault:v1:") and second.startswith("vault:v2:")
    assert api.put("transit/encrypt/life", plaintext="", key_version="1")["key_version"] == 1
    api.refuses(400, "too new", "transit/decrypt/life", ciphertext=first.replace(":v1:", ":v3:"))
    transit.update_key_configuration("life", min_decryption_version=2)
    assert "too old" in raises(exceptions.InvalidRequest, transit.decrypt_data, "life", first)
    assert list(transit.read_key("life")["data"]["keys"]) == ["2"]
    raises(exceptions.InvalidRequest, transit.trim_key, "life", 2)
    transit.update_key_configuration("life", min_decryption_version=1, min_encryption_version=2)
    assert transit.decrypt_data("life", first)["data"]["plaintext"] == DATA
    api.refuses(400, "too old", "transit/encrypt/life", plaintext=DATA, key_version=1)
    assert api.put("transit/keys/life/config", min_decryption_version=2, auto_rotate_period="24h")["auto_rotate_period"] == 86400
    api.refuses(400, "", "transit/keys/life/config", auto_rotate_period=60)
    transit.trim_key("life", 2)
    api.refuses(400, "", "transit/keys/life/config", min_decryption_version=1)
    assert transit.decrypt_data("life", second)["data"]["plaintext"] == DATA
    assert transit.list_keys()["data"] == api.get("transit/keys/?list=true") == {"keys": ["life"]}
    raises(exceptions.InvalidRequest, transit.delete_key, "life")
    api.put("transit/keys/life/config", deletion_allowed="true")
    assert api.send("DELETE", "transit/keys/life")[0] == 204 and api.send("DELETE", "transit/keys/life")[0] == 400
    api.refuses(400, "not found", "transit/decrypt/life", ciphertext=second)


def check_associated_data_beside_a_batch_is_not_dropped(api):
    api.refuses(400, "each item", "transit/encrypt/batched", associated_data=DATA, batch_input=[{"plaintext": DATA}])


def check_ciphers_and_derived_keys(api):
    for kind in ("aes128-gcm96", "aes256-gcm96", "chacha20-poly1305"):
        for derived in (False, True):
            name, extra = f"{kind}.{derived}", {"context": b64(b"tenant"), "associated_data": b64(b"row")}
            api.put("transit/keys/" + name, type=kind, derived=derived)
            for text in ("", DATA):
                sealed = api.put("transit/encrypt/" + name, plaintext=text, **extra)["ciphertext"]
                sealed = api.put("transit/rewrap/" + name, ciphertext=sealed, **extra)["ciphertext"]
                assert api.put("transit/decrypt/" + name, ciphertext=sealed, **extra) == {"plaintext": text}
            api.refuses(400, "authentication failed", "transit/decrypt/" + name, ciphertext=sealed, context=extra["context"])
            for context in (DATA, None):
                status, _ = api.send("PUT", "transit/decrypt/" + name, {**extra, "ciphertext": sealed, "context": context})
                assert status == 400


def check_data_keys_as_opentofu_and_ceph_request_them(api):
    transit.encrypt_data("bucket", DATA, context=DATA)
    assert api.get("transit/keys/bucket")["derived"]
    for bits in (128, 256, 512):
        key = transit.generate_data_key("bucket", "plaintext", context=DATA, bits=bits)["data"]
        assert len(base64.b64decode(key["plaintext"])) == bits // 8
        assert transit.decrypt_data("bucket", key["ciphertext"], context=DATA)["data"]["plaintext"] == key["plaintext"]
    assert "plaintext" not in transit.generate_data_key("bucket", "wrapped", context=DATA)["data"]
    api.refuses(400, "bits", "transit/datakey/plaintext/bucket", bits=1024)
    assert api.send("GET", "transit/keys/bucket", headers={"x-vault-token": ROOT})[0] == 200
    assert api.send("GET", "transit/keys/bucket", headers={"x-vault-token": "another"})[0] == 403


def check_existing_keys_by_label(api):
    secret = os.urandom(32)
    (DIR / "secret").touch(0o600)
    (DIR / "secret").write_text(secret.hex())
    for kind in ("aes", "hmac"):
        ringkeep("key", "import", "demo", DIR / "secret", "--type", kind + ":256", "--label", kind, "--id", kind.encode().hex())
    sealed = payload(api.put("transit/encrypt/aes", plaintext=DATA, associated_data=DATA)["ciphertext"])
    assert AESGCM(secret).decrypt(sealed[:12], sealed[12:], TEXT) == TEXT
    foreign = "vault:v1:" + b64(bytes(12) + AESGCM(secret).encrypt(bytes(12), TEXT, None))
    assert api.put("transit/decrypt/aes", ciphertext=foreign)["plaintext"] == DATA
    for name, digest, text in (("sha1", "sha1", b""), ("sha3-384", "sha3_384", TEXT), ("sha2-512", "sha512", bytes(70000))):
        mac = api.put("transit/hmac/hmac/" + name, input=b64(text))["hmac"]
        assert payload(mac) == hmac.digest(secret, text, digest)
        assert api.put("transit/verify/hmac/" + name, input=b64(text), hmac=mac)["valid"]
    mac = transit.generate_hmac("aes", DATA)["data"]["hmac"]
    assert payload(mac) != hmac.digest(secret, TEXT, "sha256")
    assert transit.verify_signed_data("aes", DATA, hmac=mac)["data"]["valid"]
    for wrong in (bytes(32), payload(mac)[:8], b"", bytes(9000)):
        assert api.put("transit/verify/aes", input=DATA, hmac="vault:v1:" + b64(wrong)) == {"valid": False}
    ringkeep("key", "create", "demo", "--type", "ec:P-256", "--label", "nginx")
    public_key("nginx").verify(payload(transit.sign_data("nginx", DATA)["data"]["signature"]), TEXT, ec.ECDSA(hashes.SHA256()))


def signed(api, path, **options):
    """Signs, and checks that the gateway accepts the signature for this input only."""
    signature = api.put("transit/sign/" + path, input=DATA, **options)["signature"]
    for text, valid in ((DATA, True), ("AAAA", False)):
        assert api.put("transit/verify/" + path, input=text, signature=signature, **options) == {"valid": valid}
    return base64.urlsafe_b64decode(signature.split(":")[2] + "==")


def check_ecdsa_and_ed25519(api):
    for name in ("ecdsa-p256", "ecdsa-p384", "ecdsa-p521", "ecdsa-secp256k1"):
        api.put("transit/keys/" + name, type=name)
        key = public_key(name)
        key.verify(signed(api, name + "/sha2-384", hash_algorithm="sha2-224"), TEXT, ec.ECDSA(hashes.SHA384()))
        raw = signed(api, name, marshaling_algorithm="jws")
        halves = (int.from_bytes(half, "big") for half in (raw[:len(raw) // 2], raw[len(raw) // 2:]))
        key.verify(utils.encode_dss_signature(*halves), TEXT, ec.ECDSA(hashes.SHA256()))
        answer = transit.sign_data(name, b64(hashlib.sha256(TEXT).digest()), prehashed=True)
        key.verify(payload(answer["data"]["signature"]), TEXT, ec.ECDSA(hashes.SHA256()))
    api.refuses(400, "DER", "transit/verify/ecdsa-p256", input=DATA, signature="vault:v1:AAAA")
    api.refuses(400, "sha1_sign", "transit/sign/ecdsa-p256/sha1", input=DATA)
    api.refuses(400, "hash", "transit/sign/ecdsa-p256/md5", input=DATA)
    api.refuses(400, "does not support", "transit/encrypt/ecdsa-p256", plaintext=DATA)
    raw = base64.b64decode(api.put("transit/keys/ed", type="ed25519")["keys"]["1"]["public_key"])
    ed25519.Ed25519PublicKey.from_public_bytes(raw).verify(signed(api, "ed/sha2-512", prehashed=True), TEXT)


def check_rsa(api):
    transit.create_key("rsa", key_type="rsa-2048")
    key, sha = public_key("rsa"), hashes.SHA256()
    for salt, size in ((None, 222), ("hash", 32), (20, 20)):
        signature = signed(api, "rsa", salt_length=salt)
        key.verify(signature, TEXT, padding.PSS(padding.MGF1(sha), size), sha)
        assert transit.verify_signed_data("rsa", DATA, signature="vault:v1:" + b64(signature))["data"]["valid"]
    key.verify(signed(api, "rsa/sha3-256", signature_algorithm="pkcs1v15"), TEXT, padding.PKCS1v15(), hashes.SHA3_256())
    foreign = "vault:v1:" + b64(key.encrypt(TEXT, padding.OAEP(padding.MGF1(sha), sha, None)))
    again = api.put("transit/rewrap/rsa", ciphertext=foreign)["ciphertext"]
    assert api.put("transit/decrypt/rsa", ciphertext=again)["plaintext"] == DATA
    api.refuses(400, "too long", "transit/encrypt/rsa", plaintext=b64(bytes(191)))


def check_ml_dsa(api):
    status, answer = api.send("PUT", "transit/keys/pq", {"type": "mldsa-65"})
    if status != 200:
        assert status == 400 and "OpenSSL" in answer["errors"][0], (status, answer)
        return "refused, because the members' OpenSSL lacks it"
    assert len(base64.b64decode(answer["data"]["keys"]["1"]["public_key"])) == 1952 and len(signed(api, "pq")) == 3309
    signature = api.put("transit/sign/pq", input=b64(bytes(100000)))["signature"]
    for size in (100000, 100001):
        assert api.put("transit/verify/pq", input=b64(bytes(size)), signature=signature) == {"valid": size == 100000}
    return "signs and verifies"


def check_batches(api):
    items = [{"plaintext": b64(os.urandom(i)), "reference": f'é"{i}'} for i in range(600)]
    sealed = api.put("transit/encrypt/batch", batch_input=items)["batch_results"]
    sealed = api.put("transit/rewrap/batch", batch_input=sealed)["batch_results"]
    assert api.put("transit/decrypt/batch", batch_input=sealed)["batch_results"] == items
    mixed = {"batch_input": [sealed[1], {"ciphertext": "nonsense"}]}
    status, answer = api.send("PUT", "transit/decrypt/batch", mixed)
    assert status == 400 and answer["data"]["batch_results"][0] == items[1] and answer["data"]["batch_results"][1]["error"]
    assert api.send("PUT", "transit/decrypt/batch", {**mixed, "partial_failure_response_code": 207})[0] == 207
    assert api.send("PUT", "transit/decrypt/batch", {"batch_input": [{}], "partial_failure_response_code": 207})[0] == 400
    assert api.send("PUT", "transit/rewrap/batch", mixed)[0] == 200
    for route in ("sign", "hmac"):
        results = api.put(f"transit/{route}/ecdsa-p256", batch_input=[{"input": DATA}] * 20 + [{"input": "?"}])["batch_results"]
        verdicts = api.put("transit/verify/ecdsa-p256", batch_input=[{**r, "input": DATA} for r in results])["batch_results"]
        assert [v["valid"] for v in verdicts] == [True] * 20 + [False]
    for bad in ([], [1], "text", [{}] * 10001):
        api.refuses(400, "batch_input", "transit/encrypt/batch", batch_input=bad)


def check_random_and_hash(api):
    assert len(transit.generate_random_bytes(n_bytes=20, output_format="hex")["data"]["random_bytes"]) == 40
    assert len(base64.b64decode(api.put("transit/random/7")["random_bytes"])) == 7
    assert len({api.call("POST", "transit/random", body)["random_bytes"] for body in (b"", b"null", b" {} ")}) == 3
    assert transit.hash_data(DATA)["data"]["sum"] == hashlib.sha256(TEXT).hexdigest()
    wrapped = base64.encodebytes(bytes(200)).decode()
    assert api.put("transit/hash/sha3-512", input=wrapped, format="base64")["sum"] == b64(hashlib.sha3_512(bytes(200)).digest())


def check_another_gateway_knows_a_new_version_at_once(api):
    other = Api(address=SECOND)
    for _ in range(3):
        sealed = api.put("transit/encrypt/shared", plaintext=DATA)["ciphertext"]
        assert other.put("transit/decrypt/shared", ciphertext=sealed)["plaintext"] == DATA
        api.put("transit/keys/shared/rotate")
    api.put("transit/keys/shared/config", deletion_allowed=True)
    api.call("DELETE", "transit/keys/shared")
    sealed = api.put("transit/encrypt/shared", plaintext=DATA)
    assert other.put("transit/decrypt/shared", **sealed)["plaintext"] == DATA


def check_unsupported_features_are_refused(api):
    for flag in ("exportable", "allow_plaintext_backup", "convergent_encryption"):
        api.refuses(400, flag, "transit/keys/never", **{flag: True})
        api.refuses(400, flag, "transit/keys/batch/config", **{flag: "true"})
    api.refuses(400, "", "transit/keys/never", type="des")
    api.refuses(400, "", "transit/keys/never", type="ecdsa-p256", derived=True)
    api.refuses(400, "nonce", "transit/encrypt/never", plaintext=DATA, nonce=DATA)
    raises(exceptions.InvalidPath, transit.read_key, "never")
    raises(exceptions.InvalidRequest, transit.export_key, "batch", "encryption-key")
    raises(exceptions.InvalidRequest, transit.backup_key, "batch")
    raises(exceptions.InvalidRequest, transit.restore_key, "AAAA")
    assert api.send("PUT", "transit/random", headers={"X-Vault-Namespace": "team"})[0] == 400


def check_a_route_reads_only_its_own_fields(api):
    api.warns("unrecognized parameters: [bits typo]", "transit/hash", input=DATA, typo=1, bits="many")
    api.warns("[" + "... " * 15 + "...]", "transit/random", **{"\u00e9" * n: 1 for n in range(30, 60)})
    api.warns("only the path", "transit/keys/fields", name="other")
    api.warns("already existed", "transit/keys/fields")
    api.warns("left unchanged", "transit/keys/fields/config", deletion_allowed=None)
    api.warns("octal", "transit/random", bytes="010")
    api.refuses(404, "does not offer this route", "transit/keys/fields/archive")
    api.refuses(404, "a name has", "transit/keys/a:b")


def check_bad_input(api):
    for body in (b"{", b"[]", b'{"plaintext":"AA==",}', b'{"plaintext":"AA=="}x', b'{"plaintext":"","a":"\xff"}', b"{}",
                 b'{"a":' + b"[" * 50000, b'{"plaintext":"A"}', b'{"plaintext":1234}', b'{"plaintext":"","key_version":-1}'):
        status, answer = api.send("PUT", "transit/encrypt/batch", body)
        assert status == 400 and answer["errors"][0], body
    for text in ("", "vault:v1", "vault:v1:", "vault:v1:!", "vault:v4294967297:AAAA", "vault:v1:" + b64(bytes(40))):
        api.refuses(400, "", "transit/decrypt/batch", ciphertext=text)
    for path in ("other/keys/a", "transit/what", "transit//keys/a", "transit/keys/a/", "transit/keys/a@2", "transit/keys/%ff"):
        api.refuses(404, " ", path)
    for path in ("/transit/keys/a", "transit//keys/a", "transit/keys//a", "sys//health", "auth//approle/login", "auth/approle//login"):
        api.refuses(404, "doubled slash", path)
    assert api.send("GET", "transit/encrypt/batch")[0] == 405 and api.response.getheader("Allow") == "POST, PUT"
    for length, wanted in ((str(2**25 + 1), 413), ("16abc", 400)):
        status, answer = Api().send("PUT", "transit/encrypt/batch", headers={"Content-Length": length})
        assert status == wanted and answer["errors"]


run(globals())
