# SPDX-License-Identifier: Apache-2.0
"""Follows docs/operations/kubernetes.md. Each step builds on the last, so the first failure ends the test."""
import contextlib
import copy
import json
import os
import re
import shutil
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from controller import Controller
from network import IPV6, WORK, run, selects
from node import Node, wait

REPO = Path(__file__).resolve().parents[2]
CHART = REPO / "deploy/helm"
MODULE = "/usr/lib/pkcs11/libringkeep-pkcs11.so"
BY_KEY, BY_PASSWORD = "unsealed the member with its unseal key", "logged in with the stored CO password"
OFFERED = "the members have the CO password"
MEMBERS = ["hsm-0", "hsm-1", "hsm-2"]
FIRST_ID = 1000680000
IMPATIENT = {"enabled": False, "waitSeconds": 1}  # the rollout Job then waits for little more than members.settleSeconds
PASSWORDS = {key: os.urandom(15).hex() for key in ("so", "po", "co", "domain", "keyring-transit", "keyring-example", "keyring-payments",
                                                   "keyring-kmip")}
values = {"image": {"repository": "localhost/ringkeep"}, "ipv6": IPV6, "example": {"enabled": True}, "clients": {"gateway": ["example"]},
          "gateway": {"kmip": {"enabled": True}},
          "monitoring": {"podMonitors": True, "labels": {"team": "a"}, "rules": (REPO / "deploy/monitoring/alerts.yml").read_text()}}
RELEASE = (WORK / "released/VERSION").read_text().strip()
node = Node({"image.tar": "localhost/ringkeep:" + (REPO / "VERSION").read_text().strip(), "released.tar": "localhost/ringkeep:" + RELEASE})
controller = Controller(node, "hsm")
pods, steps, kept = node.pods, [], {"revision": 0}


def step(function):
    steps.append(function)
    return function


def contains(text, pattern):
    match = re.search(pattern, text)
    assert match, f"no '{pattern}' in: {text}"
    return match


def render(given, chart=CHART, release="hsm", **options):
    return run(REPO / "build/go/render", chart, release, node.store.namespace, kept["revision"], text=json.dumps(given), **options)


def start_job(component):
    if component in pods:
        node.delete(component, kill=True)
    for name, job in node.all("Job").items():
        if name.startswith(f"hsm-{component}-"):
            node.create(component, job)


def upgrade(chart=CHART, **changes):
    """Renders the next revision, and starts its setup and unseal Jobs and its withdrawal pod."""
    values.update(changes)
    kept["revision"] += 1
    node.objects = json.loads(render(values, chart).stdout)
    start_job("setup")
    if not node.store.files("hsm-passwords"):  # the other pods would wait for the setup Job's Secrets
        return
    start_job("unseal")
    withdrawal = node.all("Deployment").get("hsm-withdrawal")
    if "withdrawal" in pods and (not withdrawal or withdrawal["spec"] != pods["withdrawal"].owner):
        node.delete("withdrawal")
    if withdrawal and "withdrawal" not in pods:
        node.create("withdrawal", withdrawal)


def roll_out(code=0, pattern="all members are up to date"):
    """Runs the rollout Job and the controller, and returns the pods that they have replaced."""
    def has_ended():
        return not pods["rollout"].states()[0]["Running"]
    controller.replaced = []
    start_job("rollout")
    controller.reconcile()
    while wait("the rollout goes on", lambda: controller.evicted or has_ended()) is not True:
        controller.reconcile()
    contains(pods["rollout"].log("rollout"), pattern)
    assert pods["rollout"].states()[0]["ExitCode"] == code
    return controller.replaced


def job_ends(code=0, pattern="the cluster is ready", job="setup"):
    wait("the Job ends", lambda: not pods[job].states()[0]["Running"])
    log = pods[job].log(job)
    contains(log, pattern)
    assert pods[job].states()[0]["ExitCode"] == code, log
    assert not any(password in log for password in PASSWORDS.values())


def start(*names):
    for name in names:
        node.create(name, node.all("StatefulSet")["hsm"])


def admin(*command, member="hsm-0", role=None, **options):
    login = [f"--{role}-pin-fd", 0] if role else []
    return pods[member].exec("admin", "ringkeep", *command, *login, text=PASSWORDS.get(role, ""), **options)


