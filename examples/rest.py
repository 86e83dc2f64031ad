#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Gives clients access to a keyring through the REST API. Clients that already have access are skipped, so it is safe
to run again.
    rest.py https://192.0.2.1:8443 ca.crt token delegation payments web-1 web-2 ..
token: a file with the API token of an account with the operator role. delegation: the delegation token that
`ringkeep po delegate ACCOUNT --out delegation` wrote, which replaces the PO's password."""
import json
import ssl
import sys
import urllib.error
import urllib.request
from pathlib import Path


class Member:
    def __init__(self, url, ca, token):
        self.url, self.token = url + "/api/v1/", token
        self.trust = ssl.create_default_context(cafile=ca)

    def call(self, command, **arguments):
        """Runs a CLI command, such as "keyring assign". Uses GET without arguments, and POST with them."""
        request = urllib.request.Request(self.url + command.replace(" ", "/"), headers={"Authorization": f"Bearer {self.token}"})
        if arguments:
            request.data = json.dumps(arguments).encode()
            request.add_header("Content-Type", "application/json")
        try:
            with urllib.request.urlopen(request, context=self.trust, timeout=60) as answer:
                return json.load(answer)
        except urllib.error.HTTPError as refused:
            return json.load(refused)  # {"ok": false, "error": .., "text": ..}


def main(url, ca, token, delegation, keyring, *clients):
    member = Member(url, ca, Path(token).read_text(encoding="utf-8").strip())
    po = [{"purpose": "po", "lent": Path(delegation).read_text(encoding="utf-8").strip()}]
    code = 0
    for client in clients:
        answer = member.call("keyring assign", keyring=keyring, client=client, logins=po)
        if answer["ok"]:
            print(f"{client}: may use {keyring}")
        elif answer["error"] == "EXISTS":
            print(f"{client}: might already")
        else:
            print(f"{client}: {answer['text']}", file=sys.stderr)
            code = 1
    return code


if __name__ == "__main__":
    if len(sys.argv) < 7:
        sys.exit(__doc__)
    sys.exit(main(*sys.argv[1:]))
