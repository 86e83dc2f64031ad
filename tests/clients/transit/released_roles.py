# SPDX-License-Identifier: Apache-2.0
"""Roles and tokens that are shared with the second gateway, which runs 0.5.0."""
from common import DIR, ROOT, SECOND, Api, allow, run
from imports import backup

ROLES, LOGIN, old = "auth/approle/role/", "auth/approle/login", Api(ROOT, SECOND)


def ids_of(api, name, secret=None, **fields):
    api.put(ROLES + name, **fields)
    return {**api.get(ROLES + name + "/role-id"), "secret_id": api.put(ROLES + name + "/secret-id", **secret or {})["secret_id"]}


def check_roles_that_differ_only_in_case_both_work(api):
    upper, lower = ids_of(old, "Shop", token_ttl=100, bind_secret_id="true"), ids_of(old, "shop", token_ttl=200)
    api.remarks("differs only in case", ROLES + "Shop", token_ttl=300)
    assert [api.put(LOGIN, **ids)["lease_duration"] for ids in (upper, lower)] == [300, 200]
    assert [api.send("DELETE", ROLES + name)[0] for name in ("SHOP", "shop")] == [400, 204]
    assert [api.send("PUT", LOGIN, ids)[0] for ids in (upper, lower)] == [200, 400]
    assert api.get(ROLES + "shop").items() >= {"name": "Shop", "bind_secret_id": True}.items()
    api.issue(allow(ROLES + "*") + allow(ROLES + "Shop/*", "deny")).refuses(403, "permission denied", ROLES + "shop/secret-id")


def check_an_issued_token_keeps_its_lifetime(api):
    ids = ids_of(old, "year", token_ttl="365d", token_max_ttl="365d")
    leases = [Api(at.put(LOGIN, **ids)["client_token"]).put("auth/token/renew-self")["lease_duration"] for at in (old, api)]
    assert [round(lease / 86400) for lease in leases] == [365, 32]


def check_the_old_gateway_refuses_only_what_it_would_overlook(api):
    for number, (fields, works) in enumerate((
            ({"token_num_uses": 0, "token_bound_cidrs": []}, [True, True]), ({"token_num_uses": 9}, [False, False]),
            ({"token_bound_cidrs": "127.0.0.1"}, [False, False]), ({"token_strictly_bind_ip": True}, [False, False]),
            ({"token_type": "batch"}, [False, False]), ({"secret_id_bound_cidrs": "127.0.0.1/32"}, [False, True]),
            ({"secret": {"cidr_list": "127.0.0.1/32"}}, [False, True]))):
        ids = ids_of(api, str(number), **fields)
        user = Api(api.put(LOGIN, **ids)["client_token"], SECOND)
        assert [old.send("PUT", LOGIN, ids)[0] == 200, user.send("GET", "auth/token/lookup-self")[0] == 200] == works, fields
    api.put(ROLES + "0/custom-secret-id", secret_id="chosen")
    old.put("auth/token/tidy")
    api.put(LOGIN, **api.get(ROLES + "0/role-id"), secret_id="chosen")
    assert old.call("LIST", ROLES) == api.call("LIST", ROLES)


def check_requests_keep_their_status(api):
    old.put("transit/keys/kept")
    for path, fields, status in (
            (ROLES + "kept", {"ttl": 60}, 204), (ROLES + "kept", {"token_ttl": None}, 204), (ROLES + "kept", {"token_max_ttl": "365d"}, 204),
            (ROLES + "kept", {"ttl": 60, "policies": "missing"}, 200),
            (ROLES + "empty", {"token_num_uses": False, "token_bound_cidrs": {}, "local_secret_ids": []}, 204),
            (ROLES + "empty", {"token_policies": False}, 400), (ROLES + "empty", {"token_num_uses": "many"}, 400),
            ("transit/keys/kept", {"key_size": "large"}, 200), ("transit/keys/mac", {"type": "hmac", "key_size": "large"}, 400),
            ("transit/encrypt/kept", {"plaintext": "", "auto_rotate_period": "often"}, 200),
            ("transit/encrypt/absent", {"plaintext": "", "auto_rotate_period": "often"}, 400)):
        assert [at.send("PUT", path, fields)[0] for at in (old, api)] == [status] * 2, (path, fields)
    accessor = old.put("auth/token/create", policies=["default"])["accessor"]
    assert [at.put("auth/token/renew-accessor", accessor=accessor)["client_token"] for at in (old, api)] == ["", ""]


def check_lists_and_defaults_keep_their_values(api):
    public = backup("p256")["policy"]["keys"]["1"]["public_key"]
    for name, at in (("earlier", old), ("later", api)):
        at.put("auth/cert/certs/" + name, certificate=(DIR / "gateway/ca.crt").read_text(), allowed_common_names=[" * ", " "], allowed_dns_sans=" a, b ")
        assert at.get("auth/cert/certs/" + name).items() >= {"display_name": "", "allowed_common_names": [" * ", " "], "allowed_dns_sans": ["a", "b"]}.items()
        at.put("auth/jwt/config", jwt_validation_pubkeys=[public + "\n"])
        assert at.get("auth/jwt/config").items() >= {"namespace_in_state": False, "jwt_validation_pubkeys": [public + "\n"]}.items()
        at.refuses(400, "valid names", "auth/token/create", policies=[" default "])
    api.remarks("keeps the white space", "auth/cert/certs/later", allowed_common_names=["web "])


run(globals())
