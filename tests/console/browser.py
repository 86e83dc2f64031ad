# SPDX-License-Identifier: Apache-2.0
"""One headless Chromium, driven through its DevTools protocol over two pipes."""
import base64
import itertools
import json
import os
import select
import subprocess
import time
from pathlib import Path

TIMEOUT_S = int(os.environ.get("PATIENCE", 60))
OPTIONS = [
    "--headless=new", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--hide-scrollbars", "--no-first-run",
    "--no-proxy-server", "--disable-background-networking", "--disable-component-update", "--disable-extensions", "--disable-sync",
    "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost", "--ignore-certificate-errors",
    "--password-store=basic", "--disable-lcd-text", "--remote-debugging-pipe",
]
KEYS = {"Backspace": 8, "Tab": 9, "Enter": 13, "Escape": 27}


def wait(what, condition):
    """Returns the condition's first true value."""
    end = time.monotonic() + TIMEOUT_S
    while not (value := condition()):
        if time.monotonic() > end:
            raise TimeoutError(f"waited in vain for {what}")
        time.sleep(0.1)
    return value


class Browser:
    def __init__(self, directory: Path):
        # Browser.setDownloadBehavior would lift the limit of one download for each click or key, which users have.
        self.downloads = directory / "downloads"
        preferences = directory / "profile/Default/Preferences"
        preferences.parent.mkdir(parents=True, exist_ok=True)
        earlier = json.loads(preferences.read_text()) if preferences.exists() else {}
        preferences.write_text(json.dumps({**earlier, "download": {"default_directory": str(self.downloads)}}))
        commands, self.out = os.pipe()
        self.back, replies = os.pipe()
        self.process = subprocess.Popen(
            ["sh", "-c", 'exec chromium "$@" 3<&0 4>&1 </dev/null >/dev/null 2>&1', "sh", *OPTIONS, f"--user-data-dir={directory}/profile",
             "about:blank"], stdin=commands, stdout=replies, env={"PATH": os.environ["PATH"], "HOME": str(directory)})
        os.close(commands)
        os.close(replies)
        self.numbers, self.seen, self.rest, self.session = itertools.count(1), [], b"", None
        tabs = wait("a tab", lambda: [t for t in self.ask("Target.getTargets")["targetInfos"] if t["type"] == "page"])
        self.session = self.ask("Target.attachToTarget", targetId=tabs[0]["targetId"], flatten=True)["sessionId"]
        for domain in ("Page", "Runtime", "Log", "Network"):
            self.ask(f"{domain}.enable")
        self.ask("Emulation.setFocusEmulationEnabled", enabled=True)
        self.screen()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        os.close(self.out)  # Chromium exits when this pipe closes
        os.close(self.back)
        try:
            self.process.wait(10)
        finally:
            self.process.kill()

    def receive(self):
        while b"\0" not in self.rest:
            if not select.select([self.back], [], [], max(TIMEOUT_S, 60))[0]:
                raise TimeoutError("Chromium does not answer")
            if not (more := os.read(self.back, 1 << 20)):
                raise ConnectionError("Chromium has exited")
            self.rest += more
        message, self.rest = self.rest.split(b"\0", 1)
        return json.loads(message)

    def ask(self, method, **params):
        request = {"id": next(self.numbers), "method": method, "params": params, **({"sessionId": self.session} if self.session else {})}
        os.write(self.out, json.dumps(request).encode() + b"\0")
        while (message := self.receive()).get("id") != request["id"]:
            self.seen.append(message)
        if "error" in message:
            raise RuntimeError(f"{method}: {message['error']}")
        return message["result"]

    def events(self, method, since=0):
        self.ask("Browser.getVersion")  # a round trip collects the pending events
        return [message["params"] for message in self.seen[since:] if message.get("method") == method]

    def value(self, expression):
        result = self.ask("Runtime.evaluate", expression=expression, returnByValue=True, awaitPromise=True, userGesture=True)
        if "exceptionDetails" in result:
            raise RuntimeError(f"{expression}: {result['result'].get('description')}")
        return result["result"].get("value")

    def until(self, expression):
        def attempt():
            try:
                return self.value(expression)
            except RuntimeError:  # the page is navigating
                return None
        return wait(expression, attempt)

    def key(self, name):
        key = {"key": name, "code": name, "windowsVirtualKeyCode": KEYS[name]}
        self.ask("Input.dispatchKeyEvent", type="keyDown", text="\r" if name == "Enter" else "", **key)
        self.ask("Input.dispatchKeyEvent", type="keyUp", **key)

    def screen(self, width=1280, height=860, scheme="light"):
        self.ask("Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=1, mobile=False)
        self.ask("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": scheme}])

    def screenshot(self, path: Path):
        path.write_bytes(base64.b64decode(self.ask("Page.captureScreenshot")["data"]))

    def downloaded(self, name) -> Path:
        path = self.downloads / name
        wait(f"the download of {name}", lambda: path.exists() and path.stat().st_size > 0)
        return path
