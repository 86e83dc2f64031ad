# SPDX-License-Identifier: Apache-2.0
"""An OpenID issuer and Kubernetes API server on loopback."""
import base64
import http.server
import json
import ssl
import threading
import time

from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import padding, rsa

DISCOVERY, KEYS, REVIEWS = "/.well-known/openid-configuration", "/openid/v1/jwks", "/apis/authentication.k8s.io/v1/tokenreviews"


def url64(data):
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        server, body = self.server, self.rfile.read(int(self.headers.get("Content-Length", 0)))
        bearer = self.headers.get("Authorization", "").removeprefix("Bearer ")
        server.requests.append((self.path, bearer))
        server.responsive.wait(120)
        if server.down:
            return
        status, answer = server.overrides.get(self.path) or server.answer(self.path, bearer, body)
        text = json.dumps(answer).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text)

    do_POST = do_GET

    def log_message(self, *_):
        pass


class Issuer(http.server.ThreadingHTTPServer):
    """Serves with tls.crt and tls.key of a directory. Use it in a `with` statement."""

    def __init__(self, directory):
        super().__init__(("127.0.0.1", 0), Handler)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(directory / "tls.crt", directory / "tls.key")
        self.socket = tls.wrap_socket(self.socket, server_side=True)
        self.url, self.ca = f"https://127.0.0.1:{self.server_port}", (directory / "ca.crt").read_text()
        self.requests, self.overrides, self.live, self.reviewers = [], {}, {}, set()
        self.down, self.responsive = False, threading.Event()
        self.responsive.set()
        self.rotate()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def __exit__(self, *_):
        self.responsive.set()
        self.shutdown()
        self.server_close()

    def handle_error(self, *_):
        """A client that rejects the certificate or the response closes its connection early."""

    def rotate(self):
        self.key = rsa.generate_private_key(65537, 2048)

    def key_set(self):
        modulus = url64(self.key.public_key().public_numbers().n.to_bytes(256, "big"))
        return {"keys": [{"kty": "RSA", "use": "sig", "kid": modulus[:8], "n": modulus, "e": "AQAB"}]}

    def token(self, **claims):
        claims = {"iss": self.url, "aud": ["gateway"], "sub": "ci", "exp": time.time() + 3600, **claims}
        claims = {name: value for name, value in claims.items() if value is not None}
        text = ".".join(url64(json.dumps(part).encode()) for part in ({"alg": "RS256"}, claims))
        token = text + "." + url64(self.key.sign(text.encode(), padding.PKCS1v15(), hashes.SHA256()))
        self.live[token] = claims
        return token

    def answer(self, path, bearer, body):
        if path == DISCOVERY:
            return 200, {"issuer": self.url, "jwks_uri": self.url + "/keys"}
        if path != "/keys" and bearer not in self.live and bearer not in self.reviewers:
            return 401, {"kind": "Status"}
        if path in ("/keys", KEYS):
            return 200, self.key_set()
        if path != REVIEWS or bearer not in self.reviewers:
            return 403, {"kind": "Status"}
        spec = json.loads(body)["spec"]
        if claims := self.live.get(spec["token"]):
            audiences = [name for name in spec["audiences"] if name in claims["aud"]]
            return 201, {"status": {"authenticated": True, "user": {"username": claims["sub"]}, "audiences": audiences}}
        return 201, {"status": {"user": {}, "error": "invalid bearer token"}}
