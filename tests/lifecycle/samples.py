# SPDX-License-Identifier: Apache-2.0
"""Stores a sample of each kind in proto/table/stored.def.

Each function adds its samples to the model, or returns a check that they are intact, which takes a logged-in token.
"""
import json
import re
import runpy
import ssl
from pathlib import Path

from application import CKM_RINGKEEP_MODULE, CKO_CERTIFICATE, CKO_DATA, TEXT
from commands import REPO, require, run
from kmip import enums
from model import AesVersion, EcVersion, GatewayToken, SecretId
from world import OPERATOR

MAX_REPEATED_CALLS = 4  # a module call whose reply is lost is repeated
SAMPLES = {}


def sample(*kinds, per_member=False):
    def register(function):
        SAMPLES[function] = kinds, per_member
        return function
    return register


@sample("KEY", "PUBLIC_KEY", "KEY_STATE")
def named_keys(w):
    for kind in (AesVersion, EcVersion):
        w.rotate_key(w.create_key(kind))


@sample("CERTIFICATE", per_member=True)
def certificate(w):
    w.user("cert import demo gateway/ca.crt --label authority --id 01")
    der = ssl.PEM_cert_to_DER_cert(Path("gateway/ca.crt").read_text())
    return lambda token: require(token.read(CKO_CERTIFICATE, "authority") == der, "the certificate has changed")


@sample("DATA", per_member=True)
def data_object(w):
    w.pkcs11.store_data("note")
    return lambda token: require(token.read(CKO_DATA, "note") == TEXT, "the data object has changed")


@sample("RECORD")
def record(w):
    keyring = next(bytes.fromhex(row["keyring"]) for row in w.serving[0].query("keyring list")["rows"] if row["label"] == "demo")
    w.probe.record(OPERATOR, keyring, w.state.krco, TEXT)
    return lambda token: require(token.record(OPERATOR, keyring, w.state.krco) == TEXT, "the record has changed")


@sample("BOUND_KEY", "MODULE_CODE", "MODULE_STATE", per_member=True)
def modules(w):
    for name in ("ascii", "probe"):
        w.admin(f"module load demo --in {name}.rkm --publisher publisher.pub {w.po} --password-pin-file {w.state.krco}")
        w.user(f"key create demo --label {name} --module {name}")

    def check(token):
        token.verify("ascii", token.sign("ascii", CKM_RINGKEEP_MODULE))
        count = token.sign("probe", CKM_RINGKEEP_MODULE, b"c")[0]
        # Not a Failure, because repeating the check would advance the counter until it passes.
        assert 0 < (count - w.state.counter) % 256 <= MAX_REPEATED_CALLS, f"the module counts {count} after {w.state.counter}"
        w.state.counter = count
    return check


@sample("MASKING_KEY")
def blob(w):
    w.extract_blob()


@sample("KMIP_STATE", "KMIP_NAME", "KMIP_PUBLIC_NAME")
def kmip_keys(w):
    cbc = {"block_cipher_mode": enums.BlockCipherMode.CBC, "padding_method": enums.PaddingMethod.PKCS5}
    usage = enums.CryptographicUsageMask
    with w.gateway.kmip() as client:
        key = client.create(enums.CryptographicAlgorithm.AES, 256)
        client.activate(key)
        ciphertext, iv = client.encrypt(TEXT, key, cbc)
        pair = client.create_key_pair(enums.CryptographicAlgorithm.RSA, 2048, public_name="public", private_name="private",
                                      public_usage_mask=[usage.VERIFY], private_usage_mask=[usage.SIGN])

    def check(_):
        with w.gateway.kmip() as client:
            require(client.decrypt(ciphertext, key, cbc, iv) == TEXT, "the KMIP key has changed")
            for name, uid in zip(("public", "private"), pair):
                attribute = client.attribute_factory.create_attribute(enums.AttributeType.NAME, name)
                require(client.locate(attributes=[attribute]) == [uid], f"KMIP does not locate the {name} key")
    return check


@sample("POLICY", "APPROLE", "CERT_ROLE", "JWT_ROLE", "KUBERNETES_ROLE", "JWT_CONFIG", "KUBERNETES_CONFIG", "QUOTA")
def gateway_settings(w):
    public_key = run("openssl x509 -in gateway/ca.crt -noout -pubkey", record=False).stdout
    settings = {
        "sys/policies/acl/reader": {"policy": json.dumps({"path": {"transit/decrypt/*": {"capabilities": ["update"]}}})},
        "auth/approle/role/shop": {"token_policies": ["reader"], "role_id": "shop-role"},
        "auth/cert/certs/hosts": {"certificate": Path("gateway/ca.crt").read_text(), "allowed_common_names": "web"},
        "auth/jwt/role/jobs": {"user_claim": "sub", "bound_subject": "builder"},
        "auth/kubernetes/role/pods": {"bound_service_account_names": "web", "bound_service_account_namespaces": "shop"},
        "sys/quotas/rate-limit/sample": {"path": "transit/hash", "rate": 4711},
        "auth/jwt/config": {"jwt_validation_pubkeys": [public_key]},
        "auth/kubernetes/config": {"pem_keys": [public_key]},
    }
    for path, body in settings.items():
        w.gateway.write(path, **body)
    stored = {path: w.gateway.request(path) for path in settings}

    def check(_):
        for path, value in stored.items():
            require(w.gateway.request(path) == value, f"{path} has changed")
    return check


@sample("SOFT_DELETION")
def soft_deleted_key(w):
    w.gateway.write("transit/keys/suspended")
    w.gateway.request("transit/keys/suspended/soft-delete", method="DELETE", refusal=400)  # below cluster version 11


@sample("MOUNT", "ISSUER_KEYS")
def login_method(w):
    w.gateway.write("sys/auth/ci/jobs", type="jwt")
    with runpy.run_path(REPO / "tests/lib/issuer.py")["Issuer"](Path("gateway")) as issuer:
        w.gateway.write("auth/ci/jobs/config", jwks_url=issuer.url + "/keys", jwks_ca_pem=issuer.ca)
    stored = w.gateway.request("auth/ci/jobs/config")
    return lambda _: require(w.gateway.request("auth/ci/jobs/config") == stored, "the login method has changed")


@sample("TOKEN", "SECRET_ID")
def credentials(w):
    w.issue(GatewayToken)
    w.issue(SecretId)


@sample("HA_TOMBSTONE", "HA_MARKER")
def group_records(w):
    """A marker lasts only until its member returns, so the first backup is taken meanwhile."""
    w.create_group_key()
    with w.second_cluster_down():
        w.replace_group_key()
        w.back_up()


def store_all(w):
    declared = set(re.findall(r"(?m)^STORED\((\w+)", (REPO / "proto/table/stored.def").read_text()))
    differing = declared ^ {kind for kinds, _ in SAMPLES.values() for kind in kinds}
    require(not differing, f"tests/lifecycle/samples.py and stored.def differ in {sorted(differing)}")
    for function, (_, per_member) in SAMPLES.items():
        if check := function(w):
            w.sample_checks[check] = per_member
