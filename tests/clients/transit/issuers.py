# SPDX-License-Identifier: Apache-2.0
"""Logins that contact an issuer or a Kubernetes API server. Each check starts its own on loopback."""
import concurrent.futures
import json
import os
import pathlib
import subprocess
import time

from issuer import DISCOVERY, KEYS, REVIEWS, Issuer

from common import CA, DIR, SECOND, Api, eventually, hvac_client, run

FILES, POD = DIR / "issuer", DIR / "pod"
EKS = {"iss": "https://oidc.eks.invalid/id/0123", "aud": ["https://kubernetes.default.svc"], "sub": "system:serviceaccount:default:myapp",
       "kubernetes.io": {"namespace": "default", "serviceaccount": {"name": "myapp", "uid": "u-1"}}}


def status(path, token, *address):
    return Api("", *address).send("PUT", f"auth/{path}/login", {"role": "demo", "jwt": token})[0]


def jwt_method(api, path, **config):
    api.put("sys/auth/" + path, type="jwt")
    api.put(f"auth/{path}/config", **config)
    api.put(f"auth/{path}/role/demo", user_claim="sub", bound_audiences="gateway", claim_mappings={"sub": "job", "iss": "role"})


def kubernetes_method(api, path, **config):
    api.put("sys/auth/" + path, type="kubernetes")
    api.put(f"auth/{path}/config", **config)
    api.put(f"auth/{path}/role/demo", bound_service_account_names="myapp", bound_service_account_namespaces="default", policies="default", ttl="1h")


def check_keys_survive_a_rotation_and_an_outage(api):
    with Issuer(FILES) as one, Issuer(FILES) as two:
        jwt_method(api, "jwt", jwks_url=one.url + "/keys", jwks_ca_pem=one.ca)
        jwt_method(api, "ci/jobs", oidc_discovery_url=two.url, oidc_discovery_ca_pem=two.ca)
        for path, issuer in (("jwt", one), ("ci/jobs", two)):
            old = issuer.token()
            assert api.put(f"auth/{path}/login", role="demo", jwt=old)["metadata"].items() >= {"job": "ci", "role": "demo"}.items()
            issuer.rotate()
            with concurrent.futures.ThreadPoolExecutor(6) as pool:
                assert set(pool.map(status, [path] * 6, [issuer.token()] * 6)) == {200}
            issuer.down = True
            assert status(path, old) == 400 and status(path, issuer.token()) == status(path, issuer.token(), SECOND) == 200
        assert status("jwt", two.token()) == status("ci/jobs", two.token(iss="other")) == 400
        assert "auth/ci/jobs: cannot get the issuer's keys: curl" in (DIR / "gateway2/gateway.log").read_text()


def check_false_tokens_do_not_flood_the_issuer(api):
    with Issuer(FILES) as issuer:
        false, start = issuer.token(), time.monotonic()
        issuer.rotate()
        jwt_method(api, "flood", jwks_url=issuer.url + "/keys", jwks_ca_pem=issuer.ca)
        for _ in range(60):
            api.refuses(400, "signature", "auth/flood/login", role="demo", jwt=false)
        assert len(issuer.requests) <= 6 + (time.monotonic() - start) / 2


def check_a_key_set_has_up_to_64_signing_keys(api):
    with Issuer(FILES) as issuer:
        old, config = issuer.key_set()["keys"][0], {"jwks_url": issuer.url + "/keys", "jwks_ca_pem": issuer.ca}
        issuer.rotate()
        keys = [{**old, "use": "enc"}] * 10 + [old] * 63 + issuer.key_set()["keys"][:1]
        issuer.overrides = {"/keys": (200, {"keys": keys})}
        jwt_method(api, "many", **config)
        assert status("many", issuer.token()) == status("many", issuer.token(), SECOND) == 200
        for more in (keys + [old], [{"kty": "RSA", "e": "AQAB", "n": "_" * 683}] * 60):
            issuer.overrides = {"/keys": (200, {"keys": more})}
            api.refuses(400, "the limit is 64", "auth/many/config", **config)


