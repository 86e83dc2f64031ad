# SPDX-License-Identifier: Apache-2.0
"""A day of administration on three members. The command line checks each result."""
import json
import re

import basics
from browser import wait
from page import CO, DIR, MARKUP, PO, check, cli, confirm, has, initial, password, rows, run, same, sh

FIRST, SECRET = "première clé 1", "the payments password"


def as_web1(command):
    """Uses the bundle that the browser downloaded."""
    return sh(f'"$BUILD/ringkeep" --config web1/ringkeep.conf {command} --pin-fd 3 3<<<"$1"', SECRET)


def empty_views(page):
    for view in ("partitions", "affinity", "backups", "rollover", "accounts", "approvals", "keys/demo"):
        page.go(view)
        same(f"{view} loads", (page.texts(".notice.critical"), len(page.texts("#sidebar [aria-current]"))), ([], 1))
        page.inspect(f"empty-{view.split('/')[0]}")


def keyrings(page):
    page.go("keyrings")
    page.form("Create keyring", {"Label": "demo", **initial(FIRST), **CO})
    page.submit()
    page.inspect("form-create")
    page.finish({"Label": "billing"})
    page.act("Rename billing", {"Label": "payments", **CO})
    page.act("Create keyring", {"Label": "ca", "Officers": "Separate", **initial(FIRST), **CO})
    same("keyrings are created and renamed", set(rows("keyring list", "label")), {"demo", "payments", "ca", MARKUP})
    same("a keyring is created with separate officers", cli("keyring roles ca")["identity"], "dual")
    page.inspect("full-keyrings")
    page.act(f"Undelete {MARKUP}", CO)
    check("a keyring is undeleted", "deleted" not in rows("keyring list", "label")[MARKUP]["state"])
    odd = "-a/b %2 $HOME \"é\" #+&"
    page.form(f"Rename {MARKUP}", {"Label": odd})
    sh('ringkeep() { admin m1 --co-pin-file "$(pin co)" "$@"; }; ' + page.texts("pre")[0])
    has("a form's command line works in a shell", rows("keyring list", "label"), odd)
    page.dismiss()
    page.press(odd)
    page.shows("No client may use this keyring yet")
    same("any label works in an address", page.texts("h1"), [odd])
    page.inspect("empty-keyring")
    page.go("keyrings")
    page.act(f"Delete {odd}", {**confirm(odd), **CO})
    page.act(f"Destroy {odd}", {**confirm(odd), **CO})
    check("a deleted keyring is destroyed", odd not in rows("keyring list", "label"))


def partitions(page):
    page.go("partitions")
    page.form("Create partition")
    page.submit({"Label": "tenant", "Size": "plenty", **initial(FIRST), **CO})
    same("an invalid size is reported beside its field", list(page.errors()), ["Size"])
    page.fill({"Size": "512K", "Version": "V1"})
    sh('ringkeep() { admin m1 "$@" --co-pin-file "$(pin co)" --password-pin-file "$(pin demo)"; }; ' + page.texts("pre")[0])
    page.finish({"Label": "shop"})
    same("form and command line create the same partition",
         [(row["size_bytes"], int(row["partition_version"])) for row in (cli("partition show tenant"), cli("partition show shop"))], [(512 << 10, 1)] * 2)
    page.act("Resize shop", {"Size": "1M", "Rate limit": "200", **CO})
    page.act("Rename shop", {"Label": "store", **CO})
    page.act("Assign store to a client", {"Client": "demo-client", **PO})
    page.inspect("full-partitions")
    page.act("Delete store", {**confirm("store"), **CO})
    has("a partition is deleted", rows("keyring list", "label")["store"]["state"], "deleted")
    page.go("keyrings")
    page.act("Undelete store", CO)
    store = rows("partition list", "label")["store"]
    same("an undeleted partition keeps its new label, limits and client",
         (store["size_bytes"], store["rate"], list(rows("keyring clients store", "name"))), (1 << 20, 200, ["demo-client"]))


