# SPDX-License-Identifier: Apache-2.0
"""Keys from Vault. The known answers are OpenBao's (tests/clients/keysutil), and python3-cryptography wraps keys."""
import base64
import concurrent.futures
import hmac
import json
import os
import pathlib
import signal
import subprocess
import urllib.parse

from cryptography.hazmat.primitives import hashes, keywrap, serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, padding, rsa
from cryptography.hazmat.primitives.ciphers.aead import AESGCM, ChaCha20Poly1305
from cryptography.hazmat.primitives.kdf.hkdf import HKDF
from cryptography.hazmat.primitives.serialization import Encoding, PrivateFormat, PublicFormat

from common import DIR, FIRST, SECOND, Api, b64, eventually, payload, run

VECTORS = json.loads((pathlib.Path(__file__).parents[2] / "vectors/transit-keys.json").read_text())
KEYS, DATA, CONTEXT = VECTORS["keys"], VECTORS["input"], VECTORS["context"]
TEXT = base64.b64decode(DATA)
LARGE = ("rsa3072", "rsa4096")
USUAL = [name for name in KEYS if name not in (*LARGE, "xchacha")]


def command(verb, *arguments):
    return [os.environ["BUILD"] + "/ringkeep", "--config", DIR / "client/ringkeep.conf", "key", verb,
            os.environ.get("KEYRING", "demo"), *arguments, "--pin-file", DIR / "secrets/demo.pin"]


def saved(content, name="import.json"):
    (DIR / name).write_bytes(content if isinstance(content, bytes) else json.dumps(content).encode())
    return DIR / name


def imports(content, *options, code=0, says=""):
    result = subprocess.run(command("import", saved(content), *options), capture_output=True, text=True, timeout=300, check=False)
    assert result.returncode == code and says in result.stderr, (result.returncode, result.stderr)


def objects():
    return sorted(row["object"] for row in json.loads(subprocess.check_output(command("list", "--json")))["rows"])


def backup(name, /, **changes):
    content = json.loads(base64.b64decode(KEYS[name]["backup"]))
    content["policy"].update(changes)
    return content


def export(name, value=lambda entry: entry["key"]):
    return {"name": name, "type": KEYS[name]["type"], "keys": {n: value(e) for n, e in backup(name)["policy"]["keys"].items()}}


def private_key(entry):
    if key := entry["rsa_key"]:
        (p, q), d = key["Primes"], key["D"]
        return rsa.RSAPrivateNumbers(p, q, d, d % (p - 1), d % (q - 1), pow(q, -1, p), rsa.RSAPublicNumbers(key["E"], key["N"])).private_key()
    if entry["ec_d"]:
        return ec.derive_private_key(entry["ec_d"], serialization.load_pem_public_key(entry["public_key"].encode()).curve)
    return ed25519.Ed25519PrivateKey.from_private_bytes(base64.b64decode(entry["key"])[:32])


def encoded(entry, encoding=Encoding.DER, form=PrivateFormat.PKCS8):
    return private_key(entry).private_bytes(encoding, form, serialization.NoEncryption())


def answers_hold(api, name, label=None, first=None, with_hmac=True):
    def put(route, **fields):
        return api.put(f"transit/{route}/{label or name}", context=CONTEXT, **fields)
    policy = backup(name)["policy"]
    first = first or policy["min_decryption_version"]
    for version, known in enumerate(KEYS[name]["versions"][first - 1:], first):
        assert put("verify", input=DATA, hmac=known["hmac"])["valid"] == with_hmac, name
        if "ciphertext" in known:
            assert put("decrypt", ciphertext=known["ciphertext"])["plaintext"] == DATA, name
        if policy["convergent_encryption"]:
            assert put("encrypt", plaintext=DATA, key_version=version)["ciphertext"] == known["ciphertext"], name
        if "signature" in known:
            assert put("verify", input=DATA, signature=known["signature"])["valid"], name
            assert not put("verify", input=CONTEXT, signature=known["signature"])["valid"], name
        if "ed25519" in name:
            signed = put("sign", input=DATA, key_version=version)
            assert (signed["signature"], signed.get("public_key")) == (known["signature"], known.get("public_key")), name
        if "unhashed" in known:
            none = {"input": DATA, "hash_algorithm": "none", "prehashed": True, "signature_algorithm": "pkcs1v15"}
            own = put("sign", key_version=version, **none)["signature"]
            assert all(put("verify", signature=s, **none)["valid"] for s in (own, known["unhashed"])), name
            assert "rsa" not in name or own == known["unhashed"]