def healthy():
    for name in MEMBERS:
        pods[name].wait_ready()
    wait("status --check", lambda: admin("status", "--check", check=False).returncode == 0)


def status(member):
    return json.loads(admin("--json", "status", member=member, check=False).stdout or "{}")


def unseal_logs():
    return "".join(pods[name].log("unseal") for name in MEMBERS)


def holders_of_passwords():
    """The members that have an officer's password in any of their volumes."""
    officers = "\n".join(PASSWORDS[role] for role in ("so", "po", "co"))
    return [name for name in MEMBERS if run("grep", "-rqsFf", "-", *pods[name].volumes.values(), text=officers, check=False).returncode == 0]


def converted():
    """Waits until the password is withdrawn, and returns the ids of the members' unseal keys."""
    job_ends(pattern="unseal key", job="unseal")
    wait("the withdrawal", lambda: not node.store.files("hsm-unseal-password") and not holders_of_passwords())
    keys = {contains(status(name)["unseal_key"], r"^\w+$")[0] for name in MEMBERS}
    assert len(keys) == len(MEMBERS)
    return keys


def power_failure():
    node.delete(*MEMBERS, kill=True)
    start(*MEMBERS)


def unsealed_by(message):
    for name in MEMBERS:
        pods[name].wait_ready()
    wait(message, lambda: message in unseal_logs())


def example_signs():
    before = pods["example"].log("example").count("Verified OK")
    wait("the example signs", lambda: pods["example"].log("example").count("Verified OK") > before)


def sign():
    print("sign", file=kept["application"].stdin)
    return kept["application"].stdout.readline().strip()


@contextlib.contextmanager
def signing():
    """The PKCS#11 application signs throughout, and no call may fail."""
    done, results = threading.Event(), []

    def repeat():
        while not done.wait(0.05):
            results.append(sign())
    with ThreadPoolExecutor() as pool:
        task = pool.submit(repeat)
        try:
            yield
        finally:
            done.set()
        task.result()
    assert {sign()} == set(results) == {"0x0"}, [result for result in results if result != "0x0"]
    print(f"# {len(results)} signatures")


def trust_gateway():
    (pods["example"].volumes["tmp"] / "gateway.crt").write_bytes(node.store.files("hsm-gateway-tls")["tls.crt"])


def transit(path, **body):
    reply = pods["example"].exec("example", "curl", "-sS", "--fail-with-body", "--cacert", "/tmp/gateway.crt", "-H", "@-", "-d", json.dumps(body),
                                 f"https://{pods['gateway'].dns_names[0]}:8200/v1/transit/{path}", text="X-Vault-Token: " + kept["token"])
    return json.loads(reply.stdout)["data"]


def gateway_decrypts():
    pods["gateway"].wait_ready()
    assert transit("decrypt/orders", ciphertext=kept["ciphertext"])["plaintext"] == "aGk="


@step
def variants():
    """the chart is valid and restricted with its features on and off"""
    off = {"enabled": False}
    for more in ({}, values, {"gateway": off, "networkPolicy": off, "members": {"count": 1, "unseal": False, "antiAffinity": "preferred"}},
                 {"setup": off, "ipv6": True, "gateway": {"tlsSecret": "own", "tokenReview": True}, "podAnnotations": {"a": "b"},
                  "tolerations": [{"operator": "Exists"}], "networkPolicy": {"scrapers": [], "memberEgress": [{"ports": [{"port": 443}]}]}}):
        node.objects = json.loads(render({"image": values["image"], **more}, release="r" * 32).stdout)
        assert ("5696" in json.dumps(node.objects)) == (more is values)
        assert all(len(o["metadata"]["name"]) <= 63 for o in node.objects if "namespace" in o["metadata"])
        for deployment in node.all("Deployment").values():
            assert ("login.state.slots" in json.dumps(deployment)) == ("setup" not in more and "withdrawal" not in deployment["metadata"]["name"])
        labels = [o["spec"]["template"]["metadata"]["labels"] for o in node.objects if "template" in o.get("spec", {})]
        for selector in re.findall(r'\{"matchLabels": \{"app.*?\}\}', json.dumps([o for o in node.objects if o["kind"] != "NetworkPolicy"])):
            assert sum(selects(json.loads(selector), own) for own in labels) == 1, selector


