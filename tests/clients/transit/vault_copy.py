# SPDX-License-Identifier: Apache-2.0
"""A team moves in with `ringkeep-gateway vault-copy`. The checks build on each other."""
import json
import os
import re
import socket
import subprocess

from chains import chain_for, chains
from common import CA, DIR, Api, allow, eventually, ringkeep, run
from imports import CONTEXT, DATA, KEYS, answers_hold, b64, backup, both_paddings_decrypt
from recorded_vault import TOKEN, WRAPPING, Vault, first_answers

VAULT = Vault()
COPIED = ("aes256", "convergent", "derived-counter", "derived-ed25519", "ed25519", "hmac", "p256", "retired", "rsa2048")
ONLY_KEYS, NO_KEYS = ("--skip", "sys/policies"), ("--skip", "transit/*")
SHOP = "auth/approle/role/shop"


def copy(*options, code=0, says=(), token=TOKEN, start=None, namespace=""):
    """Each of `says` is a pattern for one line."""
    VAULT.requests.clear()
    start = (VAULT.url, "--token-file", "-", "--ca-file", CA) if start is None else start
    result = subprocess.run([os.environ["BUILD"] + "/ringkeep-gateway", "--config", DIR / "gateway/gateway.conf", "vault-copy", *start, *options],
                            input=(token + "\r\n").encode("utf-16"), capture_output=True, timeout=300, check=False,
                            env=os.environ | {"VAULT_NAMESPACE": namespace})
    text = re.sub(" +", " ", (result.stdout + result.stderr).decode())
    missing = [line for line in says if not re.search(line, text)]
    assert result.returncode == code and not missing and TOKEN not in text, f"{result.returncode} {missing}\n{text}"


def only(*names):
    return [*ONLY_KEYS, *(f"--skip=transit/keys/{name}" for name in (*COPIED, "trimmed", "xchacha") if name not in names)]


def changes():
    return [name for name in VAULT.requests if not re.match("GET |POST (sys/capabilities-self|transit/(decrypt|verify|rewrap)/)", name)]


def check_bad_input(_):
    VAULT.arrange("sys/mounts/transit", type="transit")
    copy(start=("--token-file", "-"), code=2, says=["usage"])
    copy(start=(VAULT.url,), code=2, says=["--token-file"])
    copy(start=(VAULT.url, "--token", TOKEN), code=2, says=["cannot open"])
    copy(start=(VAULT.url.removeprefix("https://"),), code=2, says=["must be https"])
    copy(token="", code=2, says=["is empty"])
    copy("--mount", "transit/", code=2, says=["without the final slash"])
    for namespace in ("a/../b", "a//b", "a\r", "a" * 256):
        copy(namespace=namespace, code=2, says=["must be a path such as"])
    copy("--mount", "other", code=2, says=["no mount 'other'"])
    copy(start=(VAULT.url, "--token-file", "-"), code=1, says=["certificate"])
    copy(token="wrong", code=1, says=["permission denied"])