def check_backups(api):
    forms = (lambda text: {"data": {"backup": text}}, str.encode, base64.b64decode, lambda text: (text + "\r\n").encode("utf-16"),
             lambda text: json.dumps({"backup": text}, indent=1).replace("\n", "\r\n").encode("utf-8-sig"))
    for number, name in enumerate(USUAL):
        imports(forms[number % len(forms)](KEYS[name]["backup"]))
        key, policy = api.get("transit/keys/" + name), backup(name)["policy"]
        assert key["type"] == KEYS[name]["type"] and key["imported_key"]
        for field in ("latest_version", "min_decryption_version", "min_encryption_version", "min_available_version", "derived",
                      "convergent_encryption", "key_size"):
            assert key.get(field, False) == policy.get(field, False), (name, field)
    assert api.get("transit/keys/aes256")["keys"] == export("aes256", lambda entry: entry["creation_time"])["keys"]


def check_known_answers(api):
    for name in USUAL:
        answers_hold(api, name)


def check_the_named_limits_hold(api):
    secret, nonce, associated = os.urandom(32), os.urandom(12), os.urandom(49088)
    for kind, says in (("chacha20-poly1305", "bytes: plaintext 65520, associated data 49088, input"), ("ed25519", "bytes: signed message 65536, input")):
        value = secret if kind != "ed25519" else base64.b64decode(backup("ed25519")["policy"]["keys"]["1"]["key"])
        imports({"name": "limit-" + kind, "type": kind, "keys": {"1": b64(value)}}, says=says)
    text = os.urandom(65520)
    sealed = "vault:v1:" + b64(nonce + ChaCha20Poly1305(secret).encrypt(nonce, text, associated))
    assert api.put("transit/decrypt/limit-chacha20-poly1305", ciphertext=sealed, associated_data=b64(associated))["plaintext"] == b64(text)
    for path in ("transit/sign/limit-ed25519", "transit/hmac/limit-ed25519/sha3-256"):
        api.put(path, input=b64(bytes(65536)))
        api.refuses(400, "64 KiB", path, input=b64(bytes(65537)))


def check_long_contexts(api):
    """Each kind of derivation gives the result of its definition for the longest context."""
    context, kinds = os.urandom(32768), set()
    for name in USUAL:
        policy, kind = backup(name)["policy"], KEYS[name]["type"]
        if not policy["derived"]:
            continue
        imports(backup(name), "--label", "long-" + name, says="context 32768")
        secret, size = base64.b64decode(policy["keys"][str(policy["latest_version"])]["key"]), 16 if "128" in kind else 32
        stream = HKDF(hashes.SHA256(), 64, None, context).derive(secret)
        if policy["kdf"] == 0:
            stream = hmac.digest(secret, bytes(4) + context + (256).to_bytes(4, "big"), "sha256")
        kinds.add((policy["kdf"], policy["convergent_encryption"], kind == "ed25519"))
        if kind == "ed25519":
            signature = api.put("transit/sign/long-" + name, input=DATA, context=b64(context))["signature"]
            assert payload(signature) == ed25519.Ed25519PrivateKey.from_private_bytes(stream[:32]).sign(TEXT)
            continue
        sealed = payload(api.put("transit/encrypt/long-" + name, plaintext=DATA, context=b64(context))["ciphertext"])
        assert (AESGCM if "aes" in kind else ChaCha20Poly1305)(stream[:size]).decrypt(sealed[:12], sealed[12:], None) == TEXT, name
        assert not policy["convergent_encryption"] or sealed[:12] == hmac.digest(stream[size:size + 32], TEXT, "sha256")[:12], name
        api.refuses(400, "32768", "transit/encrypt/long-" + name, plaintext=DATA, context=b64(context + b"x"))
    assert len(kinds) >= 4, kinds


def check_large_keys(api):
    for name in LARGE:
        imports(backup(name))
        answers_hold(api, name)


