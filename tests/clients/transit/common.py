# SPDX-License-Identifier: Apache-2.0
"""Shared by the transit checks. tests/lib/gateway.sh sets the environment."""
import base64
import http.client
import json
import os
import pathlib
import ssl
import subprocess
import sys
import time
import traceback

DIR = pathlib.Path(os.environ["DIR"])
FIRST, SECOND, ROOT, CA = (os.environ[name] for name in ("VAULT_ADDR", "SECOND_ADDR", "VAULT_TOKEN", "VAULT_CACERT"))
TLS = ssl.create_default_context(cafile=CA)


def b64(data):
    return base64.b64encode(data).decode()


def payload(text):
    """The bytes of vault:vN:BASE64."""
    return base64.b64decode(text.split(":")[2])


class Api:
    """One connection, for exact statuses and for requests that hvac would not send."""

    def __init__(self, token=ROOT, address=FIRST, tls=TLS, source=None):
        self.token = token
        self.connection = http.client.HTTPSConnection(address.removeprefix("https://"), context=tls, timeout=120,
                                                      source_address=source and (source, 0))

    def send(self, method, path, body=None, headers=None):
        data = json.dumps(body).encode() if isinstance(body, dict) else body
        self.connection.request(method, "/v1/" + path, data, {"X-Vault-Token": self.token, **(headers or {})})
        self.response = self.connection.getresponse()
        text = self.response.read()
        assert not text or self.response.getheader("Content-Type") == "application/json"
        return self.response.status, json.loads(text) if text else {}

    def call(self, method, path, body=None):
        status, answer = self.send(method, path, body)
        assert status in (200, 204), (path, status, answer)
        return answer.get("data") or answer.get("auth")

    def put(self, path, /, **fields):
        return self.call("PUT", path, fields)

    def get(self, path):
        return self.call("GET", path)

    def refuses(self, status, text, path, /, **fields):
        got, answer = self.send("PUT", path, fields)
        assert got == status and text in answer["errors"][0], (path, got, answer)

    def warns(self, text, path, **fields):
        status, answer = self.send("PUT", path, fields)
        assert status == 200 and text in " ".join(answer["warnings"] or []), (path, status, answer)
        return answer["auth"]

    def remarks(self, text, path, **fields):
        assert self.send("PUT", path, fields) == (204, {}), path
        request = self.response.getheader("X-Ringkeep-Warning")
        eventually(lambda: any(request in line and text in line for line in (DIR / "gateway/gateway.log").read_text().splitlines()))

    def issue(self, policy, **fields):
        """Returns a client whose token has only this policy."""
        name = os.urandom(4).hex()
        self.put("sys/policies/acl/" + name, policy=policy)
        return Api(self.put("auth/token/create", policies=[name], **fields)["client_token"])


def allow(path, *capabilities):
    return f'path "{path}" {{ capabilities = {json.dumps(capabilities or ["update"])} }}\n'


def hvac_client(token=ROOT, **options):
    import hvac  # slow to load, and not every script needs it
    return hvac.Client(url=FIRST, token=token, verify=CA, timeout=120, **options)


def raises(kind, function, *arguments, **options):
    try:
        function(*arguments, **options)
    except kind as error:
        return str(error)
    raise AssertionError(f"{function.__name__} did not raise {kind.__name__}")


def eventually(condition, seconds=60):
    deadline = time.monotonic() + seconds
    while not condition():
        assert time.monotonic() < deadline, "timed out"
        time.sleep(0.1)


def ringkeep(*arguments):
    return subprocess.run([os.environ["BUILD"] + "/ringkeep", "--config", DIR / "client/ringkeep.conf", *arguments,
                           "--pin-file", DIR / "secrets/demo.pin"], check=True, stdout=subprocess.PIPE).stdout


def run(scope):
    """Runs the functions check_NAME that the command line names, or all of them."""
    failed = False
    for name in sys.argv[1:] or [key.removeprefix("check_") for key in scope if key.startswith("check_")]:
        try:
            note = scope["check_" + name](Api())
            print("ok", name.replace("_", " ") + (f": {note}" if note else ""), flush=True)
        except Exception:
            print(traceback.format_exc(-3) + "not ok", name.replace("_", " "), flush=True)
            failed = True
    sys.exit(failed)
