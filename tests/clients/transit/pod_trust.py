# SPDX-License-Identifier: Apache-2.0
"""Kubernetes logins at API servers whose CA is the system's, the pod's, or unknown."""
from issuer import KEYS, REVIEWS, Issuer

from common import DIR, run


def logs_in(api, name, **config):
    with Issuer(DIR / name) as server:
        server.reviewers = {"own"}
        api.put("auth/kubernetes/config", kubernetes_host=server.url, **config)
        token = server.token(sub="system:serviceaccount:default:app", aud=["https://kubernetes.default.svc"])
        status = api.send("PUT", "auth/kubernetes/login", {"role": "app", "jwt": token})[0]
        assert (status, server.requests) in ((503, []), (200, [(REVIEWS, "own")]), (200, [(REVIEWS, token), (KEYS, token)])), status
        return status == 200


def check_only_the_charts_ca_adds_to_the_systems(api):
    def trusted(**config):
        return [name for name in ("public", "cluster", "stranger") if logs_in(api, name, **config)]
    ca = (DIR / "cluster/ca.crt").read_text()
    api.put("auth/kubernetes/role/app", bound_service_account_names="app", bound_service_account_namespaces="default")
    assert trusted() == ["public"]
    (DIR / "pod/ca.crt").write_text(ca)
    assert trusted() == ["public", "cluster"]
    assert trusted(kubernetes_ca_cert=ca) == ["cluster"]
    assert trusted(disable_local_ca_jwt=True) == ["public"]
    (DIR / "system.crt").write_text((DIR / "stranger/ca.crt").read_text())
    assert trusted() == ["cluster", "stranger"]
    (DIR / "pod/ca.crt").write_text((DIR / "public/ca.crt").read_text())
    assert trusted() == ["public", "stranger"]
    (DIR / "pod/ca.crt").write_text(ca)
    (DIR / "pod/token").write_text("own")
    assert trusted() == ["cluster"]


run(globals())
