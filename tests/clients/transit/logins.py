# SPDX-License-Identifier: Apache-2.0
"""Tokens, policies, the four login methods, and the access log."""
import base64
import concurrent.futures
import datetime
import json
import ssl
import time

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, padding, rsa, utils

from common import CA, DIR, FIRST, ROOT, SECOND, Api, allow, eventually, hvac_client, run

PEM, SHA = serialization.Encoding.PEM, hashes.SHA256()
RSA, EC, ED = rsa.generate_private_key(65537, 2048), ec.generate_private_key(ec.SECP256R1()), ed25519.Ed25519PrivateKey.generate()
RSA_PEM = RSA.public_key().public_bytes(PEM, serialization.PublicFormat.SubjectPublicKeyInfo).decode()
admin = hvac_client()


def is_valid(api):
    status, _ = api.send("GET", "auth/token/lookup-self")
    assert status in (200, 403)
    return status == 200


def only_encrypts(auth):
    api = Api(auth["client_token"], SECOND)
    api.refuses(403, "permission denied", "transit/decrypt/app", **api.put("transit/encrypt/app", plaintext=""))
    return api


def check_policies_limit_keys_and_operations(api):
    for name in ("app", "app-secret"):
        api.put("transit/keys/" + name)
    admin.sys.create_or_update_policy("app", {"path": {"transit/encrypt/app": {"capabilities": ["update"]}}})
    only_encrypts(admin.auth.token.create(policies=["app"])["auth"])
    user = api.issue(allow("transit/+/app*") + "# a comment\r\n" + allow("transit/encrypt/app-secret", "deny") + allow("transit/keys", "list"))
    user.put("transit/encrypt/app", plaintext="")
    assert user.call("LIST", "transit/keys") == user.call("LIST", "transit/keys/")
    for path in ("transit/encrypt/app-secret", "transit/encrypt/app%2dsecret", "transit/encrypt/app-new", "transit/encrypt/other",
                 "auth/token/create", "sys/policy/app", "auth/approle/role/x"):
        user.refuses(403, "permission denied", path, plaintext="")
    assert user.send("GET", "transit/keys/app")[0] == user.send("DELETE", "transit/keys/app")[0] == 403
    api.call("DELETE", "sys/policy/" + user.get("auth/token/lookup-self")["policies"][0])
    user.refuses(403, "permission denied", "transit/encrypt/app", plaintext="")
    for bad in ("path", allow("a*b"), allow("a", "write"), 'path "a" { capabilities = ["read"] denied_parameter = {} }'):
        api.refuses(400, "invalid policy", "sys/policy/bad", policy=bad)


def check_wrong_tokens_lock_nothing(api):
    stranger = Api()
    for stranger.token in ["", "x", ROOT[:-1], api.get("auth/token/lookup-self")["accessor"]] + [f"rk.{i:064x}" for i in range(20)]:
        stranger.refuses(403, "permission denied", "transit/random")
    assert Api("").send("PUT", "transit/random", headers={"Authorization": "Bearer " + ROOT})[0] == 200


def check_renewal_expiry_and_revocation(api):
    api.refuses(400, "not renewable", "auth/token/renew-self")
    api.refuses(400, "num_uses", "auth/token/create", num_uses=-1)
    brief = api.issue(allow("transit/random"), ttl=1)
    assert api.issue(allow("x"), no_expiry=True).get("auth/token/lookup-self")["expire_time"] is None
    parent = api.issue(allow("auth/token/create") + allow("transit/random"), ttl="1h", explicit_max_ttl="2h")
    renewed = parent.put("auth/token/renew-self", increment="9h")
    assert renewed["client_token"] == parent.token and 3600 < renewed["lease_duration"] <= 7200
    for more in ({"policies": ["root"]}, {"policies": ["app"]}, {"no_parent": True}, {"period": 60}, {"no_expiry": True}):
        parent.refuses(400, "", "auth/token/create", **more)
    assert "default" not in parent.put("auth/token/create", no_default_policy=True)["policies"]
    child = parent.put("auth/token/create")
    near, far = Api(child["client_token"]), Api(child["client_token"], SECOND)
    assert near.put("transit/random") and far.put("transit/random")
    api.put("auth/token/revoke-accessor", accessor=renewed["accessor"])
    near.refuses(403, "permission denied", "transit/random")
    time.sleep(2)
    for user in (far, brief, parent):
        user.refuses(403, "permission denied", "transit/random")
    api.put("auth/token/tidy")
    assert child["accessor"] not in api.call("LIST", "auth/token/accessors")["keys"]


