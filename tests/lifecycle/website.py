# SPDX-License-Identifier: Apache-2.0
"""An application from `app add`, which runs as the Crypto User. The first event that needs it creates it."""
import shutil
import ssl
from pathlib import Path

from application import CKO_CERTIFICATE, Missing
from commands import BASE, require
from world import FIRST_HOST

CONFIG, PIN, OFFICER_PIN, KEY = "site/ringkeep.conf", "site/pin", "site.officer.pin", "tls"


class Site:
    def __init__(self, w):
        self.w, self.token = w, None
        self.old_pin = None  # during a rotation
        w.admin(f"app add site --key {KEY} {w.po} {w.co}")
        w.online_clients.append("site")
        w.settle()
        self.restart()
        self.signature = self.token.sign(KEY)
        self.certify()
        w.back_up()

    def restart(self):
        """Starts a new process, and returns the old one."""
        # A restored cluster begins at this address, which `app add` and `app replace` omit once its member is gone.
        config, first = Path(CONFIG).read_text(), f"member = {FIRST_HOST}:{BASE + 1792}\n"
        if first not in config:
            Path(CONFIG).write_text(config + first)
        old, self.token = self.token, self.w.start_application(self.w.unique("site"))
        self.token.open(CONFIG, "site", PIN)
        return old

    def save_pin(self):
        return shutil.copy(PIN, self.w.unique("secrets/site"))

    def officer(self, command):
        return self.w.user(f"{command} --role krco", OFFICER_PIN, CONFIG)

    def certify(self):
        path = self.w.state.site_certificate = self.w.unique("site.crt")
        self.officer(f"cert issue site {KEY} --self-signed --profile server --subject /CN=site --san site --out {path}")
        self.officer(f"cert import site {path} --label {KEY} --replace")

    def refuses(self, pin):
        self.w.user("key list site", pin, CONFIG, codes=(4,))

    def signs(self, token):
        try:
            signature = token.sign(KEY)
        except Missing:
            return False
        token.verify(KEY, signature)
        token.verify(KEY, self.signature)
        return True

    def check_new_logins(self):
        state = self.w.state
        for pin in filter(None, (self.old_pin, PIN)):
            with self.w.new_login("site", config=CONFIG, pin=pin) as token:
                require(self.signs(token) != state.site_key_deleted,
                        "the site's key works, but is deleted" if state.site_key_deleted else "the site's key is missing")
                if not state.site_key_deleted:
                    expected = ssl.PEM_cert_to_DER_cert(Path(state.site_certificate).read_text())
                    require(token.read(CKO_CERTIFICATE, KEY) == expected, "the site has another certificate")
