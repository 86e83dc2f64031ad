# SPDX-License-Identifier: Apache-2.0
"""The requests below auth/ and sys/."""
from server import Step
from sweep import Route, get, given, put

NETWORKS = [["127.0.0.0/8"], ["127.0.0.1/32"], ["192.0.2.0/24"]]
VALUES = {**dict.fromkeys(("token_bound_cidrs", "bound_cidrs", "secret_id_bound_cidrs", "bound_cidr_list", "cidr_list"), NETWORKS),
          **dict.fromkeys(("policies", "token_policies"), [["read", "List"], ["root"]]),
          **dict.fromkeys(("token_type", "type"), ["service", "batch", "default"]),
          **dict.fromkeys(("jwks_ca_pem", "oidc_discovery_ca_pem", "ocsp_ca_certificates"), ["$CA"]),
          **dict.fromkeys(("allowed_names", "allowed_common_names", "allowed_dns_sans"), [["*.web"], ["A.WEB"], ["b.web"]]),
          "allowed_email_sans": [["a@*"], ["b@*"]], "allowed_uri_sans": [["spiffe://web/*"], ["spiffe://db/*"]],
          "allowed_organizational_units": [["shop"], ["bank"]], "required_extensions": [["1.2.3:x"]], "ocsp_servers_override": [["$URL"]],
          "id": ["chosen-$n"], "metadata": ['{"a":"b"}', "a=b"], "display_name": ["My app"], "role_type": ["jwt", "oidc"],
          "bound_audiences": [["gateway"], ["gate*"]], "bound_subject": ["ci", "other"], "bound_claims_type": ["glob", "string"],
          "bound_claims": [{"sub": "ci"}, {"sub": "c*"}, {"sub": "ci,x"}, {"/git/ref": ["x", "main"]}, {"teams": "b"}, {"/teams/0": "a"}, {"/a~1b": "c"},
                           {"run": 7}, {"run": "7"}, {"safe": True}, {"safe": "true"}, {"none": "x"}],
          "claim_mappings": [{"sub": "job"}, {"/git/ref": "ref"}, {"run": "run"}, {"teams": "teams"}, {"none": "x"}, {"sub": "role"}],
          "user_claim": ["sub", "/git/ref", "run"], "groups_claim": ["teams"], "callback_mode": ["client"], "audience": ["gateway", "other"],
          "bound_service_account_names": [["web"], ["*"], ["w*"], ["db"], ["WEB"]], "bound_service_account_namespaces": [["shop"], ["*"], ["bank"]],
          "bound_service_account_namespace_selector": ['{"matchLabels":{"a":"b"}}'], "alias_name_source": ["serviceaccount_name"],
          "jwks_url": ["$URL/keys"], "oidc_discovery_url": ["$URL"], "jwt_supported_algs": [["RS256"], ["ES256"]],
          "bound_issuer": ["$URL", "other"], "issuer": ["$URL", "other"], "pem_keys": [["$PUBLIC"]], "listing_visibility": ["unauth", "hidden"]}
CONFIGS = {"jwt": {"jwt_validation_pubkeys": ["$PUBLIC"]},
           "kubernetes": {"kubernetes_host": "$URL", "kubernetes_ca_cert": "$CA", "token_reviewer_jwt": "$JWT", "disable_local_ca_jwt": True}}
# For each method: where its roles are, a role, and a login.
METHODS = {"approle": ("role", {}, {"role_id": "$role_id", "secret_id": "$secret_id"}),
           "cert": ("certs", {"certificate": "$CA"}, {"name": "$n"}),
           "jwt": ("role", {"role_type": "jwt", "user_claim": "sub", "bound_audiences": ["gateway"]}, {"role": "$n", "jwt": "$JWT"}),
           "kubernetes": ("role", {"bound_service_account_names": ["web"], "bound_service_account_namespaces": ["shop"]}, {"role": "$n", "jwt": "$POD"})}
LIMITS = "policies|ttl|explicit_max_ttl|period|num_uses|bound_cidrs|orphan|renewable|type"
SELF = get("auth/token/lookup-self", token="$client_token", shows=LIMITS)
TOKEN = given("auth/token/create", {"policies": ["read"], "ttl": 3600, "explicit_max_ttl": 36000, "meta": {"a": "b"}})
RULE = 'path "a" { capabilities = ["read"] }'