def check_approle(api):
    admin.sys.enable_auth_method("approle")
    admin.auth.approle.create_or_update_approle("web", token_policies=["app"], secret_id_num_uses=3, token_ttl="10m")
    ids = {"role_id": admin.auth.approle.read_role_id("web")["data"]["role_id"],
           "secret_id": admin.auth.approle.generate_secret_id("web")["data"]["secret_id"]}
    for wrong in ({"role_id": "x"}, {"secret_id": ROOT}, {"secret_id": None}):
        api.refuses(400, "invalid role or secret", "auth/approle/login", **{**ids, **wrong})
    assert not is_valid(Api(ids["secret_id"]))
    user = only_encrypts(hvac_client("").auth.approle.login(**ids)["auth"])
    assert user.put("auth/token/renew-self")["lease_duration"] == 600
    with concurrent.futures.ThreadPoolExecutor(6) as pool:
        statuses = pool.map(lambda at: Api("", at).send("PUT", "auth/approle/login", ids)[0], [FIRST, SECOND] * 3)
    assert sorted(statuses) == [200] * 2 + [400] * 4
    kept, destroyed = (api.put("auth/approle/role/web/secret-id") for _ in range(2))
    admin.auth.approle.destroy_secret_id("web", destroyed["secret_id"])
    assert api.call("LIST", "auth/approle/role/web/secret-id")["keys"] == [kept["secret_id_accessor"]]
    admin.auth.approle.delete_role("web")
    user.refuses(400, "role was deleted", "auth/token/renew-self")
    api.put("auth/approle/role/web", role_id=ids["role_id"])
    api.refuses(400, "invalid", "auth/approle/login", role_id=ids["role_id"], secret_id=kept["secret_id"])
    for bad in ({"policies": "root"}, {"token_bound_cidrs": ["127.0.0.1/33"]}, {"bind_secret_id": False}):
        api.refuses(400, "", "auth/approle/role/web", **bad)
    user.put("auth/token/revoke-self")
    assert not is_valid(user)


def approle_login(api, role, at="approle"):
    path = f"auth/{at}/role/{role}"
    ids = {**api.get(path + "/role-id"), "secret_id": api.put(path + "/secret-id")["secret_id"]}
    return Api(api.put(f"auth/{at}/login", **ids)["client_token"]), ids


def check_policy_names_in_other_letters(api):
    def rights(auth):
        found = Api(auth["client_token"]).put("sys/capabilities-self", paths=["x/denied", "granted", "other"])
        return [path for path, names in found.items() if names == ["update"]]

    api.put("sys/policy/base", policy=allow("x/*") + allow("auth/token/create") + allow("sys/policy/mixed", "read"))
    early = api.warns('"mixed" does not exist', "auth/token/create", policies=["base", "mixed"])
    api.put("sys/policy/Mixed", policy=allow("x/denied", "deny") + allow("granted"))
    late, parent = api.put("auth/token/create", policies=["BASE", "mixed"]), Api(early["client_token"])
    assert rights(late) == ["granted"] and rights(early) == rights(parent.put("auth/token/create", policies=["mixed"])) == []
    parent.refuses(400, "subset", "auth/token/create", policies=["Mixed"])
    assert api.get("sys/policy/mixed")["name"] == "Mixed" and parent.send("GET", "sys/policy/mixed")[0] == 404
    api.warns('"typo" does not exist', "auth/approle/role/letters", token_policies="mixed,typo")
    assert rights(approle_login(api, "letters")[0].put("auth/token/renew-self")) == ["granted"]
    api.warns("differ only in case", "sys/policy/MIXED", policy=allow("other"))
    assert "MIXED" in api.send("LIST", "sys/policies/acl")[1]["warnings"][0]
    assert rights(api.warns("differ only in case", "auth/token/create", policies=["MIXED"])) == ["other"]
    assert rights(api.warns("matches 2 policies", "auth/token/create", policies=["base", "mixed"])) == []
    assert [api.send("DELETE", "sys/policy/Mixed")[0] for _ in range(2)] == [200, 400] and "other" not in rights(late)
    assert rights(api.warns("does not exist", "auth/token/create", policies=["ROOT"])) == []
    api.refuses(400, "lower case", "sys/policy/Default", policy=allow("x"))
    api.refuses(400, "root policy", "sys/policy/Root", policy=allow("x"))


