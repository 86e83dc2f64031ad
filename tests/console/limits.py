# SPDX-License-Identifier: Apache-2.0
"""The console at its limits: roles, sessions, refused passwords, members that die, and a full cluster."""
import json
import os
import re

import basics
from browser import wait
from page import CO, PO, check, cli, confirm, has, initial, rows, run, same, sh

KEYRINGS, CLIENTS = int(os.environ.get("KEYRINGS", 3500)), int(os.environ.get("CLIENTS", 10000))


def sessions(page):
    cli("console end all")
    link = page.sign_in("mona")
    check("a monitor is not offered the audit log", "Audit log" not in page.texts("nav a"))
    for view in ("applications", "application/demo-client", "keyrings", "keyring/demo", "clients", "members", "policies", "backups", "rollover", "accounts"):
        page.go(view)
        same(f"a monitor is offered no action in {view}", page.texts("main button:not(thead *)"), [])
    page.go("audit")
    same("a monitor who opens the audit URL sees Not allowed", page.texts("h1"), ["Not allowed"])
    page.press("Sign out")
    page.shows("one-time link")
    page.open(link)
    check("a link works only once", page.texts("h1") == ["Sign in"] and page.texts(".notice"), page.text())
    page.inspect("failing-sign-in")
    page.sign_in()
    page.go("%zz")
    same("a malformed address is not found", page.texts("h1"), ["Not found"])
    page.go("sessions")
    page.inspect("full-sessions")
    page.act("End session of root")
    page.shows("Your session has ended")
    same("a session is ended", rows("console sessions", "session"), {})


def openid_connect(page):
    page.open(f"http://127.0.0.1:{int(os.environ['BASE']) + 1810}/")
    page.inspect("empty-sign-in")
    page.press("Sign in with OpenID Connect")
    page.shows("mona at m3")
    same("OpenID Connect signs in, and its code leaves the address", page.value("location.search"), "")


def certificate(page):
    page.open(os.environ["HTTPS_URL"])
    page.press("Sign in with your certificate")
    page.shows("mona at m3")
    has("a client certificate signs in", [row["method"] for row in cli("console sessions", member="m3")["rows"]], "certificate")


def keyboard(page):
    page.sign_in()
    page.go("keyrings")
    controls = "probe.all('a, button, input')"
    count, reached = page.value(f"{controls}.length"), set()
    for _ in range(count + 2):
        page.key("Tab")
        reached.add(page.value(f"{controls}.findIndex((e) => e === document.activeElement && getComputedStyle(e).outlineStyle !== 'none')"))
    same("Tab reaches and marks every control", reached - {-1}, set(range(count)))
    page.screen(360)
    page.press("Menu")
    page.press("Clients")
    page.shows("Register client")
    same("a phone's menu closes, and the heading takes the focus",
         (page.texts("nav"), page.value("document.activeElement.textContent")), ([], "Clients"))
    page.screen()


def refused_passwords(page):
    page.go("affinity")
    page.value("localStorage.setItem('ringkeep.core', 'an earlier core')")
    page.form("Create group")
    since = len(page.seen)
    page.submit({"Name": "east", **PO})
    check("a changed core gets no password unasked", "impostor" in page.text() and not page.events("Network.requestWillBeSent", since))
    page.value("document.activeElement.click()")
    page.finish()
    sh('admin m1 policy set --policy 61=0 --so-pin-file "$(pin so-m1)"')
    page.form("Create group", {"Name": "west"})
    same("with HSM policy 61 off, a form shows only the command",
         (page.texts("[type=password], [type=submit]"), page.texts("pre")), ([], ["ringkeep affinity create west"]))
    page.inspect("form-no-password")
    sh('admin m1 policy set --policy 61=1 --so-pin-file "$(pin so-m1)"')
    sh('admin m1 keyring create guarded --policy 37=1 --co-pin-file "$(pin co)" --password-pin-file "$(pin demo)"')
    page.go("keys/guarded")
    page.form("Log in")
    check("a keyring that requires STC shows a command, not a password field", not page.texts("[type=password]") and "key list guarded" in page.text(), page.text())


def lose_reply(page, route, meanwhile=":"):
    """Submits the form, lets the member act, and resets the connection before the page has the reply."""
    since = len(page.seen)
    page.ask("Fetch.enable", patterns=[{"urlPattern": f"*{route}", "requestStage": "Response"}])
    page.settle()  # without a round trip to the page, the key press can overtake the interception
    page.key("Enter")
    paused, = wait("the reply", lambda: page.events("Fetch.requestPaused", since))
    sh(meanwhile)
    page.ask("Fetch.failRequest", requestId=paused["requestId"], errorReason="ConnectionReset")
    page.ask("Fetch.disable")
    page.settle()


