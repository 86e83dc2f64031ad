# SPDX-License-Identifier: Apache-2.0
"""console_api.py GROUP..: plays a browser against the console of the cluster in $DIR, and checks results on the command line."""
import hashlib
import http.client
import json
import os
import signal
import ssl
import subprocess
import sys
import time
from concurrent.futures import FIRST_COMPLETED, ThreadPoolExecutor, wait
from pathlib import Path
from urllib.parse import parse_qsl, urlencode, urlsplit

from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec, x25519
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from cryptography.hazmat.primitives.kdf.hkdf import HKDF
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat, PublicFormat

DIR, BASE = Path(os.environ["DIR"]), int(os.environ["BASE"])
PO = ("--po-pin-file", DIR / "secrets/po.pin")
DEMO = ("--pin-file", DIR / "secrets/demo.pin")
SPKI = PublicFormat.SubjectPublicKeyInfo
failures = []


def check(good, name, detail=None):
    print(f"ok {name}" if good else f"{str(detail)[:1500]}\nnot ok {name}", flush=True)
    failures.extend([] if good else [name])


def refused(answer, status, words, name):
    check(answer["http"] == status and words in answer.get("text", ""), name, answer)


def cli(*words, member="m1", client="client"):
    done = subprocess.run([f"{os.environ['BUILD']}/ringkeep", "--json", "--socket", DIR / member / "ctl/admin.sock", "--config",
                           DIR / client / "ringkeep.conf", "--pins", DIR / "secrets/cores", *words], capture_output=True, timeout=120, check=False)
    assert done.returncode == 0, (words, done.stderr)
    return json.loads(done.stdout)


def until(attempt):
    end = time.monotonic() + 60
    while time.monotonic() < end:
        try:
            if result := attempt():
                return result
        except OSError:
            pass
        time.sleep(0.2)
    raise TimeoutError(attempt)


def password(name):
    return (DIR / f"secrets/{name}.pin").read_bytes().rstrip(b"\n")


class Browser:
    def __init__(self, port=1790, tls=None):
        self.port, self.tls, self.sent, self.received, self.size = BASE + port, tls, {}, {}, 0

    def ask(self, path, body=None, headers=None):
        connection = (http.client.HTTPSConnection("127.0.0.1", self.port, timeout=120, context=self.tls) if self.tls
                      else http.client.HTTPConnection("127.0.0.1", self.port, timeout=120))
        connection.request("GET" if body is None else "POST", path, None if body is None else json.dumps(body),
                           {"Content-Type": "application/json", **self.sent, **(headers or {})})
        response = connection.getresponse()
        data, self.received = response.read(), response.headers
        connection.close()
        self.size += len(data)
        return {**(json.loads(data) if "json" in self.received["Content-Type"] else {}), "http": response.status}

    def sign_in(self, **body):
        answer = self.ask("/console/sign-in", body)
        if answer["ok"]:
            self.sent = {"Cookie": self.received["Set-Cookie"].split(";")[0], "X-Ringkeep-Proof": answer["proof"]}
        return answer

    def works(self, **headers):
        return self.ask("/api/v1/whoami", headers=headers)["http"] == 200

    def seal(self, purpose, role, command, first, second=b"", keyring=None, secret=bytes(32)):
        """A PIN envelope (docs/internals/formats.md 3)."""
        c = self.ask("/api/v1/challenge")
        recipient = bytes.fromhex(c["login_key"][:64] if keyring else c["ak"])
        owner, client = (keyring["keyring_id"], keyring["client_hash"]) if keyring else (c["cluster"], "00" * 32)
        context = bytes.fromhex(f"{c['cluster']}{c['challenge']}{owner}{role:02x}{client}")
        private = x25519.X25519PrivateKey.generate()
        public = private.public_key().public_bytes(Encoding.Raw, PublicFormat.Raw)
        shared = private.exchange(x25519.X25519PublicKey.from_public_bytes(recipient))
        key = HKDF(hashes.SHA256(), 32, public + recipient, b"ringkeep/1/pin\0" + context).derive(shared)
        plain = bytes([command, len(first), len(second)]) + first.ljust(255, b"\0") + second.ljust(255, b"\0") + secret
        return [{"purpose": purpose, "challenge": c["challenge"], "envelope": (public + AESGCM(key).encrypt(bytes(12), plain, b"pin" + context)).hex()}]

    def as_po(self, path, **body):
        return self.ask(path, {**body, "logins": self.seal("po", 3, 1, password("po"))})

    def log_in(self, keyring, pin, role="krco"):
        secret, state = os.urandom(32), self.ask(f"/console/keys?keyring={keyring}")
        logins = self.seal("password", {"krso": 5, "krco": 6}[role], 4, pin, keyring=state, secret=secret)
        body = {"keyring": keyring, "role": role}
        return {**self.ask("/api/v1/console/login", {**body, "logins": logins}), **body, "secret": secret.hex()}


