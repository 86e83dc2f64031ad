# SPDX-License-Identifier: Apache-2.0
"""oidc_provider.py PORT PID [PEM]: an OpenID provider on loopback, for as long as process PID lives and at most an hour.

It checks the client secret, the redirect URI and PKCE, and signs everybody in as user-1. A test may add `claims` (JSON) or
`forge` to the authorization request to get a bad ID token, `userinfo` (JSON) for that endpoint's claims, `access_token` to choose
that token, and `hold` to delay the token until GET /release. With a certificate and key in PEM, it uses HTTPS.
"""
import base64
import hashlib
import json
import secrets
import ssl
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import parse_qsl, unquote_plus, urlencode

from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import padding, rsa

ISSUER = f"{'https' if sys.argv[3:] else 'http'}://127.0.0.1:{sys.argv[1]}"
CLIENT = ["ringkeep", 's3cret: "+&']
KEY = rsa.generate_private_key(65537, 2048)
codes, tokens, released = {}, {}, threading.Event()


def encode(data):
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def id_token(request):
    now, forge = int(time.time()), request.get("forge")
    claims = {"iss": ISSUER, "sub": "user-1", "aud": request["client_id"], "nonce": request["nonce"], "iat": now, "exp": now + 300}
    claims.update(json.loads(request.get("claims", "{}")))
    signed = ".".join(encode(json.dumps(part).encode()) for part in ({"alg": "none" if forge == "none" else "RS256"}, claims))
    signature = KEY.sign((forge or signed).encode(), padding.PKCS1v15(), hashes.SHA256())
    return f"{signed}.{'' if forge == 'none' else encode(signature)}"


class Provider(BaseHTTPRequestHandler):
    def reply(self, status, body, **headers):
        data = json.dumps(body).encode()
        self.send_response(status)
        for name, value in {"Content-Type": "application/json", "Content-Length": len(data), **headers}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(data)

    def do_GET(self):
        path, _, query = self.path.partition("?")
        if path == "/.well-known/openid-configuration":
            self.reply(200, {"issuer": ISSUER, "authorization_endpoint": f"{ISSUER}/authorize", "token_endpoint": f"{ISSUER}/token",
                             "jwks_uri": f"{ISSUER}/keys", "userinfo_endpoint": f"{ISSUER}/userinfo"})
        elif path == "/userinfo" and (request := tokens.get(self.headers["Authorization"])):
            self.reply(200, {"sub": "user-1", **json.loads(request.get("userinfo", "{}"))})
        elif path == "/release":
            released.set()
            self.reply(200, {})
        elif path == "/keys":
            self.reply(200, {"keys": [{"kty": "RSA", "e": "AQAB", "n": encode(KEY.public_key().public_numbers().n.to_bytes(256, "big"))}]})
        elif path == "/authorize":
            code, request = secrets.token_hex(16) + '/+ "&', dict(parse_qsl(query))
            codes[code] = request
            self.reply(302, {}, Location=f"{request['redirect_uri']}?{urlencode({'code': code, 'state': request['state']})}")
        else:
            self.reply(404, {})

    def do_POST(self):
        form = dict(parse_qsl(self.rfile.read(int(self.headers["Content-Length"])).decode()))
        client = base64.b64decode(self.headers.get("Authorization", "").removeprefix("Basic ")).decode().split(":")
        request = codes.pop(form.get("code"), None)
        if [unquote_plus(part) for part in client] != CLIENT:
            self.reply(401, {"error": "invalid_client"})
        elif (request is None or form["redirect_uri"] != request["redirect_uri"] or form["grant_type"] != "authorization_code"
              or encode(hashlib.sha256(form["code_verifier"].encode()).digest()) != request["code_challenge"]):
            self.reply(400, {"error": "invalid_grant"})
        else:
            token = request.get("access_token", secrets.token_hex(16) + "/+=")
            tokens[f"Bearer {token}"] = request
            if "hold" in request:
                released.wait(60)
            self.reply(200, {"token_type": "Bearer", "access_token": token, "id_token": id_token(request)})


server = ThreadingHTTPServer(("127.0.0.1", int(sys.argv[1])), Provider)
if sys.argv[3:]:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(sys.argv[3])
    server.socket = context.wrap_socket(server.socket, server_side=True)
threading.Thread(target=server.serve_forever, daemon=True).start()
end = time.monotonic() + 3600
while Path(f"/proc/{sys.argv[2]}").exists() and time.monotonic() < end:
    time.sleep(0.2)