def affinity(page):
    page.go("affinity")
    page.act("Create group", {"Name": "nord", **PO})
    page.act("Rename nord", {"Name": "north", **PO})
    for member, serves in (("m1", "Always"), ("m2", "Only"), ("m3", "Always")):
        page.act("Add member to north", {"Member": member, "Serves": serves, **PO})
    page.act("Remove member from north", {"Member": "m3", **PO})
    members = rows("affinity list", "group")["north"]["members"]
    same("an affinity group has a member and a standby", set(re.findall(r"\w+", members)), {"m1", "m2", "standby"})
    page.inspect("full-affinity")


def clients(page):
    page.go("clients")
    page.form("Register client", {"Name": "web1", "Affinity group": "south", **PO})
    page.submit()
    same("an unknown group is reported beside its field", list(page.errors()), ["Affinity group"])
    page.submit({"Affinity group": "north"})
    page.inspect("form-bundle")
    sh('tar xf "$1"', page.downloaded("web1.tar"))
    same("the bundle's key is private", (DIR / "web1/client.key").stat().st_mode & 0o777, 0o600)
    same("the client is registered", rows("client list", "name")["web1"]["affinity"], "north")
    page.dismiss()
    page.act("Set affinity of demo-client", {"Affinity group": "north", **PO})
    same("a second client joins the affinity group", rows("affinity list", "group")["north"]["clients"], 2)
    page.go("client/web1")
    page.inspect("empty-client")
    page.act("Assign keyring", {"Keyring": "demo", **PO})
    page.inspect("full-client")
    page.go("keyring/payments")
    page.act("Assign payments to a client", {"Client": "web1", **PO})
    same("keyrings are assigned", set(rows("client keyrings web1", "label")), {"demo", "payments"})
    page.go("keyring/demo")
    page.inspect("full-keyring")
    page.act("Unassign demo from web1", {**confirm("web1"), **PO})
    same("a keyring is unassigned", set(rows("client keyrings web1", "label")), {"payments"})


def keys(page):
    page.go("keys/payments")
    page.form("Change password")
    page.submit(PO)
    page.finish({"Keyring password": FIRST, "New password": SECRET, "Repeat the password": SECRET})
    same("the initial password is changed", rows("keyring list", "label")["payments"]["state"], "active")
    page.act("Log in", {"Keyring password": SECRET})
    page.form("Create key")
    same("the menu offers key pairs, then secret keys", [value for value, _ in page.choices("Type")],
         ["ec:P-256", "ec:P-384", "ed25519", "rsa:2048", "rsa:3072", "rsa:4096", "ml-dsa:65", "aes:256", "chacha20", "hmac:256"])
    page.finish({"Name": "tls"})
    page.act("Create key", {"Name": "orders", "Type": "AES"})
    page.act("Rotate orders")
    same("the downloaded bundle sees the rotated key", json.loads(as_web1("--json key show payments orders"))["latest_version"], 2)
    page.act("Public key of tls")
    public = as_web1("key export-public payments tls")
    same("a public key is downloaded", page.downloaded("tls.pem").read_text().strip(), public)
    page.form("Create CSR for tls")
    page.submit({"Subject": "nonsense", "Alternative names": "pay.example.com,192.0.2.1"})
    same("an invalid subject is reported beside its field", list(page.errors()), ["Subject"])
    page.finish({"Subject": "/CN=pay.example.com"})
    has("OpenSSL verifies the CSR", sh('openssl req -in "$1" -verify -noout -text -pubkey 2>&1', page.downloaded("tls.csr")),
        "verify OK", "DNS:pay.example.com", "IP Address:192.0.2.1", public)
    page.inspect("full-keys")
    same("each key is one row", page.texts("tbody th"), ["orders", "tls"])
    has("a key's row shows its type, versions and guards", page.texts("tbody tr")[0], "AES 256", "1–2", "no deletion")
    page.press("Show objects")
    has("Show objects lists a key's objects", page.texts("tbody th"), "orders@2", "orders@2/hmac", "ringkeep/key")
    page.inspect("full-objects")
    as_web1("cert issue payments tls --self-signed --profile server --subject '/O=<b>/CN=pay.example.com' --days 5 --out tls.crt")
    as_web1("cert import payments tls.crt")
    facts = ("CN=pay.example.com,O=\\<b\\>", "DNS:pay.example.com", json.loads(as_web1("--json cert show payments tls"))["rows"][0]["ends"][:10])
    page.press("Show certificates")
    has("Show certificates gives subject, names and expiry", page.text(), *facts, "expiring")
    for view in ("key/payments/tls", "application/web1"):
        page.go(view)
        has(f"so does {view}", page.text(), *facts)
    page.go("keys/payments")
    page.press("Log out")
    same("logging out hides the keys", page.texts("table"), [])


