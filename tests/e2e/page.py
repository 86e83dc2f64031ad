#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Drives a member's web page in headless Chromium, by keyboard and at three widths. Prints one line per check and
exits 1 if any fails.

page.py CHROMIUM URL TOKEN FOLDER: screenshots are written to FOLDER."""
import base64
import itertools
import json
import os
import select
import subprocess
import sys
import time
from pathlib import Path

CHROMIUM, URL, TOKEN, FOLDER = sys.argv[1:]
PATIENCE = 60
WIDTHS = (360, 768, 1280)
failed = []


def say(good, what, seen=""):
    print(f"{'ok' if good else 'not ok'} {what}{'' if good else f': {seen}'}", flush=True)
    if not good:
        failed.append(what)


class Browser:
    """Speaks Chromium's DevTools protocol over two pipes: a zero behind each message."""

    def __init__(self):
        there, self.out = os.pipe()
        self.back, here = os.pipe()
        options = ["--headless=new", "--hide-scrollbars", "--no-sandbox", "--disable-gpu", "--ignore-certificate-errors", "--no-proxy-server",
                   "--disable-background-networking", "--disable-dev-shm-usage", f"--user-data-dir={FOLDER}/profile", "--remote-debugging-pipe"]

        def pipes():  # Chromium expects them as 3 and 4
            a, b = os.dup(there), os.dup(here)
            os.dup2(a, 3)
            os.dup2(b, 4)
        self.process = subprocess.Popen([CHROMIUM, *options, "about:blank"], preexec_fn=pipes, close_fds=False,
                                        stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        os.close(there)
        os.close(here)
        self.numbers, self.seen, self.rest, self.session = itertools.count(1), [], b"", None
        target = next(t for t in self.ask("Target.getTargets")["targetInfos"] if t["type"] == "page")
        self.session = self.ask("Target.attachToTarget", targetId=target["targetId"], flatten=True)["sessionId"]
        for domain in ("Page", "Runtime", "Log", "Network"):
            self.ask(f"{domain}.enable")

    def hear(self, end):
        while b"\0" not in self.rest:
            if not select.select([self.back], [], [], max(0, end - time.monotonic()))[0]:
                raise TimeoutError("Chromium does not answer")
            more = os.read(self.back, 1 << 20)
            if more == b"":
                raise ConnectionError("Chromium has ended")
            self.rest += more
        message, self.rest = self.rest.split(b"\0", 1)
        return json.loads(message)

    def ask(self, method, **params):
        number = next(self.numbers)
        message = {"id": number, "method": method, "params": params}
        if self.session:
            message["sessionId"] = self.session
        os.write(self.out, json.dumps(message).encode() + b"\0")
        end = time.monotonic() + PATIENCE
        while True:
            heard = self.hear(end)
            if heard.get("id") == number:
                if "error" in heard:
                    raise RuntimeError(f"{method}: {heard['error']}")
                return heard["result"]
            self.seen.append(heard)

    def value(self, expression):
        result = self.ask("Runtime.evaluate", expression=expression, returnByValue=True, awaitPromise=True)
        if "exceptionDetails" in result:
            raise RuntimeError(f"{expression}: {result['exceptionDetails']}")
        return result["result"].get("value")

    def until(self, expression):
        end = time.monotonic() + PATIENCE
        while not (value := self.value(expression)) and time.monotonic() < end:
            time.sleep(0.1)
        return value

    def key(self, name, text=None):
        codes = {"Tab": 9, "Enter": 13, "Space": 32}
        key = {"key": " " if name == "Space" else name, "code": name, "windowsVirtualKeyCode": codes[name]}
        typed = {"Enter": "\r", "Space": " "}.get(name)
        self.ask("Input.dispatchKeyEvent", type="keyDown", **key, **({"text": typed} if typed else {}))
        self.ask("Input.dispatchKeyEvent", type="keyUp", **key)

    def type(self, text):
        self.ask("Input.insertText", text=text)

    def picture(self, name):
        data = self.ask("Page.captureScreenshot", captureBeyondViewport=True)["data"]
        Path(FOLDER, name).write_bytes(base64.b64decode(data))

    def width(self, width):
        self.ask("Emulation.setDeviceMetricsOverride", width=width, height=900, deviceScaleFactor=1, mobile=width < 600)

    def troubles(self):
        """What the page complained of, but for answers that were refused on purpose."""
        out = []
        for m in self.seen:
            p = m.get("params", {})
            if m.get("method") == "Runtime.exceptionThrown":
                out.append(p["exceptionDetails"].get("exception", {}).get("description", "?"))
            elif m.get("method") == "Log.entryAdded" and p["entry"]["level"] == "error" and "401" not in p["entry"]["text"]:
                out.append(p["entry"]["text"])
        return out

    def hosts(self):
        urls = [m["params"]["request"]["url"] for m in self.seen if m.get("method") == "Network.requestWillBeSent"]
        return {u for u in urls if not u.startswith((URL, "data:", "about:"))}

    def close(self):
        self.ask("Page.navigate", url="about:blank")
        self.session = None
        self.ask("Browser.close")
        self.process.wait(PATIENCE)


INSIDE = "!document.getElementById('content').hidden"
ACTIVE = "(document.activeElement || document.body || {})"


def sign_in(b):
    b.ask("Page.navigate", url=URL + "/")
    say(b.until(f"{ACTIVE}.id === 'token'"), "the page asks for a token, and one can type at once")
    b.picture("enter.png")
    b.type("rkt_wrong")
    b.key("Enter")
    said = b.until("document.getElementById('refused').textContent")
    say(said and "no account" in said, "a wrong token is refused with the reason", said)
    b.type(TOKEN)
    b.key("Enter")
    say(b.until(INSIDE), "Enter signs in", b.value("document.body.innerText"))


def by_keyboard(b):
    """Tab reaches whatever can be used, in the order of the page, and it shows where one is."""
    b.value(f"{ACTIVE}.blur()")
    b.ask("Page.bringToFront")
    wanted = b.value("[...document.querySelectorAll('a, button, input, summary')].filter((e) => e.checkVisibility()).length")
    reached, unmarked = set(), []
    for _ in range(wanted + 1):  # once around, through the browser's own
        b.key("Tab")
        if b.value(f"{ACTIVE} === document.body"):
            continue
        reached.add(b.value(f"[...document.querySelectorAll('*')].indexOf({ACTIVE})"))
        unmarked += b.value(f"getComputedStyle({ACTIVE}).outlineStyle === 'none' ? [{ACTIVE}.outerHTML.slice(0, 80)] : []")
    say(len(reached) == wanted, "Tab reaches everything that can be used", f"{len(reached)} of {wanted}")
    say(unmarked == [], "and shows where one is", unmarked)
    b.value("[...document.querySelectorAll('#keyring-list tr')].find((e) => e.firstChild.textContent === 'demo').querySelector('summary').focus()")
    b.key("Enter")
    users = b.until("[...document.querySelectorAll('#keyring-list details[open] li')].map((e) => e.textContent).join()")
    say(users == "demo-client", "Enter shows who uses a keyring", users)


def main():
    b = Browser()
    sign_in(b)
    say(b.until("document.querySelectorAll('#member-list li').length > 0"), "the members are there")
    say(b.until("document.querySelectorAll('.spark').length === 6"), "the load is there as pictures")
    # The label of a keyring is what an administrator typed.
    evil = "<img src=x onerror=alert(1)>"
    say(b.until(f"[...document.querySelectorAll('#keyring-list tbody th')].some((e) => e.textContent === {json.dumps(evil)})"),
        "a label that looks like HTML is shown as it is")
    say(b.value("document.querySelectorAll('main img').length") == 0, "and stays text")
    for width in WIDTHS:
        b.width(width)
        b.value("new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)))")
        wide = b.value("[...document.querySelectorAll('body *')].filter((e) => !e.closest('.skip, thead, nav') && e.getBoundingClientRect().right > innerWidth + 1)"
                       ".map((e) => e.tagName + '.' + e.className).join()")
        say(b.value("document.documentElement.scrollWidth <= innerWidth") and wide == "", f"at {width} pixels nothing is cut off", wide)
        b.picture(f"{width}.png")
    by_keyboard(b)
    say(b.troubles() == [], "the browser complains of nothing", b.troubles())
    say(b.hosts() == set(), "and asks nobody else", b.hosts())
    b.close()


main()
sys.exit(1 if failed else 0)