def link(*account):
    return cli("console", *account)["link"].split("=")[1]


def signed_in(*account):
    browser = Browser()
    answer = browser.sign_in(link=link(*account))
    assert answer["ok"], answer
    return browser


def configure(lines, outcome="console listener open"):
    """Reloads m1 with these lines after its original [console] settings."""
    path, log = DIR / "m1/ringkeepd.conf", DIR / "m1/log/ringkeepd.log"
    before = log.read_text().count(outcome)
    path.write_text("".join(path.read_text().partition("command = ./ringkeep\n")[:2]) + lines + "\n")
    os.kill(int((DIR / "m1/run.pid").read_text().split()[0]), signal.SIGHUP)
    return until(lambda: log.read_text().count(outcome) > before)


def sessions():
    secret, mia, root = link("mia"), Browser(), signed_in()
    session = mia.sign_in(link=secret)
    check("HttpOnly; SameSite=Strict" in mia.received["Set-Cookie"] and mia.works(), "a link signs in", session)
    check("status" in session["may"] and "keyring create" not in session["may"], "the session lists only its role's commands", session)
    refused(Browser().sign_in(link=secret), 401, "has been used", "a link works once")
    check(not any(Browser().works(**{name: value}) for name, value in mia.sent.items()), "neither the cookie nor the proof is enough")
    refused(Browser().sign_in(link=mia.sent["Cookie"][-32:] + session["proof"]), 401, "link", "a session's secret cannot be used as a link")
    refused(mia.ask("/api/v1/console", {}), 403, "prolong", "a session makes no links")
    refused(mia.ask("/api/v1/console/sign-in", {}), 400, "only the web console", "sign-in records cannot be forged")
    for path, body in (("audit", {}), ("keys", None), ("keys/list", {"keyring": "demo"}), ("backup-check", {"backup": "x"}),
                       ("client", {"name": "x", "spki": "00"})):
        refused(mia.ask(f"/console/{path}", body), 403, "your role is monitor", f"a monitor may not use {path}")
        refused(Browser().ask(f"/console/{path}", body), 401, "authentication", f"{path} requires authentication")
    check([r["account"] for r in mia.ask("/api/v1/console/sessions")["rows"]] == ["mia"], "a monitor sees only its own sessions")
    refused(mia.ask("/api/v1/console/end", {"session": root.ask("/console/session")["session"]}), 404, "no such", "a monitor cannot end another account's session")
    check(cli("console", "end", session["session"])["ended"] == 1 and not mia.works() and root.works(), "root ends one session")
    check(root.ask("/console/sign-out", {})["ok"] and not root.works(), "signing out ends the session on the member")
    cli("account", "create", "tom", "admin", *PO)
    token, tom, old = cli("account", "add-token", "tom", *PO), Browser(), signed_in("tom")
    bearer = {"Authorization": f"Bearer {token['token']}"}
    refused(tom.ask("/api/v1/console", {"account": "root"}, bearer), 409, "only root", "an account gets no link for root")
    links = [tom.ask("/api/v1/console", {}, bearer)["link"] for _ in range(2)]
    check(tom.sign_in(link=links[0].split("=")[1])["account"] == "tom", "an account gets a link for itself")
    cli("account", "remove-key", "tom", token["id"], *PO)
    check(not tom.works() and not tom.sign_in(link=links[1].split("=")[1])["ok"], "sessions and links end with their credential")
    cli("account", "delete", "tom", *PO)
    cli("account", "create", "tom", "admin", *PO)
    check(not old.works(), "a new account of the same name inherits no session")


