# SPDX-License-Identifier: Apache-2.0
"""Rate limit quotas, durations and key versions. Intervals are long, so that nothing is refilled during a check."""
import concurrent.futures
import contextlib
import json
import re
import subprocess
import time
import urllib.parse
import urllib.request

from common import DIR, FIRST, SECOND, Api, allow, b64, eventually, run

QUOTAS = "sys/quotas/rate-limit"


def monitoring(path, address=FIRST):
    return urllib.request.urlopen(f"http://127.0.0.1:{urllib.parse.urlsplit(address).port + 1}/{path}", timeout=60).read().decode()


def counters(address=FIRST):
    """Returns {quota: (admitted, refused)}."""
    rows = re.findall(r'(?m)^\w+quota_requests_total\{quota="(.*)",result="admitted"\} (\d+)\n.*"refused"\} (\d+)', monitoring("metrics", address))
    return {name: (int(admitted), int(refused)) for name, admitted, refused in rows}


@contextlib.contextmanager
def quota(api, name, **fields):
    api.put(f"{QUOTAS}/{name}", **{"interval": "24h", **fields})
    try:
        yield
    finally:
        api.call("DELETE", f"{QUOTAS}/{name}")


def encrypts(api, times=1, key="k", size=1):
    return [api.send("PUT", "transit/encrypt/" + key, {"plaintext": b64(bytes(size))})[0] for _ in range(times)]


def credentials(api, role, method="approle", **fields):
    api.put("sys/policies/acl/tenant", policy=allow("transit/encrypt/*") + allow("auth/token/create"))
    api.put(f"auth/{method}/role/{role}", token_policies="tenant", **fields)
    return {"role_id": api.get(f"auth/{method}/role/{role}/role-id")["role_id"],
            "secret_id": api.put(f"auth/{method}/role/{role}/secret-id")["secret_id"]}


def tenant(api, role, method="approle"):
    return Api(api.put(f"auth/{method}/login", **credentials(api, role, method))["client_token"])


def check_a_quota_is_written_read_listed_and_deleted(api):
    for key in ("k", "k2", "other"):
        api.put("transit/keys/" + key)
    assert api.send("LIST", QUOTAS)[0] == 404
    assert api.send("PUT", QUOTAS + "/a", {"path": "transit/", "rate": "897.5"}) == (204, {})
    api.put(QUOTAS + "/a", block_interval="5m")
    shown = api.get(QUOTAS + "/a")
    assert shown == {"name": "a", "type": "rate-limit", "path": "transit/", "role": "", "rate": 897.5, "interval": 1, "block_interval": 300,
                     "group_by": "", "inheritable": False, "secondary_rate": 0}, shown
    api.put(QUOTAS + "/a", **shown)
    assert Api(address=SECOND).call("LIST", QUOTAS)["keys"] == ["a"]
    api.refuses(400, "the quota a has the same path", QUOTAS + "/b", path="transit/*", rate=1)
    Api(address=SECOND).call("DELETE", QUOTAS + "/a")
    api.put(QUOTAS + "/b", path="transit", rate=1)
    api.call("DELETE", QUOTAS + "/b")
    assert api.send("GET", QUOTAS + "/a")[0] == 404 and counters() == {}


def check_bad_quotas_are_refused(api):
    api.put("auth/approle/role/known")
    for text, fields in [
            *(("rate is required", {"rate": rate}) for rate in (None, 0, -1, 1e-9, 1e300)),
            *(("rate must be a number", {"rate": rate}) for rate in ("fast", "nan", True, [1])),
            ("31 days", {"interval": "1000h"}), ("31 days", {"block_interval": "1000h"}), ("interval must be", {"interval": "500ms"}),
            *(("path must look like", {"path": path}) for path in ("/v1/transit", "transit/*/k", "transit//", "transit/+", "transit/é", "transit/" + "k" * 600)),
            ("begin with a mount", {"path": "transti/"}), ("cannot be limited", {"path": "sys/health"}), ("cannot be limited", {"path": QUOTAS}),
            *(("its login method", {"role": "known", "path": path}) for path in ("", "transit", "auth/", "auth/approle/*")),
            *(("create it first", {"role": "known", "path": path}) for path in ("auth/jwt", "auth/token", "auth/none", "auth/approle/login")),
            ("create it first", {"role": "unknown", "path": "auth/approle"}), ("name differs", {"name": "other"}),
            ("group_by must be", {"group_by": "entity_then_ip"}), ("type must be", {"type": "lease-count"}),
            *((f"'{name}' is not supported", {name: 1}) for name in ("inheritable", "secondary_rate", "burst"))]:
        api.refuses(400, text, QUOTAS + "/bad", **{"rate": 1, **fields})
    tenant(api, "plain").refuses(403, "permission denied", QUOTAS + "/bad", rate=1)
    assert api.send("LIST", QUOTAS)[0] == 404