@step
def platforms():
    """Argo CD runs every Job at each sync, and all ids fit an OpenShift namespace, whose DNS the members may reach"""
    text = render({**values, "firstId": FIRST_ID}).stdout
    node.objects = json.loads(text)
    assert [job["metadata"]["annotations"]["argocd.argoproj.io/hook"] for job in node.all("Job").values()] == ["Sync"] * 3
    assert set(re.findall(r'"fsGroup":(\w+)', text)) == {str(FIRST_ID)}
    assert {int(user) - FIRST_ID for user in re.findall(r'"runAs(?:User|Group)":(\w+)', text)} == {1, 2, 3, 4, 11}
    assert any({"port": 5353, "protocol": "UDP"} in rule["ports"] for rule in node.all("NetworkPolicy")["hsm-members"]["spec"]["egress"])


@step
def mistakes():
    """wrong values, an unknown field and a privileged pod are each refused"""
    for more, message in (({"image": {}}, "set image.repository"), ({"members": {"cuont": 3}}, "cuont"),
                          ({"clients": {"Web 1": []}}, "Web 1"), ({"keyrings": {"lone": {}}}, "no client uses"),
                          ({"gateway": {"kmip": {"address": "a b"}}}, "address"),
                          ({"gateway": {**values["gateway"], "config": "[kmip]"}}, "remove one of them"),
                          ({"members": {"unsealWays": {"kms": {"encrypt": "a"}}}}, "decrypt"),
                          ({"members": {"unsealWays": {"kms": {"encrypt": "a\nb", "decrypt": "c"}}}}, "encrypt"),
                          ({"tolerations": [{"kye": "a"}]}, "unknown field")):
        contains(render({**values, **more}, check=False).stderr, message)
    helpers = shutil.copytree(CHART, WORK / "chart") / "templates/_helpers.tpl"
    helpers.write_text(helpers.read_text().replace("Escalation: false", "Escalation: true"))
    contains(render(values, chart=WORK / "chart", check=False).stderr, "violates restricted")


@step
def missing_secret():
    """the Job names a missing Secret"""
    upgrade()
    job_ends(1, "hsm-passwords is missing")


@step
def install():
    """three members of 256 MiB each form a cluster"""
    node.store.put("hsm-passwords", PASSWORDS)
    upgrade()
    start("hsm-0")
    assert sum(int(c["resources"]["requests"]["memory"].removesuffix("Mi")) for c in pods["hsm-0"].containers.values()) == 256
    wait("an empty member is live", lambda: pods["hsm-0"].probe("startup") and pods["hsm-0"].probe("liveness"))
    assert not pods["hsm-0"].probe("readiness")
    start("hsm-1", "hsm-2")
    assert not roll_out()
    job_ends()


@step
def unseal_keys():
    """each member makes an unseal key, and then loses the CO password"""
    job_ends(pattern=OFFERED, job="unseal")
    kept["keys"] = converted()


@step
def applications():
    """the example signs, and so does an application with the image's PKCS#11 module"""
    pod = node.create("example", node.all("Deployment")["hsm-example"])
    example_signs()
    assert b"example" in (pod.volumes["client"] / "login.state.slots").read_bytes()
    shutil.copy(Path(os.environ["RINGKEEP_TEST_BUILD"]) / "tests/standalone/p11_stays", pod.volumes["tmp"])
    kept["application"] = pod.spawn("example", "/tmp/p11_stays", MODULE, "example", "/password/pin")
    contains(kept["application"].stdout.readline(), "ready")
    assert sign() == "0x0"


@step
def gateway():
    """the gateway encrypts and decrypts under its Service's name"""
    pod = node.create("gateway", node.all("Deployment")["hsm-gateway"])
    pod.wait_ready()
    assert pod.probe("liveness")
    assert sorted(os.listdir(pod.volumes["password"] / "..data")) == ["keyring-example", "pin"]
    trust_gateway()
    kept["token"] = pod.exec("gateway", "ringkeep-gateway", "root-token").stdout
    kept["ciphertext"] = transit("encrypt/orders", plaintext="aGk=")["ciphertext"]
    gateway_decrypts()


