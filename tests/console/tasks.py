# SPDX-License-Identifier: Apache-2.0
"""Everyday tasks on one member: applications, one key's page, reading the audit log, following advice, backups and unsealing."""
import base64
import json
from pathlib import Path

from browser import wait
from page import CO, DIR, MARKUP, PO, check, cli, confirm, has, password, rows, run, same, sh

NAME, TEXT = "-a/b?c é <i>", f" première ligne\n{MARKUP} "


def has_form(*files):
    sh('/usr/bin/python3 "$@"', Path(__file__).resolve().parents[1] / "vectors/fast_row.py", *files)


def demo(command, *arguments):
    return sh('client --json --pin-file "$(pin demo)" ' + command + ' "$@"', *arguments)


def field(page, name):
    return page.value(f"probe.all('[name={name}]')[0].value")


def applications(page):
    page.sign_in()
    page.press("Applications")
    page.form("Add application", {"First key": "tls", **PO, **CO})
    for name in ("../web", "demo", "demo-client"):
        page.submit({"Name": name})
        same(f"the name {name} is refused, and nothing is created", (list(page.errors()), list(rows("keyring list", "label"))), (["Name"], ["demo"]))
    page.submit({"Name": "web", "PO password": "not the PO's password"})
    same("a wrong PO password is reported beside its field", list(page.errors()), ["PO password"])
    page.inspect("form-application")
    page.submit(PO)
    page.inspect("form-application-done")
    sh('cp "$1" . && echo hello >FILE && PATH=$BUILD:$PATH && set -e\n' + "\n".join(page.texts("pre")), page.downloaded("web.tar"))
    page.press("Download the password")
    officer = page.downloaded("web.officer.pin").read_text()
    page.press("Show the password")
    check("the page can also show the officer's password", officer in page.texts("pre"))
    page.secrets |= {officer, (DIR / "web/pin").read_text()}
    has_form("web/pin", page.downloaded("web.officer.pin"))
    page.dismiss()
    web = '"$BUILD/ringkeep" --config web/ringkeep.conf --pin-file web/pin'
    same("the form's lines make a signature", sh(f"{web} key export-public web tls | openssl dgst -verify /dev/stdin -signature FILE.sig FILE"), "Verified OK")
    has("the application cannot destroy its key", sh(f"! {web} --json key destroy web tls"), '"ROLE"')
    check("the application lacks the officer's password", officer.encode() not in (DIR / "web.tar").read_bytes())
    same("only the application keeps the keyring", list(rows("keyring clients web", "name")), ["web"])
    page.form("Add to existing keyring")
    page.submit({"Name": "web2", "Keyring": "demo", **PO})
    has("a keyring without a Crypto User is refused", page.errors()["Keyring"], "no Crypto User")
    page.finish({"Keyring": "web"})
    has("a second application shares the keyring", sh(f'tar xf "$1" && {web.replace("web/", "web2/", 1)} key list web', page.downloaded("web2.tar")), "tls")
    same("the applications are listed", page.texts("tbody th"), ["demo-client", "web", "web2"])
    page.inspect("full-applications")
    page.press("web2")
    page.shows("PKCS#11 slot")
    page.inspect("full-application")
    page.act("Remove web2", {**confirm("web2"), **PO})
    same("removing an application keeps its keys", (set(rows("app list", "name")), rows("keyring list", "label")["web"]["objects"]), ({"demo-client", "web"}, 2))


def application_changes(page):
    def works(directory):
        return sh('"$BUILD/ringkeep" --config "$1/ringkeep.conf" --pin-file "$1/pin" key list web >/dev/null 2>&1 && echo yes; true', directory) == "yes"

    def install(name):
        sh('rm -rf before && cp -a web before && mv "$1" . && ' + page.texts("pre")[0], page.downloaded(name))
        page.secrets |= {(DIR / "web/pin").read_text()}
        has_form("web/pin")
        page.dismiss()

    officers = {**PO, "Keyring password": page.downloaded("web.officer.pin").read_text()}
    page.downloaded("web.tar").unlink()
    has("the keyring keeps destroyed keys for a week", sh("admin m1 policy list --keyring web | grep key_grace_days"), " 7")
    page.go("application/web")
    page.form("Rotate password")
    for wrong in officers:
        page.submit({**officers, wrong: "not this password"})
        same(f"a wrong {wrong} is reported beside its field", list(page.errors()), [wrong])
    page.inspect("form-rotate")
    page.submit(officers)
    install("web.pin")
    check("the old password still works", works("before"))
    page.shows("It is used by web.")
    page.inspect("full-rotating")
    page.form("End old password")
    page.submit(officers)
    has("a password in use is not ended", page.text(), "still used by web")
    page.finish({"End it although clients still use it": True})
    same("only the new password works", (works("before"), works("web")), (False, True))
    page.form("Rotate password")
    page.submit({**officers, "Also replace the client's key": True})
    install("web.tar")
    same("both keys work", (works("before"), works("web"), "web.old" in rows("app list", "name")), (True, True, True))
    page.form("Replace lost host")
    page.shows("This would revoke client web")
    page.inspect("form-replace")
    page.submit({**confirm("web"), **officers})
    install("web.tar")
    same("a replacement ends both", (works("before"), works("web"), "web.old" in rows("app list", "name")), (False, True, False))


