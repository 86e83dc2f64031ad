# SPDX-License-Identifier: Apache-2.0
"""The requests below a transit mount."""
from meaning import KEYS, backup
from server import Step
from sweep import Route, get, given, put

SHARED = [name for name in KEYS if name != "xchacha"]
TYPES = sorted({key["type"] for key in KEYS.values()} | {"ecdsa-secp256k1", "mldsa-44", "mldsa-65", "mldsa-87"})
HASHES = [f"sha{family}-{bits}" for family in (2, 3) for bits in (512, 384, 256, 224)] + ["sha1", "none"]
VALUES = {**dict.fromkeys(("plaintext", "input", "context", "associated_data"), ["$DATA", "$OTHER"]),
          **dict.fromkeys(("algorithm", "hash_algorithm"), HASHES), "urlalgorithm": ["sha2-384"], "key_version": [1, 2, 9],
          "type": ["aes128-gcm96"], "bits": [128, 512, 64], "signature_algorithm": ["pkcs1v15", "pss"], "marshaling_algorithm": ["jws", "asn1"],
          "salt_length": ["hash", "auto", "20", 20, 0, -1, 999], "partial_failure_response_code": [207], "format": ["hex", "base64"],
          "key_size": [64, 16, 513], "bytes": [16, 131073], "urlbytes": ["8"], "source": ["platform", "all"], "auto_rotate_period": [7200, 60],
          "hash_function": ["SHA256", "SHA1"], "public_key": ["$PUBLIC"], "min_decryption_version": [2, 9], "min_encryption_version": [2, 9],
          "min_available_version": [2, 3, 9]}
KEY = "transit/keys/$n"
SETTINGS = get(KEY, shows=r"(?!keys\.\d+\.).*")


def sample(path, **body):
    def result(server):
        return server.sample(path, body)
    result.__doc__ = path.split("/")[0] + "".join(f" {value}" for field, value in body.items() if field not in ("input", "plaintext", "context"))
    return result


def wrapped(*arguments):
    def result(server):
        return server.wrapped(*arguments)
    result.__doc__ = "wrapped"
    return result


def uses(name):
    """Every key gets each operation. Those that it supports get all valid values, and with some keys all other variants."""
    kind, context = KEYS[name]["type"], {"context": "$DATA"} if backup(name)["derived"] else {}
    encrypts, signs = kind.startswith(("aes", "chacha", "rsa")), kind.startswith(("rsa", "ec", "ed"))
    plain, message = {"plaintext": "$DATA", **context}, {"input": "$DATA", **context}
    sealed = {"ciphertext": sample("encrypt/" + name, **plain), **context}
    signature, mac = sample("sign/" + name, **message), sample("hmac/" + name, input="$DATA")
    for path, body, note, supported, thorough in (
            ("encrypt", plain, "", encrypts, "aes256 derived"), ("decrypt", sealed, "", encrypts, "derived"),
            ("rewrap", sealed, "", encrypts, "derived"), ("datakey/plaintext", context, "", encrypts, "derived"),
            ("datakey/wrapped", context, "", False, "aes256"), ("sign", message, "", signs, "rsa2048 derived-ed25519"),
            ("verify", {**message, "signature": signature}, "", signs, "rsa2048"), ("hmac", {"input": "$DATA"}, "", name == "aes256", "hmac"),
            ("verify", {"input": "$DATA", "hmac": mac}, "hmac", name == "aes256", "hmac")):
        step, only = put(f"transit/{path}/{name}", body), "" if name in thorough.split() else "valid|absent" if supported else "plain"
        yield Route(step, values={**VALUES, "batch_input": [[body, body]], "hmac": [mac], "signature": [signature]}, note=note, only=only)
        if not only and "datakey" not in path:
            yield from batches(step, note)
    for option in [{"associated_data": "$OTHER"}, {"key_version": 1}] * encrypts:
        for path in ("decrypt", "rewrap"):
            body = {**context, **option, "ciphertext": sample("encrypt/" + name, **plain, **option)}
            yield Route(put(f"transit/{path}/{name}", body), note=f"made with {min(option)}", only="absent associated_data")
    options = [{"hash_algorithm": "sha3-384"}, {"algorithm": "sha2-512"}, {"prehashed": True}, {"marshaling_algorithm": "jws"}, {"key_version": 1},
               {"signature_algorithm": "pkcs1v15"}, {"salt_length": "hash"}, {"prehashed": True, "hash_algorithm": "none"},
               {"prehashed": True, "hash_algorithm": "none", "signature_algorithm": "pkcs1v15"}, {"prehashed": True, "hash_algorithm": "sha2-512"}]
    for option in options * signs:
        note = "made with " + ",".join(f"{field}={value}" for field, value in option.items())
        yield Route(put("transit/sign/" + name, message | option), note=note, only="plain")
        yield Route(put("transit/verify/" + name, {**message, **option, "signature": sample("sign/" + name, **message, **option)}),
                    note=note, only="absent " + min(option))
    for path in ("keys/", "export/public-key/"):
        yield Route(get("transit/" + path + name), only="" if name == "p256" else "plain")