def method(kind):
    folder, body, credentials = METHODS[kind]
    body = {**body, "token_ttl": 1800}
    role, login = f"auth/{kind}/{folder}/$n", put(f"auth/{kind}/login", credentials, token="")
    ids = [get(role + "/role-id", shows=""), given(role + "/secret-id")] if kind == "approle" else []
    brief, made = login._replace(shows=r"auth\.(policies|lease_duration|metadata\.(job|ref|run|teams|x))"), given(role, body)
    yield Route(put(f"auth/{kind}/login", credentials, token=""), [made, *ids], [SELF._replace(shows=".*"), put("auth/token/renew-self", token="$client_token")],
                {"role": ["$n", "$N"], "name": ["$n", "$N"], "role_id": ["$role_id", "$role_id\n"], "secret_id": ["$secret_id", "$secret_id\n"]},
                only="(?!(absent|empty|capitals) name)")
    yield Route(put(role, body), [], [get(role, shows=""), *ids, brief, SELF], {**VALUES, "role_id": ["chosen-$n"]}, only=r"(?!(mistyped|invalid) role_id)")
    full = {**body, "token_policies": ["read"], "token_max_ttl": 9000, "token_period": 1200, "token_no_default_policy": True}
    yield Route(put(role, METHODS[kind][1]), [given(role, full)], [get(role)], {**VALUES, "role_id": ["chosen-$n"]}, "existing", "valid|empty|absent|right")
    yield Route(get(role), [made])
    yield Route(Step("DELETE " + role), [made, *ids, login._replace(shows="")], [get(role), put("auth/token/renew-self", token="$client_token"), brief])
    for step in (get(role[:-1] + "N", shows="token_ttl"), put(role[:-1] + "N", {**body, "token_ttl": 1200}), Step(f"DELETE {role[:-1]}N")):
        yield Route(step, [made, *ids], [brief], only="plain")
    for verb in ("GET ", "DELETE "):
        yield Route(Step(verb + role), note="missing", only="plain")
    own, enable, disable = f"auth/{kind}-$n", given(f"sys/auth/{kind}-$n", {"type": kind}), Step(f"DELETE sys/auth/{kind}-$n", shows="")
    three = [enable, *(given(f"{own}/{folder}/{name}", body) for name in "bca")]
    yield Route(Step(f"LIST {own}/{folder}", shows="keys"), three, [disable])
    yield Route(Step(f"LIST {own}/{folder}?after=a&limit=1", shows="keys"), three, [disable], only="plain")
    yield Route(Step(f"LIST {own}/{folder}"), [enable], [disable], note="missing", only="plain")
    before, attempt = [enable, given(f"{own}/{folder}/$n", body)], put(own + "/login", credentials, token="", shows="status")
    if kind == "cert":
        yield Route(attempt, before, [disable], only="(absent|empty|capitals) name")
        yield Route(put(own + "/config"), [enable], [get(own + "/config"), disable], only="valid|right")
        yield Route(get("auth/cert/config"))
    if kind in CONFIGS:
        config, after = own + "/config", [get(own + "/config"), attempt, disable]
        yield Route(put(config, CONFIGS[kind]), before, after, VALUES)
        yield Route(put(config, CONFIGS[kind]), [enable, given(config, CONFIGS[kind])], note="existing", only="right")
        yield Route(put(config, CONFIGS[kind] | {"jwt_validation_pubkeys": "", "jwks": "$JWKS"}), before, after[1:], note="jwks", only="plain")
        yield Route(get(config), [enable], note="missing")
        yield Route(Step("DELETE " + config), [enable], only="plain")
    if kind == "jwt":
        for source, url in (("jwks", "$URL/keys"), ("oidc_discovery", "$URL")):
            yield Route(put(config, {source + "_url": url, source + "_ca_pem": "$CA"}), before, after, note=source + "_url", only="absent")
        yield Route(attempt, [*before, given(config, {**CONFIGS[kind], "default_role": "$N"})], [disable], note="default role", only="absent role")
        yield Route(login._replace(shows="status"), [made], values={"jwt": ["$EXPIRED", "$EARLY", "$ENDLESS", "$UNADDRESSED", "$JWT\n"]}, note="claims", only="valid jwt")
        for extra in ({"bound_claims_type": "glob"}, {"user_claim_json_pointer": True}, {"bound_subject": "ci"}):
            yield Route(put(role, body | extra), [], [brief], VALUES, min(extra), "valid (bound_claims|user_claim)=|absent bound_audiences")