def check_retired_versions_return(api):
    for name, first in (("retired", 1), ("trimmed", 2)):
        api.refuses(400, "too old", "transit/decrypt/" + name, ciphertext=KEYS[name]["versions"][1]["ciphertext"])
        api.put(f"transit/keys/{name}/config", min_decryption_version=first)
        answers_hold(api, name, first=first)
    api.refuses(400, "trim", "transit/keys/trimmed/config", min_decryption_version=1)


def check_rotation(api):
    for name in USUAL:
        key = api.put(f"transit/keys/{name}/rotate")
        for able, make, use, field, result in ((key["supports_encryption"], "encrypt", "decrypt", "ciphertext", ("plaintext", DATA)),
                                               (key["supports_signing"], "sign", "verify", "signature", ("valid", True)),
                                               (True, "hmac", "verify", "hmac", ("valid", True))):
            if able:
                made = api.put(f"transit/{make}/{name}", plaintext=DATA, input=DATA, context=CONTEXT)
                assert made[field].startswith(f"vault:v{len(KEYS[name]['versions']) + 1}:")
                assert result in api.put(f"transit/{use}/{name}", input=DATA, context=CONTEXT, **made).items()
        answers_hold(api, name)


def check_exports(api):
    def pem(entry):
        return encoded(entry, Encoding.PEM, PrivateFormat.TraditionalOpenSSL).decode().strip()
    for content, *options in ((export("retired"), "--min-encryption", "4"), (export("derived"), "--derived"), (export("hmac"),),
                              (export("derived-counter"), "--counter-kdf"),
                              (export("convergent"), "--convergent"), (export("ed25519"),), (export("p521", pem),),
                              (export("derived-ed25519", lambda entry: b64(encoded(entry))), "--derived"), (export("rsa2048", pem),)):
        name = content["name"]
        second = saved(export(name, lambda entry: entry["hmac_key"]), "hmac.json")
        imports({"data": content}, "--label", "e-" + name, "--hmac-keys", second, *options)
        answers_hold(api, name, "e-" + name)
    assert api.get("transit/keys/e-retired")["min_encryption_version"] == 4
    imports(export("trimmed"), "--label", "e-alone", says="existing HMACs do not verify")
    answers_hold(api, "trimmed", "e-alone", with_hmac=False)


def check_vault_variants(api):
    """OpenBao's backups, edited to have Vault's type number and its earlier convergent scheme."""
    content = backup("hmac", type=11, auto_rotate_period=7200 * 10**9)
    del content["policy"]["soft_deleted"]
    imports(content, "--label", "v-hmac", says="ringkeep: note: the key rotates on a schedule")
    answers_hold(api, "hmac", "v-hmac")
    assert api.get("transit/keys/v-hmac")["auto_rotate_period"] == 7200
    content = backup("convergent", convergent_version=2)
    for version, cause in (("1", "too old"), ("2", "only decrypts")):
        content["policy"]["keys"][version]["convergent_version"] = 0
        imports(content, "--label", "v-" + version, says="obsolete convergent")
        assert api.put("transit/decrypt/v-" + version, context=CONTEXT, **KEYS["convergent"]["versions"][0])["plaintext"] == DATA
        api.refuses(400, cause, "transit/encrypt/v-" + version, plaintext=DATA, context=CONTEXT, key_version=version)
    public = serialization.load_pem_public_key(api.get("transit/export/public-key/rsa2048")["keys"]["1"].encode())
    old = "vault:v1:" + b64(public.encrypt(TEXT, padding.PKCS1v15()))
    assert api.put("transit/decrypt/rsa2048", ciphertext=old, padding_scheme="pkcs1v15")["plaintext"] == DATA
    api.refuses(400, "padding_scheme", "transit/encrypt/rsa2048", plaintext=DATA, padding_scheme="pkcs1v15")