def kmip_answer():
    """The gateway's answer to an empty KMIP request. It calls that invalid only once it has admitted the client."""
    request = r"printf '\102\000\170\001\000\000\000\000'"
    files = "shut-none,cert=/tmp/db/client.crt,key=/tmp/db/client.key,cafile=/tmp/db/ca.crt"
    return pods["example"].exec("example", "bash", "-c", f"{request} | socat -t 60 - OPENSSL:{pods['gateway'].dns_names[0]}:5696,"
                                f"pf=ip{6 if IPV6 else 4},{files} | tr -cd '[:print:]'").stdout


@step
def kmip():
    """a KMIP application is added in the gateway's pod, admitted at the Service's name, and refused after its removal"""
    pod = pods["gateway"]
    assert {"name": "kmip", "port": 5696, "targetPort": "kmip"} in node.all("Service")["hsm-gateway"]["spec"]["ports"]
    added = pod.exec("gateway", "ringkeep", "app", "add", "db", "--kmip", "--fetch-keys", "--out", "/tmp/db")
    contains(added.stdout, rf'"hsm-gateway\.{node.store.namespace}\.svc", 5696')
    assert "warning" not in added.stderr, added.stderr
    archive = pod.exec("gateway", "bash", "-c", "tar -C /tmp -c db | base64").stdout
    pods["example"].exec("example", "bash", "-c", "base64 -d | tar -C /tmp -x", text=archive)
    contains(kmip_answer(), "not a KMIP request")
    pod.exec("gateway", "ringkeep", "app", "remove", "db", "--kmip")
    wait("the refusal", lambda: "no application has this certificate" in kmip_answer())


@step
def backups():
    """scheduled backups reach the backup volume once a recovery key exists"""
    kept["share"] = admin("backup", "key", 1, "alice", role="po").stdout
    files = [wait(f"{name}'s backup", lambda pod=pods[name]: list(pod.volumes["backup"].glob("files/*-scheduled-*.rkbackup"))) for name in MEMBERS]
    kept["backup"] = "/backup/files/" + files[0][0].name
    admin("backup", "verify", kept["backup"])
    healthy()


@step
def monitoring():
    """metrics can be scraped as the PodMonitors say, and a member's need the token"""
    endpoint = node.all("PodMonitor")["hsm-members"]["spec"]["podMetricsEndpoints"][0]
    tls = endpoint["tlsConfig"]
    ca, token = (node.store.files(s["name"])[s["key"]].decode() for s in (tls["ca"]["secret"], endpoint["authorization"]["credentials"]))
    (WORK / "scraper.crt").write_text(ca)
    curl = ["curl", "-sSg", "--noproxy", "*", "--cacert", WORK / "scraper.crt", "-H", "@-"]
    member = ["--connect-to", f"::{pods['hsm-1'].host}:", f"{endpoint['scheme']}://{tls['serverName']}:9410/metrics"]
    contains(run(*curl, *member, text="Authorization: Bearer " + token).stdout, "ringkeep_voters_spare 1")
    contains(run(*curl, *member).stdout, "authentication required")
    contains(run(*curl, f"http://{pods['gateway'].host}:8201/metrics").stdout, "ringkeep_gateway_mount_up.* 1")


@step
def network_policy():
    """only labeled pods connect, and only to the ports for clients"""
    def reachable(pod):
        return [port for target, port in (("hsm-0", 1792), ("hsm-0", 1793), ("hsm-0", 1796), ("gateway", 8200), ("gateway", 5696))
                if pod.exec("example", "socat", "/dev/null", f"TCP:{pods[target].host}:{port},connect-timeout=2", check=False).returncode == 0]
    unlabeled = copy.deepcopy(node.all("Deployment")["hsm-example"])
    del unlabeled["spec"]["template"]["metadata"]["labels"]["hsm-client"]
    assert reachable(pods["example"]) == [1792, 8200, 5696]
    assert not reachable(node.create("unlabeled", unlabeled))
    node.delete("unlabeled", kill=True)


@step
def admin_port():
    """the admin port refuses a client without the Job's certificate"""
    via = f"socat - OPENSSL:{pods['hsm-0'].host}:1796,pf=ip{6 if IPV6 else 4},cafile=/tls/tls.crt,commonname=admin"
    for identity, message in ("", "did not return a certificate"), (",cert=/tls/tls.crt,key=/tls/tls.key", "certificate verify failed"):
        assert admin("--via", via + identity, "status", check=False).returncode == 3
        wait(message, lambda wanted=message: wanted in pods["hsm-0"].log("admin"))