def guards():
    root = signed_in()
    for headers in ({"Origin": "http://other.invalid"}, {"Origin": "null"}, {"Sec-Fetch-Site": "cross-site"}, {"Sec-Fetch-Site": "same-site"}):
        for path in ("/api/v1/console/end", "/console/sign-in"):
            refused(root.ask(path, {"session": "all"}, headers), 403, "cross-site", f"{path} refuses {headers}")
    check(root.works(Origin=f"http://127.0.0.1:{root.port}"), "the console's own origin is served")
    refused(root.ask("/", headers={"Host": "127.0.0.1.other.invalid"}), 403, "localhost", "a DNS-rebound host name is refused")
    refused(root.ask("/console/sign-out", {}, {"Content-Type": "text/plain"}), 415, "json", "a form's content type is refused")
    status, policy = root.ask("/", headers={"Sec-Fetch-Site": "cross-site"})["http"], root.received["Content-Security-Policy"]
    check(status == 200 and "frame-ancestors 'none'" in policy and "unsafe" not in policy, "the page can be linked to, but not framed", policy)
    for query in ("limit=0", "limit=501", "offset=-1", "order=up", "search=%ff"):
        refused(root.ask(f"/console/list/keyring/list?{query}"), 400, "", f"a list refuses {query}")
    refused(root.ask("/console/list/client/revoke?client=x"), 404, "no such list", "a GET changes nothing")


def authorize(provider=None, **extra):
    start, provider = Browser().ask("/console/oidc", {}), provider or Browser(1791)
    assert start["ok"], start
    provider.ask(f"/authorize?{urlsplit(start['url']).query}&{urlencode(extra)}")
    return {"flow": start["flow"], **dict(parse_qsl(urlsplit(provider.received["Location"]).query))}


def oidc():
    browser, back = Browser(), authorize()
    session = browser.sign_in(**back)
    check(session.get("account") == "mia" and browser.works(), "OpenID Connect signs in", session)
    refused(Browser().sign_in(**back), 401, "invalid_grant", "an authorization code works once")
    refused(Browser().sign_in(**{**authorize(), "flow": back["flow"]}), 401, "another tab", "another tab's state is refused")
    refused(Browser().sign_in(**{**back, "code": authorize()["code"]}), 401, "invalid_grant", "another tab's authorization code is refused")
    for claims in ({"aud": "other"}, {"aud": ["ringkeep", "other"]}, {"nonce": "x"}, {"iss": "x"}, {"exp": 1000}, {"sub": ""}):
        refused(Browser().sign_in(**authorize(claims=json.dumps(claims))), 401, "ID token is refused", f"an ID token with {claims} is refused")
    for forge in ("none", "wrong"):
        refused(Browser().sign_in(**authorize(forge=forge)), 401, "ID token is refused", f"an ID token with signature {forge} is refused")
    refused(Browser().sign_in(**authorize(claims='{"sub": "mia"}')), 401, "add-key ACCOUNT 'oidc:", "an unknown identity is shown the add-key command")


