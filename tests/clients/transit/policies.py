# SPDX-License-Identifier: Apache-2.0
"""The constraints of policies, and response wrapping."""
from common import allow, b64, run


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


run(globals())
