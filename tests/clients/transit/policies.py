# SPDX-License-Identifier: Apache-2.0
"""The constraints of policies, and response wrapping."""
import os
import subprocess
from concurrent.futures import ThreadPoolExecutor

from common import DIR, FIRST, ROOT, SECOND, Api, allow, b64, eventually, hvac_client, run

WRAP, UNWRAP, LOOKUP, REWRAP = ("sys/wrapping/" + name for name in ("wrap", "unwrap", "lookup", "rewrap"))


def rule(path, constraint):
    return f'path "{path}" {{ capabilities = ["create", "read", "update", "list"]\n{constraint} }}\n'


def check_parameter_constraints(api):
    user = api.issue(rule("transit/*", 'denied_parameters = { derived = [], associated_data = [] }'))
    user.refuses(403, "denied_parameters", "transit/keys/limited", derived=True)
    user.put("transit/keys/limited")
    for text in ("", b64(bytes(100_000))):
        user.put("transit/encrypt/limited", plaintext=text)
        user.refuses(403, "denied_parameters", "transit/encrypt/limited", plaintext=text, associated_data="")
    assert [user.send("GET", "transit/keys/limited" + query)[0] for query in ("", "?a=1&b", "?a=1&derived=")] == [200, 200, 403]
    assert user.send("PUT", "transit/keys/limited", b'{"a": ')[0] == 400
    for status, options in ((200, {}), (403, {"no_default_policy": True})):
        user = api.issue(rule("auth/token/*", 'required_parameters = ["ttl"]'), **options)
        user.refuses(403, "required_parameters", "auth/token/create")
        assert user.send("GET", "auth/token/lookup-self")[0] == status


def check_built_in_policies_can_be_read(api):
    assert api.get("sys/policies/acl/root")["policy"] == "" and UNWRAP in api.get("sys/policy/default")["rules"]


def check_pagination_limit(api):
    for name in "abc":
        api.put("transit/keys/page-" + name)
    user = api.issue(rule("transit/keys", "pagination_limit = 2"))
    assert [len(user.call("LIST", "transit/keys" + query)["keys"]) for query in ("", "?limit=0", "?limit=max", "?limit=1")] == [2, 2, 2, 1]
    assert user.send("LIST", "transit/keys?limit=3")[0] == user.send("LIST", "transit/keys?limit=-1")[0] == 403


def check_rule_expiration(api):
    api.issue(rule("transit/random", 'expiration = "2999-01-01T00:00:00Z"')).put("transit/random")
    api.issue(rule("transit/random", 'expiration = "2001-01-01T00:00:00Z"')).refuses(403, "denied", "transit/random")
    api.refuses(400, "expiration", "sys/policies/acl/timed", policy=allow("a"), expiration="2999-01-01T00:00:00Z")


def check_unsupported_rules_close_a_later_mount(api):
    text = rule("auth/*", "") + allow("auth/later/role/own-{{identity.entity.name}}", "read") + rule("auth/later/role/b", 'mfa_methods = ["a"]')
    api.warns("has no effect", "sys/policies/acl/later", policy=text)
    user = api.issue(text)
    api.put("sys/auth/later", type="approle")
    user.put("auth/later/role/a")
    user.refuses(403, "denied", "auth/later/role/own-a")
    user.refuses(403, "mfa_methods", "auth/later/role/b")
    api.refuses(400, "line 3: templates", "sys/policies/acl/later", policy=text)


def try_wrapping(api, path=WRAP, wrap_ttl="10m", **fields):
    return api.send("PUT", path, fields, {"X-Vault-Wrap-TTL": wrap_ttl})


def wrapped(*arguments, **fields):
    status, answer = try_wrapping(*arguments, **fields)
    assert status == 200 and answer["data"] is answer["auth"] is None, answer
    return answer["wrap_info"]


def check_wrapped_secret_id_and_login(api):
    api.put("auth/approle/role/wrapped", role_id="wrapped")
    info = hvac_client().write("auth/approle/role/wrapped/secret-id", wrap_ttl="2m")["wrap_info"]
    holder = Api(info["token"], SECOND)
    assert holder.get(LOOKUP) == Api("").put(LOOKUP, token=holder.token) == {
        "creation_path": "auth/approle/role/wrapped/secret-id", "creation_time": info["creation_time"], "creation_ttl": 120}
    for path in ("auth/token/lookup-self", "transit/random", WRAP, REWRAP):
        holder.refuses(403, "denied", path)
    secret = hvac_client(holder.token).sys.unwrap()["data"]
    assert secret["secret_id_accessor"] == info["wrapped_accessor"]
    holder.refuses(400, "not valid", UNWRAP)
    Api("").refuses(403, "missing", UNWRAP)
    info = wrapped(Api(""), "auth/approle/login", role_id="wrapped", secret_id=secret["secret_id"])
    user = Api(hvac_client().sys.unwrap(info["token"])["auth"]["client_token"])
    assert user.get("auth/token/lookup-self")["accessor"] == info["wrapped_accessor"]
    token = wrapped(user, a=[0.1])["token"]
    for stranger in (Api(""), holder, api.issue(allow("a"), no_default_policy=True)):
        stranger.refuses(403, "denied", UNWRAP, token=token)
    assert user.put(UNWRAP, token=token) == {"a": [0.1]}