def check_reading_editing_and_writing_back(api):
    role, policy = "auth/approle/role/edited", "sys/policies/acl/edited"
    api.put(role, token_policies=["app", "admin"], token_ttl="24h")
    api.put(role, **{**api.get(role), "token_policies": ["app"], "token_ttl": 60})
    assert api.get(role).items() >= {"token_policies": ["app"], "token_ttl": 60}.items()
    api.remarks("token_policies keeps its value", role, token_policies=None)
    api.warns("policies was ignored", role, **{**api.get(role), "policies": []})
    api.put(policy, policy=allow("a"))
    api.put(policy, **{**api.get(policy), "policy": allow("b"), "version": 1, "modified": "2026-01-01T00:00:00Z"})
    api.refuses(400, "line 2", policy, policy=allow("a") + allow("b", "write"))
    assert api.get(policy)["policy"] == allow("b")


def check_renewal_follows_the_role(api):
    role, renew = "auth/approle/role/renewed", "auth/token/renew-self"
    api.put(role, token_period="24h")
    user, _ = approle_login(api, "renewed")
    for change, lease in (({"token_period": 9000}, 9000), ({"token_period": 0, "token_ttl": 8000}, 8000), ({"token_max_ttl": 7000}, 7000),
                          ({"token_explicit_max_ttl": 6000}, 6000), ({"token_explicit_max_ttl": 0}, 6000)):
        api.put(role, **change)
        assert lease - 900 < user.put(renew)["lease_duration"] <= lease, change
    created = user.get("auth/token/lookup-self")["creation_time"]
    api.put(role, token_max_ttl=1)
    eventually(lambda: time.time() > created + 1.1)
    user.refuses(400, "past the max TTL", renew)


def check_a_method_at_several_paths(api):
    api.refuses(404, "no login method", "auth/team/a/login")
    for path in ("team/a", "team"):
        admin.sys.enable_auth_method("approle", path=path, config={"default_lease_ttl": "20m"})
    api.put("sys/policy/parent", policy=allow("auth/token/create"))
    for path in ("team/a", "team", "approle"):
        api.put(f"auth/{path}/role/same", role_id="same", policies="parent")
    (user, ids), (neighbor, _), (usual, _) = (approle_login(api, "same", path) for path in ("team/a", "team", "approle"))
    child = Api(user.put("auth/token/create")["client_token"])
    api.put("auth/token/tidy")
    assert Api("", SECOND).put("auth/team/a/login", **ids)["lease_duration"] == user.put("auth/token/renew-self")["lease_duration"] == 1200
    assert api.call("LIST", "auth/team/role")["keys"] == ["same"]
    for path in ("team", "approle"):
        api.refuses(400, "invalid role or secret", f"auth/{path}/login", **ids)
    Api("").refuses(403, "permission denied", "auth/team/role/login")
    api.refuses(404, "unsupported path", "auth/team/config")
    for text, path, kind in (("in use", "team", "approle"), ("in use", "cert", "jwt"), ("type", "b", "ldap"), ("slash", "b/role", "jwt")):
        api.refuses(400, text, "sys/auth/" + path, type=kind)
    limited = api.issue(allow("sys/auth/*"))
    limited.refuses(403, "sudo", "sys/auth/b", type="jwt")
    limited.refuses(403, "sudo", "sys/auth/team/tune", max_lease_ttl="9000h")
    for path in ("team/a", "approle"):
        admin.sys.disable_auth_method(path)
        admin.sys.enable_auth_method("approle", path=path)
        assert api.send("LIST", f"auth/{path}/role")[0] == 404
    api.put("auth/team/a/role/same", role_id="same")
    api.refuses(400, "invalid role or secret", "auth/team/a/login", **ids)
    assert [is_valid(each) for each in (user, child, usual, neighbor)] == [False, False, False, True]