@step
def upgrade_without_a_member():
    """an upgrade replaces no pod while another is down, and hands out no password"""
    node.delete("hsm-0", kill=True)
    upgrade(backup={"keep": 9}, setup=IMPATIENT)
    assert not roll_out(1, "error: hsm-2 is not replaced while hsm-0 is absent")
    job_ends(1, "cannot ask hsm-0 for its unseal key", job="unseal")
    assert not node.store.files("hsm-unseal-password")
    transit("encrypt/written-without-a-member", plaintext="aGk=")
    start("hsm-0")
    healthy()


@step
def upgrade_without_a_spare_voter():
    """an upgrade replaces no pod while a member is ready, but cut off from its peers"""
    def route(action):
        for peer in MEMBERS[1:]:
            run("ip", "-n", pods["hsm-0"].netns, "route", action, "blackhole", pods[peer].address)
    route("add")
    assert not roll_out(1, "error: hsm-2 is not replaced while hsm-1 reports no spare voter")
    route("delete")
    healthy()


@step
def wrong_setting():
    """an upgrade stops at the first member that does not start"""
    upgrade(members={"config": "[mistake]\nunknown = 1"})
    assert roll_out(1, "error: hsm-1 is not replaced while hsm-2 is down") == ["hsm-2"]
    pods["hsm-2"].may_exit = True
    values.update(members={}, setup={})


@step
def rolling_upgrade():
    """no signature fails while an upgrade corrects that setting, replaces every member and adds a client"""
    with signing():
        upgrade(backup={"keep": 7}, keyrings={"payments": {"policies": ["count_uses=1"]}}, clients={"web": ["payments"]})
        assert node.all("StatefulSet")["hsm"]["spec"]["template"] != pods["hsm-0"].owner["template"]
        assert roll_out() == MEMBERS[::-1]
        job_ends()
    contains(admin("client", "keyrings", "web").stdout, "payments")
    assert "client.crt" in node.store.files("hsm-client-web")
    job_ends(pattern="every member has its unseal key", job="unseal")
    assert converted() == kept["keys"]
    healthy()
    gateway_decrypts()


@step
def isolation():
    """after fsGroup, the daemon sees neither the core's files and processes nor the unseal key and its secret"""
    def visible(container):
        return pods["hsm-0"].exec(container, "sh", "-c", "cat /proc/[0-9]*/comm; find / -path /proc -prune -o -path /sys -prune -o "
                                  "-path /usr -prune -o -type f -readable -print; cat /proc/[0-9]*/cmdline", check=False).stdout
    daemon = visible("daemon")
    contains(daemon, "member.key")
    for container, pattern in (("core", r"/mtk\n"), ("core", r"/state\.[01]\n"), ("core", "ringkeep-hsm"),
                               ("unseal", r"/cores\n"), ("unseal", r"/secret\n"), ("unseal", "/unseal-key-")):
        contains(visible(container), pattern)
        assert not re.search(pattern, daemon), pattern


@step
def full_restart():
    """after all members are killed, they unseal and the applications resume by themselves"""
    node.delete(*MEMBERS, kill=True)
    assert sign() != "0x0"
    start(*MEMBERS)
    healthy()
    unsealed_by(BY_KEY)
    wait("the application signs", lambda: sign() == "0x0")
    example_signs()
    gateway_decrypts()


@step
def wrong_password():
    """a wrong password fails the Job after one attempt, even if Argo CD repeats the Job"""
    def attempts_left():
        rows = [row for name in MEMBERS for row in json.loads(admin("--json", "hsm", "roles", member=name).stdout)["rows"]]
        return sum(row["tries_left"] for row in rows if row["role"] == "po")
    before = attempts_left()  # a core that the upgrade stopped during a login has counted that attempt
    node.store.put("hsm-passwords", {**PASSWORDS, "po": "not the password"})
    upgrade()
    job_ends(1, "exited with 4")
    assert pods["setup"].owner["backoffLimit"] == 0
    start_job("setup")
    job_ends(1, "has refused this Job before")
    assert attempts_left() == before - 1
    node.store.put("hsm-passwords", PASSWORDS)
    start_job("setup")
    job_ends()


