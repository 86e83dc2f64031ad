# SPDX-License-Identifier: Apache-2.0
"""Roles and tokens that a gateway of 0.5.0 stored, and requests that it accepted."""
import json

from common import DIR, Api, allow, run
from imports import backup

ROLES, LOGIN, RECORDED = "auth/approle/role/", "auth/approle/login", json.loads((DIR / "credentials.json").read_text())


def check_roles_that_differ_only_in_case_both_work(api):
    upper, lower = RECORDED["Shop"], RECORDED["shop"]
    api.remarks("differs only in case", ROLES + "Shop", token_ttl=300)
    assert [api.put(LOGIN, **ids)["lease_duration"] for ids in (upper, lower)] == [300, 200]
    assert [api.send("DELETE", ROLES + name)[0] for name in ("SHOP", "shop")] == [400, 204]
    assert [api.send("PUT", LOGIN, ids)[0] for ids in (upper, lower)] == [200, 400]
    assert api.get(ROLES + "shop").items() >= {"name": "Shop", "bind_secret_id": True}.items()
    api.issue(allow(ROLES + "*") + allow(ROLES + "Shop/*", "deny")).refuses(403, "permission denied", ROLES + "shop/secret-id")


def check_an_issued_token_keeps_its_lifetime(api):
    tokens = RECORDED["token"], api.put(LOGIN, **RECORDED["year"])["client_token"]
    leases = [Api(token).put("auth/token/renew-self")["lease_duration"] for token in tokens]
    assert [round(lease / 86400) for lease in leases] == [365, 32]


def check_requests_keep_their_status(api):
    for path, fields, status in (
            (ROLES + "kept", {"ttl": 60}, 204), (ROLES + "kept", {"token_ttl": None}, 204), (ROLES + "kept", {"token_max_ttl": "365d"}, 204),
            (ROLES + "kept", {"ttl": 60, "policies": "missing"}, 200),
            (ROLES + "empty", {"token_num_uses": False, "token_bound_cidrs": {}, "local_secret_ids": []}, 204),
            (ROLES + "empty", {"token_policies": False}, 400), (ROLES + "empty", {"token_num_uses": "many"}, 400),
            ("transit/keys/kept", {"key_size": "large"}, 200), ("transit/keys/mac", {"type": "hmac", "key_size": "large"}, 400),
            ("transit/encrypt/kept", {"plaintext": "", "auto_rotate_period": "often"}, 200),
            ("transit/encrypt/absent", {"plaintext": "", "auto_rotate_period": "often"}, 400)):
        assert api.send("PUT", path, fields)[0] == status, (path, fields)
    accessor = api.put("auth/token/create", policies=["default"])["accessor"]
    assert api.put("auth/token/renew-accessor", accessor=accessor)["client_token"] == ""


def check_lists_and_defaults_keep_their_values(api):
    public = backup("p256")["policy"]["keys"]["1"]["public_key"]
    config = {"namespace_in_state": False, "jwt_validation_pubkeys": [public + "\n"]}
    assert api.get("auth/jwt/config").items() >= config.items()
    api.put("auth/jwt/config", jwt_validation_pubkeys=[public + "\n"])
    assert api.get("auth/jwt/config").items() >= config.items()
    api.put("auth/cert/certs/later", certificate=(DIR / "gateway/ca.crt").read_text(), allowed_common_names=[" * ", " "], allowed_dns_sans=" a, b ")
    for name in ("earlier", "later"):
        assert api.get("auth/cert/certs/" + name).items() >= {"display_name": "", "allowed_common_names": [" * ", " "], "allowed_dns_sans": ["a", "b"]}.items()
    api.refuses(400, "valid names", "auth/token/create", policies=[" default "])
    api.remarks("keeps the white space", "auth/cert/certs/later", allowed_common_names=["web "])


run(globals())
