# SPDX-License-Identifier: Apache-2.0
"""Saves the overview and the applications in the given directory, for screenshot.sh."""
import sys
from pathlib import Path

from page import DIR, PO, Page

with Page() as page:
    page.sign_in("alice")
    page.shows("Healthy")
    page.screen(1280, page.value("Math.ceil(probe.all('section')[2].getBoundingClientRect().bottom) + 22"))
    page.screenshot(Path(sys.argv[1], "console.png"))
    page.go("applications")
    page.form("Show")
    page.submit(PO)
    page.finish({"Keyring password": (DIR / "gateway/transit.pin").read_text().strip()})
    page.go("applications")
    page.shows("app-shop")
    page.shows("connected")
    page.screen(1280, page.value("Math.ceil(probe.all('section').pop().getBoundingClientRect().bottom) + 22"))
    page.screenshot(Path(sys.argv[1], "console-applications.png"))
