# SPDX-License-Identifier: Apache-2.0
"""Fills the cluster in $DIR to two sizes, and runs small jobs at both: small_jobs.py time|calls SMALL LARGE RUNS PATTERN

`time` measures processor time (small_jobs.sh), and `calls` counts the calls that the cores answer. PATTERN selects
among all jobs. If it is empty, the main ones run.
"""
import base64
import http.client
import itertools
import json
import os
import re
import resource
import ssl
import statistics
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
sys.path.insert(0, str(ROOT / "tests/e2e/console"))
from console_api import BASE, DIR, cli, password, signed_in, until

WRITERS = 16
PIN, CONFIG = DIR / "secrets/demo.pin", DIR / "client/ringkeep.conf"
TEXT = base64.b64encode(b"a text").decode()
numbers, connections = itertools.count(), threading.local()


def run(*words):
    done = subprocess.run([str(word) for word in words], capture_output=True, timeout=3000, check=False, cwd=DIR, stdin=subprocess.DEVNULL)
    if done.returncode != 0:
        raise RuntimeError(f"exit code {done.returncode}: {done.stderr.decode()[-300:]}")
    return done.stdout


def ringkeep(line):
    return run(f"{os.environ['BUILD']}/ringkeep", *line.split())


def client(line):
    return ringkeep(f"--config {CONFIG} --pin-file {PIN} {line}")


def admin(line):
    return ringkeep(f"--socket m1/ctl/admin.sock --pins secrets/cores {line}")


def app(line):
    fetches = "--fetch-keys" if line.startswith("add") and "--kmip" in line else ""
    return ringkeep(f"app {line} {fetches} --gateway gateway/gateway.conf")


def api(method, path, **body):
    if time.monotonic() > getattr(connections, "fresh_until", 0):  # the gateway closes idle connections
        context = ssl.create_default_context(cafile=DIR / "gateway/ca.crt")
        connections.own = http.client.HTTPSConnection("127.0.0.1", BASE + 1797, timeout=600, context=context)
    token = (DIR / "gateway/token").read_text().strip()
    connections.own.request(method, f"/v1/{path}", json.dumps(body) if body else None, {"X-Vault-Token": token})
    response = connections.own.getresponse()
    text = response.read()
    connections.fresh_until = time.monotonic() + 5
    if response.status >= 300:
        raise RuntimeError(f"{method} {path}: status {response.status}: {text[:300]}")
    return text


def post(path, **body):
    return json.loads(api("POST", path, **body) or "{}")


class Console:
    def __init__(self):
        self.browser = signed_in()
        self.browser.as_po("/console/keys/register")
        self.browser.as_po("/api/v1/keyring/assign", keyring="demo", client="console-m1")
        self.login = until(lambda: (login := self.browser.log_in("demo", password("demo")))["ok"] and login)

    def ask(self, path, body=None):
        answer = self.browser.ask(f"/console/{path}", body)
        if answer["http"] != 200:
            raise RuntimeError(f"{path}: {answer}")
        return json.dumps(answer)

    def keys(self, action, **body):
        return self.ask(f"keys/{action}", {**self.login, **body})


# -- filling --

def each(step, first, end):
    with ThreadPoolExecutor(WRITERS) as pool:
        list(pool.map(step, range(first, end)))


def role(name):
    post(f"auth/approle/role/{name}", token_ttl="24h")
    return {"role_id": json.loads(api("GET", f"auth/approle/role/{name}/role-id"))["data"]["role_id"],
            "secret_id": post(f"auth/approle/role/{name}/secret-id")["data"]["secret_id"]}


def fill_tokens(number):
    login = role(f"role-{number}")
    for _ in range(5):
        post("auth/approle/login", **login)
    post(f"auth/approle/role/role-{number}/secret-id")