def check_a_bad_configuration_names_its_cause_and_changes_nothing(api):
    with Issuer(FILES) as issuer:
        path, good = "auth/bad/config", {"oidc_discovery_url": issuer.url + "/", "oidc_discovery_ca_pem": issuer.ca.replace("\n", "\r\n")}
        jwt_method(api, "bad", **good)
        for text, ca in (("certificate", ""), ("certificate", pathlib.Path(CA).read_text()), ("PEM", "text")):
            api.refuses(400, text, path, **{**good, "oidc_discovery_ca_pem": ca})
        for url in (f"file://{FILES}/ca.crt", issuer.url.replace("//", "//user:word@"), issuer.url + '"\nverbose'):
            api.refuses(400, "https://", path, jwks_url=url)
        api.refuses(400, "exactly one", path, **good, jwks_url=issuer.url)
        for text, issuer.overrides in (
                ("another issuer", {DISCOVERY: (200, {"issuer": "other"})}), ("redirects", {"/keys": (302, {})}),
                ("scheme", {DISCOVERY: (200, {"issuer": issuer.url, "jwks_uri": issuer.url.replace("https", "http")})}),
                ("not a JSON object", {"/keys": (200, "<html>")}), ("not a key set", {"/keys": (200, {})}),
                ("no RSA", {"/keys": (200, {"keys": [7]})}), ("too large", {"/keys": (200, "x" * 2**21)})):
            api.refuses(400, text, path, **good)
        assert status("bad", issuer.token()) == 200
        api.warns("yet", path, jwks_url=issuer.url + "/keys", jwks_ca_pem=issuer.ca, skip_jwks_validation=True)
        assert status("bad", issuer.token()) == 503
        issuer.overrides = {"/keys": (200, {"keys": [{**issuer.key_set()["keys"][0], "x5c": ["A" * 50000]}]})}
        api.put(path, **{**api.get(path), "jwt_supported_algs": ["ES256"]})
        api.refuses(400, "jwt_supported_algs", "auth/bad/login", role="demo", jwt=issuer.token())


def check_the_kubernetes_recipe_with_a_reviewer(api):
    with Issuer(FILES) as cluster:
        cluster.reviewers.add("secret-reviewer")
        (DIR / "reviewer.jwt").write_text("secret-reviewer\r\n")
        (DIR / "kubernetes-ca.crt").write_text(cluster.ca)
        subprocess.run(["bash", "-eo", "pipefail", "-c", os.environ["RECIPE"]], cwd=DIR, env={**os.environ, "API_SERVER": cluster.url},
                       check=True, stdout=subprocess.DEVNULL)
        token, config = cluster.token(**EKS), api.get("auth/kubernetes/config")
        assert hvac_client("").auth.kubernetes.login("demo", token + "\n")["auth"]["metadata"]["service_account_uid"] == "u-1"
        assert status("kubernetes", cluster.token(sub=EKS["sub"], aud=None, exp=None)) == 200
        assert status("kubernetes", cluster.token(sub="system:serviceaccount:other:myapp")) == 400
        assert config["token_reviewer_jwt_set"] and "secret-reviewer" not in str(config)
        api.refuses(400, "token_reviewer_jwt again", "auth/kubernetes/config", **config)
        good = {"authenticated": True, "user": {"username": EKS["sub"]}, "audiences": EKS["aud"]}
        for change, expected in (({}, 200), ({"authenticated": False}, 403), ({"user": {"username": "x"}}, 403), ({"audiences": []}, 403)):
            cluster.overrides = {REVIEWS: (201, {"status": {**good, **change}})}
            assert status("kubernetes", token) == expected, change
        cluster.overrides, cluster.down = {}, True
        assert status("kubernetes", token) == 503
        cluster.down = False
        del cluster.live[token]
        assert status("kubernetes", token) == 403
        api.put("auth/kubernetes/role/demo", audience="gateway")
        assert status("kubernetes", cluster.token(**EKS)) == 400 and status("kubernetes", cluster.token(sub=EKS["sub"])) == 200
        api.put("auth/kubernetes/config", **{**config, "token_reviewer_jwt": "secret-reviewer", "jwks": json.dumps(cluster.key_set())})
        token = cluster.token(sub=EKS["sub"], iat=time.time())
        cluster.rotate()
        assert status("kubernetes", token) == 200 and status("kubernetes", cluster.token(sub=EKS["sub"])) == 400
        cluster.reviewers.clear()
        api.refuses(403, "auth-delegator", "auth/kubernetes/login", role="demo", jwt=token)
        assert "secret-reviewer" not in (DIR / "gateway/gateway.log").read_text()


