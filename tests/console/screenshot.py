# SPDX-License-Identifier: Apache-2.0
"""Saves the overview to the given file, for screenshot.sh."""
import sys
from pathlib import Path

from page import Page

with Page() as page:
    page.sign_in("alice")
    page.shows("Healthy")
    page.screen(1280, page.value("Math.ceil(probe.all('section')[2].getBoundingClientRect().bottom) + 22"))
    page.screenshot(Path(sys.argv[1]))
