# SPDX-License-Identifier: Apache-2.0
"""search.py SITE: opens the manual's site from file:// in Chromium, and uses its search and navigation by keyboard. It asks
the questions in this directory, and checks that no page cuts off code or a table. SHOTS=DIRECTORY keeps screenshots."""
import html
import os
import re
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "console"))
from browser import Browser  # noqa: E402

SITE = Path(sys.argv[1]).resolve()
TOP = SITE.as_uri() + "/"
FIRST_RESULTS = {
    "failed logins": "concepts/roles.html#failed-logins",
    "RingkeepDiskFull": "operations/troubleshooting.html#ringkeepdiskfull",
    "schedule backup": "operations/backup-and-restore.html#schedule-backups",
    "CKR_PIN_LOCKED": "operations/troubleshooting.html#an-application-fails",
    "haproxy": "integrations/tls-servers.html",
    "haprox": "integrations/tls-servers.html",
    "haproxy xyzzy": "integrations/tls-servers.html",
    "Jan 05 03:12:01 host1 app[1234]: 2027-01-05T03:12:01Z ERROR pkcs11: C_Login failed: CKR_PIN_LOCKED":
        "operations/troubleshooting.html#an-application-fails",
    "<b>backup</b>": "operations/backup-and-restore.html",
}
AMONG_RESULTS = {
    "CKR_USER_NOT_LOGGED_IN": "reference/pkcs11.html#errors",
    "pin_locked": "reference/errors.html#errors",
    "--auto-unseal": "operations/restart-and-unseal.html#unseal-automatically",
    "<keyring> <label|id>": "reference/cli.html#sign-verify-hmac",
}
# What people type or paste, and the plain query whose results it must have.
SAME_RESULTS = {
    '"lost quorum"': "lost quorum",
    "“key undelete”": "key undelete",
    "`--kit`": "--kit",
    "—kit": "--kit",
    "--KIT": "--kit",
    "ＢＡＣＫＵＰ": "backup",
}
TASK_AND_REFERENCE = {
    "add an application": ("operations/applications", "reference/applications"),
    "gateway": ("operations/gateway", "reference/gateway"),
    "set up a gateway": ("operations/gateway", "reference/gateway"),
    "backup": ("operations/backup-and-restore", "reference/backups"),
    "restore a key": ("operations/backup-and-restore", "reference/restores"),
    "disaster recovery": ("operations/disaster-recovery", "reference/restores"),
    "replace a member": ("operations/members", "reference/members"),
    "upgrade": ("operations/upgrade", "operations/old-data"),
}
# Lists the elements that hide a part of their contents, or reach beyond the window.
CUT_OFF = """[...document.querySelectorAll('html, article pre, article table')]
    .filter(e => e.scrollWidth > e.clientWidth || e.getBoundingClientRect().right > innerWidth).map(e => e.textContent.trim().slice(0, 60))"""
# Selects each code block, and returns the text that a copy would take.
SELECTED = """[...document.querySelectorAll('pre code')].map(e => (getSelection().selectAllChildren(e), getSelection().toString()))"""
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

    def search(self, words, links="#results a"):
        """Returns the addresses of the links."""
        self.value("document.activeElement.blur()")
        self.ask("Input.dispatchKeyEvent", type="keyDown", key="/", text="/")
        self.ask("Input.insertText", text=words)
        self.until(f"document.querySelector('[role=status]').textContent.includes({'“' + words + '”'!r})")
        return [link.removeprefix(TOP) for link in self.value(f"[...document.querySelectorAll('{links}')].map(a => a.href)")]

    def pages(self, words):
        return [link.partition(".html")[0] for link in self.search(words, "#results li > a")]

    def shot(self, name):
        if directory := os.environ.get("SHOTS"):
            self.screenshot(Path(directory, f"manual-{name}.png"))


def check_search(site):
    site.open("internals/decisions.html")
    for words, page in FIRST_RESULTS.items():
        found = site.search(words)
        check(f"'{words}' finds {page} first", found and found[0].startswith(page), found[:3])
    for words, page in AMONG_RESULTS.items():
        found = site.search(words)
        check(f"'{words}' finds {page}", page in found, found)
    for words in ("xyzzy", "<xyzzy> (["):
        found = site.search(words)
        check(f"'{words}' finds nothing, and stays text", not found and not site.texts("#results img"), found)
    found = site.search("<keyring> <label|id> <img src=x>")
    check("markup in a query and in an excerpt stays text", found and not site.texts("#results img, #results keyring"), found)
    site.search("rebooting nodes")
    marked = {word.lower() for word in site.texts("#results mark")}
    check("synonyms and other forms of the words are marked", {"restart", "member"} <= marked, marked)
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