def check_bad_input_imports_nothing(_):
    before = objects()
    gap, unarchived, mismatched, rounded = export("aes256"), backup("retired"), backup("p256"), backup("p256")
    del gap["keys"]["2"], unarchived["archived_keys"]["keys"][1]
    mismatched["policy"]["keys"]["2"]["ec_d"] += 1  # only the core notices, after version 1 is stored
    rounded["policy"]["keys"]["1"]["ec_d"] *= 1.0
    for content, cause in ((gap, "version 2 is missing"), (unarchived, "version 1 is missing"), (mismatched, "version 2 is not a valid"),
                           (rounded, "version 1 has no valid"), (backup("xchacha"), "'xchacha20-poly1305' is not supported"),
                           (export("xchacha"), "is not supported"), (backup("aes256", type=99), "number 99"),
                           (backup("aes256", type="rsa"), "type is not a number"), (backup("aes256", type=8), "no valid"),
                           (backup("derived", kdf=2), "kdf"), (backup("aes256", latest_version=2), "latest_version"),
                           (export("p256", lambda entry: entry["public_key"]), "signing-key"), ({"errors": ["denied"]}, "exportable"),
                           (KEYS["aes256"]["backup"][:400].encode(), "cut off"), (b"Key  Value\n---  -----\n", "-format=json"),
                           (b'{"keys": {"1": "", "1": ""}}', "repeats"), ({}, f"cannot import {DIR}/import.json: it has no key")):
        imports(content, "--label", "bad", code=1, says=cause)
    for second, cause in (("aes256", "not a separate HMAC key"), ("derived", "versions differ")):
        imports(export("aes256"), "--label", "bad", "--hmac-keys", saved(export(second), "hmac.json"), code=1, says=cause)
    imports(backup("aes256"), code=6, says="already exists, so nothing was imported")
    imports(backup("aes256"), "--derived", code=2, says="has its own HMAC keys")
    imports(backup("aes256"), "--extractable", code=2, says="do not apply to a transit key")
    imports(backup("aes256", name=""), code=2, says="has no usable key name")
    imports(export("hmac"), "--label", "bad", "--derived", code=2, says="can be derived")
    imports(export("aes256"), "--label", "bad", "--min-decryption", "4", code=2, says="minimum version")
    assert objects() == before


def check_public_keys(api):
    for name in ("p256", "ed25519"):
        assert api.get("transit/export/public-key/" + name) == export(name, lambda entry: entry["public_key"])
        der = private_key(backup(name)["policy"]["keys"]["2"]).public_key().public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo)
        for version in ("2", "v2", "latest"):
            assert api.get(f"transit/export/public-key/{name}/{version}?format=der")["keys"] == {"2": b64(der)}
    for path, status in (("p256/3", 400), ("p256/0", 400), ("p256?format=raw", 400), ("aes256", 400), ("none", 404)):
        assert api.send("GET", "transit/export/public-key/" + path)[0] == status, path
    key = api.get("transit/keys/derived-ed25519?context=" + urllib.parse.quote(CONTEXT))
    assert key["keys"]["1"]["public_key"] == KEYS["derived-ed25519"]["versions"][0]["public_key"]
    api.refuses(400, "context", "transit/sign/derived-ed25519", input=DATA)
    api.refuses(400, "pkcs1v15", "transit/sign/rsa2048/none", input=DATA, prehashed=True)
    sha1 = b64(bytes.fromhex("3021300906052b0e03021a05000414") + bytes(20))
    api.refuses(400, "sha1_sign", "transit/sign/rsa2048/none", input=sha1, prehashed=True, signature_algorithm="pkcs1v15")
    api.refuses(400, "prehashed", "transit/sign/p256/none", input=DATA)
    api.refuses(400, "hash", "transit/hmac/p256/none", input=DATA)


def warned(api, text, path, **fields):
    status, answer = api.send("PUT", "transit/" + path, fields)
    assert status == 200 and text in " ".join(answer["warnings"] or []), (path, answer)
    return answer["data"]


def both_paddings_decrypt(api):
    """Asked for pkcs1v15, OpenBao encrypts with OAEP, and Vault as asked."""
    public = private_key(backup("rsa2048")["policy"]["keys"]["1"]).public_key()
    items = [{"ciphertext": text, "padding_scheme": "pkcs1v15"}
             for text in (KEYS["rsa2048"]["versions"][0]["ciphertext"], "vault:v1:" + b64(public.encrypt(TEXT, padding.PKCS1v15())))]
    results = [api.put("transit/decrypt/rsa2048", **item) for item in items] + api.put("transit/decrypt/rsa2048", batch_input=items)["batch_results"]
    assert [result["plaintext"] for result in results] == [DATA] * 4
    api.refuses(400, "authentication failed", "transit/decrypt/rsa2048", ciphertext=items[1]["ciphertext"])
    api.refuses(400, "", "transit/decrypt/rsa2048", ciphertext="vault:v1:" + b64(b"\xff" * 256), padding_scheme="pkcs1v15")


