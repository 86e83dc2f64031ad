#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Stores a KMIP object of each kind, and writes their values into the directory kmip: export_kmip.py GATEWAY_DIRECTORY PORT"""
import sys
from pathlib import Path

from cryptography.hazmat.primitives.asymmetric import rsa
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat, PublicFormat
from kmip import enums
from kmip.pie import objects
from kmip.pie.client import ProxyKmipClient

gateway, port = sys.argv[1:]
RSA, AES, PKCS1 = enums.CryptographicAlgorithm.RSA, enums.CryptographicAlgorithm.AES, enums.KeyFormatType.PKCS_1
key, out = rsa.generate_private_key(65537, 2048), Path("kmip")
out.mkdir()

with ProxyKmipClient("127.0.0.1", int(port), cert=f"{gateway}/client.crt", key=f"{gateway}/client.key", ca=f"{gateway}/ca.crt") as kmip:
    for name, bits in ("k-aes", 256), ("k-xts", 512):
        uid = kmip.create(AES, bits, name=name)
        (out / name).write_bytes(kmip.get(uid).value)
        kmip.activate(uid)
    kmip.revoke(enums.RevocationReasonCode.KEY_COMPROMISE, uid, compromise_occurrence_date=1)
    uid = kmip.create(AES, 256, name="k-master")
    for name in "k-first", "k-second":
        (out / name).write_bytes(kmip.get(uid).value)
        uid = kmip.rekey(uid)
    (out / "k-master").write_bytes(kmip.get(uid).value)
    private = key.private_bytes(Encoding.DER, PrivateFormat.TraditionalOpenSSL, NoEncryption())
    for stored, value in (
        (objects.SecretData(b"a passphrase", enums.SecretDataType.PASSWORD, name="k-secret"), b"a passphrase"),
        (objects.OpaqueObject(b"opaque", enums.OpaqueDataType.NONE, name="k-opaque"), b"opaque"),
        (objects.PrivateKey(RSA, 2048, private, PKCS1, [enums.CryptographicUsageMask.SIGN], "k-private"), key.private_bytes(Encoding.DER, PrivateFormat.PKCS8, NoEncryption())),
        (objects.PublicKey(RSA, 2048, key.public_key().public_bytes(Encoding.DER, PublicFormat.PKCS1), PKCS1, name="k-public"),
         key.public_key().public_bytes(Encoding.PEM, PublicFormat.SubjectPublicKeyInfo)),
    ):
        kmip.register(stored)
        (out / stored.names[0]).write_bytes(value)