def batches(step, note):
    """A field may count in an item, beside the batch, or in both places."""
    item, bad = step.body, dict.fromkeys(step.body, "?")
    bodies = {"partly bad": {"batch_input": [item, bad]}, "all bad": {"batch_input": [bad]}, "empty item": {"batch_input": [item, {}]},
              "partly bad with a code": {"batch_input": [item, {**bad, "context": "$DATA"}], "partial_failure_response_code": 207}}
    for field, value in {"reference": "mine", "key_version": 1, "context": "$OTHER", "associated_data": "$OTHER", "nonce": "AAAAAAAAAAAAAAAA",
                         "algorithm": "sha2-512", "hash_algorithm": "sha2-512", "prehashed": True, "padding_scheme": "pkcs1v15"}.items():
        bodies |= {field + " inside": {"batch_input": [{**item, field: value}]}, field + " beside": {"batch_input": [item], field: value},
                   field + " in capitals": {"batch_input": [{**item, field.upper(): value}]}, field + " without": {**item, field: value}}
    for label, body in bodies.items():
        yield Route(step._replace(body=body), note=f"{note} batch, {label}".strip(), only="plain")


def management():
    versions = [given(KEY), given(KEY + "/rotate"), given(KEY + "/rotate")]
    yield Route(put(KEY, shows="status"), after=[SETTINGS], values={**VALUES, "type": TYPES})
    yield Route(put(KEY, shows="status"), [given(KEY)], [SETTINGS], VALUES, "existing", "valid|right")
    yield Route(put(KEY, {"type": "hmac", "key_size": 32}), [], [], VALUES, "hmac", r"\w+ key_size")
    for kind in ("aes256-gcm96", "chacha20-poly1305", "ed25519", "ecdsa-p256"):
        yield Route(put(KEY, {"type": kind, "derived": True}), note="derived " + kind, only="valid convergent")
    yield Route(put("transit/encrypt/$n", {"plaintext": "$DATA"}), [], [SETTINGS],
                {**VALUES, "type": TYPES[:4] + ["rsa-2048"], "batch_input": [[{"plaintext": "$DATA", "context": "$DATA"}]]}, "new", "valid|right")
    yield Route(put(KEY + "/rotate"), [given(KEY)], [SETTINGS])
    yield Route(put(KEY + "/config"), versions[:2], [SETTINGS], VALUES)
    limits = {"min_decryption_version": 2, "min_encryption_version": 3, "deletion_allowed": True, "auto_rotate_period": 9000}
    yield Route(put(KEY + "/config", shows="status"), [*versions, given(KEY + "/config", limits)], [SETTINGS], VALUES, "existing", "empty")
    yield Route(put(KEY + "/trim", {"min_available_version": 2}), [*versions, given(KEY + "/config", limits)], [SETTINGS], VALUES)
    yield Route(put(KEY + "/trim", {"min_available_version": 1}), versions, note="without minimums", only="plain")
    yield Route(Step("DELETE " + KEY), [given(KEY), given(KEY + "/config", {"deletion_allowed": True})], [SETTINGS])
    yield Route(Step("DELETE " + KEY), [given(KEY)], [SETTINGS], note="protected", only="plain")
    yield Route(get("transit/keys/$N"), [given(KEY)], only="plain")
    for step in (get(KEY), Step("DELETE " + KEY), get("transit/export/public-key/$n"), *(put(f"{KEY}/{verb}") for verb in ("rotate", "config", "trim")),
                 *(put(f"transit/{verb}/$n", {"input": "$DATA"}) for verb in ("decrypt", "rewrap", "sign", "verify", "hmac", "datakey/wrapped"))):
        yield Route(step, note="missing", only="plain")


