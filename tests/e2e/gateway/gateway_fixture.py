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

    def timed(self, protocol, operation):
        """Returns the last access log entry of this kind, after checking its duration against the histogram."""
        lines = map(json.loads, (self.directory / "access.log").read_text().split("\n")[:-1])
        entry = [line for line in lines if (line["protocol"], line["operation"], line["ok"]) == (protocol, operation, True)][-1]
        c = http.client.HTTPConnection("127.0.0.1", self.port + 1, timeout=60)
        c.request("GET", "/metrics")
        labels = f'{{protocol="{protocol}",operation="{operation}",status="{entry["status"]}"}}'
        total = re.search(rf"(?m)^ringkeep_gateway_request_duration_seconds_sum{labels} (.*)", c.getresponse().read().decode())[1]
        assert 0 < entry["duration_ms"] < 60000 and entry["duration_ms"] <= float(total) * 1000 + 0.001, (entry, total)
        return entry

    def logged(self, *values):
        lines = (self.directory / "access.log").read_text().split("\n")[:-1]
        return any(set(values) <= set(json.loads(line).values()) for line in lines)