def check_a_wrapping_token_works_once(api):
    callers = [(Api(ROOT, address), path) for address in (FIRST, SECOND) for path in (UNWRAP, UNWRAP, REWRAP)]
    with ThreadPoolExecutor(len(callers)) as pool:
        for turn in range(20):
            body = {"token": wrapped(api, turn=turn)["token"]}
            jobs = [pool.submit(caller.send, "PUT", path, body) for caller, path in callers]
            assert sorted(job.result()[0] for job in jobs) == [200] + [400] * 5


def check_rewrapping_and_revocation(api):
    old = wrapped(api, "transit/random")
    new = api.send("PUT", REWRAP, {"token": old["token"]})[1]["wrap_info"]
    assert (new["ttl"], new["creation_path"]) == (600, "transit/random")
    api.refuses(400, "not valid", LOOKUP, token=old["token"])
    assert Api(wrapped(api, UNWRAP, token=new["token"])["token"]).put(UNWRAP)["random_bytes"]
    info = wrapped(api, a=1)
    assert api.put("auth/token/lookup-accessor", accessor=info["accessor"])["policies"] == ["response-wrapping"]
    api.put("auth/token/revoke-accessor", accessor=info["accessor"])
    api.refuses(400, "not valid", UNWRAP, token=info["token"])


def check_required_wrapping_covers_a_failed_batch(api):
    user = api.issue(rule("transit/*", 'min_wrapping_ttl = 60, max_wrapping_ttl = "10m"'))
    assert [try_wrapping(user, "transit/random", ttl)[0] for ttl in ("", "0", "59", "601", "60")] == [403] * 4 + [200]
    items = [api.put("transit/encrypt/wrapped", plaintext="aGk="), {"ciphertext": "vault:v1:AAAA"}]
    status, answer = Api(wrapped(user, "transit/decrypt/wrapped", batch_input=items)["token"]).send("PUT", UNWRAP)
    assert status == 400 and answer["data"]["batch_results"][0]["plaintext"] == "aGk="
    status, answer = try_wrapping(user, "transit/decrypt/wrapped", batch_input=items * 1000)
    assert status == 413 and list(answer) == ["errors"]


def check_a_refused_wrap_leaves_no_credential(api):
    user = api.issue(allow("auth/approle/role/full/secret-id") + allow("auth/token/create"))
    api.put("auth/approle/role/full")
    before = api.call("LIST", "auth/token/accessors")
    assert [try_wrapping(user, "auth/token/create", ttl)[0] for ttl in ("soon", "-1", "769h")] == [400] * 3
    assert try_wrapping(user, "auth/token/create", meta={"a": "b" * 30_000})[0] == 413
    tokens = [wrapped(user, a="b" * 28_400)["token"] for _ in range(264)]  # each counts 38 of 10,000
    assert try_wrapping(user, "auth/approle/role/full/secret-id")[0] == 429
    assert api.send("LIST", "auth/approle/role/full/secret-id")[0] == 404
    assert set(api.call("LIST", "auth/token/accessors")["keys"]) <= set(before["keys"])
    wrapped(api, a=1)
    api.refuses(429, "too many", REWRAP, token=tokens[0])
    assert len(user.put(UNWRAP, token=tokens[0])["a"]) == 28_400
    wrapped(user, "auth/approle/role/full/secret-id")


def check_an_expired_wrapping_token_leaves_nothing(api):
    def stored():
        kinds = subprocess.check_output([os.environ["STORED"], DIR / "client/ringkeep.conf",
                                         DIR / "secrets/demo.pin", "demo", "kinds"], text=True)
        return {line for line in kinds.splitlines() if line.startswith("SECRET_ID ")}

    lasting = wrapped(api, a=1)["token"]
    before = stored()
    brief = Api(wrapped(api, WRAP, "1", a=1)["token"])
    assert len(stored() - before) == 1
    eventually(lambda: brief.send("GET", LOOKUP)[0] == 400)
    brief.refuses(400, "not valid", UNWRAP)
    api.put("auth/token/tidy")
    assert stored() <= before and api.put(UNWRAP, token=lasting) == {"a": 1}


run(globals())