def check_imported_keys_follow_openbao(api):
    both_paddings_decrypt(api)
    known = KEYS["p256"]["versions"][0]
    for field in ("signature", "hmac"):
        assert warned(api, "algorithm was ignored", "verify/p256", input=DATA, algorithm="sha2-512", **{field: known[field]})["valid"]
    for empty in ("", None):
        assert not api.put("transit/verify/p256", input=DATA, algorithm="sha2-512", hash_algorithm=empty, signature=known["signature"])["valid"]
    assert warned(api, "was ignored", "hmac/p256", input=DATA, key_version=1, hash_algorithm="sha2-512")["hmac"] == known["hmac"]
    long = api.put("transit/hmac/p256", input=DATA, algorithm="sha2-512")
    assert len(payload(long["hmac"])) == 64 and api.put("transit/verify/p256", input=DATA, algorithm="sha2-512", **long)["valid"]
    results = warned(api, "was ignored", "hmac/p256", key_version=1, batch_input=[{"input": DATA, "key_version": "2"}])
    assert results["batch_results"][0]["hmac"] == known["hmac"]
    results = warned(api, "was ignored", "encrypt/aes256", key_version=1, batch_input=[{"plaintext": DATA}])
    assert results["batch_results"][0]["key_version"] == 3


def check_other_keys_keep_their_results(api):
    for name, kind in (("own-ec", "ecdsa-p256"), ("own-aes", "aes256-gcm96")):
        api.put("transit/keys/" + name, type=kind)
        api.put(f"transit/keys/{name}/rotate")
    for route, field in (("sign", "algorithm"), ("hmac", "hash_algorithm")):
        made = warned(api, field + " was honored", route + "/own-ec", input=DATA, **{field: "SHA2-512"})
        assert api.put("transit/verify/own-ec/sha2-512", input=DATA, **made)["valid"]
    for results in (warned(api, "was honored", "sign/own-ec", batch_input=[{"input": DATA, "key_version": 1}]),
                    warned(api, "was honored", "encrypt/own-aes", key_version=1, batch_input=[{"plaintext": DATA}])):
        assert results["batch_results"][0]["key_version"] == 1
    assert api.send("PUT", "transit/sign/own-ec", {"input": DATA, "algorithm": "sha2-256"})[1]["warnings"] is None


def check_rsa_binds_no_associated_data(api):
    for route in ("encrypt", "datakey/wrapped"):
        api.refuses(400, "associated_data", f"transit/{route}/rsa2048", plaintext=DATA, associated_data=DATA)
    moved = warned(api, "not checked", "rewrap/rsa2048", ciphertext=KEYS["rsa2048"]["versions"][0]["ciphertext"], associated_data=DATA)
    assert warned(api, "not checked", "decrypt/rsa2048", associated_data=DATA, **moved)["plaintext"] == DATA


def check_terraform_reads_back_its_keys(api):
    """The requests of vault_transit_secret_backend_key, including its misspelled field."""
    config = {"min_decryption_version": 1, "deletion_allowed": True, "exportable": False, "allow_plaintext_backup": False}
    for own in ({}, {"type": "hmac", "key_size": 64}, {"type": "ed25519", "derived": True}, {"derived": True, "convergent_encryption": True}):
        fields = {"type": "aes256-gcm96", "derived": False, "convergent_encryption": False, "auto_rotate_period": 3600, "key_size": 0, **own}
        api.put("transit/keys/terraform", **fields)
        api.put("transit/keys/terraform/config", min_encryption_versoin=0, **config)
        key = {"key_size": 0, "convergent_encryption": False, **api.get("transit/keys/terraform")}
        assert {field: key[field] for field in fields | config} == fields | config
        api.call("DELETE", "transit/keys/terraform")


