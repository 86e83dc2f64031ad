# SPDX-License-Identifier: Apache-2.0
"""search.py SITE: opens the manual's site from file:// in Chromium, and uses its search and navigation by keyboard.
SHOTS=DIRECTORY keeps screenshots."""
import os
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "console"))
from browser import Browser  # noqa: E402

TOP = Path(sys.argv[1]).resolve().as_uri() + "/"
FIRST_RESULTS = {
    "failed logins": "concepts/roles.html#failed-logins",
    "RingkeepDiskFull": "operations/troubleshooting.html#ringkeepdiskfull",
    "schedule backup": "operations/backup-and-restore.html#schedule-backups",
    "CKR_PIN_LOCKED": "operations/troubleshooting.html#an-application-fails",
    "haproxy": "integrations/tls-servers.html",
}
AMONG_RESULTS = {
    "CKR_PIN_LOCKED": "reference/pkcs11.html#errors",
    "pin_locked": "reference/pkcs11.html#errors",
    "--auto-unseal": "operations/restart-and-unseal.html#unseal-automatically",
    "<keyring> <label|id>": "reference/cli.html#sign-verify-hmac",
}
results = []


def check(what, good, seen):
    results.append(bool(good))
    print(f"ok {what}" if good else f"not ok {what}: {seen!r}", flush=True)


class Site(Browser):
    def arrive(self, page):
        self.until(f"location.href === '{TOP}{page}' && document.readyState === 'complete'")

    def open(self, page):
        self.ask("Page.navigate", url=TOP + page)
        self.arrive(page)

    def texts(self, selector):
        return self.value(f"[...document.querySelectorAll('{selector}')].map(e => e.textContent)")

    def search(self, words):
        """Returns the results' addresses."""
        self.value("document.activeElement.blur()")
        self.ask("Input.dispatchKeyEvent", type="keyDown", key="/", text="/")
        self.ask("Input.insertText", text=words)
        self.until(f"document.querySelector('[role=status]').textContent.includes({'“' + words + '”'!r})")
        return [link.removeprefix(TOP) for link in self.value("[...document.querySelectorAll('#results a')].map(a => a.href)")]

    def shot(self, name):
        if directory := os.environ.get("SHOTS"):
            self.screenshot(Path(directory, f"manual-{name}.png"))


def check_search(site):
    site.open("internals/decisions/0081-pair.html")
    for words, page in FIRST_RESULTS.items():
        found = site.search(words)
        check(f"'{words}' finds {page} first", found and found[0].startswith(page), found[:3])
    for words, page in AMONG_RESULTS.items():
        found = site.search(words)
        check(f"'{words}' finds {page}", page in found, found)
    for words in ("xyzzy", "<img src=x> (["):
        found = site.search(words)
        check(f"'{words}' finds nothing, and stays text", not found and not site.texts("#results img"), found)
    site.search("failed logins")
    site.shot("search")
    for place in ("another page", "the same page"):
        site.key("Enter")
        site.arrive(FIRST_RESULTS["failed logins"])
        top = site.until("!document.querySelector('article').hidden && document.getElementById('failed-logins').getBoundingClientRect().top")
        check(f"Enter shows the first result's heading from {place}", 56 <= top < 100, top)
        site.shot("result")
        site.search("failed logins")
    site.value("document.activeElement.select()")
    site.key("Backspace")
    shown = site.until("document.getElementById('results').hidden && document.querySelector('article').offsetHeight")
    check("an empty query brings the page back", shown > 0, shown)


def check_layout(site):
    site.open("index.html")
    site.shot("index")
    sections = site.texts("#pages > ul > li > details > summary")
    check("the navigation has the index's sections", sections == site.texts("article h2"), sections)
    shown = site.texts("#pages details[open] > summary")
    check("it begins with the short path, and shows only that", shown == sections[:1] == ["The short path"], shown)
    for name, width, scheme in (("wide", 1500, "light"), ("phone", 390, "dark")):
        site.screen(width=width, scheme=scheme)
        for page in ("operations/install", "concepts/promises", "operations/console-views"):
            site.open(f"{page}.html")
            site.shot(f"{name}-{Path(page).name}")
            seen = site.value("document.documentElement.scrollWidth")
            check(f"{page} fits a {name} screen", seen <= width, seen)


with Site(Path(os.environ["DIR"])) as browser:
    check_search(browser)
    check_layout(browser)
    requests = {event["request"]["url"] for event in browser.events("Network.requestWillBeSent")}
    foreign = [url for url in requests if not url.startswith((TOP, "data:"))]
    check("the browser loaded the search index, and nothing from elsewhere", TOP + "sections.js" in requests and not foreign, foreign)
    errors = browser.events("Runtime.exceptionThrown") + browser.events("Network.loadingFailed") + browser.events("Log.entryAdded")
    check("no script or request failed", not errors, errors)
sys.exit(0 if all(results) else 1)