def check_dry_run_changes_nothing(_):
    for name in (*COPIED, "trimmed", "xchacha"):
        content = backup(name, exportable=name != "aes256", allow_plaintext_backup=name == "retired")
        VAULT.arrange("transit/restore/" + name, backup=b64(json.dumps(content).encode()))
    for name, text in (("shop", allow("transit/+/aes256")), ("files", allow("secret/*")),
                       ("personal", allow("transit/decrypt/{{identity.entity.name}}", "deny"))):
        VAULT.arrange("sys/policies/acl/" + name, policy=text)
    for path, kind in (("approle", "approle"), ("teams/ci", "jwt"), ("cert", "cert"), ("kubernetes", "kubernetes"), ("userpass", "userpass")):
        VAULT.arrange("sys/auth/" + path, type=kind)
    VAULT.arrange("sys/auth/teams/ci/tune", max_lease_ttl="2h")
    VAULT.arrange(SHOP, policies="Shop", role_id="shop-id", token_bound_cidrs="127.0.0.1/32")
    VAULT.arrange("auth/approle/role/files", token_policies="files")
    VAULT.arrange("auth/approle/role/personal", token_policies="shop,personal")
    VAULT.arrange("auth/teams/ci/config", jwt_validation_pubkeys=backup("p256")["policy"]["keys"]["1"]["public_key"])
    VAULT.arrange("auth/teams/ci/role/build", role_type="jwt", user_claim="sub", bound_subject="build", token_policies="shop")
    VAULT.arrange("auth/cert/certs/web", certificate=(DIR / "gateway/ca.crt").read_text(), token_policies="shop")
    VAULT.arrange("auth/kubernetes/config", kubernetes_host=VAULT.url, kubernetes_ca_cert=(DIR / "gateway/ca.crt").read_text(),
                  token_reviewer_jwt="eyJhbGciOiJSUzI1NiJ9.e30.YQ", disable_local_ca_jwt=True)
    VAULT.arrange("auth/kubernetes/role/pod", bound_service_account_names="a", bound_service_account_namespaces="b", token_policies="shop")
    VAULT.arrange("transit/wrapping_key", "GET")  # adds "import/" to the list of keys
    before = ringkeep("key", "list", "demo", "--json")
    copy("--dry-run", "--make-exportable", code=1, says=[
        "vault transit/keys/aes256: set exportable", "new transit/keys/rsa2048.*byok-export", "FAILED transit/keys/xchacha.*not supported",
        "FAILED transit/keys/trimmed.*--without-retired", "FAILED sys/policies/acl/personal.*line 1", "FAILED auth/userpass",
        "FAILED auth/approle/role/personal: its policy personal", "FAILED auth/kubernetes/config.*token_reviewer_jwt",
        "FAILED auth/kubernetes/role/pod", "skipped auth/approle/role/files", "new auth/teams/ci/role/build", " 7 failed"])
    assert not changes() and not any("export" in name or "backup" in name for name in VAULT.requests)
    assert ringkeep("key", "list", "demo", "--json") == before
    assert Api().send("GET", "sys/policies/acl/shop")[0] == Api().send("GET", SHOP)[0] == 404 and "teams/ci/" not in Api().get("sys/auth")


def check_exportable_needs_the_option_and_all_rights(_):
    copy(*only("aes256"), code=1, says=["add --make-exportable"])
    assert not changes()
    VAULT.arrange("sys/policies/acl/reader", policy=allow("*", "read", "list") + allow("transit/keys/aes256/config"))
    VAULT.arrange("auth/token/create", id="reader", policies=["reader"])
    copy(*only("aes256"), "--make-exportable", token="reader", code=1, says=[
        "needs 'update' on transit/verify/aes256, 'update' on transit/decrypt/aes256, .*/import, .*/config, 'delete' on"])
    assert not changes()
    VAULT.arrange("sys/policies/acl/reader", "DELETE")


def check_a_key_that_cannot_be_stored_stays_in_vault(api):
    def is_refused(name, reason):
        copy(*only(name), "--make-exportable", code=1, says=[f"FAILED transit/keys/{name}.*{reason}"])
        assert not changes() and not any("export" in request for request in VAULT.requests)

    answers = first_answers()
    VAULT.fault = answers.get
    ringkeep("policy", "set", "--keyring", "demo", "--policy", "secret_unwrap=0")
    is_refused("aes256", "secret_unwrap=1")
    ringkeep("policy", "set", "--keyring", "demo", "--policy", "secret_unwrap=1")
    answers["GET transit/keys/ed25519"][1]["data"].update(type="mldsa-44", exportable=False)  # OpenBao 2.6 has no such key
    if api.send("PUT", "transit/keys/probe", {"type": "mldsa-44"})[0] == 200:
        copy(*only("ed25519"), code=1, says=["add --make-exportable"])
    else:
        is_refused("ed25519", "OpenSSL 3.5")
    VAULT.fault = lambda _: None


def check_an_interrupted_copy_resumes(api):
    VAULT.fault = lambda _: "GET transit/export/hmac-key/convergent" in VAULT.requests and (503, {"errors": ["Vault is sealed"]})
    copy("--make-exportable", code=1, says=["Vault is sealed", "repeat the command to resume"])
    assert changes() == [f"POST transit/keys/{WRAPPING}/import", "POST transit/keys/aes256/config"]
    VAULT.fault = lambda _: None
    copy(*only(*COPIED), says=["same transit/keys/aes256", "retired.*versions 1 to . by plaintext backup",
                               "derived-counter.*by byok-export", "note transit/keys/rsa2048: only decrypt accepts"])
    assert changes() == [f"POST transit/keys/{WRAPPING}/config", f"DELETE transit/keys/{WRAPPING}"]
    copy(*only("trimmed"), "--without-retired", "--plain-export")
    assert not changes()
    for name in (*COPIED, "trimmed"):
        answers_hold(api, name)
    both_paddings_decrypt(api)
    assert api.get("transit/keys/derived-counter")["kdf"] == "hmac-sha256-counter"
    assert api.get("transit/keys/aes256")["keys"] == VAULT.ask("transit/keys/aes256")["keys"]
    assert api.get("transit/keys/p256")["keys"]["1"]["creation_time"][:19] == backup("p256")["policy"]["keys"]["1"]["time"][:19]