def check_convergent_encryption(api):
    items = [{"plaintext": text, "context": context} for context in (CONTEXT, DATA) for text in ("", DATA, b64(bytes(100000)))]
    results = api.put("transit/encrypt/same", batch_input=items * 2, convergent_encryption=True)["batch_results"]
    assert results[:6] == results[6:] and len({payload(result["ciphertext"])[:12] for result in results}) == 6
    for item, result in zip(items, results):
        assert api.put("transit/decrypt/same", context=item["context"], **result)["plaintext"] == item["plaintext"]
    api.refuses(400, "forgeries", "transit/encrypt/same", associated_data=DATA, **items[1])
    api.refuses(400, "without convergent", "transit/encrypt/derived", convergent_encryption=True, **items[1])


def check_interrupted_import(api):
    secrets = {str(n): os.urandom(32) for n in range(1, 301)}
    content = json.dumps({"name": "many", "type": "aes256-gcm96", "keys": {n: b64(s) for n, s in secrets.items()}}, indent=300).encode()
    before = len(objects())
    with subprocess.Popen(command("import", saved(content)), stderr=subprocess.PIPE, text=True) as first:
        try:
            eventually(lambda: "many" in api.call("LIST", "transit/keys")["keys"])
            first.send_signal(signal.SIGSTOP)
            assert api.send("GET", "transit/keys/many")[0] == 404
            api.refuses(400, "being imported", "transit/encrypt/many", plaintext=DATA)
            imports(content)
        finally:
            first.send_signal(signal.SIGCONT)
        refusal = first.communicate(timeout=120)[1].strip()
        assert first.returncode > 0  # the name is taken, or its request timed out during the pause
    assert len(objects()) == before + 601
    for version, secret in secrets.items():
        assert opened(api, "many", AESGCM(secret), version) == TEXT
    with subprocess.Popen(command("import", saved(content), "--label", "abandoned")) as killed:
        eventually(lambda: "abandoned" in api.call("LIST", "transit/keys")["keys"])
        killed.kill()
    subprocess.check_output(command("destroy", "abandoned"))
    assert len(objects()) == before + 601
    return refusal


def opened(api, name, cipher, version=0):
    sealed = payload(api.put("transit/encrypt/" + name, plaintext=DATA, context=CONTEXT, key_version=version)["ciphertext"])
    return cipher.decrypt(sealed[:12], sealed[12:], None)


def wrapped(api, material, name="SHA256"):
    public = serialization.load_pem_public_key(api.get("transit/wrapping_key")["public_key"].encode())
    temporary, digest = os.urandom(32), getattr(hashes, name)()
    return b64(public.encrypt(temporary, padding.OAEP(padding.MGF1(digest), digest, None)) + keywrap.aes_key_wrap_with_padding(temporary, material))


def check_wrapped_keys(api):
    secret = os.urandom(32)
    derived = HKDF(hashes.SHA256(), 32, None, base64.b64decode(CONTEXT)).derive(secret)
    for digest, fields, cipher in (("SHA1", {}, AESGCM(secret)), ("SHA224", {"derived": True}, AESGCM(derived)),
                                   ("SHA512", {"type": "ChaCha20-Poly1305"}, ChaCha20Poly1305(secret))):
        for route in ("import", "import_version"):
            api.put(f"transit/keys/{digest}/{route}", ciphertext=wrapped(api, secret, digest), hash_function=digest.lower(), **fields)
            assert opened(api, digest, cipher) == TEXT
    api.remarks("counter KDF", "transit/keys/w-derived/import", derived=True,
                ciphertext=wrapped(api, base64.b64decode(export("derived")["keys"]["1"])))
    assert api.put("transit/decrypt/w-derived", context=CONTEXT, **KEYS["derived"]["versions"][0])["plaintext"] == DATA
    api.put("transit/keys/w-hmac/import", type="hmac", ciphertext=wrapped(api, secret * 3))
    assert payload(api.put("transit/hmac/w-hmac", input=DATA)["hmac"]) == hmac.digest(secret * 3, TEXT, "sha256")
    assert api.get("transit/keys/w-hmac")["key_size"] == 96
    for name in ("p256", "ed25519", "rsa2048", "rsa4096"):
        for route, entry in zip(("import", "import_version"), backup(name)["policy"]["keys"].values()):
            api.put(f"transit/keys/w-{name}/{route}", type=KEYS[name]["type"], ciphertext=wrapped(api, encoded(entry)), allow_rotation=True)
        answers_hold(api, name, "w-" + name, with_hmac=False)
    assert api.put("transit/keys/w-p256/rotate")["latest_version"] == 3
    assert not [name for name in api.call("LIST", "transit/keys")["keys"] if "wrapping" in name]