def certificate(name, key, signer, days=1):
    subject, issuer = (x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, text)]) for text in (name, "ca"))
    now, day = datetime.datetime.now(datetime.timezone.utc), datetime.timedelta(1)
    return (x509.CertificateBuilder().subject_name(subject).issuer_name(issuer).public_key(key.public_key())
            .serial_number(x509.random_serial_number()).not_valid_before(now - 2 * day).not_valid_after(now + days * day)
            .add_extension(x509.BasicConstraints(name == "ca", None), True).sign(signer, SHA).public_bytes(PEM))


def presenting(pem):
    (DIR / "login.pem").write_bytes(pem + EC.private_bytes(PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()))
    tls = ssl.create_default_context(cafile=CA)
    tls.load_cert_chain(DIR / "login.pem")
    return Api("", tls=tls)


def check_certificates(api):
    authority = certificate("ca", RSA, RSA)
    api.put("auth/cert/certs/hosts", certificate=authority.decode(), allowed_common_names="*.web", policies="app")
    for name in ("hosts", None):
        only_encrypts(presenting(certificate("a.web", EC, RSA)).put("auth/cert/login", name=name))
    for bad in (certificate("a.db", EC, RSA), certificate("a.web", EC, RSA, -1), certificate("a.web", EC, EC) + authority):
        presenting(bad).refuses(400, "no role accepts", "auth/cert/login")
    api.put("sys/auth/hosts", type="cert")
    presenting(certificate("a.web", EC, RSA)).refuses(400, "no role accepts", "auth/hosts/login")
    api.put("auth/hosts/certs/hosts", **api.get("auth/cert/certs/hosts"))
    token = only_encrypts(presenting(certificate("a.web", EC, RSA)).put("auth/hosts/login")).get("auth/token/lookup-self")
    assert (token["path"], token["meta"]["cert_name"], token["meta"]["common_name"]) == ("auth/hosts/login", "hosts", "a.web")
    api.warns("stays true", "auth/hosts/config", disable_binding=False, ocsp_cache_size=100)
    assert api.get("auth/hosts/config")["disable_binding"]
    api.refuses(400, "certificate is required", "auth/cert/login")
    api.refuses(400, "PEM", "auth/cert/certs/bad", certificate="text")


def url64(data):
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


def jwt(alg="RS256", **claims):
    claims = {"iss": "issuer", "aud": ["gateway"], "sub": "ci", "exp": time.time() + 3600, "git": {"ref": "main"}, **claims}
    claims = {name: value for name, value in claims.items() if value is not ...}
    text = ".".join(url64(json.dumps(part).encode()) for part in ({"alg": alg}, claims)).encode()
    signers = {"PS256": lambda: RSA.sign(text, padding.PSS(padding.MGF1(SHA), 32), SHA), "EdDSA": lambda: ED.sign(text),
               "ES256": lambda: b"".join(n.to_bytes(32, "big") for n in utils.decode_dss_signature(EC.sign(text, ec.ECDSA(SHA))))}
    return text.decode() + "." + url64(signers.get(alg, lambda: RSA.sign(text, padding.PKCS1v15(), SHA))())


