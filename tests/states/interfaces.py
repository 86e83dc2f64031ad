# SPDX-License-Identifier: Apache-2.0
"""The interfaces of matrix.py. `stopped` matches an interface's refusal of a use, and `kept` that of a destruction."""
import http.client
import json
import sys

import kmip_rules
import kms_rules
from cluster import BUILD, PIN, ringkeep
from library import Library
from token_session import NOT_PERMITTED, PROHIBITED, UNIQUE_ID, Refused, Token

RING = sys.argv[1]


class Pkcs11(Token):
    stopped, kept = str(NOT_PERMITTED), str(PROHIBITED)

    def __init__(self, name, module):
        super().__init__(str(module), RING, PIN)
        self.name = name

    def copy(self, key: int, attributes=None) -> int:
        """C_CopyObject has a code of its own for a disabled key, which counts as `stopped`."""
        try:
            return super().copy(key, attributes)
        except Refused as refusal:
            raise Refused(NOT_PERMITTED if refusal.args[0] == PROHIBITED else f"C_CopyObject: {refusal}") from refusal

    def handle(self, object_id: bytes) -> int:
        return self.find({UNIQUE_ID: object_id.hex().encode()})


class Api(Library):
    name, stopped, kept = "the C API", "170", "171|71"


class OldApi(Api):
    name = "the last release's library"


class CommandLine:
    name, stopped, kept = "the command line", "exit 1: .*(disabled|deactivated).*", "exit 1: .*(protected|--deletion allow).*"

    def __call__(self, command, *arguments, data=b"", ring=RING):
        return ringkeep(*command.split(), ring, *arguments, data=data)


class Transit:
    name, stopped, kept = "transit", "400 .*disabled.*", "400 .*(protected|deletion).*"

    def __call__(self, path, method="PUT", **body):
        g = kmip_rules.FIRST
        c = http.client.HTTPSConnection("127.0.0.1", g.port, timeout=60, context=g.tls())
        c.request(method, "/v1/transit/" + path, json.dumps(body), {"X-Vault-Token": (g.directory / "token").read_text().strip()})
        response = c.getresponse()
        answer = json.loads(response.read() or "{}")
        if response.status >= 300:
            raise Refused(f"{response.status} {answer}")
        return answer.get("data")


class Kmip(kmip_rules.Raw):
    name, stopped, kept = "KMIP", "PERMISSION_DENIED .*", "PERMISSION_DENIED .*(protected|deletion).*"

    def __call__(self, *request, **fields):
        answer = self.ask(*request, **fields)
        if isinstance(answer, str):
            raise Refused(f"{answer} {self.last.get('result_message')}")
        return answer


class Kms:
    name, stopped = "KMS", "9"  # FAILED_PRECONDITION

    def __call__(self, *request):
        code, *fields = kms_rules.call(*request)
        if code != 0:
            raise Refused(code)
        return fields


MODULES = [Pkcs11("PKCS#11", BUILD / "libringkeep-pkcs11.so"), *(Pkcs11("the last release's module", old + "/libringkeep-pkcs11.so") for old in sys.argv[5:])]
API, CLI, TRANSIT, KMIP, KMS = Api(BUILD / "libringkeep.so.0", RING, PIN), CommandLine(), Transit(), Kmip(kmip_rules.FIRST), Kms()
LIBRARIES = [API, *(OldApi(old + "/libringkeep.so.0", RING, PIN) for old in sys.argv[5:])]