@step
def lost_volume():
    """the first member loses its volumes, and joins again only after `member delete`"""
    with signing():
        node.delete("hsm-0", kill=True, lose=["data", "mtk"])
        start("hsm-0")
        upgrade()
        job_ends(1, "member delete hsm-0")
        admin("member", "delete", "hsm-0", member="hsm-1", role="po")
        upgrade()
        job_ends()
        converted()
        healthy()
    example_signs()


def restart_clients():
    """The old example's public key verifies the new one's signatures."""
    old = pods["example"].volumes["tmp"]
    node.delete("example", "gateway", kill=True)
    for name in "example", "gateway":
        node.create(name, node.all("Deployment")["hsm-" + name])
    trust_gateway()
    example_signs()
    assert (old / "public.pem").read_text() == (pods["example"].volumes["tmp"] / "public.pem").read_text()
    gateway_decrypts()


@step
def lost_majority():
    """the last member recovers the cluster in maintenance mode"""
    node.delete("hsm-1", "hsm-2", kill=True, lose=["data", "mtk"])
    upgrade(members={"maintenance": True})
    node.delete("hsm-0")
    start("hsm-0")
    recover = ["ringkeep", "cluster", "recover", "/var/lib/ringkeep-daemon/member/ringkeepd.conf"]
    preview = pods["hsm-0"].exec("daemon", *recover, check=False)
    pods["hsm-0"].exec("daemon", *recover, contains(preview.stdout + preview.stderr, r"confirmation code (\S+)")[1])
    upgrade(members={}, setup={"enabled": False})
    node.delete("hsm-0")
    start(*MEMBERS)
    wait("the refusal of the unseal key", lambda: "only the CO can unseal" in pods["hsm-0"].log("unseal"))
    admin("cluster", "unseal", role="co")
    pods["hsm-0"].wait_ready()
    for name in MEMBERS[1:]:
        admin("member", "delete", name, role="po")
    upgrade(setup={})
    job_ends()
    converted()
    healthy()
    restart_clients()


def restore(backup):
    admin("init", "hsm-0", role="so")
    for name, text in ("share", kept["share"]), ("so", PASSWORDS["so"]):
        pods["hsm-0"].exec("admin", "sh", "-c", f"umask 077; cat >/tmp/{name}", text=text)
    admin("backup", "restore", backup, "--share", "/tmp/share", "--so-pin-file", "/tmp/so", role="co")
    pods["hsm-0"].exec("admin", "rm", "/tmp/share", "/tmp/so")


@step
def lost_cluster():
    """with every data volume lost, no new cluster is created, and a backup restores the keys"""
    node.delete(*MEMBERS, kill=True, lose=["data", "mtk"])
    start(*MEMBERS)
    del node.store.secrets["hsm-setup"]["data"]["created"]  # the clients' Secrets are evidence enough
    upgrade()
    job_ends(1, "no member belongs to a cluster")
    assert controller.evict("hsm-2", {"deleteOptions": {"preconditions": {"uid": pods["hsm-2"].netns}}})[0] == 201, "a drain is blocked"
    controller.reconcile()
    restore(kept["backup"])
    del node.store.secrets["hsm-setup"]["data"]["cores"]
    upgrade()
    job_ends()
    converted()
    healthy()
    restart_clients()


@step
def lost_namespace():
    """a backup and the passwords restore the keys in a new namespace with other user ids, whose clients replace the old ones"""
    def clients():
        return {row["client"]: row for row in json.loads(admin("--json", "client", "list").stdout)["rows"]}
    old = clients()
    admin("backup", "create", "--out", "/tmp/backup")
    backup = pods["hsm-0"].exec("admin", "base64", "/tmp/backup").stdout
    node.delete(*MEMBERS, kill=True, lose=["data", "mtk", "backup"])
    node.store.enter("recovered")
    node.store.put("hsm-passwords", PASSWORDS)
    kept["revision"] = 0
    upgrade(setup={"createCluster": False}, firstId=FIRST_ID)
    start(*MEMBERS)
    job_ends(1, "no member belongs to a cluster")
    pods["hsm-0"].exec("admin", "sh", "-c", "base64 -d >/tmp/backup", text=backup)
    restore("/tmp/backup")
    upgrade()
    job_ends()
    healthy()
    restart_clients()
    now = clients()
    assert {key for key in now if now[key]["state"] == "revoked"} == old.keys(), now
    assert sorted(now[key]["name"] for key in now.keys() - old.keys()) == ["example", "gateway", "web"], now