def check_jwt(api):
    point = EC.public_key().public_numbers()
    keys = [{"kty": "RSA", "n": url64(RSA.public_key().public_numbers().n.to_bytes(256, "big")), "e": "AQAB"}, {"kty": "oct"},
            {"kty": "EC", "crv": "P-256", "x": url64(point.x.to_bytes(32, "big")), "y": url64(point.y.to_bytes(32, "big"))},
            {"kty": "OKP", "crv": "Ed25519", "x": url64(ED.public_key().public_bytes(serialization.Encoding.Raw, serialization.PublicFormat.Raw))}]
    api.put("auth/jwt/config", jwks=json.dumps({"keys": keys}), bound_issuer="issuer")
    admin.auth.jwt.create_role("ci", "sub", [], bound_audiences=["gateway"], bound_subject="ci",
                               bound_claims={"/git/ref": ["main", "stable"]}, token_policies=["app"])
    for alg in ("RS256", "PS256", "ES256", "EdDSA"):
        only_encrypts(hvac_client("").auth.jwt.jwt_login("ci", jwt(alg))["auth"])
    forged = jwt().rpartition(".")[0] + "." + jwt(sub="x").rpartition(".")[2]
    for text, bad in (("malformed", "a.b"), ("malformed", ".."), ("algorithm", jwt("none")), ("algorithm", jwt("HS256")),
                      ("signature", forged), ("expired", jwt(exp=1)), ("expiry", jwt(exp=None)), ("yet", jwt(nbf=time.time() + 3000)),
                      ("issuer", jwt(iss="x")), ("aud", jwt(aud="x")), ("sub", jwt(sub="x")), ("ref", jwt(git={}))):
        api.refuses(400, text, "auth/jwt/login", role="ci", jwt=bad)
    api.refuses(400, "jwks_url", "auth/jwt/config", jwks_url=FIRST)
    api.refuses(400, "bound_audiences", "auth/jwt/role/open", user_claim="sub")


def check_kubernetes(api):
    api.refuses(400, "pem_keys", "auth/kubernetes/config", issuer="issuer")
    assert "never contacted" in api.send("PUT", "auth/kubernetes/config", {"kubernetes_host": FIRST, "pem_keys": RSA_PEM})[1]["warnings"][0]
    admin.auth.kubernetes.create_role("pods", ["web-*"], ["shop"], policies=["app"])
    good = {"sub": "system:serviceaccount:shop:web-1", "aud": "issuer"}
    only_encrypts(hvac_client("").auth.kubernetes.login("pods", jwt(**good))["auth"])
    for bad in ({"sub": "system:serviceaccount:other:web-1"}, {"sub": "system:serviceaccount:shop:db"}, {"sub": "x"}, {"aud": "x"}):
        api.refuses(400, "does not accept", "auth/kubernetes/login", role="pods", jwt=jwt(**{**good, **bad}))


def check_role_names_ignore_case(api):
    pod = jwt(sub="system:serviceaccount:a:b", aud="issuer")
    for method, fields, login in (
            ("approle/role", {"role_id": "cased", "bind_secret_id": False, "token_bound_cidrs": "127.0.0.1"}, {"role_id": "cased"}),
            ("cert/certs", {"certificate": certificate("ca", RSA, RSA).decode(), "allowed_names": "*.web"}, {"name": "sHop"}),
            ("jwt/role", {"user_claim": "sub", "bound_audiences": "gateway"}, {"role": "sHop", "jwt": jwt()}),
            ("kubernetes/role", {"bound_service_account_names": "b", "bound_service_account_namespaces": "a"}, {"role": "sHop", "jwt": pod})):
        roles, entry, guest = f"auth/{method}/", f"auth/{method.split('/')[0]}/login", presenting(certificate("a.web", EC, RSA))
        api.put(roles + "Shop", **fields)
        api.put(roles + "SHOP", **{**api.get(roles + "shoP"), "token_ttl": 700})
        assert [name for name in api.call("LIST", roles)["keys"] if name.lower() == "shop"] == ["shop"]
        assert Api(guest.put(entry, **login, unknown=1)["client_token"]).put("auth/token/renew-self")["lease_duration"] == 700
        for rule in ("deny", "read"):
            api.issue(allow(roles + "*") + allow(roles + "shop", rule)).refuses(403, "permission denied", roles + "Shop")
        api.issue(allow(roles + "Shop")).put(roles + "Shop", token_bound_cidrs="127.0.0.2")
        assert guest.send("PUT", entry, login)[0] == (200 if "role_id" in login else 403)
        if "name" in login:
            presenting(certificate("a.db", EC, RSA)).refuses(400, "no role accepts", entry, **login)
        api.call("DELETE", roles + "Shop")
        guest.refuses(400, "role", entry, **login)