def policies(page):
    limit = rows("policy list", "number")[33]["value"]
    page.go("policies")
    page.form("Change keyrings")
    page.submit({"Value": "3000", "HSM SO password": password("so-m1")})
    has("a harmless policy change's preview says that it destroys nothing", page.text(), "destroys nothing")
    page.fill({"Value": "3001"})
    same("an edit discards the preview", page.texts("[type=submit]"), ["Preview"])
    page.submit({"Value": "3000", "HSM SO password": password("so-m1")})
    page.finish()
    same("an HSM policy is set", rows("policy list", "number")[33]["value"], 3000)
    page.inspect("full-policies")
    page.form("Change non_fips")
    page.submit({"Value": "off", "HSM SO password": password("so-m1")})
    has("a destructive HSM policy change is refused", page.text(), "First remove m1 from its cluster")
    sh('admin m1 policy set --policy "33=$1" --so-pin-file "$(pin so-m1)"', limit)
    objects = rows("keyring list", "label")["payments"]["objects"]
    page.go("keyring-policies/payments")
    page.form("Change rsa_pkcs")
    page.submit({"Value": "off", "KRSO password": SECRET})
    has("a one-way keyring policy change is announced", page.text(), "undone only by destroying all keys of payments", "Type “payments”")
    page.finish(confirm("payments"))
    page.form("Change private_wrap")
    page.submit({"Value": "on", "KRSO password": SECRET})
    has("a destructive keyring policy change is refused", page.text(), "needs an empty keyring")
    page.inspect("form-policy")
    check("the keyring keeps its objects", rows("keyring list", "label")["payments"]["objects"] == objects > 0)


def revoke(page):
    page.go("affinity")
    page.act("Delete north", {**confirm("north"), **PO})
    same("an affinity group is deleted", rows("affinity list", "group"), {})
    page.go("clients")
    has("a revocation counts its confirmations", page.act("Revoke web1", {**confirm("web1"), **PO}), "of 3 members")
    same("the client is revoked", rows("client list", "name")["web1"]["state"], "revoked")
    page.inspect("full-clients")


def accounts(page):
    page.go("accounts")
    page.act("Define role", {"Name": "viewer", "Commands": "status, keyring list", **PO})
    page.act("Create account", {"Name": "alice", "Role": "operator", **PO})
    page.act("Change role of alice", {"Role": "viewer", **PO})
    same("an account has a custom role", rows("account list", "account")["alice"]["role"], "viewer")
    page.inspect("full-accounts")
    page.go("account/alice")
    page.inspect("empty-account")
    has("a token is shown", page.act("Create token", PO), "rkt_")
    page.act("Add key", {"Key or identity": sh('new_approver alice ed25519 -C "$1" && cat alice.pub', MARKUP), **PO})
    page.inspect("full-account")
    page.act(f"Remove token {rows('account keys alice', 'kind')['token']['id'][:16]}", {**confirm("alice"), **PO})
    alice = rows("account list", "account")["alice"]
    same("a key is added and the token removed", (alice["ssh_keys"], alice["tokens"]), (1, 0))
    page.go("members")
    page.act("Invite member", PO)
    invite, = rows("invite list", "invite")
    page.go("accounts")
    page.press("alice")
    page.shows(f"ringkeep invite cancel {invite}")
    page.go("accounts")
    page.form("Delete alice")
    page.shows(f"ringkeep invite cancel {invite}")
    page.dismiss()
    has("deleting an account names what remains", page.act("Delete alice", {**confirm("alice"), **PO}), f"ringkeep invite cancel {invite}")
    page.go("members")
    page.act(f"Cancel invite {invite}", {**confirm(invite), **PO})
    same("an invite is cancelled", rows("invite list", "invite"), {})
    page.go("accounts")
    page.act("Delete role viewer", {**confirm("viewer"), **PO})
    check("account and role are deleted", not rows("account list", "account") and "viewer" not in rows("account roles", "role"))