def lost_replies(page):
    page.go("clients")
    page.form("Register client", {"Name": "web2", **PO})
    lose_reply(page, "/console/client")
    page.finish()
    sh('tar xf "$1" && po m1 keyring assign demo web2 && user key create demo orders', page.downloaded("web2.tar"))
    has("a repeated registration yields a working bundle",
        sh('"$BUILD/ringkeep" --config web2/ringkeep.conf key list demo --pin-file "$(pin demo)"'), "orders")
    page.go("keys/demo")
    page.form("Log in")
    page.submit(PO)
    page.finish({"Keyring password": sh('cat "$(pin demo)"')})
    page.form("Rotate orders")
    lose_reply(page, "/keys/rotate")
    page.submit()
    same("a repeated rotation adds one version", json.loads(sh("user --json key show demo orders"))["latest_version"], 2)


def interrupted_application(page):
    sh('admin m1 policy set --policy force_change=0 --so-pin-file "$(pin so-m1)"')  # a role's state then does not show the progress
    page.go("applications")
    page.form("Add application", {"Name": "resumed", **PO, **CO})
    for route in ("/keyring/create", "/app/password", "/app/user", "/app/password", "/console/app"):
        page.fill(CO)
        lose_reply(page, route)
    page.finish()
    sh('tar xf "$1" && install -m 600 "$2" .', page.downloaded("resumed.tar"), page.downloaded("resumed.officer.pin"))
    run_as = '"$BUILD/ringkeep" --config resumed/ringkeep.conf'
    has("adding an application resumes after each lost reply, and both passwords work",
        sh(f"{run_as} key create resumed made --role krco --pin-file resumed.officer.pin >/dev/null && {run_as} key list resumed --pin-file resumed/pin"), "made")


def member_dies(page):
    page.sign_in(member="m2")
    page.go("keyrings")
    page.form("Create keyring", {"Label": "midway", **initial("a first password"), **CO})
    lose_reply(page, "/keyring/create", "stop_member m2")
    has("a member's death during an action is explained", page.text(), "m2 does not respond", "safe to repeat")
    page.inspect("form-no-reply")
    created = rows("keyring list", "label")["midway"]["keyring"]
    sh("start_member m2; wait_ok 30 m2 member_is m2 authorized")
    page.submit()
    has("the form outlives the session", page.text(), "session has ended", "keyring create midway")
    storage = page.value("JSON.stringify(localStorage)")
    tab = page.ask("Target.createTarget", url=cli("console", member="m2")["link"])
    wait("the sign-in in another tab", lambda: page.value("JSON.stringify(localStorage)") != storage)
    page.ask("Target.closeTarget", **tab)
    page.submit()
    has("repeating the action says that it was done", page.text(), "earlier attempt probably took effect")
    same("repeating a keyring creation makes no duplicate", [row["keyring"] for row in cli("keyring list")["rows"] if row["label"] == "midway"], [created])
    page.dismiss()
    page.form("Delete midway", {**confirm("midway"), **CO})
    lose_reply(page, "/keyring/delete")
    page.submit()
    page.dismiss()
    page.act("Undelete midway", CO)
    same("a repeated deletion can still be undone", rows("keyring list", "label")["midway"]["keyring"], created)


def full_cluster(page):
    sh('console_fill "$@"', KEYRINGS - len(rows("keyring list", "label")), CLIENTS - len(rows("client list", "name")))
    basics.first_view(page)
    for view, command, title, total in (("keyrings", "keyring list", "Label", KEYRINGS), ("clients", "client list", "Name", CLIENTS)):
        names = sorted(rows(command, title.lower()), key=lambda name: re.sub(r"\d+", lambda digits: digits[0].zfill(9), name))
        page.go(view)
        has(f"{total} {view} are counted", page.text(), f"1–25 of {total:,}")
        page.press("Next")
        same("Next shows the second page of a long list", page.texts("tbody th"), names[25:50])
        page.press(title)
        same("a column heading reverses a long list's order", page.texts("tbody th"), names[:-26:-1])
        page.inspect(f"full-many-{view}")
        page.fill({f"Search {view}": "demo"})
        page.shows("1–1 of 1")
        same("a search filters a long list", page.texts("tbody th"), [name for name in names if "demo" in name])


def failing_views(page):
    page.sign_in()
    for member, level in (("m3", "warning"), ("m2", "critical")):
        sh(f"stop_member {member}")
        page.until(f"probe.all('.problems')[0].textContent.includes('{member}') && probe.all('.verdict:not(.good)').length")
        page.inspect(f"failing-overview-{level}")
    page.until("probe.all('.verdict.critical').length")
    sh("stop_member m1")
    views = page.value("probe.all('nav a').map((link) => link.hash.slice(2))")
    for view in (*views, "keyring/demo", "client/web2", "account/mona"):
        page.go(view)
        has(f"{view} says that the member is down", page.text(), "m1 does not respond", "Try again")
        page.inspect(f"failing-{view.split('/')[0]}")


run(sessions, openid_connect, certificate, keyboard, refused_passwords, lost_replies, interrupted_application, member_dies,
    full_cluster, failing_views)