def one_address():
    """The provider answers only once the member has refused somebody, so that the others are certain to have waited."""
    people = ["ann", "ben", "cem", "dee"] * 4
    for name in set(people):
        cli("account", "create", name, "monitor", *PO)
        cli("account", "add-key", name, f"oidc:http://127.0.0.1:{BASE + 1791}#{name}", *PO)
    returns = [authorize(hold=1, claims=json.dumps({"sub": name})) for name in people]
    with ThreadPoolExecutor(len(people)) as pool:
        pending = [pool.submit(Browser().sign_in, **back) for back in returns]
        first = wait(pending, return_when=FIRST_COMPLETED).done.pop().result()
        Browser(1791).ask("/release")
    answers = [one.result() for one in pending]
    check(sum(a.get("account") == name for a, name in zip(answers, people)) == 15, "15 people behind one address sign in at once",
          [a.get("text") for a in answers])
    refused(first, 503, "too many sign-ins", "the 16th is told to wait")


def user_info(provider):
    mia, verified = {"email": "mia@example.com"}, {"email": "mia@example.com", "email_verified": True}

    def sign_in(claims, info, **more):
        return Browser().sign_in(**authorize(provider, claims=json.dumps(claims), userinfo=json.dumps(info), **more))
    for claims, info in ((mia, verified), ({}, verified), (mia, {**mia, "email_verified": "true"})):
        answer = sign_in(claims, info)
        check(answer.get("account") == "mia", f"the ID token {claims} and UserInfo {info} sign in", answer)
    for claims, info, words in ((mia, mia, "not verified"), (mia, {**mia, "email_verified": "false"}, "not verified"),
                                ({**mia, "email_verified": False}, verified, "not verified"), (mia, {"email_verified": True}, "did not send"),
                                (mia, {**verified, "email": "eve@example.com"}, "no account"), (mia, {**verified, "sub": "user-2"}, "another person")):
        refused(sign_in(claims, info), 401, words, f"the ID token {claims} and UserInfo {info} are refused")
    refused(sign_in(mia, verified, access_token='two"\nlines'), 401, "malformed", "an access token with a line break is refused")


def oidc_tls():
    crt, key, both = DIR / "m1/provider.crt", DIR / "provider.key", DIR / "provider.pem"
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=id", "-addext", "subjectAltName=IP:127.0.0.1",
                    "-keyout", key, "-out", crt], capture_output=True, check=True)
    both.write_text(key.read_text() + crt.read_text())
    crt.chmod(0o644)
    provider = Browser(1801, ssl.create_default_context(cafile=crt))
    issuer = f"https://127.0.0.1:{provider.port}"
    lines = f"oidc_issuer = {issuer}\noidc_client_id = ringkeep\noidc_secret_file = oidc.secret\noidc_claim = email\n"
    configure(lines)
    refused(Browser().ask("/console/oidc", {}), 503, "connect", "a provider that is down is named as the cause")
    process = subprocess.Popen([sys.executable, Path(__file__).parent / "../../lib/oidc_provider.py", str(provider.port), str(os.getpid()), both],
                               stderr=subprocess.DEVNULL)
    until(lambda: provider.ask("/keys"))
    refused(Browser().ask("/console/oidc", {}), 503, "certificate", "a provider's untrusted certificate is named as the cause")
    configure(lines + "oidc_ca = provider.crt")
    cli("account", "add-key", "mia", f"oidc:{issuer}#mia@example.com", *PO)
    for verified in (True, False):
        answer = Browser().sign_in(**authorize(provider, claims=json.dumps({"email": "mia@example.com", "email_verified": verified})))
        check(answer["ok"] == verified, f"sign-in by email requires a verified address; verified: {verified}", answer)
    user_info(provider)
    process.terminate()