def check_odd_queries(site):
    site.open("index.html")
    for typed, words in SAME_RESULTS.items():
        found = site.search(typed)
        check(f"{typed} finds the same as {words}", found and found == site.search(words), found[:3])
    for flag in ("--kit", "--in", "--to"):
        site.search(flag)
        marked = [site.texts(f"#results li:nth-child({n}) mark")[:1] for n in (1, 2, 3)]
        check(f"the first three results for {flag} show that flag", marked == [[flag]] * 3, marked)
    for words in ('""', "?", "how do I"):
        found = site.search(words)
        status = site.texts("[role=status]")[0]
        check(f"'{words}' asks for another word", not found and status.startswith("Add a word"), status)


def ask_questions(site, name):
    """Yields each question of the file, its page, and the first three pages that the search lists."""
    lines = Path(__file__).with_name(name).read_text(encoding="utf-8").splitlines()
    for question, page in (line.split(" | ") for line in lines if line and line[0] != "#"):
        yield question, page, site.pages(question)[:3]


def check_questions(site):
    site.open("index.html")
    for question, page, found in ask_questions(site, "questions.txt"):
        check(f"'{question}' finds {page} among the first three", page in found, found)
    answers = list(ask_questions(site, "harder-questions.txt"))
    missed = [question for question, page, found in answers if page not in found]
    check(f"at most a quarter of the harder questions are missed ({len(missed)} of {len(answers)})", len(missed) <= len(answers) / 4, missed)
    for words, (task, reference) in TASK_AND_REFERENCE.items():
        found = [page for page in site.pages(words) if page in (task, reference)]
        check(f"'{words}' finds {task} before {reference}", found == [task, reference], found)


def check_long_lines(site):
    site.screen(width=1265)  # 1,280 pixels less a scroll bar, which this browser hides
    cut_off, changed, wrapped = {}, {}, []
    for path in sorted(SITE.rglob("*.html")):
        page = str(path.relative_to(SITE))
        site.open(page)
        if found := site.value(CUT_OFF):
            cut_off[page] = found
        blocks = re.findall(r"<pre>(.*?)</pre>", path.read_text(encoding="utf-8"), re.DOTALL)
        written = [html.unescape(re.sub(r"<[^>]*>", "", block)).rstrip("\n") for block in blocks]
        if (selected := [text.rstrip("\n") for text in site.value(SELECTED)]) != written:
            changed[page] = [text for text in selected if text not in written]
        wrapped += [(height, page, i) for i, height in enumerate(site.value("[...document.querySelectorAll('.line')].map(e => e.offsetHeight)"))]
    check("no page cuts off code or a table at 1,280 pixels", not cut_off, cut_off)
    check("every code block is selected as it is written", not changed, changed)

    height, page, i = max(wrapped)
    site.open(page)
    line = site.value(f"(line = document.querySelectorAll('.line')[{i}]).textContent")
    site.value("line.scrollIntoView({block: 'center'})")
    site.shot("wrapped")
    site.value("getSelection().selectAllChildren(line.parentNode)")
    site.ask("Input.dispatchKeyEvent", type="keyDown", commands=["copy"])
    site.value("document.body.appendChild(document.createElement('textarea')).focus()")
    site.ask("Input.dispatchKeyEvent", type="keyDown", commands=["paste"])
    pasted = site.until("document.querySelector('textarea').value")
    check("a wrapped line is copied and pasted as one line", height >= 2 * min(wrapped)[0] and line in pasted.split("\n"), pasted)


def check_layout(site):
    site.open("index.html")
    site.shot("index")
    sections = site.texts("#pages > ul > li > details > summary")
    check("the navigation has the index's sections", sections == site.texts("article h2"), sections)
    shown = site.texts("#pages details[open] > summary")
    check("it begins with the short path, and shows only that", shown == sections[:1] == ["The short path"], shown)
    for name, width, scheme in (("wide", 1500, "light"), ("phone", 390, "dark")):
        site.screen(width=width, scheme=scheme)
        for page in ("operations/install", "concepts/promises", "operations/console"):
            site.open(f"{page}.html")
            site.shot(f"{name}-{Path(page).name}")
            seen = site.value("document.documentElement.scrollWidth")
            check(f"{page} fits a {name} screen", seen <= width, seen)


with Site(Path(os.environ["DIR"])) as browser:
    check_search(browser)
    check_odd_queries(browser)
    check_questions(browser)
    check_long_lines(browser)
    check_layout(browser)
    requests = {event["request"]["url"] for event in browser.events("Network.requestWillBeSent")}
    foreign = [url for url in requests if not url.startswith((TOP, "data:"))]
    check("the browser loaded the search index, and nothing from elsewhere", TOP + "sections.js" in requests and not foreign, foreign)
    errors = browser.events("Runtime.exceptionThrown") + browser.events("Network.loadingFailed") + browser.events("Log.entryAdded")
    check("no script or request failed", not errors, errors)
sys.exit(0 if all(results) else 1)
