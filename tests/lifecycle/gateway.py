# SPDX-License-Identifier: Apache-2.0
"""The running gateway, and its transit and KMIP clients."""
import http.client
import json
import logging
import ssl
from contextlib import contextmanager
from pathlib import Path

from commands import BASE, CALL_SECONDS, Failure, eventually, note, require, run, spawn
from kmip.pie.client import ProxyKmipClient
from kmip.pie.exceptions import KmipOperationFailure

logging.disable()


class Gateway:
    def __init__(self):
        command = f"ringkeep-gateway --config {Path('gateway/gateway.conf').resolve()}"
        spawn("gateway", command, "gateway.log", WATCH_PID_FILE="gateway/gateway.pid")
        self.root_token = run(f"{command} root-token --ttl 0").stdout.strip()
        tls = ssl.create_default_context(cafile="gateway/ca.crt")
        self.connection = http.client.HTTPSConnection("127.0.0.1", BASE + 1797, timeout=CALL_SECONDS, context=tls)
        eventually("the gateway starts", lambda: self.request("sys/health?strict=true"))

    def request(self, path, body=None, token=None, refusal=None, method=None):
        """Returns the response's fields, or None for the status `refusal`."""
        try:
            self.connection.request(method or ("GET" if body is None else "PUT"), f"/v1/{path}",
                                    None if body is None else json.dumps(body),
                                    {"X-Vault-Token": token or self.root_token})
            response = self.connection.getresponse()
            text = response.read().decode()
        except (OSError, http.client.HTTPException) as error:
            self.connection.close()
            raise Failure(f"gateway: {path}: {error}") from None
        if response.status == refusal:
            return None
        require(response.status in (200, 204), f"gateway: {path}: {response.status} {text.strip()}")
        reply = json.loads(text or "{}")
        return reply.get("auth") or reply.get("data") or reply

    def write(self, path, /, **body):
        note(f"gateway: PUT /v1/{path}")
        self.connection.close()  # the gateway may have closed the idle connection
        return self.request(path, body)

    @contextmanager
    def kmip(self):
        try:
            with ProxyKmipClient("127.0.0.1", BASE + 1799, cert="gateway/client.crt", key="gateway/client.key", ca="gateway/ca.crt") as client:
                yield client
        except KmipOperationFailure as error:
            raise Failure(f"KMIP: {error}") from None