def check_rights_are_those_of_vault(api):
    for method, path in (("LIST", "auth/token/accessors"), ("GET", "sys/auth/team/tune")):
        assert [api.issue(allow("*", "list", "read", *more)).send(method, path)[0] for more in ([], ["sudo"])] == [403, 200]
    creator, editor, sudoer = (api.issue(allow("auth/*", *rights)) for rights in (["create"], ["update"], ["update", "sudo"]))
    for path in ("auth/approle/role/year", "auth/team/role/year"):
        assert [user.send("PUT", path, {})[0] for user in (editor, creator, creator, editor)] == [403, 204, 403, 204]
    api.remarks("max_lease_ttl", path, token_ttl="365d", token_max_ttl="365d", secret_id_ttl="365d")
    assert sudoer.put("auth/token/create-orphan", no_expiry=True)["lease_duration"] == 0
    for tuned, days in (("40d", 40), (0, 32)):
        for method in ("team", "token"):
            api.put(f"sys/auth/{method}/tune", max_lease_ttl=tuned)
        assert {approle_login(api, "year", "team")[0].get("auth/token/lookup-self")["creation_ttl"], api.put(path + "/secret-id")["secret_id_ttl"],
                sudoer.warns("shortened", "auth/token/create-orphan", ttl="365d")["lease_duration"]} == {days * 86400}


def check_counted_and_batch_tokens(api):
    role = "auth/approle/role/counted"
    api.put(role, token_num_uses=8, token_policies="app,parent")
    user, _ = approle_login(api, "counted")
    user.refuses(403, "policies", "transit/random")
    user.refuses(400, "cannot create", "auth/token/create")
    user.put("transit/encrypt/app", plaintext="AAAA" * 50000)
    assert user.put("auth/token/renew-self")["num_uses"] == 4
    with concurrent.futures.ThreadPoolExecutor(10) as pool:
        statuses = pool.map(lambda at: Api(user.token, at).send("PUT", "transit/encrypt/app", {"plaintext": ""})[0], [FIRST, SECOND] * 5)
    assert sorted(statuses) == [200] * 4 + [403] * 6
    once = api.issue(allow("x"), num_uses=1)
    assert once.get("auth/token/lookup-self")["accessor"] not in api.call("LIST", "auth/token/accessors")["keys"] and not is_valid(once)
    api.refuses(400, "batch", role, token_type="batch")
    api.put(role, token_type="batch", token_num_uses=0)
    user, _ = approle_login(api, "counted")
    user.refuses(400, "not renewable", "auth/token/renew-self")
    user.refuses(400, "cannot create", "auth/token/create")


def check_bound_networks(api):
    def hosts_of(auth):
        return [host for host in (1, 4, 5) if is_valid(Api(auth["client_token"], SECOND, source=f"127.0.0.{host}"))]

    def ids(**fields):
        return {"role_id": "bound", "secret_id": api.put(role + "/secret-id", **fields)["secret_id"]}

    role, login, inside = "auth/approle/role/bound", "auth/approle/login", Api("", source="127.0.0.4")
    api.put(role, role_id="bound", policies="parent", secret_id_bound_cidrs="127.0.0.4/30,::/0", token_bound_cidrs="127.0.0.4/31")
    api.refuses(400, "127.0.0.1 is outside", login, **ids())
    parent = inside.put(login, **ids())
    assert hosts_of(parent) == hosts_of(Api(parent["client_token"], source="127.0.0.4").put("auth/token/create")) == [4, 5]
    for field in ("cidr_list", "token_bound_cidrs"):
        api.refuses(400, "subset", role + "/secret-id", **{field: "127.0.0.4/29"})
        api.refuses(400, "CIDR", role + "/secret-id", **{field: "localhost"})
    inside.refuses(400, "cidr_list", login, **ids(cidr_list="127.0.0.5/32,fd00::/8"))
    narrow = ids(token_bound_cidrs="127.0.0.5/32")
    assert hosts_of(inside.put(login, **narrow)) == [5]
    api.put(role, token_bound_cidrs="127.0.0.4")
    inside.refuses(400, "subset", login, **narrow)
    api.put(role, bind_secret_id=False, token_bound_cidrs="", token_strictly_bind_ip=True)
    assert hosts_of(inside.put(login, role_id="bound")) == [4]
    api.refuses(400, "outside", login, role_id="bound")
    inside.refuses(400, "invalid", "auth/team/login", role_id="bound")
    api.refuses(400, "another role", role + "2", role_id="bound", **api.get(role))
    api.put(role, bind_secret_id=True)
    inside.refuses(400, "invalid", login, role_id="bound")