def keys():
    root, name = signed_in(), "--out=<b>x"
    refused(root.log_in("demo", password("demo")), 409, "register it", "a keyring login requires the console's client to be registered")
    check(root.as_po("/console/keys/register")["ok"], "the PO registers the console's client")
    refused(root.log_in("demo", password("demo")), 409, "assign", "the console's client needs a keyring assignment")
    root.as_po("/api/v1/keyring/assign", keyring="demo", client="console-m1")
    before = cli("keyring", "roles", "demo")["rows"]
    refused(root.log_in("demo", b"not the password"), 403, "KRCO", "a wrong password is refused")
    check(cli("keyring", "roles", "demo")["rows"] != before, "a wrong password in the console is counted")
    login = root.log_in("demo", password("demo"))

    def act(action, **body):
        return root.ask(f"/console/keys/{action}", {**login, **body})
    made = act("create", name=name, type="ecdsa-p256")
    check(made["ok"], "a key name that looks like an option or markup is accepted", (login, made))
    check(act("create", name=name, type="ecdsa-p256").get("error") == "EXISTS", "a repeated key creation makes no second key")
    rotated = [act("rotate", name=name, version=1) for _ in range(2)]
    check(all(r["ok"] for r in rotated) and cli(*DEMO, "--", "key", "show", "demo", name)["latest_version"] == 2, "a repeated rotation adds one version", rotated)
    page = act("list", limit=1)
    check(len(page["rows"]) == 1 and page["all"] == len(cli("key", "list", "demo", *DEMO)["rows"]), "keys are paged", page)
    request = x509.load_pem_x509_csr(act("csr", name=name, subject="/CN=a", san=["a.example", "b.example"])["pem"].encode())
    check(request.is_signature_valid and request.public_key().public_bytes(Encoding.PEM, SPKI).decode() == act("public", name=name)["pem"],
        "the CSR is valid and has the public key")
    data = {"name": name, "in": b"a text to try\0".hex()}
    signature = act("sign", **data)["out"]
    request.public_key().verify(bytes.fromhex(signature), b"a text to try\0", ec.ECDSA(hashes.SHA256()))
    check(act("verify", **data, signature=signature)["ok"], "a trial signature verifies here and elsewhere")
    check(act("verify", name=name, signature=signature).get("error") == "SIGNATURE_INVALID", "it does not verify for another text")
    refused(act("sign", name=name, **{"in": "ringkeepd.conf"}), 400, "hexadecimal", "data is never taken for a file name")
    refused(act("config", name=name, min_decryption=3), 400, "latest version", "an impossible setting is refused")
    act("config", name=name, state="disabled", key_version=1)
    check(act("show", name=name)["versions"][0]["state"] == "disabled", "the console disables a version, and shows that")
    act("config", name=name, state="enabled")
    refused(act("list", ticket=login["ticket"][:-32] + "0" * 32), 409, "refused", "a forged ticket is refused")
    refused(act("list", ticket=""), 403, "log in", "a missing ticket is refused")
    login = root.log_in("demo", password("demo"), "krso")
    for dry_run in {"dry_run": True}, {}:
        check(act("policy", policy=1, value=1, **dry_run).get("error") == "POLICY", "a policy change that would erase keys is refused")
    cli("keyring", "create", "fresh", "--co-pin-file", DIR / "secrets/co.pin", "--password-pin-file", DEMO[1])
    cli("keyring", "assign", "fresh", "console-m1", *PO)
    logins = root.seal("password", 6, 2, password("co"), b"a new password", root.ask("/console/keys?keyring=fresh"))
    answer = root.ask("/api/v1/console/passwd", {"keyring": "fresh", "role": "krco", "logins": logins})
    check(answer.get("error") == "PIN_INCORRECT", "console passwd refuses another role's password", answer)
    logins = root.seal("password", 6, 2, password("demo"), b"a new password", root.ask("/console/keys?keyring=fresh"))
    changed = root.ask("/api/v1/console/passwd", {"keyring": "fresh", "role": "krco", "logins": logins})
    answer = root.log_in("fresh", password("co"))
    check(answer.get("error") == "PIN_INCORRECT", "console login refuses another role's password", answer)
    login = root.log_in("fresh", b"a new password")
    check(act("create", name="k")["ok"], "a new keyring works once its first password is changed", (changed, login))
    cli("client", "revoke", "console-m1", *PO)
    refused(act("list"), 403, "register it", "revoking the client ends its logins")
    check(root.as_po("/console/keys/register")["ok"], "the console's revoked client can be registered again")