def check_the_longest_path_applies_to_each_address(api):
    with quota(api, "mount", path="transit", rate=1), quota(api, "key", path="transit/encrypt/k", rate=3), \
            quota(api, "glob", path="transit/encrypt/ot*", rate=2, group_by="none"):
        assert encrypts(api, 4) == [200, 200, 200, 429]
        assert 28700 < int(api.response.getheader("Retry-After")) <= 28800
        api.refuses(429, "the quota is key", "transit/encrypt/k", plaintext="")
        elsewhere = Api(source="127.0.0.2")
        assert encrypts(elsewhere) == [200] and encrypts(api, 2, "k2") == [200, 429]
        assert encrypts(api, 2, "other") + encrypts(elsewhere, 1, "other") == [200, 200, 429]
        assert counters() == {"mount": (1, 1), "key": (4, 2), "glob": (2, 1)}
        api.put(QUOTAS + "/key", rate=1)
        assert encrypts(api, 2) == [200, 429] and counters()["key"] == (5, 3)
    assert encrypts(api) == [200]


def check_letter_case_evades_no_quota(api):
    api.put("sys/auth/Team", type="approle")
    api.put("sys/auth/team", type="approle")
    for method in ("approle", "Team", "team"):
        credentials(api, "shop", method)
    for path, limited, free in [
            ("auth/approle/role/shop/role-id", "auth/approle/role/%s/role-id", "auth/approle/role/shop"),
            ("auth/Team/role/SH*", "auth/Team/role/%s", "auth/team/role/shop")]:
        with quota(api, "case", path=path, rate=2):
            assert [api.send("GET", limited % name)[0] for name in ("shop", "SHOP", "sHop")] == [200, 200, 429], path
            assert api.send("GET", free)[0] == 200
    for root in ("sys/policy", "sys/policies/acl", "auth/cert/certs", "auth/jwt/role", "auth/kubernetes/role"):
        with quota(api, "case", path=root + "/Tenant", rate=1):
            assert [api.send("GET", f"{root}/{name}")[0] == 429 for name in ("tenant", "TENANT")] == [False, True], root
    with quota(api, "case", path="transit/encrypt/k", rate=1):
        assert encrypts(api, 2) + encrypts(api, 1, "K") == [200, 429, 200]  # another key
    for method in ("Team", "team"):
        api.call("DELETE", "sys/auth/" + method)


def check_a_large_request_counts_once(api):
    with quota(api, "large", path="transit", rate=2):
        assert encrypts(api, 2, size=100000) == [200, 200]
        api.connection.request("PUT", "/v1/transit/encrypt/k", None, {"X-Vault-Token": api.token, "Content-Length": "1000000"})
        assert api.connection.getresponse().status == 429  # before the body is sent
        api.connection.close()
        assert counters() == {"large": (2, 1)}


def check_a_client_that_waits_is_admitted(api):
    with quota(api, "brief", path="transit", rate=1, interval=1, block_interval=2):
        eventually(lambda: encrypts(api, 2)[1] == 429)
        assert api.response.getheader("Retry-After") == "2"
        time.sleep(2)
        assert encrypts(api) == [200]


def check_a_role_is_limited_without_its_neighbor(api):
    api.put("sys/auth/team/a", type="approle")
    noisy, quiet, namesake = tenant(api, "noisy", "team/a"), tenant(api, "quiet", "team/a"), tenant(api, "noisy")
    again, child = tenant(api, "noisy", "team/a"), Api(noisy.put("auth/token/create")["client_token"], source="127.0.0.2")
    with quota(api, "all", path="transit", rate=4), quota(api, "noisy", path="auth/team/a/", role="Noisy", rate=3):
        assert encrypts(noisy) + encrypts(again) + encrypts(child, 2) + encrypts(noisy, 10) == [200] * 3 + [429] * 11
        assert encrypts(quiet, 2) + encrypts(namesake, 2) == [200] * 4
        twin = Api(noisy.token, SECOND)
        eventually(lambda: "noisy" in counters(SECOND))
        assert encrypts(twin, 4) == [200, 200, 200, 429]
    eventually(lambda: encrypts(twin) == [200])