def fill_audit(wanted):
    """Records every use until the members' logs have enough records together."""
    def choose(classes):
        for member in DIR.glob("m[0-9]"):
            cli("audit", "classes", classes, "--auditor-pin-file", PIN, member=member.name)

    def missing():
        return wanted - sum(row.get("count", 0) for row in cli("audit", "heads")["rows"])
    if missing() > 0:
        choose("access,manage,first,usage,failure,success")
        while (count := missing()) > 0:
            each(lambda n: post(f"transit/encrypt/key-{n}", plaintext=TEXT), 0, min(count, filled))
        choose("access,manage,first,failure,success")


filled = 0


def fill(keys, audits):
    global filled
    had, filled = filled, keys
    if had == 0:
        (DIR / "text").write_text("a text")
        post("transit/keys/versions", type="ecdsa-p256")
        post("transit/keys/signer", type="ecdsa-p256")
        for member in DIR.glob("m[0-9]"):
            cli("auditor", "init", "--auditor-pin-file", PIN, member=member.name)
        role("probe")
        certified("issuer")
        app("add shown --transit --out shown-transit")
        app("add shown --kmip --out shown-kmip")
    each(lambda n: post(f"transit/keys/key-{n}", auto_rotate_period="720h" if n % 2 else "0"), had, keys)
    each(fill_tokens, had // 10, keys // 10)
    run("/usr/bin/python3", "-B", ROOT / "tests/lib/kmip_many.py", "store", BASE + 1799, f"create(range({had}, {keys}))")
    run(os.environ["FILLER"], CONFIG, "demo", PIN, "fill", (keys - had) // 10)
    rotate_quietly(keys // 5)
    if audits:
        fill_audit(11 * keys)


def rotate_quietly(wanted):
    """Transit's answer lists the permitted versions, so only the latest few are permitted meanwhile."""
    latest = post("transit/keys/versions/rotate")["data"]["latest_version"]
    while latest < wanted:
        if latest % 20 == 0:
            post("transit/keys/versions/config", min_decryption_version=latest)
        latest = post("transit/keys/versions/rotate")["data"]["latest_version"]
    post("transit/keys/versions/config", min_decryption_version=1)


# -- the jobs: each is what is measured, or a pair of its preparation and that; both get a new name --

def generated(name):
    client(f"key create demo --type ec:P-256 --label {name}")


def named(name):
    post(f"transit/keys/{name}", type="ecdsa-p256")
    post(f"transit/keys/{name}/config", deletion_allowed=True)


def destroyed(name):
    named(name)
    client(f"key destroy demo {name} --confirm {name}")


def issued(name):
    generated(name)
    client(f"cert issue demo {name} --self-signed --profile ca --subject /CN={name} --out {name}.pem")


def certified(name):
    issued(name)
    client(f"cert import demo {name}.pem")


def main_jobs(console):
    jobs = {}
    for kind in ("kmip", "transit"):
        def add(name, kind=kind):
            return app(f"add {name} --{kind} --out {name}")
        jobs[f"app_add_{kind}"] = add
        jobs[f"app_show_{kind}"] = lambda _, kind=kind: app(f"show shown --{kind}")
        jobs[f"app_remove_{kind}"] = add, lambda name, kind=kind: app(f"remove {name} --{kind}")
    return jobs | {
        "rotate_if_due": lambda _: client("key rotate demo --if-due"),
        "token_tidy": lambda _: api("POST", "auth/token/tidy"),
        "console_keys": lambda _: console.keys("list", keys=True, sort="label", any_order=True),
        "console_audit": lambda _: console.ask("audit", {}),
        "key_destroy": (generated, lambda name: client(f"key destroy demo {name} --confirm {name}")),
        "key_destroy_named": (named, lambda name: client(f"key destroy demo {name} --confirm {name}")),
        "transit_read": lambda _: api("GET", "transit/keys/versions"),
        "transit_rotate": lambda _: api("POST", "transit/keys/versions/rotate"),
        "transit_config": lambda name: api("POST", "transit/keys/versions/config", auto_rotate_period=f"{1000 + int(name[4:])}h"),
    }


def other_jobs(console):
    def command(line, prepare=None):
        return prepare or str, lambda name: client(line.replace("NAME", name))

    def route(method, path, prepare=None, **body):
        return prepare or str, lambda name: api(method, path.replace("NAME", name), **body)
    jobs = {
        "key_create": command("key create demo --type ec:P-256 --label NAME"),
        "key_create_named": command("key create demo NAME --type ecdsa-p256"),
        "key_import": command("key import demo NAME.key --label NAME",
                              lambda name: run("openssl", "genpkey", "-algorithm", "ed25519", "-out", f"{name}.key")),
        "key_show": command("key show demo signer"),
        "key_show_ordinary": command("key show demo issuer"),
        "key_show_versions": command("key show demo versions"),
        "key_list": command("key list demo --keys"),
        "key_export_public": command("key export-public demo signer"),
        "key_attest": command("key attest demo issuer --out NAME.json"),
        "key_rotate": command("key rotate demo NAME", named),
        "key_rotate_ordinary": command("key rotate demo NAME", generated),
        "key_config": command("key config demo NAME --rotate-every 90d", named),
        "key_config_ordinary": command("key config demo NAME --state disabled", generated),
        "key_set_id": command("key set-id demo NAME", generated),
        "key_deleted": command("key deleted demo", destroyed),
        "key_undelete": command("key undelete demo NAME", destroyed),
        "key_purge": command("key purge demo NAME --confirm NAME", destroyed),
        "cert_request": command("cert request demo signer --subject /CN=a"),
        "cert_issue": command("cert issue demo NAME --self-signed --profile ca --subject /CN=NAME --out NAME.pem", generated),
        "cert_import": command("cert import demo NAME.pem", issued),
        "cert_show": command("cert show demo issuer"),
        "cert_export": command("cert export demo issuer"),
        "cert_list": command("cert list demo"),
        "cert_delete": command("cert delete demo NAME --confirm NAME", certified),
        "sign": command("sign demo signer --in text --out NAME.sig"),
        "verify": command("verify demo signer --in text --signature NAME.sig", lambda name: client(f"sign demo signer --in text --out {name}.sig")),
        "hmac": command("hmac demo key-1 --in text"),
        "encrypt": command("encrypt demo key-1 --in text --out NAME.enc"),
        "decrypt": command("decrypt demo --in NAME.enc --out NAME.txt", lambda name: client(f"encrypt demo key-1 --in text --out {name}.enc")),
        "app_list_transit": lambda _: app("list --transit"),
        "app_list_kmip": lambda _: app("list --kmip"),
        "app_rotate_kmip": (lambda name: app(f"add {name} --kmip --out {name}"), lambda name: app(f"rotate {name} --kmip --out {name}")),
        "transit_create": route("POST", "transit/keys/NAME"),
        "transit_read_one": route("GET", "transit/keys/signer"),
        "transit_list": route("LIST", "transit/keys"),
        "transit_delete": route("DELETE", "transit/keys/NAME", named),
        "transit_export": route("GET", "transit/export/public-key/versions/latest"),
        "transit_encrypt": route("POST", "transit/encrypt/key-1", plaintext=TEXT),
        "transit_sign": route("POST", "transit/sign/versions", input=TEXT),
        "transit_hmac": route("POST", "transit/hmac/key-1", input=TEXT),
        "transit_datakey": route("POST", "transit/datakey/wrapped/key-1"),
        "token_create": route("POST", "auth/token/create", ttl="1h"),
        "token_lookup": route("GET", "auth/token/lookup-self"),
        "token_list": route("LIST", "auth/token/accessors"),
        "role_write": route("POST", "auth/approle/role/NAME", token_ttl="1h"),
        "role_read": route("GET", "auth/approle/role/probe"),
        "role_list": route("LIST", "auth/approle/role"),
        "role_delete": route("DELETE", "auth/approle/role/NAME", role),
        "secret_id_create": route("POST", "auth/approle/role/role-0/secret-id"),
        "secret_id_list": route("LIST", "auth/approle/role/probe/secret-id"),
        "method_disable": route("DELETE", "sys/auth/NAME", lambda name: post(f"sys/auth/{name}", type="approle")),
        "policy_write": route("POST", "sys/policies/acl/NAME", policy='path "a" { capabilities = ["read"] }'),
        "console_keys_sorted": lambda _: console.keys("list", keys=True, sort="label"),
        "console_overview": lambda _: console.ask("overview"),
        "console_show": lambda _: console.keys("show", name="signer"),
        "console_labels": lambda _: console.keys("labels", labels={"0" * 32: ""}),
        "console_certificates": lambda _: console.keys("certificates"),
    }
    for path in ("sys/health", "sys/mounts", "sys/auth", "sys/policy"):
        jobs[path.replace("/", "_")] = route("GET", path)
    for line in ("slots", "random 16", "client doctor", "policy list --keyring demo"):
        jobs["_".join(line.split()[:2])] = lambda _, line=line: ringkeep(f"--config {CONFIG} {line}")
    for line in ("status", "member list", "member show m1", "keyring list", "keyring show demo", "keyring roles demo", "keyring clients demo",
                 "partition list", "client list", "app list", "cert expiry", "account list", "backup list", "audit status", "audit heads",
                 "audit prove 1", "cluster load", "whoami"):
        jobs["_".join(line.split()[:2])] = lambda _, line=line: admin(line)
    return jobs


# -- measuring --

def processes():
    """The gateway, the members' launchers, and their descendants."""
    parents = {}
    for stat in Path("/proc").glob("[0-9]*/stat"):
        try:
            parents[int(stat.parent.name)] = int(stat.read_text().rpartition(")")[2].split()[1])
        except OSError:
            pass
    found = [int(path.read_text().split()[0]) for path in (*DIR.glob("m[0-9]/run.pid"), DIR / "gateway/gateway.pid")]
    for pid in found:
        found += [child for child, parent in parents.items() if parent == pid and child not in found]
    return found


def processor_ms(pids):
    own = resource.getrusage(resource.RUSAGE_CHILDREN)
    total = own.ru_utime + own.ru_stime
    for pid in pids:
        ended_children = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[13:15]
        total += time.clock_gettime(~pid << 3 | 2) + sum(map(int, ended_children)) / os.sysconf("SC_CLK_TCK")  # as clock_getcpuclockid
    return 1000 * total


def core_calls(_):
    return sum(cli("status", member=member.name)["core_calls"] for member in DIR.glob("m[0-9]"))


def measure(job, meter, runs):
    """Returns the median, the first figure, and the size of the output."""
    prepare, work = job if isinstance(job, tuple) else (str, job)
    figures, pids = [], processes()
    for _ in range(runs):
        name = f"job-{next(numbers)}"
        prepare(name)
        before = meter(pids)
        printed = work(name)
        figures.append(meter(pids) - before)
    return statistics.median(figures), figures[0], len(printed)


def main(kind, small, large, runs, pattern):
    meter, unit = (processor_ms, "ms") if kind == "time" else (core_calls, "calls")
    results, failed = {}, set()
    for size in (int(small), int(large)):
        fill(size, audits=kind == "time")
        console = Console()
        jobs = main_jobs(console) | (other_jobs(console) if pattern else {})
        for name in (name for name in jobs if re.search(pattern, name) and name not in failed):
            try:
                median, first, printed = measure(jobs[name], meter, int(runs))
            except RuntimeError as error:
                print(f"error: {name}: {error}", file=sys.stderr, flush=True)
                failed.add(name)
                continue
            if name in results:
                base, base_printed = results[name]
                print(f"bench job_{name} ratio={median / max(base, 0.01):.2f} {unit}={median:.1f} base_{unit}={base:.1f} "
                      f"first_{unit}={first:.1f} bytes={printed} base_bytes={base_printed}", flush=True)
            results[name] = median, printed
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