def ca_rotation():
    root = signed_in()
    root.as_po("/console/keys/register")
    cli("keyring", "assign", "demo", "console-m1", *PO)

    def works(when):
        deadline = time.monotonic() + 20
        while not (answer := root.ask("/console/keys/list", root.log_in("demo", password("demo"))))["ok"] and time.monotonic() < deadline:
            time.sleep(1)
        check(answer["ok"], f"the console's client works {when}", answer)
    cli("ca", "rotate", "start", *PO)
    works("during a CA rotation")
    end = ["end", "--force", "--confirm", "demo-cluster"]
    for step in (end, ["start"], end):
        cli("ca", "rotate", *step, *PO)
        time.sleep(3)  # the member rewrites its TLS files
    works("after a CA rotation that it missed")


def bundle():
    root, key, directory = signed_in(), ec.generate_private_key(ec.SECP256R1()), DIR / "bundle"
    answers = [root.as_po("/console/client", name="web", spki=key.public_key().public_bytes(Encoding.DER, SPKI).hex()) for _ in range(2)]
    check(all(a["ok"] for a in answers), "registering a client can be repeated", answers)
    directory.mkdir()
    private = {"name": "client.key", "mode": 0o600, "data": key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption()).hex()}
    for file in answers[1]["files"] + [private]:
        (directory / file["name"]).write_bytes(bytes.fromhex(file["data"]))
        (directory / file["name"]).chmod(file["mode"])
    cli("keyring", "assign", "demo", "web", *PO)
    check(cli("key", "list", "demo", *DEMO, client="bundle")["rows"], "the new client's bundle logs in")


def backup():
    root, name = signed_in(), cli("backup", "create")["backup"]
    answer = root.ask("/console/backup-check", {"backup": name})
    check(answer.get("result") == "whole and unchanged", "a backup is checked", answer)
    path = DIR / "m1/backup" / name
    path.write_bytes(path.read_bytes()[:-40])
    check(not root.ask("/console/backup-check", {"backup": name})["ok"], "a truncated backup fails the check")
    for name in ("../tls/server.key", "ringkeepd.conf", "-"):
        answer = root.ask("/console/backup-check", {"backup": name})
        check(answer["http"] in (400, 404), f"{name} is no backup", answer)


def audit():
    root = signed_in()
    for terms in (["console sign-in", "account=mia", "note=oidc", "from=127.0.0.1"], ["console sign-out"], ["console keys", "note=rotate"]):
        found = root.ask("/console/audit", {"terms": terms})
        check(found.get("total", 0) > 0 and found["rows"][0]["member"] == "m1", f"the audit log has {terms}", found)
    row = root.ask("/console/audit", {"terms": ["login to a keyring", "result=PIN_INCORRECT", "keyring=demo"]})["rows"][0]
    check([row.get(f) for f in ("keyring_label", "client_name", "refused", "reason")] == ["demo", "console-m1", True, "wrong password"],
          "a record names its keyring, its client and why it was refused", row)
    rows = root.ask("/console/audit", {"terms": ["note=action=config"]})["rows"]
    check([r["result"] for r in rows] == ["OK", "OK", "USAGE", "OK"], "a key action is recorded when it starts, and again if it is refused", rows)
    check(rows[0]["op"] != rows[1]["op"], "each request has its own operation id", rows)
    found = root.ask("/console/audit", {"terms": ["class=usage", "key=absent"]})
    check("not being recorded" in found["unrecorded"] and "keyring login" in found["warning"], "an empty search gives both its causes", found)
    rows = root.ask("/console/audit", {"limit": 3})["rows"]
    check(len(rows) == 3 and rows[0]["n"] > rows[2]["n"], "the newest record comes first", rows)
    refused(root.ask("/console/audit", {"terms": ["--in=ringkeepd.conf"]}), 400, "no field", "a search term is never parsed as an option")
    secrets = [root.sent["X-Ringkeep-Proof"], link(), "s3cret", "text to try", b"text to try".hex()]
    check(not any(s in p.read_text() for s in secrets for p in [*DIR.glob("m1/log/*.log"), *DIR.glob("m1/audit/*.*")]), "no log has a secret")


