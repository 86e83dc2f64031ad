#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Mutates the inputs of ringkeep-export: export_mutations.py RECORDING ROUNDS SEED

RECORDING is the unpacked data of a release from 55745ca on. Sealed inputs are mutated in plaintext and sealed again, so
that the parsers below the encryption see them. A parser may accept an input or raise Unreadable, and nothing else."""
import contextlib
import io
import json
import random
import struct
import sys
from pathlib import Path

from cryptography.hazmat.primitives.asymmetric import rsa
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat, PublicFormat

sys.dont_write_bytecode = True
sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "lib"))
import backup  # noqa: E402
from ringkeep_export import entries, guards, inputs, keyrings, kmip, named, record, shares  # noqa: E402
from ringkeep_export.backup import Backup, Row, Table  # noqa: E402
from ringkeep_export.box import Box  # noqa: E402
from ringkeep_export.codec import Message  # noqa: E402
from ringkeep_export.crypto import hk, xaes_key, xaes_open  # noqa: E402
from ringkeep_export.errors import Unreadable  # noqa: E402
from ringkeep_export.index import Index  # noqa: E402
from ringkeep_export.recipient import Recipient  # noqa: E402

recording, rounds, seed = Path(sys.argv[1]), int(sys.argv[2]), sys.argv[3]
chance = random.Random(seed)
share_files = [str(recording / f"made-with/shares/share-{x}.txt") for x in (1, 3)]
path = recording / "made-with/all.rkbackup"
original, source = path.read_bytes(), backup.read(str(path))
plain_box = backup.checked_box(source, share_files)
box = Box(plain_box)
rows = list(source.rows(box.rows_key))
demo = keyrings.find(rows, "demo", False)
demo_record = record.open_record(demo.record, record.KEYRING, source.cluster_id, box.smks)
password = inputs.password_forms((recording / "secrets/demo.pin").read_bytes())[0]
opener = keyrings.opener(demo_record, demo_record.keyring_key(record.KRCO, password), box.smks)
blobs = [Message(row.value).string(1) for row in rows if row.table == Table.OBJECT and row.key[:16] == demo.id]
blobs = [blob for blob in blobs if len(blob) < 4096]
records = [blob for blob in blobs if named.space_of(opener.open(blob)) in (named.KEY_SPACE, named.KMIP_SPACE)]
rules = record.open_record(box.cluster_record, record.CLUSTER, source.cluster_id, box.smks).annex[record.APPROVAL_RULES]
quorum = keyrings.find(rows, "quorum", False)
rsa_key = rsa.generate_private_key(65537, 1024)
recipient = rsa.RSAPublicNumbers(65537, chance.getrandbits(2048) | 1 << 2047 | 1).public_key()


def mutate(data: bytes) -> bytes:
    out = bytearray(data)
    for _ in range(chance.choice((1, 1, 2, 5))):
        at = chance.randrange(min(len(out), chance.choice((16, 64, 400, len(out)))) or 1)
        size = chance.choice((1, 1, 1, 2, 4, 8))
        new = chance.choice((chance.randbytes(size), bytes(size), b"\xff" * size, bytes([chance.randrange(8)])))
        start, end, new = chance.choice([(at, at + len(new), new)] * 6 + [(at, at, new), (at, at + size, b""), (at, len(out), b"")])
        out[start:end] = new
    return bytes(out)


def seal(key: bytes, nonce: bytes, header: bytes, plain: bytes) -> bytes:
    return AESGCM(xaes_key(key, nonce)).encrypt(nonce[12:], plain, header)


def mutated_object(blob: bytes) -> bytes:
    key, nonce, end = opener._keys[blob[4], blob[8:56]], blob[104:127], 128 + int.from_bytes(blob[96:100], "little") + 16
    sections = [xaes_open(key, nonce + b"A", blob[:128], blob[128:end]), xaes_open(key, nonce + b"K", blob[:128], blob[end:])]
    which = chance.randrange(2)
    kept = chance.choice((0, 64)) if which else 0  # a record's value follows K's head and the record's id
    sections[which] = sections[which][:kept] + mutate(sections[which][kept:])
    header = blob[:96] + struct.pack("<II", *map(len, sections)) + blob[104:128]
    return header + seal(key, nonce + b"A", header, sections[0]) + seal(key, nonce + b"K", header, sections[1])


def object_row(blob: bytes) -> Row:
    return Row(Table.OBJECT, demo.id + blob[56:72], bytes([0x0A, len(blob) & 0x7F | 0x80, len(blob) >> 7]) + blob)


def keyring() -> None:
    """Damage to one object must not end the export."""
    victim = chance.choice(chance.choice((blobs, records)))
    others = [blob for blob in (blobs if victim in records and chance.randrange(4) == 0 else records) if blob is not victim]
    choices = entries.Choices(guards.Guards(guards.parse_rules(rules), demo.id), frozenset(guards.GUARDS), [b"context"], source.time)
    try:
        with contextlib.closing(Index(opener, False)) as index:
            index.load(map(object_row, [*others, mutated_object(victim) if chance.randrange(8) else mutate(victim).ljust(128)]), demo.id)
            index.select([], print)
            for stored in index.chosen():
                for entry in entries.entries_of(stored, choices):
                    assert json.dumps(entry.fields) and not (entry.secret and "left_out" in entry.fields)
    except Unreadable as problem:
        raise AssertionError(problem) from problem


def file() -> None:
    data = mutate(original) if chance.randrange(2) else original[:(at := chance.randrange(len(original)))] + mutate(original[at:])
    Backup(io.BytesIO(data)).verify()
    assert data == original, "a modified backup was accepted"


def chunk() -> None:
    """The last chunk is read before the trailer."""
    plain = mutate(b"".join(struct.pack("<BBI", row.table, len(row.key), len(row.value)) + row.key + row.value for row in chance.sample(rows, 5)))
    sealed = struct.pack("<I", len(plain) | 1 << 31) + AESGCM(box.rows_key).encrypt(bytes(11) + b"\1", plain, source.id)
    list(keyrings.each(Backup(io.BytesIO(source.clear + source.box + sealed)).rows(box.rows_key)))


def keyring_record() -> None:
    sealed = chance.choice((demo, quorum)).record
    key = hk(box.smks[sealed[8:24]], b"", "record", source.cluster_id)
    body = mutate(xaes_open(key, sealed[64:88], sealed[:96], sealed[96:]))
    header = sealed[:56] + struct.pack("<I", len(body)) + sealed[60:96]
    keyrings.obstacle(record.Record(header + seal(key, header[64:88], header, body), key))


def ttlv(tag: int, kind: int, value: bytes) -> bytes:
    return struct.pack(">II", tag << 8 | kind, len(value)) + value + bytes(-len(value) % 8)


def kmip_value() -> None:
    kind, value = chance.choice(((kmip.BYTES, rsa_key.private_bytes(Encoding.DER, PrivateFormat.TraditionalOpenSSL, NoEncryption())),
                                 (kmip.BYTES, rsa_key.public_key().public_bytes(Encoding.DER, PublicFormat.PKCS1)),
                                 (kmip.STRUCTURE, b"".join(ttlv(tag, kmip.BIG, chance.randbytes(8)) for tag in kmip.RSA_NUMBERS))))
    fields = ttlv(kmip.KEY_BLOCK, kmip.STRUCTURE, ttlv(kmip.KEY_VALUE, kmip.STRUCTURE, ttlv(kmip.KEY_MATERIAL, kind, value)))
    material = kmip.material(mutate(fields))
    chance.choice((kmip.private_key, kmip.public_key))(material)


TARGETS = [
    keyring, file, chunk, keyring_record, kmip_value,
    lambda: Box(mutate(plain_box[112:]).rjust(len(plain_box))),
    lambda: shares.Manifest(mutate(source.manifest), source.recovery_key),
    lambda: shares.parse(inputs.saved_text(mutate(Path(share_files[0]).read_text().encode(chance.choice(("utf-8", "utf-16")))))),
    lambda: inputs.password_oddity(mutate("password\r\n".encode(chance.choice(("utf-8-sig", "utf-16"))))),
    lambda: guards.parse_rules(mutate(rules)),
    lambda: Recipient(mutate(recipient.public_bytes(chance.choice((Encoding.DER, Encoding.PEM)), PublicFormat.SubjectPublicKeyInfo)), "sha256").wrap(b"key"),
]
refused = 0
for number in range(rounds):
    for target in TARGETS:
        try:
            target()
        except Unreadable:
            refused += 1
        except Exception:
            print(f"round {number} of seed {seed} failed", file=sys.stderr)
            raise
assert 0 < refused < rounds * len(TARGETS)
print(f"{rounds * len(TARGETS)} inputs, of which {refused} were refused")