def secret_key(page):
    demo("--type aes:256 -- key create demo", NAME)
    page.go("keys/demo")
    page.form("Log in")
    page.submit(PO)
    page.finish({"Keyring password": password("demo")})
    page.press(NAME)
    page.fill({"Text to encrypt": TEXT})
    page.press("Encrypt")
    (DIR / "ciphertext").write_bytes(base64.b64decode(field(page, "ciphertext")))
    demo("--in ciphertext --out plaintext decrypt demo")
    same("the command line decrypts the page's ciphertext", (DIR / "plaintext").read_text(), TEXT)
    page.act("Rotate")
    page.press("Decrypt")
    same("after a rotation, the page shows two versions and still decrypts", (page.texts("tbody th"), page.texts("pre")[0]), (["2", "1"], TEXT))
    page.form("Change settings")
    page.submit({"Rotate every": "soon", "Oldest version that decrypts and verifies": "3"})
    same("invalid settings are reported beside their fields", len(page.errors()), 2)
    page.inspect("form-key-settings")
    demo("--deletion allow -- key config demo", NAME)
    page.finish({"Rotate every": "90d", "Oldest version that decrypts and verifies": "2"})
    key = json.loads(demo("-- key show demo", NAME))
    same("only the edited settings change", (key["rotate_period_s"], key["min_decryption_version"], key["deletion_allowed"]), (90 * 86400, 2, True))
    page.press("Decrypt")
    check("a retired version no longer decrypts", page.texts(".badge") == ["latest", "retired"] and "version" in page.texts(".notice.critical")[0], page.text())
    page.inspect("full-secret-key")
    page.form("Change state")
    page.finish({"State": "Disabled", "Version": "1"})
    same("the page disables one version", page.texts(".badge"), ["latest", "disabled"])
    page.fill({"Ciphertext in base64": "bm9uc2Vuc2U="})
    page.press("Decrypt")
    has("another program's ciphertext is explained", page.text(), "The ciphertext was not written by")


def signing_keys(page):
    sh("make_key plain")
    for kind in ("ed25519", "hmac:256", "rsa:2048"):
        demo(f"key create demo {kind} --type {kind}")
    for name in ("ed25519", "hmac:256", "rsa:2048", "plain"):
        page.go("keys/demo")
        page.press(name)
        page.fill({"Text to sign": TEXT})
        page.press("Sign")
        page.press("Verify")
        same(f"{name} signs and verifies", (page.texts("h1"), page.texts(".notice")), ([name], ["The signature is valid."]))
    page.inspect("full-signing-key")
    page.fill({"Text to sign": "another text"})
    same("an edit withdraws the verdict", page.texts(".notice"), [])
    page.press("Verify")
    has("another text does not verify", page.texts(".notice.critical")[0], "does not match")
    page.go("key/demo/missing")
    has("a missing key is named", page.texts(".notice.critical")[0], "missing")


def certificate(page):
    page.go("key/demo/plain")
    check("a key without a certificate shows none", "Attributes" in page.texts("h2") and "Certificate" not in page.texts("h2"), page.text())
    demo("cert issue demo plain --self-signed --profile server --subject /CN=www.example.com --days 90 --out plain.crt")
    demo("cert import demo plain.crt")
    page.go("key/demo/plain")
    has("a key's page shows its certificate", page.texts("dd"), "CN=www.example.com", "DNS:www.example.com")
    page.inspect("full-key-certificate")