@step
def lost_client_secret():
    """once the restore is complete, the Job replaces no client's key"""
    del node.store.secrets["hsm-client-web"]
    upgrade()
    job_ends(1, "client web is registered with another key")


@step
def uninstall():
    """every pod stops on SIGTERM, and none has run out of memory"""
    node.delete("example", "gateway")
    node.delete(*pods)


@step
def released_chart():
    """a held cluster of the last release's chart is upgraded, and still unseals with the password"""
    for volume in (path for kind in ("data", "mtk", "backup") for path in WORK.glob(f"{kind}-hsm-*")):
        shutil.rmtree(volume)
    node.store.enter("released")
    node.store.put("hsm-passwords", PASSWORDS)
    kept["revision"] = 0
    values.clear()
    upgrade(WORK / "released/deploy/helm", image={"repository": "localhost/ringkeep"}, ipv6=IPV6)
    start(*MEMBERS)
    job_ends()
    admin("cluster", "hold", role="po")
    upgrade()
    assert roll_out() == MEMBERS[::-1]
    job_ends()
    job_ends(pattern=OFFERED, job="unseal")
    power_failure()
    unsealed_by(BY_PASSWORD)
    contains(pods["withdrawal"].log("withdrawal"), "waiting: hsm-0 reports no working unseal key")
    assert holders_of_passwords() == MEMBERS


def restart_with(tag):
    upgrade(image={**values["image"], "tag": tag}, setup={"enabled": False})
    job_ends(pattern=OFFERED, job="unseal")
    power_failure()
    unsealed_by(BY_PASSWORD)


@step
def rollback():
    """after a rollback by image.tag, the members unseal after a full restart"""
    restart_with(RELEASE)
    contains(admin("--version").stdout, re.escape(RELEASE))


@step
def conversion():
    """`cluster finalize` alone converts the running members, and the password is withdrawn"""
    restart_with("")
    wait("the version rises", lambda: admin("cluster", "finalize", role="po", check=False).returncode == 0)
    kept["keys"] = converted()
    power_failure()
    unsealed_by(BY_KEY)


@step
def volumes_alone():
    """without the chart's secret, the volumes unseal no member, and status says why"""
    original = node.store.secrets["hsm-unseal"]
    node.store.put("hsm-unseal", {"unseal.conf": node.store.files("hsm-unseal")["unseal.conf"].decode(), "secret": "another secret"})
    power_failure()
    for name in MEMBERS:
        wait(f"{name} names the way", lambda member=name: "secret-" in admin("status", member=member, check=False).stdout)
    assert {status(name)["state"] for name in MEMBERS} == {"sealed"}
    node.store.secrets["hsm-unseal"] = original
    unsealed_by(BY_KEY)


@step
def other_ways():
    """other ways replace the keys without a restart, and so does a new secret after a key was removed"""
    cipher = "openssl enc -aes-256-ctr -pbkdf2 -pass 'file:/etc/ringkeep/unseal/own'"
    node.store.put("hsm-unseal-files", {"own": os.urandom(32).hex()})
    upgrade(members={"unsealWays": {"own": {"encrypt": f"{cipher} | base64\n", "decrypt": f"base64 -d | {cipher} -d"}}})
    assert node.all("StatefulSet")["hsm"]["spec"]["template"] == pods["hsm-0"].owner["template"]
    keys = converted()
    assert not keys & kept["keys"]
    power_failure()
    unsealed_by(BY_KEY)
    admin("cluster", "remove-unseal-key")
    wait("the finding", lambda: "does not have the unseal key" in admin("status", check=False).stdout)
    upgrade()
    job_ends(1, "the unseal key of hsm-0 fails", job="unseal")
    assert not node.store.files("hsm-unseal-password")
    del node.store.secrets["hsm-unseal"]
    upgrade(members={})
    assert not converted() & keys
    node.delete(*pods)


def main():
    """Runs the remaining steps, so it can be called again at the prompt of `run.sh -i`."""
    while steps:
        current = steps.pop(0)
        try:
            current()
        except Exception:
            for pod in pods.values():
                for container in pod.containers:
                    print(f"# {pod.name}.{container}", *pod.log(container).splitlines()[-8:], sep="\n")
            print("not ok", current.__doc__)
            raise
        print("ok", current.__doc__)


main()