def check_only_proven_logins_count_and_a_refusal_spends_no_use(api):
    login, stranger = credentials(api, "twice", secret_id_num_uses=2), Api("")
    with quota(api, "logins", path="auth/approle", role="twice", rate=1):
        stranger.refuses(400, "invalid", "auth/approle/login", role_id=login["role_id"], secret_id="wrong")
        stranger.put("auth/approle/login", **login)
        stranger.refuses(429, "quota exceeded", "auth/approle/login", **login)
        assert int(stranger.response.getheader("Retry-After")) > 86000 and counters() == {"logins": (1, 1)}
    stranger.put("auth/approle/login", **login)
    counted = api.issue(allow("transit/encrypt/*"), num_uses=2)
    with quota(api, "uses", path="transit", rate=1):
        assert encrypts(counted, 3) == [200, 429, 429]
    assert encrypts(counted, 2) == [200, 403]


def check_no_quota_locks_out_the_operator_or_a_health_check(api):
    operator, stranger = api.issue(allow(QUOTAS + "/*", "read", "update", "delete")), Api("")
    with quota(operator, "everything", rate=1, block_interval="1h", group_by="none"):
        assert encrypts(stranger, 2) + encrypts(api) == [403, 429, 429]
        status, answer = stranger.send("PUT", "auth/approle/login", {})
        assert status == 429 and "everything" not in str(answer)
        assert [stranger.send("GET", "sys/" + path)[0] for path in ("health", "health?strict=true", "seal-status")] == [200] * 3
        assert monitoring("ready") + monitoring("health") == "ready\nhealthy\n"
        assert operator.get(QUOTAS + "/everything")["rate"] == 1
    assert encrypts(api) == [200]


def check_the_log_has_changes_durations_and_versions(api):
    old = api.put("transit/encrypt/k2", plaintext="")["ciphertext"]
    api.put("transit/keys/k2/rotate")
    began = time.monotonic()
    ids = [api.send("PUT", f"transit/{route}/k2", body)[1]["request_id"]
           for route, body in (("encrypt", {"plaintext": ""}), ("decrypt", {"ciphertext": old}), ("rewrap", {"ciphertext": old}))]
    taken_ms, log = (time.monotonic() - began) * 1000, DIR / "gateway/access.log"
    eventually(lambda: ids[-1] in log.read_text())
    lines = [json.loads(line) for line in log.read_text().splitlines()]
    assert [(line["key_version"], line.get("lowest_key_version")) for line in lines[-3:]] == [(2, None), (1, None), (2, 1)], lines[-3:]
    assert 0 < sum(line["duration_ms"] for line in lines[-3:]) < taken_ms
    assert [line["operation"] for line in lines if line.get("key") == "everything" and line["accessor"]] == ["quota-write", "quota-read", "quota-delete"]
    text = monitoring("metrics")
    subprocess.run(["promtool", "check", "metrics"], input=text, text=True, check=True)
    durations = [line["duration_ms"] for line in lines if (line["operation"], line["status"]) == ("encrypt", 200)]
    buckets = re.findall(r'duration_seconds_bucket\{protocol="transit",operation="encrypt",status="200",le="(.*)"\} (\d+)', text)
    assert len(buckets) == 17 and all(int(count) == sum(ms <= round(float(bound) * 1000, 3) for ms in durations) for bound, count in buckets), buckets


def check_two_thousand_quotas_fit(api):
    def write(first):
        own = Api()
        for n in range(first, 2000, 4):
            own.put(f"{QUOTAS}/t{n}", path=f"transit/encrypt/t{n}", rate=1, interval="24h")
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        list(pool.map(write, range(4)))
    assert len(api.call("LIST", QUOTAS)["keys"]) == len(counters()) == 2000
    eventually(lambda: len(counters(SECOND)) == 2000)
    twin = Api(address=SECOND)
    assert encrypts(twin, 2, "t17") + encrypts(twin, 2, "t170") + encrypts(twin, 2) == [200, 429, 200, 429, 200, 200]
    api.put(f"{QUOTAS}/t17", rate=1000)
    eventually(lambda: encrypts(twin, 1, "t17") == [200], 20)  # before the listing of each minute


run(globals())