def passwords():
    root = signed_in()

    def reason(query):
        return root.ask(f"/console/passwords?command={query}")["reason"]
    check(reason("console+login&keyring=demo") == "", "passwords are allowed by default")
    cli("keyring", "create", "strict", "--policy", "force_stc=1", "--co-pin-file", DIR / "secrets/co.pin", "--password-pin-file", DEMO[1])
    check((reason("console+login&keyring=strict"), reason("keyring+assign&keyring=strict")) == ("stc", ""), "the console refuses the password of a keyring that requires STC")
    cli("policy", "set", "--policy", "browser_passwords=0", "--so-pin-file", DIR / "secrets/so-m1.pin")
    check(reason("affinity+create") == "policy", "HSM policy 61 turns off browser passwords")
    refused(root.as_po("/api/v1/affinity/create", group="g"), 409, "policy 61", "the member refuses browser passwords when policy 61 is off")
    check(cli("affinity", "create", "g", *PO)["ok"], "policy 61 does not affect the command line")


def quorum():
    root = signed_in()
    for command, reason in (("keyring+create", "quorum"), ("smk+rollover+start", "quorum"), ("keyring+assign", ""), ("console+login&keyring=demo", "")):
        answer = root.ask(f"/console/passwords?command={command}")
        check(answer["reason"] == reason, f"{command} takes {'no' if reason else 'a'} password", answer)


def load():
    root = signed_in()

    def total(field):
        return sum(row[field] for row in root.ask("/console/overview")["load"]["rows"])
    operations = total("operations")
    for _ in range(10):
        cli("key", "list", "demo", *DEMO, client="at-m3")
    check(until(lambda: total("operations") >= operations + 40) and total("latency_us") > 0, "m1's graphs count the work of m3")
    view = until(lambda: (v := root.ask("/console/overview"))["level"] == "HEALTHY" and v)
    check(view["advice"] and not view["problems"] and not view["steps"] and len(view["members"]) == 3, "advice is kept apart from problems", view)
    cli("policy", "set", "--policy", "partitions=9", "--so-pin-file", DIR / "secrets/so-m3.pin", member="m3")
    steps = until(lambda: root.ask("/console/overview")["steps"])
    check("HSM policies of m3 differ" in steps[0]["sentence"], "the overview names a member that differs", steps)
    cli("policy", "set", "--policy", "partitions=0", "--so-pin-file", DIR / "secrets/so-m3.pin", member="m3")
    check(not Browser(1800).works(**root.sent), "a session is valid on its member only")


def settings():
    for lines, words in (("url = http://other.invalid", "url must be"), ("oidc_client_id = x", "given together"),
                         ("oidc_issuer = http://other.invalid\noidc_client_id = x", "oidc_issuer must be"),
                         ("oidc_secret_file = ringkeep", "chmod 600")):
        check(configure(lines, words) and signed_in().works(), f"a bad setting is named and ignored: {words}")


def certificate():
    configure(f"[rest]\nlisten = 127.0.0.1:{BASE + 1811}")
    plain, tls = (ssl.create_default_context(cafile=DIR / "client/ca.crt") for _ in range(2))
    tls.load_cert_chain(DIR / "client/client.crt", DIR / "client/client.key")
    browser = Browser(1811, tls)
    key = hashlib.sha256(x509.load_pem_x509_certificate((DIR / "client/client.crt").read_bytes()).public_key().public_bytes(Encoding.DER, SPKI))
    refused(browser.sign_in(certificate=True), 401, key.hexdigest(), "refusing an unknown certificate shows its key hash")
    cli("account", "add-key", "mia", key.hexdigest(), *PO)
    session, cookie = browser.sign_in(certificate=True), browser.received["Set-Cookie"]
    check(browser.works() and cookie.startswith("__Host-") and "Secure" in cookie, "a certificate signs in", session)
    check(not Browser(1811, plain).works(**browser.sent), "a certificate session requires the certificate")
    check(not Browser(1811, tls).works(Origin="https://other.invalid"), "another site cannot use the client certificate")