def check_new_versions_and_settings_follow(api):
    for name in ("convergent", "convergent", "p256"):
        VAULT.arrange(f"transit/keys/{name}/rotate")
    VAULT.arrange("transit/keys/p256/config", min_decryption_version=2, min_encryption_version=3, auto_rotate_period="24h")
    copy(*only("convergent", "p256"), says=["changed transit/keys/convergent.*versions 3 to 4", "p256.*--with-rotation"])
    request = {"plaintext": DATA, "context": CONTEXT, "key_version": 4}
    assert api.put("transit/encrypt/convergent", **request) == VAULT.ask("transit/encrypt/convergent", **request)
    for route in ("sign", "hmac"):
        assert api.put("transit/verify/p256", input=DATA, **VAULT.ask(f"transit/{route}/p256", input=DATA))["valid"]
    assert {"min_decryption_version": 2, "auto_rotate_period": 0}.items() <= api.get("transit/keys/p256").items()
    copy(*only("p256"), "--with-rotation")
    assert api.get("transit/keys/p256")["auto_rotate_period"] == 86400 and not changes()


def check_one_number_for_two_keys(api):
    for name in ("aes256", "ed25519", "hmac"):
        api.put(f"transit/keys/{name}/rotate")
        VAULT.arrange(f"transit/keys/{name}/rotate")
    VAULT.arrange("transit/keys/aes256/rotate")
    copy(*only("aes256", "ed25519", "hmac"), "--overwrite", code=1,
         says=["aes256: version 4 stands for two keys", "ed25519: version 3 stands for two keys", "hmac: version 3 has another"])
    assert api.get("transit/keys/aes256")["latest_version"] == 4


def check_roles_log_in(api):
    config = VAULT.ask("auth/kubernetes/config")
    api.put("auth/kubernetes/config", **{**config, "kubernetes_host": VAULT.url, "token_reviewer_jwt": "reviewer"})
    copy(*NO_KEYS, "--skip=*/personal", "--skip=auth/userpass", "--skip=auth/kubernetes/config",
         says=["new auth/cert/certs/web", "new auth/kubernetes/role/pod", "does not reveal secret ids"])
    login = api.put("auth/approle/login", role_id="shop-id", secret_id=api.put(SHOP + "/secret-id")["secret_id"])
    assert login["lease_duration"] == 32 * 86400 and api.get("sys/auth/teams/ci/tune")["max_lease_ttl"] == 7200
    assert Api(login["client_token"]).put("transit/decrypt/aes256", ciphertext=KEYS["aes256"]["versions"][0]["ciphertext"])["plaintext"] == DATA
    assert api.get("auth/cert/certs/web")["display_name"] == "web" and api.get("auth/teams/ci/config")["namespace_in_state"]
    assert api.get("auth/teams/ci/role/build")["bound_subject"] == "build" and api.send("GET", "sys/policies/acl/files")[0] == 404


def check_changes_follow_unless_made_here(api):
    options = (*NO_KEYS, *(f"--skip={path}" for path in ("*/personal", "*/files", "auth/userpass", "auth/kubernetes", "auth/token*", "auth/teams/ci")))
    secret, own = api.put(SHOP + "/secret-id")["secret_id"], allow("transit/*")
    VAULT.arrange(SHOP, token_ttl=60, token_bound_cidrs=[])
    VAULT.arrange("sys/policies/acl/shop", policy=allow("transit/hmac/hmac"))
    copy(*options, says=["changed " + SHOP, "changed sys/policies/acl/shop", "same auth/cert/certs/web"])
    login = api.put("auth/approle/login", role_id="shop-id", secret_id=secret)
    assert login["lease_duration"] == 60 and not api.get(SHOP)["token_bound_cidrs"]
    eventually(lambda: Api(login["client_token"]).send("PUT", "transit/hmac/hmac", {"input": DATA})[0] == 200)
    api.put("sys/policies/acl/shop", policy=own)
    VAULT.arrange("auth/cert/certs/web", "DELETE")
    copy(*options, code=1, says=["FAILED sys/policies/acl/shop: it was written here", "FAILED auth/cert/certs/web: it was deleted in Vault"])
    assert api.get("sys/policies/acl/shop")["policy"] == own
    api.call("DELETE", "auth/cert/certs/web")
    copy(*options, "--overwrite")
    assert "hmac" in api.get("sys/policies/acl/shop")["policy"]


