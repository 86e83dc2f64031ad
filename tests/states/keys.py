# SPDX-License-Identifier: Apache-2.0
"""Creates the keys of matrix.py: named keys with two versions, or KMIP's own keys, which have one."""
import os

import library
from cluster import outcome
from interfaces import API, CLI, KMIP, RING, TRANSIT
from kmip_rules import E, USE, attribute, named
from token_session import ECB

BY_TRANSIT = {"aes": {}, "ec": {"type": "ecdsa-p256"}, "rsa": {"type": "rsa-2048"}, "derived": {"derived": True}}
BY_COMMAND = {"wrapping": ["--usage", "wrap"], "extractable": ["--extractable"]}
BY_KMIP = "aes", "ec", "rsa", "kmip"
KMS_KEY, NOT_FOUND = "etcd", 8


def fresh_name() -> str:
    return "key-" + os.urandom(4).hex()


def create_in_kmip(kind, name):
    if kind in ("aes", "kmip"):
        return [KMIP.create(named(name), attribute("Cryptographic Usage Mask", USE.ENCRYPT.value | USE.DECRYPT.value))]
    algorithm, bits = (E.CryptographicAlgorithm.RSA, 2048) if kind == "rsa" else (E.CryptographicAlgorithm.ECDSA, 256)
    pair = KMIP("create_key_pair", common_template_attribute={"attribute": [
        named(name), attribute("Cryptographic Algorithm", algorithm), attribute("Cryptographic Length", bits)]})
    return pair["private_key_unique_identifier"] + pair["public_key_unique_identifier"]


class Key:
    def __init__(self, kind, name, by_kmip):
        self.kind, self.name = kind, name
        if by_kmip:
            self.uids = create_in_kmip(kind, name)
            for uid in self.uids if kind != "kmip" else []:  # KMIP does not destroy an active key
                KMIP("activate", uid)
        else:
            if kind in BY_TRANSIT:
                TRANSIT("keys/" + name, **BY_TRANSIT[kind])
            else:
                CLI("key create", "--label", name, "--type", "aes:256", *BY_COMMAND[kind])
            TRANSIT(f"keys/{name}/rotate")
        if kind != "kmip":
            TRANSIT(f"keys/{name}/config", deletion_allowed=True)
        latest = API.version(name)
        self.id, self.public, self.first = bytes(latest.key), bytes(latest.public), bytes(API.version(name, 1).key)

    def configure(self, options):
        CLI("key config", self.name, *options)

    def compromise(self):
        for uid in self.uids:
            KMIP("revoke", uid, revocation_reason={"revocation_reason_code": E.RevocationReasonCode.KEY_COMPROMISE})

    def exists(self):
        return outcome(API.operate, library.DECRYPT, self.first, ECB) != NOT_FOUND


class Keys:
    """The keys for one state. Ways share a key unless they change it."""

    def __init__(self, state):
        self.state, self.made, self.shared = state, [], {}

    def offers(self, way):
        if "keyring" in way.needs and RING == "pair":  # HA groups have no blobs, cloning or modules
            return False
        if self.state == "compromised":
            return way.kind in BY_KMIP and "versions" not in way.needs
        return way.kind != "kmip" or not self.state.startswith(("version-", "deny"))

    def get(self, way):
        if not way.changes and way.kind in self.shared:
            return self.shared[way.kind]
        name = KMS_KEY if way.kind == "aes" and not way.changes else fresh_name()
        self.made.append(Key(way.kind, name, self.state == "compromised" or way.kind == "kmip"))
        if not way.changes:
            self.shared[way.kind] = self.made[-1]
        return self.made[-1]

    def end(self):
        CLI("key config", KMS_KEY, "--deletion", "allow")
        TRANSIT("keys/" + KMS_KEY, "DELETE")
