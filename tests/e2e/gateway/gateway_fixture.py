# SPDX-License-Identifier: Apache-2.0
"""Shared by kms_rules.py and kmip_rules.py: checks, and a gateway from tests/lib/kms_kmip.sh."""
import http.client
import json
import os
import pathlib
import re
import ssl

DIR = pathlib.Path(os.environ["DIR"])
failed = []


def check(what, got, want=True):
    print(f"ok {what}" if got == want else f"not ok {what}: {got!r:.300}, not {want!r:.200}", flush=True)
    if got != want:
        failed.append(what)


class Gateway:
    def __init__(self, name):
        self.directory = DIR / name
        self.port = int(re.search(r"127.0.0.1:(\d+)", (self.directory / "env").read_text())[1])

    def tls(self):
        return ssl.create_default_context(cafile=self.directory / "ca.crt")

    def transit(self, path, **body):
        c = http.client.HTTPSConnection("127.0.0.1", self.port, timeout=60, context=self.tls())
        c.request("PUT", "/v1/transit/" + path, json.dumps(body), {"X-Vault-Token": (self.directory / "token").read_text().strip()})
        answer = json.load(c.getresponse())
        assert "data" in answer, answer
        return answer["data"]

    def logged(self, *values):
        lines = (self.directory / "access.log").read_text().split("\n")[:-1]
        return any(set(values) <= set(json.loads(line).values()) for line in lines)