def secret_ids():
    role = "auth/approle/role/$n"
    made = [given(role, {"token_ttl": 1800, "secret_id_ttl": 9000, "secret_id_num_uses": 5}), get(role + "/role-id", shows="")]
    issued = [*made, given(role + "/secret-id")]
    for path, body, secret in (("secret-id", {}, "$secret_id"), ("custom-secret-id", {"secret_id": "chosen"}, "chosen")):
        login = put("auth/approle/login", {"role_id": "$role_id", "secret_id": secret}, token="", shows=r"auth\.metadata.*")
        yield Route(put(f"{role}/{path}", body), made, [put(role + "/secret-id/lookup", {"secret_id": secret}), login, SELF, login, login], {**VALUES, "num_uses": [2, 9]})
    login = put("auth/approle/login", METHODS["approle"][2], token="", shows="status")
    yield Route(Step(f"LIST {role}/secret-id"), issued)
    yield Route(get(role + "/role-id"), made)
    yield Route(put(role + "/role-id", {"role_id": "chosen-$n"}), issued, [get(role + "/role-id"), login])
    for field in ("secret_id", "secret_id_accessor"):
        path = f"{role}/{field.replace('_', '-')}"
        for verb in ("lookup", "destroy"):
            yield Route(put(f"{path}/{verb}", {field: "$" + field}), issued, [login])
        yield Route(Step(f"DELETE {path}/destroy?{field}=${field}"), issued, [login], only="plain")


def tokens():
    for path in ("auth/token/create", "auth/token/create-orphan"):
        yield Route(put(path, {"policies": ["read"]}), [], [SELF._replace(shows=".*")], VALUES, only="(?!(mistyped|invalid) id)")
        for right in ("update", "create_read_update_delete_list_sudo"):
            parent = given("auth/token/create", {"policies": [right, "read"], "ttl": 3600}, keep="parent")
            yield Route(put(path, token="$parent", shows="status"), [parent], [SELF, given("auth/token/revoke", {"token": "$parent"}), SELF._replace(shows="status")],
                        {**VALUES, "policies": [["read"], ["list"], ["root"]]}, "with " + right.split("_")[-1], "valid|spelled .*40d")
    yield Route(put("auth/token/create"), [], [SELF], note="inheriting root", only="valid ttl")
    yield Route(put("auth/token/create", {"policies": ["read"], "no_expiry": True}), note="no_expiry", only="plain")
    yield Route(put("auth/token/create", {"policies": ["read"], "num_uses": 2}), [], [SELF] * 3, note="used up", only="plain")
    yield Route(SELF._replace(shows=".*"), [TOKEN])
    yield Route(SELF._replace(token="", headers={"Authorization": "Bearer $client_token"}), [TOKEN], note="bearer", only="plain")
    yield Route(SELF._replace(headers={"X-Vault-Namespace": "team"}), [TOKEN], note="namespace", only="plain")
    for path, body in (("auth/token/lookup", {}), ("auth/token/renew", {}), ("auth/token/revoke", {}), ("sys/capabilities", {"paths": ["transit/keys/a"]})):
        after = [SELF] if "/re" in path else []
        yield Route(put(path + "-self", body, token="$client_token"), [TOKEN], after)
        yield Route(put(path, {**body, "token": "$client_token"}, token="$caller"),
                    [given("auth/token/create", {"policies": ["update"]}, keep="caller"), TOKEN], after)
        yield Route(put(path + "-accessor", {**body, "accessor": "$accessor"}), [TOKEN], after)
    yield Route(Step("LIST auth/token/accessors", shows="status"))
    yield Route(put("auth/token/tidy"))


def policies():
    for folder in ("sys/policies/acl", "sys/policy"):
        path, made = folder + "/$n", given(folder + "/$n", {"policy": RULE})
        yield Route(Step("LIST " + folder, shows="status"))
        yield Route(put(path, {"policy": RULE}), [], [get(path)], {"rules": [RULE], "expiration": ["2200-01-01T00:00:00Z"]})
        yield Route(put(path, {"policy": RULE}), [made], note="existing", only="right")
        for verb in ("GET ", "DELETE "):
            yield Route(Step(verb + path), [made], [get(path, shows="status")])
            for name in ("$N", "missing", "root", "default"):
                yield Route(Step(f"{verb}{folder}/{name}", shows="name"), [made], [get(path, shows="status")], only="plain")
    yield Route(get("sys/policy", shows="status"))
    holder = given("auth/token/create", {"policies": ["$n"]})
    uses = [put("transit/" + path, {"input": "$DATA", **more}, token="$client_token", shows="status")
            for path, more in (("hmac/hmac", {}), ("hmac/hmac", {"key_version": 1}), ("hmac/hmac/sha2-512", {}), ("hmac/aes256", {}))]
    allow, deny = 'capabilities=["update"]', 'capabilities=["deny"]'
    for rules in (*({path: allow} for path in ("transit/hmac/hmac", "/transit/hmac/h*", "+/hmac/+", "transit/*/hmac", "transit/hmac/h+", "Transit/*", "transit/hmac/{{identity.entity.id}}")),
                  {"transit/*": deny, "transit/+/hmac": allow}, {"transit/hmac/*": allow, "transit/+/hmac": deny}, {"transit/*": allow, "transit/hmac/hmac": "capabilities=[]"},
                  {"transit/*": 'policy="write"'}, {"transit/*": 'capabilities=["update","patch","scan"]'}, {"transit/*": 'capabilities=["Update"]'},
                  *({"transit/*": allow, path: f"{allow} {more}"} for path in ("transit/hmac/*", "secret/*") for more in (
                      'denied_parameters={"key_version"=[]}', 'allowed_parameters={"input"=[]}', 'required_parameters=["key_version"]',
                      'min_wrapping_ttl="1m"', 'max_wrapping_ttl="1m"', 'expiration="2001-01-01T00:00:00Z"', "pagination_limit=1"))):
        text = " ".join(f'path "{path}" {{{rule}}}' for path, rule in rules.items())
        yield Route(put("sys/policies/acl/$n", {"policy": text}), [], [holder, *uses], note=text.replace('"', ""), only="plain")