def transit_applications(page):
    def app(command):
        return json.loads(sh(f'"$BUILD/ringkeep" --json app {command} --transit --gateway gateway/gateway.conf'))

    def cells(selector):
        return page.texts(f"[aria-label='Transit applications'] tbody {selector}")

    page.go("applications")
    same("the console's client has a keyring, but is not an application",
         ("console-m1" in rows("keyring clients demo", "name"), page.texts("tbody th")), (True, ["demo-client", "web"]))
    page.press("Show")
    page.shows("No such keyring")
    same("a missing keyring is reported beside its field", list(page.errors()), ["Gateway's keyring"])
    page.submit({"Gateway's keyring": "demo"})
    has("an existing login lists the transit applications", page.text(), "has no transit applications")
    page.press("Log out")
    sh("""gateway_up gateway $((BASE + 1797)) >/dev/null 2>&1 && . gateway/env &&
          curl -fsS --cacert "$VAULT_CACERT" -H "X-Vault-Token: $VAULT_TOKEN" -d '{}' "$VAULT_ADDR/v1/auth/approle/role/other" &&
          gateway_stop gateway""")
    app("add shop")
    app("add billing --key invoices --type ec:P-256")
    page.act("Show", {"Keyring password": password("demo")})
    page.shows("app-shop")
    same("transit applications are listed, and other roles are not", cells("th"), ["billing", "shop"])
    same("a row gives the mount, key, role and policy", cells("td")[:4], ["transit", "invoices", "billing", "app-billing"])
    same("a client and the gateway list the same", json.loads(demo("app list --transit --keyring demo"))["rows"], app("list")["rows"])
    page.inspect("full-transit")
    page.form("Commands for shop")
    page.inspect("form-transit")
    sh(f'PATH=$BUILD:$PATH; {page.texts("pre")[1]} --gateway gateway/gateway.conf')
    page.dismiss()
    page.go("applications")
    same("the command removes the application, and the page remembers the keyring", cells("th"), ["billing"])


def gateways(page):
    def cells(table, selector="tr"):
        return page.texts(f"[aria-label='{table}'] tbody {selector}")

    sh("""kmip_setup gateway2 2 --pin-file "$(pin demo)" --kmip-pin-file "$(pin demo)" >/dev/null 2>&1 && gateway_start gateway2 &&
          AT=gateway2 app add orders-db --fetch-keys && AT=gateway2 app rotate orders-db""")
    wait("the gateway", lambda: page.go("applications") or "".join(cells("Gateways")).count("connected") == 2)
    same("a gateway is not an application", ("gateway-gateway2" in cells("Gateways", "th"), set(cells("Applications", "th")) - {"demo-client"}), (True, {"web"}))  # demo-client has briefly served as one
    running = "".join(row for row in cells("Gateways") if "gateway-gateway2" in row)
    check("a running gateway has no button", "Retire" not in running and "Remove" not in running, running)
    same("a KMIP application with two certificates is listed once", (cells("KMIP applications", "th"), cells("KMIP applications", "td")[0]), (["orders-db"], "kmip"))
    page.inspect("full-gateways")
    page.form("Commands for orders-db")
    has("its command shows it", sh(f'PATH=$BUILD:$PATH; {page.texts("pre")[0]} --gateway gateway2/gateway.conf'), "CN=orders-db")
    page.inspect("form-kmip")
    page.dismiss()
    sh("gateway_stop gateway2")
    wait("the finding", lambda: page.go("overview") or "gateway-gateway2, gateway-gateway2-kmip" in page.text())
    page.inspect("failing-gateway")
    page.press("Show the gateways")
    page.act("Retire gateway-gateway2", {**confirm("gateway-gateway2"), **PO})
    check("a gateway that has gone is retired", "gateway-gateway2" not in cells("Gateways", "th"), page.text())


def key_table(page):
    sh('"$BUILD/ringkeep" app add tenants --derived --transit --gateway gateway/gateway.conf')
    page.go("keys/demo")
    types = dict(zip(page.texts("tbody th"), page.texts("[data-title=Type]")))
    same("a type has one spelling", [types[name] for name in (NAME, "tenants", "hmac:256")], ["AES 256secret key", "derived AES 256secret key", "HMAC 256secret key"])
    same("no date is wrapped", set(page.value("probe.all('tbody .date').map((date) => date.getClientRects().length)")), {1})
    page.inspect("full-key-table")
    page.press("tenants")
    has("the key's page spells it alike", page.texts("dd"), "derived AES 256 secret key")


def deleted_keys(page):
    sh("krso --policy key_grace_days --value 7 && make_key mistake && make_key obsolete")
    for name in ("mistake", "obsolete"):
        demo("key destroy demo", name)
    page.go("keys/demo")
    page.press("Show deleted")
    same("destroyed keys are listed", sorted(page.texts("tbody th")), ["mistake", "obsolete"])
    page.inspect("full-deleted-keys")
    page.act("Undelete mistake")
    has("an undeleted key is back", demo("key list demo"), "mistake")
    page.act("Purge obsolete", confirm("obsolete"))
    same("a purged key is gone", json.loads(demo("key deleted demo"))["rows"], [])