def expiry():
    configure("idle_seconds = 2")
    browser = signed_in()
    check(until(lambda: not browser.works(**{"X-Ringkeep-Background": "1"})), "an idle session expires despite refreshes")
    configure("session_seconds = 2")
    browser = signed_in()
    check(until(lambda: not browser.works()), "an active session expires at its maximum lifetime")
    configure("")
    browser = signed_in()
    for _ in range(20):
        link("mia")
    check(len(cli("console", "sessions")["rows"]) == 17 and browser.works(), "an account displaces only its own sessions")


def degraded():
    root = signed_in()
    view = until(lambda: (v := root.ask("/console/overview"))["level"] == "DEGRADED" and v)
    check([p["severity"] for p in view["problems"]] == ["warning"] and view["steps"] and view["load"]["missing"] == "m3", "the overview names the member that is down", view)
    found = root.ask("/console/audit", {"limit": 500})
    check({r["member"] for r in found["rows"]} == {"m1", "m2"} and "m3" in found["warning"], "an audit search warns about the member that is down", found)


def critical():
    root = signed_in()
    view = until(lambda: (v := root.ask("/console/overview"))["level"] == "CRITICAL" and len(v["problems"]) > 2 and v)
    problems = sorted((p["severity"], p["text"].split(":")[0]) for p in view["problems"])
    expected = ["m1 cannot serve every key", "m2 does not answer", "m3 does not answer"]
    check(problems == [("critical", text) for text in expected], "without a quorum one can sign in and see why", view)
    page = root.ask("/console/list/client/list")
    check("stale" in page.get("as_of", "") and page["all"] == int(os.environ["CLIENTS"]), "without a quorum, lists are marked as possibly stale", page)


def lists():
    root, clients = signed_in(), int(os.environ["CLIENTS"])
    answers = [root.ask(path) for path in ("/", "/console.css", "/console.js", "/console/overview")]
    check(all(a["http"] == 200 for a in answers) and root.size <= 300 * 1024, f"the first view's five requests have {root.size // 1024} KiB")
    start, page = time.monotonic(), root.ask("/console/list/client/list?search=HOST-&sort=name&order=desc&offset=10&limit=5")
    print(f"# one page of {clients} clients: {time.monotonic() - start:.2f} s")
    check([r["name"] for r in page["rows"]] == [f"host-{clients - 12 - n}" for n in range(5)] and (page["total"], page["all"]) == (clients - 2, clients),
        "clients are searched, sorted and paged", page)
    ends = x509.load_pem_x509_certificate((DIR / "client/client.crt").read_bytes()).not_valid_after.date().isoformat()
    check(root.ask("/console/list/client/list?search=demo-client")["rows"][0]["certificate_ends"] == ends, "the client list shows certificate expiry dates")
    page = root.ask("/console/list/keyring/list?search=12&limit=500")
    check(page["rows"] == [r for r in cli("keyring", "list")["rows"] if "12" in r["label"]] and page["all"] == int(os.environ["KEYRINGS"]),
        "keyrings agree with the command line", page)


if __name__ == "__main__":
    for group in sys.argv[1:]:
        try:
            globals()[group]()
        except (AssertionError, KeyError, OSError) as error:
            check(False, f"{group} runs to its end", f"line {error.__traceback__.tb_next.tb_lineno}: {error!r}")
    sys.exit(1 if failures else 0)
