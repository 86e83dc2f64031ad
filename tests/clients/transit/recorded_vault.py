# SPDX-License-Identifier: Apache-2.0
"""A Vault on loopback that replays OpenBao's answers to each path in their order, or with BAO=PROGRAM, records them."""
import atexit
import base64
import http.client
import http.server
import json
import os
import pathlib
import re
import socket
import ssl
import subprocess
import threading

from cryptography.hazmat.primitives import hashes, keywrap, serialization
from cryptography.hazmat.primitives.asymmetric import padding

from common import DIR, b64, eventually

RECORDING = pathlib.Path(__file__).parents[2] / "vectors/vault-copy.json"
TOKEN = "test-root"
WRAPPING = "ringkeep-copy-ID"


def wrap(pem, key):
    temporary, oaep = os.urandom(32), padding.OAEP(padding.MGF1(hashes.SHA256()), hashes.SHA256(), None)
    return b64(serialization.load_pem_public_key(pem.encode()).encrypt(temporary, oaep) +
               keywrap.aes_key_wrap_with_padding(temporary, base64.b64decode(key)))


class Recorder:
    def __init__(self, program):
        with socket.create_server(("127.0.0.1", 0)) as free:
            self.port = free.getsockname()[1]
        self.answers = {"credit": "Test keys and answers of OpenBao 2.6.2 (MPL-2.0), recorded by tests/e2e/gateway/gateway_copy_long.sh."}
        with open(DIR / "bao.log", "w") as log:
            server = subprocess.Popen([program, "server", "-dev", "-dev-no-store-token", f"-dev-root-token-id={TOKEN}",
                                       f"-dev-listen-address=127.0.0.1:{self.port}"], stdout=log, stderr=log,
                                      env={"HOME": DIR, "PATH": os.defpath, "AWS_EC2_METADATA_DISABLED": "true"})
        atexit.register(server.kill)
        atexit.register(self.save)
        eventually(lambda: "Root Token" in (DIR / "bao.log").read_text())

    def send(self, method, path, body=None, token=TOKEN):
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=120)
        connection.request(method, "/v1/" + path, body and json.dumps(body), {"Authorization": "Bearer " + token})
        response = connection.getresponse()
        answer = json.loads(response.read() or "{}")
        return [response.status, {name: answer[name] for name in ("data", "errors") if name in answer}]

    def answer(self, name, method, path, body, token):
        kept = result = self.send(method, path, body, token)
        if "/byok-export/" in path and result[0] == 200:  # each run has another wrapping key
            kind, key = result[1]["data"]["type"], path.split("/")[-1]
            route = {"hma": "hmac-key/{}", "aes": "encryption-key/{}", "cha": "encryption-key/{}"}.get(kind[:3], "signing-key/{}?format=der")
            kept = self.send("GET", "transit/export/" + route.format(key))
        kept, runs = json.loads(without_id(json.dumps(kept))), self.answers.setdefault(name, [])
        if runs and runs[-1][1:] == kept:
            runs[-1][0] += 1
        else:
            runs.append([1, *kept])
        return result

    def save(self):
        lines = (json.dumps({name: runs}, separators=(",", ":"))[1:-1] for name, runs in self.answers.items())
        RECORDING.write_text("{\n" + ",\n".join(lines) + "\n}\n")


class Player:
    def __init__(self):
        self.answers, self.wrapping, self.pem = json.loads(RECORDING.read_text()), WRAPPING, None

    def answer(self, name, method, path, body, _token):
        if found := re.search("ringkeep-copy-[0-9a-f]+", path + json.dumps(body)):
            self.wrapping = found[0]
        run = next(run for run in self.answers[name] if run[0] > 0)
        run[0] -= 1
        status, answer = json.loads(json.dumps(run[1:]).replace(WRAPPING, self.wrapping))
        if path.endswith(self.wrapping + "/import"):
            self.pem = body["public_key"]
        elif (method, status) == ("GET", 200) and path.endswith(self.wrapping):
            answer["data"]["keys"]["1"]["public_key"] = self.pem
        elif "/byok-export/" in path and status == 200:
            answer["data"]["keys"] = {version: wrap(self.pem, key) for version, key in answer["data"]["keys"].items()}
        return status, answer


def first_answers():
    """Returns each request's first answer to an authorized token, for a check that must not advance the replay."""
    recorded = json.loads(RECORDING.read_text())
    del recorded["credit"]
    return {name: next((run[1:] for run in runs if run[1] != 403), None) for name, runs in recorded.items()}


def without_id(text):
    return re.sub("ringkeep-copy-[0-9a-f]+", WRAPPING, text)


class Handler(http.server.BaseHTTPRequestHandler):
    disable_nagle_algorithm = True

    def do_GET(self):
        body = json.loads(self.rfile.read(int(self.headers.get("Content-Length", 0))) or "null")
        path = self.path.removeprefix("/v1/")
        name = without_id(f"{self.command} {path}")
        self.server.requests.append(name)
        token = self.headers["Authorization"].removeprefix("Bearer ")
        status, answer = self.server.fault(name) or self.server.source.answer(name, self.command, path, body, token)
        text = json.dumps(answer).encode() if status != 204 else b""
        location = f"Location: {answer}{self.path}\r\n".encode() if status == 307 else b""
        self.wfile.write(b"HTTP/1.0 %d -\r\n%sContent-Length: %d\r\n\r\n%s" % (status, location, len(text), text))

    do_POST = do_DELETE = do_GET


class Vault(http.server.HTTPServer):
    def __init__(self, identity="gateway/tls", fault=None):
        """`fault` can answer a request in OpenBao's place. One that is given here must answer all."""
        super().__init__(("127.0.0.1", 0), Handler)
        if identity:
            tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            tls.load_cert_chain(DIR / f"{identity}.crt", DIR / f"{identity}.key")
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        self.source = Recorder(os.environ["BAO"]) if "BAO" in os.environ and not fault else Player()
        self.url = f"{'https' if identity else 'http'}://127.0.0.1:{self.server_port}"
        self.requests, self.fault = [], fault or (lambda name: None)
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def arrange(self, path, method="POST", **fields):
        """Changes OpenBao. A recording already contains the effect."""
        if isinstance(self.source, Recorder):
            status, answer = self.source.send(method, path, fields or None)
            assert status in (200, 204), (path, answer)

    def ask(self, path, **fields):
        status, answer = self.source.answer("application " + path, "POST" if fields else "GET", path, fields or None, TOKEN)
        assert status == 200, (path, answer)
        return answer["data"]