def imports():
    yield Route(get("transit/wrapping_key"))
    first = put(KEY + "/import", {"ciphertext": wrapped("aes256")})
    effect = [SETTINGS, put("transit/datakey/wrapped/$n", {"context": "$DATA"}, key="aes256")]
    yield Route(first, [], effect, {**VALUES, "type": ["aes256-gcm96", "aes128-gcm96"]})
    yield Route(put(KEY + "/import_version", {"ciphertext": wrapped("aes256", "2")}), [first._replace(shows="")], effect, VALUES)
    for digest in ("SHA1", "SHA224", "SHA384", "SHA512"):
        yield Route(put(KEY + "/import", {"ciphertext": wrapped("aes256", "1", digest), "hash_function": digest}), [], effect, note=digest, only="plain")
    for verb, names in (("encrypt", "aes128 chacha"), ("hmac", "hmac"), ("sign", "ed25519 p256 p384 p521 rsa2048 rsa3072 rsa4096")):
        for name in names.split():
            body = {"plaintext": "$DATA"} if verb == "encrypt" else {"input": "$DATA", "algorithm" if verb == "sign" else "hash_algorithm": "sha2-512"}
            yield Route(put(KEY + "/import", {"ciphertext": wrapped(name), "type": KEYS[name]["type"]}), [],
                        [get(KEY, key=name), put(f"transit/{verb}/$n", body, key=name), put(KEY + "/rotate")], note=name, only="plain")


def routes():
    yield Route(Step("LIST transit/keys"))
    for path in ("keys?list=true", "keys/?list=1", "keys?list=true&after=hmac&limit=2", "keys?list=true&limit=x", "keys", "keys/derived-ed25519?context=$OTHER",
                 *(f"export/public-key/{name}{rest}" for name in ("p256", "ed25519", "rsa2048")
                   for rest in ("/1", "/v1", "/latest", "/0", "/9", "/x", "?format=der", "?format=pem", "?format=raw", "?format=x"))):
        yield Route(get("transit/" + path), only="plain")
    for name in SHARED:
        yield from uses(name)
    message = {"input": "$DATA"}
    for path, body in (("sign/p256", message), ("hmac/hmac", message), ("hash", message),
                       ("verify/p256", {**message, "signature": sample("sign/p256/sha2-512", **message)}),
                       ("verify/hmac", {**message, "hmac": sample("hmac/hmac/sha2-512", **message)})):
        for digest in (*HASHES, "md5"):
            yield Route(put(f"transit/{path}/{digest}", body), values=VALUES, only=r"right|valid (hash_)?algorithm='sha2-384" if digest == HASHES[0] else "plain")
    for prefix in ("vault:v0:", "vault:v01:", "vault:v+1:", "vault:v9:", "vault:1:", "VAULT:v1:", " vault:v1:", ""):
        for path, field, made in (("decrypt", "ciphertext", sample("encrypt/aes128", plaintext="$DATA")), ("verify", "hmac", sample("hmac/aes128", **message))):
            yield Route(put(f"transit/{path}/aes128", {**message, field: lambda server, p=prefix, made=made: p + made(server)[9:]}), note=f"prefix '{prefix}'", only="plain")
    for text in ("", "null", "[]", "{", '{"input":"$DATA","input":"$OTHER"}', '{"\\u0069nput":"$DATA"}', '{"input":"$DATA"} x'):
        yield Route(put("transit/hmac/hmac", text), note="body " + text.replace('"', "'"), only="plain")
    yield Route(put("transit/hash", message), values=VALUES)
    yield Route(put("transit/random"), values=VALUES)
    for path in ("8", "0", "x", "platform", "platform/8", "all", "all/8", "seal"):
        yield Route(put("transit/random/" + path), values=VALUES, only="valid (bytes=16|format)")
    yield from management()
    yield from imports()
    for path in ("export/encryption-key/aes256", "export/hmac-key/aes256/1", "byok-export/rsa2048/aes256", "backup/aes256"):
        yield Route(get("transit/" + path, shows="status"), only="plain")
    yield Route(put("transit/restore/$n", {"backup": KEYS["aes128"]["backup"]}), only="plain")