def check_an_imported_version_can_bind_the_context(api):
    secret = os.urandom(32)
    api.put("transit/keys/w-bound/import", ciphertext=wrapped(api, os.urandom(32)))
    api.refuses(400, "import_version", "transit/keys/w-bound/config", bind_context=True)
    api.put("transit/keys/w-bound/import_version", ciphertext=wrapped(api, secret), bind_context=True)
    assert api.get("transit/keys/w-bound")["context_since_version"] == 2
    sealed = payload(api.put("transit/encrypt/w-bound", plaintext=DATA, context=CONTEXT)["ciphertext"])
    assert AESGCM(secret).decrypt(sealed[:12], sealed[12:], base64.b64decode(CONTEXT)) == TEXT


def check_bad_wrapped_keys_import_nothing(api):
    api.put("transit/keys/generated")
    before, good = objects(), wrapped(api, bytes(32))
    p384, rsa3072 = (wrapped(api, encoded(backup(name)["policy"]["keys"]["1"])) for name in ("p384", "rsa3072"))
    for path, cause, fields in (("bad/import", "does not unwrap", {"hash_function": "SHA384"}), ("bad/import", "must be SHA1", {"hash_function": "MD5"}),
                                ("bad/import", "does not unwrap", {"type": "aes128-gcm96"}), ("bad/import", "unknown key type", {"type": "des"}),
                                ("bad/import", "does not unwrap", {"type": "rsa-2048", "ciphertext": rsa3072}),
                                ("bad/import", "too short", {"ciphertext": DATA}), ("bad/import", "exportable", {"exportable": True}),
                                ("bad/import", "allow_rotation", {"auto_rotate_period": "2h"}), ("bad/import_version", "not found", {}),
                                ("bad/import", "ringkeep key import", {"type": "ed25519", "derived": True}),
                                ("SHA1/import", "already exists", {}), ("SHA1/rotate", "allow_rotation", {}),
                                ("SHA1/config", "allow_rotation", {"auto_rotate_period": "2h"}), ("SHA1/import_version", "omit", {"version": 1}),
                                ("generated/import_version", "imported key", {}), ("w-p256/import_version", "does not unwrap", {"ciphertext": p384})):
        api.refuses(400, cause, "transit/keys/" + path, **{"ciphertext": good, **fields})
    temporary = subprocess.run(command("unwrap", "--with", "transit/wrapping-key", "--mechanism", "RSA_PKCS_OAEP", "--type", "aes:256",
                                       "--in", saved(base64.b64decode(good)[:512])), capture_output=True, text=True, check=False)
    assert temporary.returncode == 1 and "mechanism" in temporary.stderr, temporary.stderr
    assert objects() == before


def check_concurrent_versions(api):
    """Each import and each rotation, at either gateway, adds exactly one version."""
    seeds = [{"rsa_key": None, "ec_d": None, "key": b64(os.urandom(32))} for _ in range(8)]
    jobs = [(route, wrapped(api, encoded(seed))) for seed in seeds for route in ("import_version", "rotate")]

    def add(number):
        Api(address=(FIRST, SECOND)[number // 2 % 2]).put("transit/keys/w-ed25519/" + jobs[number][0], ciphertext=jobs[number][1])
    with concurrent.futures.ThreadPoolExecutor(6) as pool:
        list(pool.map(add, range(len(jobs))))
    found = list(api.get("transit/export/public-key/w-ed25519")["keys"].values())
    assert len(found) == len(set(found)) == 2 + len(jobs), len(found)
    assert all(b64(private_key(seed).public_key().public_bytes(Encoding.Raw, PublicFormat.Raw)) in found for seed in seeds)


def check_guard_covers_an_imported_version(api):
    api.put("transit/keys/SHA1/import_version", ciphertext=wrapped(api, os.urandom(32)))
    api.refuses(400, "approv", "transit/encrypt/SHA1", plaintext=DATA)


if __name__ == "__main__":
    run(globals())
