# SPDX-License-Identifier: Apache-2.0
"""Tests the records of signatures: signatures.py MODULE TOKEN SCENARIO [ARGUMENT...]

A record must be in a core's own file, under a seal, at the moment when its signature arrives."""
import base64
import ctypes
import hashlib
import json
import mmap
import os
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from cluster import DIR, PIN, outcome, ringkeep, settle
from cryptography.hazmat.primitives import serialization
from gateway_fixture import Gateway
from token_session import CLASS, ECDSA, ECDSA_SHA256, LABEL, RSA_SHA256, TOKEN, YES, Token, mechanism

RSA_PKCS, RSA_RAW, OAEP, PSS, RSA_SHA512, SHA256_PSS, SHA256, EDDSA = 1, 3, 9, 0xD, 0x42, 0x43, 0x250, 0x1057
ML_DSA, SLH_DSA, EXTERNAL_MU, MECHANISM_INVALID, PUBLIC, PRIVATE = 0x1D, 0x2E, 0x403C, 0x70, 2, 3
DIGEST_INFO = bytes.fromhex("3031300d060960864801650304020105000420")
MODULE, RING = sys.argv[1:3]
token = Token(MODULE, RING, PIN)


def sha256(data):
    return hashlib.sha256(data).digest()


def records_of(digest):
    wanted = f'"digest":"{digest.hex()}"'.encode()
    for path in DIR.glob("m*/core/audit"):
        with path.open("rb") as file, mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ) as log:
            at, end = 0, log.find(b"\0", 32768)
            while (at := log.find(wanted, at + 1, end)) > 0 and log.find(b'{"seal"', at) > 0:
                yield json.loads(log[log.rfind(b"\n", 0, at) + 1:log.find(b"\n", at)])


def recorded(digest, signature, public=None):
    found = [r for r in records_of(digest) if r["signature"] == signature[:16].hex()]
    assert found, f"no record of {digest.hex()}"
    assert found[0]["client"] and found[0]["object"] and "times" not in found[0], found
    assert public is None or found[0]["public_key"] == sha256(public).hex(), found


def create(kind, *options):
    name = "key-" + os.urandom(4).hex()
    ringkeep("key", "create", RING, "--label", name, "--type", kind, *options)
    settle(RING)
    return name, find(name)


def find(name, of_class=PRIVATE):
    return token.find({LABEL: name.encode(), CLASS: of_class})


def marked(kind, public_size):
    """Returns a new key's name, handle and raw public key."""
    name, key = create(kind, "--record-signatures", "on")
    pem = ringkeep("key", "export-public", RING, name)
    if kind.startswith("rsa"):
        return name, key, serialization.load_pem_public_key(pem).public_numbers().n.to_bytes(public_size, "big")
    return name, key, base64.b64decode(b"".join(pem.splitlines()[1:-1]))[-public_size:]


def with_parameter(number, *fields):
    parameter = (ctypes.c_ulong * len(fields))(*fields)
    whole = (ctypes.c_ulong * 3)(number, ctypes.addressof(parameter), ctypes.sizeof(parameter))
    whole.kept = parameter
    return whole


def use(name, how, key, data):
    out, size = ctypes.create_string_buffer(65536), ctypes.c_ulong(65536)
    token.call(name + "Init", mechanism(how) if isinstance(how, int) else how, key)
    token.call(name, data, out, ctypes.byref(size))
    return out.raw[:size.value]


def signs(how, key, public=None, prepare=bytes, digest=sha256):
    message = os.urandom(64)
    recorded(digest(message), use("Sign", how, key, prepare(message)), public)


def mechanisms():
    _, key, public = marked("ec:P-256", 65)
    signs(ECDSA_SHA256, key, public)
    signs(ECDSA, key, public, sha256)
    signs(ECDSA, key, public, lambda m: m * 2, lambda m: sha256(m * 2))
    part = os.urandom(100000)
    token.call("SignInit", mechanism(ECDSA_SHA256), key)
    for _ in range(3):
        token.call("SignUpdate", part)
    recorded(sha256(part * 3), token.output("SignFinal"), public)
    _, key, public = marked("ed25519", 32)
    signs(EDDSA, key, public)
    for _ in range(5):
        use("Sign", EDDSA, key, public)
    assert len(list(records_of(sha256(public)))) >= 5, "identical signatures share a record"


