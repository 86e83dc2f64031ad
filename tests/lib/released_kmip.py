# SPDX-License-Identifier: Apache-2.0
"""Records a release's KMIP key, or uses it later: released_kmip.py record|use|revoked GATEWAY_DIRECTORY PORT RECORDING"""
import json
import sys
from pathlib import Path

from kmip import enums
from kmip.pie.client import ProxyKmipClient

CBC = {"block_cipher_mode": enums.BlockCipherMode.CBC, "padding_method": enums.PaddingMethod.PKCS5}
action, gateway, port, recording = sys.argv[1:]
plaintext, record = Path(recording, "short").read_bytes(), Path(recording, "kmip.json")
files = {"cert": f"{gateway}/client.crt", "key": f"{gateway}/client.key", "ca": f"{gateway}/ca.crt"}

with ProxyKmipClient("127.0.0.1", int(port), **files) as kmip:
    if action == "record":
        uid = kmip.create(enums.CryptographicAlgorithm.AES, 256, name="orders")
        kmip.activate(uid)
        ciphertext, iv = kmip.encrypt(plaintext, uid, CBC)
        record.write_text(json.dumps([uid, ciphertext.hex(), iv.hex()]))
    else:
        uid, ciphertext, iv = json.loads(record.read_text())
        name = kmip.attribute_factory.create_attribute(enums.AttributeType.NAME, "orders")
        assert kmip.locate(attributes=[name]) == [uid]
        state = enums.State.DEACTIVATED if action == "revoked" else enums.State.ACTIVE
        assert kmip.get_attributes(uid, ["State"])[1][0].attribute_value.value == state
        assert kmip.decrypt(bytes.fromhex(ciphertext), uid, CBC, bytes.fromhex(iv)) == plaintext
        # KMIP can revoke and destroy only a key whose KMIP record it can read.
        kmip.revoke(enums.RevocationReasonCode.CESSATION_OF_OPERATION, uid)
        kmip.destroy(uid)
        assert kmip.locate(attributes=[name]) == []
