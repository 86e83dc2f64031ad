# SPDX-License-Identifier: Apache-2.0
"""A mock of the Kubernetes API with RBAC. It stores Secrets, and controller.py adds the routes for pods."""
import base64
import json
import os
import re
import socket
import socketserver
import ssl
import threading
from http.server import BaseHTTPRequestHandler
from urllib.parse import parse_qsl

from network import IPV6, NODE, WORK, run


class Handler(BaseHTTPRequestHandler):
    def answer(self):
        body = json.loads(self.rfile.read(int(self.headers.get("Content-Length", 0))) or "{}")
        status, reply = self.server.decide(self.command, self.path, self.headers["Authorization"], body)
        data = json.dumps(reply if status < 300 else {"message": reply}).encode()
        self.send_response_only(status)
        self.send_header("Content-Length", str(len(data)))
        self.end_headers()
        self.wfile.write(data)

    do_DELETE = do_GET = do_POST = do_PUT = answer


class SecretStore(socketserver.TCPServer):
    address_family = socket.AF_INET6 if IPV6 else socket.AF_INET

    def __init__(self, namespace):
        super().__init__((NODE, 443), Handler)
        self.enter(namespace)
        self.routes = {("get", "", "secrets"): self.read, ("create", "", "secrets"): self.write, ("update", "", "secrets"): self.write,
                       ("delete", "", "secrets"): self.delete}
        run("openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=mock", "-addext", f"subjectAltName=IP:{NODE}",
            "-keyout", WORK / "api.key", "-out", WORK / "api.crt")
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(WORK / "api.crt", WORK / "api.key")
        self.socket = context.wrap_socket(self.socket, server_side=True)
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def enter(self, namespace):
        """Replaces the only namespace with an empty one."""
        self.namespace, self.secrets, self.rules = namespace, {}, {}

    def account(self, rules):
        """Returns the files of a service account with these RBAC rules."""
        token = os.urandom(16).hex()
        self.rules["Bearer " + token] = rules
        return {"token": token.encode(), "ca.crt": (WORK / "api.crt").read_bytes()}

    def decide(self, method, path, authorization, body):
        group, namespace, resource, name, part, query = re.fullmatch(
            r"/(?:api|apis/(\w+))/v1/namespaces/([^/]+)/(\w+)(?:/([^/?]+)(/\w+)?)?(?:\?(.*))?", path).groups("")
        verb = {"GET": "get" if name else "list", "POST": "create", "PUT": "update", "DELETE": "delete"}[method]
        if namespace != self.namespace or not any(
                group in rule["apiGroups"] and resource + part in rule["resources"] and verb in rule["verbs"]
                and name in rule.get("resourceNames", [name]) for rule in self.rules.get(authorization, [])):
            return 403, "forbidden"
        return self.routes[verb, group, resource + part](name, body or dict(parse_qsl(query)))

    def read(self, name, _):
        return (200, self.secrets[name]) if name in self.secrets else (404, "not found")

    def write(self, name, body):
        if name and name not in self.secrets:
            return 404, "not found"
        new = body["metadata"]
        if new["name"] in self.secrets and new.get("resourceVersion") != self.secrets[new["name"]]["metadata"]["resourceVersion"]:
            return 409, "conflict"
        new["resourceVersion"] = str(int(new.get("resourceVersion", 0)) + 1)
        new.setdefault("uid", os.urandom(8).hex())
        self.secrets[new["name"]] = body
        return 200 if name else 201, body

    def delete(self, name, body):
        if name not in self.secrets:
            return 404, "not found"
        if not body["preconditions"].items() <= self.secrets[name]["metadata"].items():
            return 409, "conflict"
        del self.secrets[name]
        return 200, {}

    def files(self, name):
        return {key: base64.b64decode(value) for key, value in self.secrets.get(name, {"data": {}})["data"].items()}

    def put(self, name, texts):
        self.secrets[name] = {"data": {key: base64.b64encode(text.encode()) for key, text in texts.items()}}