def check_certificate_chains(api):
    answers = first_answers()
    VAULT.fault = answers.get
    version = answers["GET transit/keys/p256"][1]["data"]["keys"]["1"]
    for year in (2080, 2085):
        before, version["certificate_chain"] = chains(api, "p256"), chain_for(version["public_key"], year)
        copy(*only("p256"), "--dry-run", says=["changed transit/keys/p256"])
        assert chains(api, "p256") == before
        copy(*only("p256"), says=["changed transit/keys/p256.*certificates"])
        assert chains(api, "p256")["1"] == version["certificate_chain"]
    copy(*only("p256"), says=["same transit/keys/p256"])
    renewed = chain_for(version["public_key"], 2090)
    api.put("transit/keys/p256/set-certificate", certificate_chain=renewed, version=1)
    copy(*only("p256"), says=["version 1 keeps its certificate"])
    assert chains(api, "p256")["1"] == renewed
    api.put("transit/keys/p256/config", deletion_allowed=True)
    api.call("DELETE", "transit/keys/p256")
    answers.update({"GET transit/backup/p256": (200, {"data": {"backup": KEYS["p256"]["backup"]}})})
    shown = answers["GET transit/keys/p256"][1]["data"]
    shown.update(allow_plaintext_backup=True, min_decryption_version=2)
    shown["keys"]["2"]["certificate_chain"] = chain_for(shown["keys"]["2"]["public_key"])
    copy(*only("p256"), says=["new transit/keys/p256"])
    assert chains(api, "p256") == {"2": shown["keys"]["2"]["certificate_chain"]}
    VAULT.fault = lambda _: None


def check_a_role_that_issues_secret_ids(api):
    role = "auth/approle/role/deployer"
    options = (*NO_KEYS, *(f"--skip={path}" for path in ("*/personal", "auth/userpass", "auth/kubernetes")))
    VAULT.arrange("sys/policies/acl/deployer", policy=allow(SHOP + "/secret-id"))
    VAULT.arrange(role, token_policies="deployer", role_id="deployer-id")
    copy(*options, "--with-role", role, says=["new " + role, "skipped auth/approle/role/files.*--with-role"])
    login = api.put("auth/approle/login", role_id="deployer-id", secret_id=api.put(role + "/secret-id")["secret_id"])
    assert Api(login["client_token"]).put(SHOP + "/secret-id")["secret_id"]
    copy(*options, says=["same " + role])


def in_namespaces(*names):
    """Returns a HashiCorp Vault, which has the fields that its source adds to OpenBao's, and the data that it serves."""
    answers = first_answers()
    data = {name.removeprefix("GET "): answer[1]["data"] for name, answer in answers.items() if answer and answer[0] == 200}
    own = {"sys/mounts": data["sys/mounts"], "sys/auth": {"token/": {"type": "ns_token"}},
           "sys/mounts/auth/token/tune": data["sys/mounts/auth/token/tune"],
           "sys/policies/acl?list=true": {"keys": ["team"]}, "sys/policies/acl/team": {"policy": allow("transit/hmac/hmac")}}
    for kind, role in (("approle", SHOP), ("cert", "auth/cert/certs/web"), ("jwt", "auth/teams/ci/role/build"), ("kubernetes", "auth/kubernetes/role/pod")):
        roles = f"auth/h-{kind}/{role.split('/')[-2]}"
        own["sys/auth"][f"h-{kind}/"] = {"type": kind}
        own[f"sys/mounts/auth/h-{kind}/tune"] = data["sys/mounts/auth/token/tune"]
        own[roles + "?list=true"] = {"keys": ["app"]}
        own[roles + "/app"] = data[role] | {"token_policies": ["team"], "token_no_default_policy": True, "alias_metadata": {"team": "a"}}
    own["auth/h-approle/role/app/role-id"] = {"role_id": "app-id"}
    own["auth/h-cert/certs/app"] |= {"ocsp_max_retries": 4, "ocsp_this_update_max_age": 3600}
    own["auth/h-jwt/config"] = data["auth/teams/ci/config"] | {"jwks_pairs": [], "unsupported_critical_cert_extensions": None}
    own["auth/h-kubernetes/config"] = data["auth/kubernetes/config"] | {
        "kubernetes_host": VAULT.url, "token_reviewer_jwt_set": False, "use_annotations_as_alias_metadata": True}

    def answer(request):
        found = re.fullmatch(f"GET (?:{'|'.join(names)})/(.*)", request)
        if not found:
            return 403, {"errors": ["permission denied"]}
        return (200, {"data": own[found[1]]}) if found[1] in own else (404, {"errors": []})

    return Vault(fault=answer), own