def check_kubernetes_without_a_reviewer(api):
    with Issuer(FILES) as cluster:
        kubernetes_method(api, "kubernetes/eks", kubernetes_host=cluster.url, kubernetes_ca_cert=cluster.ca, disable_local_ca_jwt=True)
        old = cluster.token(**EKS)
        cluster.reviewers.add(old)
        assert status("kubernetes/eks", old) == 200 and cluster.requests == [(REVIEWS, old), (KEYS, old)]
        cluster.rotate()
        token, deleted = cluster.token(**EKS), cluster.token(**EKS, jti="2")
        del cluster.live[deleted]
        assert status("kubernetes/eks", token) == 200 and status("kubernetes/eks", deleted) == 403
        cluster.down = True
        assert status("kubernetes/eks", token, SECOND) == 200
        for bad in (old, cluster.token(**EKS, exp=1), cluster.token(**{**EKS, "aud": ["sts"]})):
            assert status("kubernetes/eks", bad) == 400


def check_the_in_cluster_recipe_under_the_charts_defaults(api):
    with Issuer(FILES) as cluster:
        kubernetes_method(api, "chart", kubernetes_host=cluster.url)
        api.warns("without kubernetes_ca_cert", "auth/chart/config", kubernetes_host=cluster.url)
        token = cluster.token(**EKS)
        assert status("chart", token) == 503
        (POD / "ca.crt").write_text(cluster.ca)  # all that the chart mounts
        api.warns("gateway.tokenReview", "auth/chart/config", kubernetes_host=cluster.url)
        assert status("chart", token) == 200 and cluster.requests == [(REVIEWS, token), (KEYS, token)]
        del cluster.live[token]
        api.refuses(403, "gateway.tokenReview", "auth/chart/login", role="demo", jwt=token)


def check_a_gateway_in_a_pod_uses_its_own_account(api):
    with Issuer(FILES) as cluster:
        (POD / "ca.crt").write_text(cluster.ca)
        kubernetes_method(api, "own", kubernetes_host=cluster.url.removeprefix("https://"))
        for own in ("first", "renewed"):
            (POD / "token").write_text(own)
            cluster.reviewers = {own}
            assert status("own", cluster.token(**EKS)) == 200 and cluster.requests[-1] == (REVIEWS, own)


def check_a_silent_server_delays_one_login_at_a_time(api):
    with Issuer(FILES) as cluster, concurrent.futures.ThreadPoolExecutor(1) as pool:
        kubernetes_method(api, "silent", kubernetes_host=cluster.url, kubernetes_ca_cert=cluster.ca, token_reviewer_jwt="secret-reviewer")
        token = cluster.token(**EKS)
        cluster.responsive.clear()
        assert status("silent", token) == 503
        waiting = pool.submit(status, "silent", token)
        eventually(lambda: len(cluster.requests) == 2)
        children = subprocess.run(["ps", "-o", "args=", "--ppid", (DIR / "gateway/gateway.pid").read_text().strip()], capture_output=True, check=False)
        assert children.stdout == children.stderr == b"", "no other process gets the tokens"
        assert status("silent", token) == 503 and len(cluster.requests) == 2 and waiting.result() == 503


def check_a_slow_server_does_not_delay_new_tokens(api):
    with Issuer(FILES) as cluster, concurrent.futures.ThreadPoolExecutor(4) as pool:
        kubernetes_method(api, "slow", kubernetes_host=cluster.url, kubernetes_ca_cert=cluster.ca, token_reviewer_jwt="reviewer")
        user = Api(api.put("auth/token/create")["client_token"])
        cluster.reviewers.add("reviewer")
        cluster.responsive.clear()
        logins = pool.map(status, ["slow"] * 4, [cluster.token(**EKS)] * 4)  # all threads that one address may have
        eventually(lambda: len(cluster.requests) == 4)
        user.get("auth/token/lookup-self")
        cluster.responsive.set()
        assert set(logins) == {200}


def check_a_withdrawn_key_stops_working(api):
    with Issuer(FILES) as issuer:
        jwt_method(api, "aging", jwks_url=issuer.url + "/keys", jwks_ca_pem=issuer.ca)
        old = issuer.token()
        assert status("aging", old) == 200
        issuer.rotate()
        eventually(lambda: time.sleep(2) or status("aging", old) == 400, 180)


run(globals())