def mounts():
    for path in ("health", "seal-status", "init", "leader"):
        yield Route(get("sys/" + path))
    yield Route(get("sys/mounts", shows="transit/.*"))
    yield Route(get("sys/auth", shows="(approle|token)/.*"))
    path = "sys/auth/$n"
    enable, disable = given(path, {"type": "approle"}), Step("DELETE " + path, shows="")
    values = {**VALUES, "type": [*METHODS, "userpass"], "config": [{"default_lease_ttl": "2h", "max_lease_ttl": "3h"}]}
    yield Route(put(path, {"type": "approle"}), [], [get(path), disable], values)
    yield Route(put(path, {"type": "approle"}), [enable], note="existing", only="plain")
    yield Route(Step("DELETE " + path), [enable], [get(path)])
    for path in ("sys/auth/$n", "sys/mounts/auth/$n"):
        yield Route(put(path + "/tune"), [enable], [get(path + "/tune"), disable], VALUES, only="valid|right" if "mounts" in path else "")
    for path in ("sys/auth/approle", "sys/mounts/auth/approle", "sys/mounts/transit", "sys/mounts/missing"):
        yield Route(get(path))
        yield Route(get(path + "/tune"))
    path = "sys/mounts/spare"
    disable = Step("DELETE " + path, shows="")
    fresh = [disable, given(path, {"type": "transit"})]
    yield Route(put(path, {"type": "transit"}), [disable], [get(path)], {**values, "type": ["transit", "kv"]}, only="valid|right")
    yield Route(put(path + "/tune"), fresh, [get(path + "/tune")], VALUES, only="valid|right")
    yield Route(Step("DELETE " + path), fresh)
    yield Route(put("sys/mounts/$n", {"type": "transit"}), only="plain")


def wrapping():
    header = {"X-Vault-Wrap-TTL": "20m"}
    wrap, unwrap = put("sys/wrapping/wrap", {"a": "b"}, headers=header), put("sys/wrapping/unwrap", {"token": "$token"})
    yield Route(wrap, [], [unwrap, unwrap])
    for ttl in ("1200", "40d", "0", "-1", "x", ""):
        for step in (wrap, put("transit/hmac/hmac", {"input": "$DATA"})):
            yield Route(step._replace(headers={"X-Vault-Wrap-TTL": ttl}), note=f"wrapped for '{ttl}'", only="plain")
    made = [wrap._replace(shows="")]
    for verb in ("unwrap", "lookup", "rewrap"):
        yield Route(put("sys/wrapping/" + verb, {"token": "$token"}), made, [unwrap])
        yield Route(put("sys/wrapping/" + verb, token="$token"), made, [unwrap], note="as itself", only="plain")
    for step in (get("sys/wrapping/lookup", token="$token"), get("transit/keys/hmac", token="$token"), put("auth/token/revoke-accessor", {"accessor": "$accessor"})):
        yield Route(step, made, [unwrap], note="of a wrapping token", only="plain")
    role = "auth/approle/role/$n"
    before = [given(role, {"token_ttl": 1800}), get(role + "/role-id", shows=""), given(role + "/secret-id")]
    for step in (TOKEN, put(role + "/secret-id"), Step(f"LIST {role}/secret-id"), put("auth/approle/login", METHODS["approle"][2], token=""),
                 put("transit/encrypt/aes256", {"plaintext": "$DATA"}), put("transit/encrypt/aes256"), Step("DELETE " + role)):
        yield Route(step._replace(headers=header, shows=".*"), before, [unwrap._replace(key="aes256")], note="wrapped " + " ".join(step.body or ()), only="plain")


def routes():
    for part in (tokens(), policies(), mounts(), wrapping(), secret_ids(), *map(method, METHODS)):
        yield from part