def check_custom_secret_ids(api):
    roles, login = "auth/approle/role/", "auth/approle/login"
    for name in ("one", "two"):
        api.put(roles + name, role_id=name)
        api.put(roles + name + "/custom-secret-id", secret_id="chosen", num_uses=2, metadata="team=" + name)
        assert Api("", SECOND).put(login, role_id=name + "\r\n", secret_id="chosen\n")["metadata"]["team"] == name
    api.put(login, role_id="one\n", secret_id=api.put(roles + "one/secret-id")["secret_id"] + "\n")
    api.refuses(400, "already", roles + "one/custom-secret-id", secret_id="chosen")
    api.refuses(400, "missing", roles + "one/custom-secret-id", secret_id=" ")
    api.put(roles + "two/secret-id/destroy", secret_id="chosen")
    assert api.put(roles + "one/secret-id/lookup", secret_id="chosen")["secret_id_num_uses"] == 1
    api.put(roles + "one/role-id", role_id="new")
    api.put("auth/token/tidy")
    api.refuses(400, "invalid", login, role_id="new", secret_id="other")
    assert [api.send("PUT", login, {"role_id": name, "secret_id": "chosen"})[0] for name in ("one", "two", "new", "new")] == [400, 400, 200, 400]


def check_jwt_leeways_and_groups(api):
    now = time.time()
    for number, (fields, good, bad) in enumerate((
            ({"clock_skew_leeway": "1h"}, {"exp": now - 1800}, {"exp": now - 3700}), ({"clock_skew_leeway": -1}, {}, {"exp": now - 2}),
            ({"expiration_leeway": 900}, {"exp": ..., "iat": now - 300}, {"exp": ..., "iat": now - 1000}),
            ({"not_before_leeway": 900}, {"exp": now + 800}, {}), ({"groups_claim": "/a~1b"}, {"a/b": ["x"]}, {}))):
        api.put(f"auth/jwt/role/{number}", user_claim="sub", bound_audiences="gateway", **fields)
        api.put("auth/jwt/login", role=number, jwt=jwt(**good))
        api.refuses(400, "JWT", "auth/jwt/login", role=number, jwt=jwt(**bad))


def check_each_use_is_attributed(api):
    user, log = api.issue(allow("transit/encrypt/app"), display_name='José\n"'), DIR / "gateway/access.log"
    accessor = user.get("auth/token/lookup-self")["accessor"]
    request = user.send("PUT", "transit/encrypt/app", {"batch_input": [{"plaintext": "c2VjcmV0"}] * 2})[1]["request_id"]
    eventually(lambda: request.encode() in log.read_bytes())
    lines = [json.loads(line) for line in log.read_bytes().splitlines()]
    assert lines[-1].items() >= {"accessor": accessor, "name": 'token-José\n"', "operation": "encrypt", "key": "app", "items": 2,
                                 "peer": "127.0.0.1", "status": 200}.items(), lines[-1]
    assert any(line["operation"] == "token-create" and line.get("subject") == accessor for line in lines)
    assert b"rk." not in log.read_bytes() and b"c2VjcmV0" not in log.read_bytes()


run(globals())