def backups(page):
    page.go("backups")
    page.form("Create backup")
    page.submit()
    has("a backup without a recovery key names the next step", page.texts("[role=alert]")[0], "backup key")
    sh("admin m1 backup schedule 0 && po m1 backup key 2 ann,ben --out shares")
    page.finish()
    (name, row), = rows("backup list", "backup").items()
    page.act(f"Download {name}")
    file = page.downloaded(name)
    check("a downloaded backup is complete", cli("backup verify", file)["ok"] and file.stat().st_size == row["bytes"])
    page.form(f"Check {name}")
    page.submit()
    has("the console verifies a backup", page.text(), "Done.", row["cluster"])
    page.inspect("form-check")
    page.dismiss()
    page.inspect("full-backups")
    page.act(f"Delete {name}", confirm(name))
    same("a backup is deleted", rows("backup list", "backup"), {})


def rollover(page):
    before = cli("smk rollover status")["smk_id"]
    sh("make_key old")
    page.go("rollover")
    page.act("Start rollover", {**PO, **CO})
    wait("the new SMK", lambda: cli("smk rollover status")["phase"] != "distributing")
    page.go("rollover")
    page.inspect("full-rollover")
    wait("the resealing", lambda: sh("user key list demo") and cli("smk rollover status")["phase"] == "ready to end")
    page.act("End rollover", {**confirm("previous SMK"), **PO})
    after = cli("smk rollover status")
    check("a rollover is started, followed and ended", after["smk_id"] != before and after["phase"] in ("ended", "none"), after)
    page.act("Set schedule", {"Interval": "90d", **PO, **CO})
    has("a rollover is scheduled", cli("smk rollover status")["schedule"], "90")


def approvals(page):
    sh("new_approver ann && new_approver ben && po m1 approval rule invite 2 ann.pub,ben.pub")
    page.go("members")
    page.form("Invite member")
    page.submit(PO)
    has("a guarded action waits for approval", page.text(), "listed under Approvals")
    request, = rows("approval list", "request")
    cli("approval approve --ssh-key ann", request)
    page.go("approvals")
    page.inspect("full-approvals")
    page.form(f"Show votes on {request[:8]}")
    has("the request shows who has signed", page.texts("dd"), "1 of 2", "ann")
    page.inspect("form-votes")
    cli("approval approve --ssh-key ben", request)
    page.go("members")
    has("the approved invite is shown", page.act("Invite member", PO), "rk1-")
    page.form("Invite member")
    page.submit(PO)
    request = rows("approval list", "state")["pending"]["request"][:8]
    page.go("approvals")
    page.act(f"Discard request {request}", {**confirm(request), **PO})
    check("a request is discarded", "pending" not in rows("approval list", "state"))


def audit(page):
    page.go("audit")
    page.act("Add note", {"Note": f"night shift {MARKUP}"})
    cli("audit note", "night shift ends", member="m2")

    def search():
        page.submit({"Search terms": '"night shift"'})
        return set(page.texts("[data-title=Member]")) == {"m1", "m2"}
    wait("the notes of two members", search)
    has("a note with markup stays text", page.text(), MARKUP)
    found = sh('ringkeep() { admin m1 "$@"; }; ' + page.texts("pre")[0])
    same("the command line finds as many records", len(page.texts("tbody tr")), len(found.splitlines()))
    page.submit({"Search terms": "after=yesterday"})
    has("an invalid term is reported beside its field", page.errors(), "Search terms")
    page.inspect("empty-audit")
    page.go("audit")
    page.inspect("full-audit")


def members(page):
    page.go("overview")
    page.inspect("full-overview")
    page.go("members")
    page.inspect("full-members")
    page.act("Demote m3 to a non-voting member", PO)
    wait("the demotion", lambda: rows("member list", "name")["m3"]["vote"] == "reader")
    page.act("Promote m3 to a voter", PO)
    check("a member is demoted and promoted", wait("the promotion", lambda: rows("member list", "name")["m3"]["vote"] == "voter"))
    page.form("Remove m3")
    page.inspect("form-remove")
    page.finish({**confirm("m3"), **PO})
    same("a member is removed", set(rows("member list", "name")), {"m1", "m2"})


run(basics.first_view, empty_views, basics.create_keyring, basics.delete_keyring, keyrings, partitions, affinity, clients, keys,
    policies, revoke, accounts, backups, rollover, approvals, audit, members)
