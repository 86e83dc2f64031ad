# SPDX-License-Identifier: Apache-2.0
"""Opens the cluster's keys, which a backup seals to the recovery key."""
from . import keys, libcrypto
from .backup import Backup
from .codec import Reader
from .crypto import gcm_open, hk, key_id, sha256, x25519, x25519_public
from .errors import require

KEM_CIPHERTEXT, KEM_PUBLIC = 1088, 1184


def unseal(sealed: bytes, aad: bytes, label: str, private: bytes, kem_seed: bytes | None = None) -> bytes:
    """Opens what is sealed to an X25519 key, or in suite 2 to that and an ML-KEM-768 key."""
    reader = Reader(sealed)
    ciphertext, ephemeral = reader.take(KEM_CIPHERTEXT if kem_seed else 0), reader.take(32)
    shared, salt = x25519(private, ephemeral), ephemeral + x25519_public(private)
    if kem_seed:
        kem = keys.post_quantum_private(keys.ML_KEM, 2, kem_seed)
        shared = libcrypto.decapsulate(kem, ciphertext) + shared
        salt = sha256(b"ringkeep/2/hybrid", ciphertext, ephemeral, libcrypto.public_key(kem)[-KEM_PUBLIC:], x25519_public(private))
    return gcm_open(hk(shared, salt, label, b""), aad, reader.rest())


def open_box(backup: Backup, secret: bytes) -> bytes:
    """Takes the combined shares."""
    ids = backup.cluster_id + backup.smk_id
    private = hk(secret, b"", "recovery", ids)
    require(x25519_public(private) == backup.recovery_key, "its shares do not give its recovery key")
    kem_seed = hk(secret, b"", "recovery-kem", ids, 64) if backup.suite == 2 else None
    return unseal(backup.box, backup.clear, "backup", private, kem_seed)


class Box:
    def __init__(self, plain: bytes) -> None:
        reader = Reader(plain)
        reader.take(80)  # CUK, DK and the domain's id
        self.rows_key, smk_set = reader.take(32), reader.take(144)
        require(smk_set[0] in (1, 2))
        self.smks = {key_id(smk): smk for smk in (smk_set[8:40], smk_set[40:72])[:smk_set[0]]}
        membership_size, record_size = reader.number(4), reader.number(4)
        reader.take(membership_size)
        self.cluster_record = reader.take(record_size)