def audit(page):
    def search(terms):
        return wait(terms, lambda: page.submit({"Search terms": terms}) or page.texts("tbody tr"))
    page.go("audit")
    page.inspect("full-audit-names")
    has("a row names its keyring, key and client", search('"key rotated"')[0], "keyring demo", f"key {NAME}", "client console-m1")
    has("a login reveals the label of an ordinary key", search('"key pair made" keyring=demo')[-1], "key plain", "client demo-client")
    has("a refused key action reads as refused", search("note=action=decrypt result=KEY_VERSION")[0], "decrypt refused", f"key {NAME}")
    sh('! "$BUILD/ringkeep" --config web/ringkeep.conf keyring password web --pin-file "$(pin demo)" --new-pin-file "$(pin co)"')
    has("a change that the core refused reads as refused", search("client=web result=PIN_INCORRECT")[0],
        "Password of a keyring not changed", "refused", "wrong password", "keyring web", "client web")
    search("class=keymanage")
    page.inspect("full-audit-keys")
    check("a search with results needs no explanation", "not being recorded" not in page.text())
    page.submit({"Search terms": "class=usage"})
    has("an empty search says that uses were not recorded", page.text(), "No record matches", "key uses were not being recorded")
    page.inspect("empty-audit-uses")


def failing_schedule(page):
    page.go("backups")
    same("at first there is neither a schedule nor a drill", page.texts(".badge"), ["no drill yet", "off"])
    page.act("Change schedule")
    page.shows("failing")
    has("a failing schedule gives its cause", page.texts("dd")[2], "no recovery key")
    page.inspect("failing-schedule")
    page.act("Change schedule", {"Hours between backups": "0"})
    same("0 hours turn the schedule off", page.texts(".badge")[1], "off")


def advice(page):
    sh("admin m1 backup key 1 ann --out shares --po-pin-file \"$(pin po)\"")
    page.go("overview")
    page.inspect("full-advice")
    page.act("Create a backup")
    same("advice opens the form that follows it", (len(rows("backup list", "backup")), page.value("location.hash")), (1, "#/backups"))


def backups(page):
    page.go("backups")
    sh('drill_programs && BUILD=$DIR/bin admin m1 backup drill "$1" --share shares/share-1.txt', *rows("backup list", "backup"))
    page.act("Change schedule", {"Hours between backups": "12", "Backups to keep": "5"})
    wait("a scheduled backup", lambda: "scheduled" in rows("backup list", "kind"))
    page.go("backups")
    status = cli("status")
    same("the form sets the schedule", (status["backup_every_hours"], status["backup_keep"]), (12, 5))
    same("the page shows the schedule", page.texts("dd")[3:6], ["on", "12 hours", "5 scheduled backups"])
    same("the schedule is the cluster's", (status["backup_schedule_of"], page.texts("dd")[7:]), ("cluster", [status["cluster_backup_members"]]))
    same("the page shows the last drill", page.texts("dd")[:2], ["succeeded", status["last_drill"][:20]])
    page.inspect("full-schedule")


def unseal(page):
    sh('admin m1 account create mona monitor --po-pin-file "$(pin po)"; stop_member m1; start_member m1; wait_ok 60 m1 member_is m1 sealed')
    page.sign_in("mona")
    check("a monitor sees that the member is sealed, but no form", "is sealed" in page.text() and not page.texts("main button, main a"), page.text())
    page.sign_in()
    page.go("applications")
    has("a sealed member does not claim to have no KMIP applications", page.text(), "member is sealed, or still reading the stored certificates")
    page.go("overview")
    page.inspect("failing-sealed")
    page.form("Unseal this member")
    page.submit({"CO password": "not the CO's password"})
    same("a wrong password leaves the member sealed", (list(page.errors()), cli("status")["state"]), (["CO password"], "sealed"))
    page.dismiss()
    page.act("Unseal", CO)
    page.shows("Healthy")
    has("the CO unseals the member, and its keys work", demo("--in plaintext sign demo plain"), "signature")


def encrypted_audit(page):
    cli("audit note", "before encryption")
    sh('for command in "auditor init" "audit encryption on --out auditor.key"; do admin m1 $command --auditor-pin-file "$(pin demo)" || exit; done')
    cli("audit note", "after encryption")
    wait("an encrypted record", lambda: page.go("audit") or "are encrypted" in page.text())
    check("the page shows the plain records, and says that others are encrypted", "before encryption" in page.text() and "after encryption" not in page.text())
    page.inspect("full-audit-encrypted")
    has("its command line reads them with the Auditor's key", sh('ringkeep() { admin m1 "$@"; }; ' + page.texts("pre")[0]), "after encryption")


run(applications, application_changes, secret_key, signing_keys, audit, certificate, transit_applications, gateways, key_table,
    deleted_keys, failing_schedule, advice, backups, unseal, encrypted_audit)