def rsa():
    name, key, public = marked("rsa:2048", 256)
    signs(RSA_SHA256, key, public)
    signs(RSA_SHA512, key, public, digest=lambda m: hashlib.sha512(m).digest())
    signs(with_parameter(SHA256_PSS, SHA256, 2, 32), key, public)
    signs(with_parameter(PSS, SHA256, 2, 32), key, public, sha256)
    signs(RSA_PKCS, key, public, lambda m: DIGEST_INFO + sha256(m))
    signs(RSA_RAW, key, public, lambda m: b"\0\1" + b"\xff" * 202 + b"\0" + DIGEST_INFO + sha256(m))
    for number in RSA_PKCS, RSA_RAW:
        signs(number, key, public)
        assert outcome(use, "Decrypt", number, key, b"\0" + os.urandom(255)) == MECHANISM_INVALID
    for block in b"\0\1\xff", b"\1\0", b"\2":
        recorded(sha256(block), use("Sign", RSA_RAW, key, block))
    oaep = with_parameter(OAEP, SHA256, 2, 1, 0, 0)
    assert use("Decrypt", oaep, key, use("Encrypt", oaep, find(name, PUBLIC), b"text")) == b"text"
    names = {TOKEN: YES, LABEL: b"recovers"}
    key = token.make("GenerateKeyPair", mechanism(0), {0x121: 2048, **names}, {0x109: YES, **names}, ctypes.byref(ctypes.c_ulong()))
    ringkeep("key", "config", RING, "recovers", "--record-signatures", "on")
    recorded(sha256(b"recovered"), use("SignRecover", RSA_PKCS, key, b"recovered"))


def post_quantum():
    _, key, public = marked("ml-dsa:44", 1312)
    signs(ML_DSA, key, public)
    signs(EXTERNAL_MU, key, public, digest=bytes)
    _, key, public = marked("slh-dsa:sha2-128f", 32)
    signs(SLH_DSA, key, public)


def copies():
    """Each use is repeated, so that it reaches every keyring of a group."""
    name, key = create("ec:P-256")
    early, unused, digest = token.copy(key), token.copy(key), os.urandom(32)
    use("Sign", ECDSA, early, digest)
    ringkeep("key", "config", RING, name, "--record-signatures", "on")
    settle(RING)
    for handle in [key, early, token.copy(key), token.copy(early), token.copy(early, {TOKEN: YES, LABEL: b"copy"})] * 4:
        signs(ECDSA_SHA256, handle)
    token.call("DestroyObject", key)
    settle(RING)
    for handle in [early, unused] * 4:
        signs(ECDSA_SHA256, handle)
    assert not list(records_of(digest)), "an unmarked key has a record"


def twin(name):
    token.copy(find(name), {TOKEN: YES, LABEL: b"twin"})


def gateway(name):
    from kmip import enums
    from kmip.pie.client import ProxyKmipClient
    g, message = Gateway(name), os.urandom(64)
    ringkeep("key", "create", RING, "served", "--type", "ed25519", "--record-signatures", "on")
    g.transit("keys/served/rotate")
    signature = g.transit("sign/served", input=base64.b64encode(message).decode())["signature"]
    recorded(sha256(message), base64.b64decode(signature.removeprefix("vault:v2:")))
    files = (str(g.directory / file) for file in ("client.crt", "client.key", "ca.crt"))
    usage, algorithm = enums.CryptographicUsageMask, enums.CryptographicAlgorithm.RSA
    with ProxyKmipClient("127.0.0.1", g.port + 2, *files, ssl_version="PROTOCOL_TLS", config_file=os.devnull) as kmip:
        _, uid = kmip.create_key_pair(algorithm, 2048, public_usage_mask=[usage.VERIFY], private_usage_mask=[usage.SIGN])
        kmip.activate(uid)
        ringkeep("key", "config", RING, uid.replace("-", ""), "--record-signatures", "on")
        how = {"cryptographic_algorithm": algorithm, "hashing_algorithm": enums.HashingAlgorithm.SHA_256,
               "padding_method": enums.PaddingMethod.PKCS1v15}
        recorded(sha256(message), kmip.sign(message, uid, how))


def threads(name, other):
    """Concurrent calls are combined, or share multi-buffer batches with those of the unmarked key."""
    def run(key):
        session = token.another()
        for _ in range(20):
            digest = os.urandom(32)
            signature = session.use("Sign", ECDSA, key, digest)
            if key == keys[0]:
                recorded(digest, signature)
    keys = [find(name), find(other)]
    with ThreadPoolExecutor(16) as pool:
        list(pool.map(run, keys * 8))


def load(name, stop):
    """Signs until the file `stop` exists, and prints the fields that each record must have."""
    def run(key):
        session = token.another()
        while DIR.exists() and not Path(stop).exists():
            digest = os.urandom(32)
            signature = session.use("Sign", ECDSA, key, digest)
            os.write(1, f'"digest":"{digest.hex()}","signature":"{signature[:16].hex()}"\n'.encode())
    with ThreadPoolExecutor(32) as pool:
        list(pool.map(run, [find(name)] * 32))


def slow_disk(name, seconds):
    """While every sync takes that long, so does every signature."""
    key = find(name)
    for _ in range(4):
        began = time.monotonic()
        signs(ECDSA_SHA256, key)
        assert time.monotonic() - began >= float(seconds), "the signature did not wait for a sync"


globals()[sys.argv[3]](*sys.argv[4:])
