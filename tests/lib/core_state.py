#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""A second implementation of the core's state slots and of secure transport mode (hsm-sim/core/tamper/transport.c).

opens CORE_DIR MTK_FILE            prints how many slots open under the MTK alone
event CORE_DIR MTK_FILE REASON     checks that both slots hold this tamper event
unseal CORE_DIR MTK_FILE KEY_FILE  opens the SMK set with this unseal key; prints its id and the form of its slot
verification CORE_DIR MTK_FILE STRING_FILE
known                              prints the known answers of tests/unit/hsm-sim/hsm_tamper.c"""
import hashlib
import struct
import sys
from pathlib import Path

from backup import hk
from cryptography.hazmat.primitives.asymmetric.x25519 import X25519PrivateKey, X25519PublicKey
from ringkeep_export.crypto import xaes_open
from ringkeep_export.errors import Unreadable


def bodies(core: str, key: bytes) -> list[bytes]:
    out = []
    for slot in (Path(core, name).read_bytes() for name in ("state.0", "state.1")):
        try:
            out.append(xaes_open(hk(key, b"", "state", slot[8:24]), slot[40:64], slot[:64], slot[64:]))
        except Unreadable:
            pass
    return out


def transport_key(mtk: bytes, string: str) -> bytes:
    return hk(string.strip().replace("-", "").encode(), mtk, "transport", b"")


def verification(key: bytes, body: bytes) -> str:
    return hk(key, b"", "transport-check", hashlib.sha256(body).digest(), 8).hex("-", 2)


def unseal(body: bytes, key: bytes) -> str:
    """Follows hsm-sim/core/state/unseal_slots.h."""
    core_id = body[38:54]
    cluster_at = 346 + 5 * struct.unpack_from("<I", body, 342)[0] + 60
    cluster_id, smk_set = body[cluster_at:cluster_at + 16], body[cluster_at + 64:cluster_at + 248]
    key_id = hk(key, b"", "unseal-key-id", core_id, 8)
    _, boxed, _, public, share, wrapped = struct.unpack_from("BB8s32s32s48s", body, body.index(key_id) - 2)
    if boxed:
        private = X25519PrivateKey.from_private_bytes(hk(key, b"", "unseal-key-private", core_id))
        wrapping = hk(private.exchange(X25519PublicKey.from_public_bytes(share)), share + public, "unseal-key-wrap", core_id)
    else:
        wrapping = hk(key, share, "unseal-key-wrap", core_id)
    cuk = xaes_open(wrapping, bytes(24), cluster_id, wrapped)
    xaes_open(cuk, smk_set[:24], b"ringkeep/1/smk-set" + cluster_id, smk_set[24:])
    assert key not in body and cuk not in body
    return f"{key_id.hex()} {'boxed' if boxed else 'direct'}"


def known() -> None:
    """An empty core with the event "lid" at time 7."""
    body = struct.pack("<I", 5) + bytes(2 + 32 + 80 + 2 * 112 + 4 + 4 + 32 + 24 + 8) + struct.pack("<IBIBQ", 1, 1, 12, 1, 7) + b"lid"
    key = transport_key(bytes([1] * 32), "0123456789abcdef" * 2)
    print(key.hex(), verification(key, body), sep="\n")


def inspect(what: str, core: str, mtk_file: str, argument: str = "") -> None:
    mtk = Path(mtk_file).read_bytes()
    if what == "opens":
        print(len(bodies(core, mtk)))
    elif what == "unseal":
        print(unseal(bodies(core, mtk)[0], Path(argument).read_bytes()))
    elif what == "event":
        reason = argument.encode()
        first, second = bodies(core, mtk)
        for body in first, second:
            at = body.index(reason) - 14
            assert body[0] == 5 and struct.unpack_from("<BIB", body, at) == (1, 9 + len(reason), 1)
    else:
        key = transport_key(mtk, Path(argument).read_text())
        first, second = bodies(core, key)
        assert first == second
        print(verification(key, first))


if __name__ == "__main__":
    known() if sys.argv[1] == "known" else inspect(*sys.argv[1:])
