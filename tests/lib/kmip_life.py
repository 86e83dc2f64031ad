# SPDX-License-Identifier: Apache-2.0
"""Takes KMIP keys through their life: kmip_life.py GATEWAY_DIRECTORY PORT NAME:STEP[,STEP...]...

A step in capitals is the state that the key must have. NAME.kmip keeps its identifier and a ciphertext."""
import json
import os
import sys
from pathlib import Path

from kmip import enums
from kmip.pie.client import ProxyKmipClient
from kmip.pie.exceptions import KmipOperationFailure
from kmip.pie.objects import SymmetricKey

CBC = {"block_cipher_mode": enums.BlockCipherMode.CBC, "padding_method": enums.PaddingMethod.PKCS5}
REASONS = {"compromise": enums.RevocationReasonCode.KEY_COMPROMISE, "retire": enums.RevocationReasonCode.SUPERSEDED}


def encrypts(kmip, uid):
    try:
        return bool(kmip.encrypt(b"new", uid, CBC))
    except KmipOperationFailure:
        return False


def obtain(kmip, name, step):
    """Returns the identifier of a key, without using or activating it."""
    if step == "register":
        return kmip.register(SymmetricKey(enums.CryptographicAlgorithm.AES, 256, os.urandom(32), name=name))
    if step == "generate":
        return kmip.create(enums.CryptographicAlgorithm.AES, 256, name=name)
    return kmip.locate(attributes=[kmip.attribute_factory.create_attribute(enums.AttributeType.NAME, name)])[0]


def run(kmip, name, step):
    saved = Path(f"{name}.kmip")
    if step == "create":
        uid = kmip.create(enums.CryptographicAlgorithm.AES, 256, name=name)
        kmip.activate(uid)
        saved.write_text(json.dumps([uid, *(part.hex() for part in kmip.encrypt(b"old", uid, CBC))]))
        return
    if step == "create_pair":
        usage = enums.CryptographicUsageMask
        _, uid = kmip.create_key_pair(enums.CryptographicAlgorithm.RSA, 2048, public_name=name, private_name=name,
                                      public_usage_mask=[usage.ENCRYPT], private_usage_mask=[usage.DECRYPT])
        saved.write_text(json.dumps([uid, "", ""]))
        return
    if step in ("register", "generate", "find"):
        saved.write_text(json.dumps([obtain(kmip, name, step), "", ""]))
        return
    uid, ciphertext, iv = json.loads(saved.read_text())
    attribute = kmip.attribute_factory.create_attribute(enums.AttributeType.NAME, name)
    if step in REASONS:
        kmip.revoke(REASONS[step], uid)
    elif step == "destroy":
        kmip.destroy(uid)
    elif step == "activate":
        kmip.activate(uid)
    elif step == "rekey":
        uid = kmip.rekey(uid)
        saved.write_text(json.dumps([uid, *(part.hex() for part in kmip.encrypt(b"old", uid, CBC))]))
    elif step == "get":
        kmip.get(uid)
    elif step == "encrypt":
        kmip.encrypt(b"new", uid, CBC)
    elif step == "edit":
        kmip.modify_attribute(uid, attribute=attribute)
    elif step == "locate":
        assert kmip.locate(attributes=[attribute]) == [uid], name
    elif step == "ABSENT":
        assert uid not in kmip.locate(), name
    else:
        state = kmip.get_attributes(uid, ["State"])[1][0].attribute_value.value.name
        assert state == step, f"{name} is {state}"
        assert kmip.decrypt(bytes.fromhex(ciphertext), uid, CBC, bytes.fromhex(iv)) == b"old", name
        assert encrypts(kmip, uid) == (step == "ACTIVE"), name


gateway, port, *keys = sys.argv[1:]
files = {"cert": f"{gateway}/client.crt", "key": f"{gateway}/client.key", "ca": f"{gateway}/ca.crt"}
with ProxyKmipClient("127.0.0.1", int(port), **files) as client:
    for key, steps in (argument.split(":") for argument in keys):
        for one in steps.split(","):
            run(client, key, one)