def at(vault):
    return vault.url, "--token-file", "-", "--ca-file", CA


def check_namespaces_and_fields_of_hashicorp(api):
    (vault, data), role = in_namespaces("admin/a", "admin/b"), "auth/h-cert/certs/app"
    copy(start=at(vault), code=1, says=["needs --namespace"])
    copy("--namespace", "/admin/a/", start=at(vault), namespace="other", says=["new " + role, "new auth/h-jwt/role/app", "new auth/h-kubernetes/role/app"])
    login = api.put("auth/h-approle/login", role_id="app-id", secret_id=api.put("auth/h-approle/role/app/secret-id")["secret_id"])
    assert login["policies"] == ["team"] and login["lease_duration"] == 32 * 86400 and api.get(role)["ocsp_max_retries"] == 4
    api.put("auth/h-approle/role/manual", token_policies="team", role_id="manual-id")
    assert "alias_metadata" not in api.get("auth/h-approle/role/manual")
    assert api.put("auth/h-approle/login", role_id="manual-id", **api.put("auth/h-approle/role/manual/secret-id"))["lease_duration"] == 3600
    data[role]["later"] = 7
    copy(start=at(vault), namespace="admin/a", code=1, says=[f"FAILED {role}: the field 'later'.*--ignore-field", " 1 failed"])
    data["sys/policies/acl/team"]["policy"] = allow("transit/*")
    copy(start=at(vault), namespace="admin/b", code=1, says=["FAILED sys/policies/acl/team: it was copied from another namespace"])
    assert "hmac" in api.get("sys/policies/acl/team")["policy"]
    copy("--ignore-field", "later", start=at(vault), namespace="admin/a", says=["changed sys/policies/acl/team", "'later' is left out", "same " + role])


def check_a_standby_leads_to_the_active_server(_):
    active = Vault(fault=first_answers().get)
    with socket.socket() as stopped:
        stopped.bind(("127.0.0.1", 0))
        troubles = [(412, {}), (307, f"https://127.0.0.1:{stopped.getsockname()[1]}"), (503, {}), (429, {})]
        standby = Vault(fault=lambda _: troubles.pop(0) if troubles else (307, active.url))
        copy(*only("rsa2048"), start=at(standby), says=["waiting for Vault.*412", "same transit/keys/rsa2048"])
    assert standby.requests[4:] == active.requests and "POST transit/decrypt/rsa2048" in active.requests


def check_the_token_stays_with_the_ca(_):
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=other", "-addext", "subjectAltName=IP:127.0.0.1",
                    "-keyout", DIR / "other.key", "-out", DIR / "other.crt"], check=True, capture_output=True)
    other, standby = Vault("other", first_answers().get), Vault(fault=first_answers().get)
    plain = Vault(None, lambda _: (307, VAULT.url))
    for target, cause in ((other.url, "certificate"), (plain.url, "only to HTTPS"), (standby.url, "do not end")):
        standby.fault = lambda _, url=target: (307, url)
        copy(start=at(standby), code=1, says=[f"FAILED.*redirected to {target}.*{cause}"])
    assert not other.requests and not plain.requests
    copy(start=(plain.url, "--token-file", "-"), code=1, says=["the CA of both servers with --ca-file"])
    assert not VAULT.requests


run(globals())
