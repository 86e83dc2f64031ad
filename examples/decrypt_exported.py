#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Decrypts a file of `ringkeep encrypt`, or a vault:vN: ciphertext, from standard input to standard output, without Ringkeep.

It follows docs/reference/ciphertexts.md, and takes the keys from the output of ringkeep-export. If it fails, discard its output."""
import argparse
import base64
import hashlib
import hmac
import itertools
import json
import struct
import sys
from pathlib import Path

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import padding
from cryptography.hazmat.primitives.ciphers.aead import AESGCM, ChaCha20Poly1305
from cryptography.hazmat.primitives.kdf.hkdf import HKDF
from cryptography.hazmat.primitives.keywrap import InvalidUnwrap, aes_key_unwrap_with_padding
from cryptography.hazmat.primitives.serialization import load_der_private_key, load_pem_private_key

FILE_LABEL, CHUNK, NONCE, TAG = b"ringkeep/1/file", 65536, 12, 16
MAX_TEXT = 32 << 20
DERIVED_SIZES = {"aes128-gcm96": 16, "aes192-gcm96": 24, "aes256-gcm96": 32, "chacha20-poly1305": 32}


def oaep(digest, label=None):
    return padding.OAEP(padding.MGF1(digest), digest, label)


def find_key(options, version, object_id=None):
    """Returns the key's entry in the manifest, and its value."""
    manifest = json.loads((options.export / "manifest.json").read_bytes())
    keys = [entry for entry in manifest["objects"] if "file" in entry and entry.get("part", "key") == "key"]
    if options.key:
        found = [e for e in keys if options.key == e["object"] or (options.key, version) == (e.get("name", e["label"]), e.get("version", 1))]
    else:
        found = [entry for entry in keys if entry["object"] == object_id]
    if len({entry["object"] for entry in found}) != 1:
        sys.exit(f"the export has {len(found)} keys that match version {version}: give --key with the key's name or object id")
    recipient, wrapped = load_pem_private_key(options.recipient.read_bytes(), None), (options.export / found[0]["file"]).read_bytes()
    size = (recipient.key_size + 7) // 8
    value = recipient.decrypt(wrapped[:size], oaep(getattr(hashes, manifest["recipient"]["hash"].upper())()))
    return found[0], aes_key_unwrap_with_padding(value, wrapped[size:]) if wrapped[size:] else value


def decrypt_file(options, source, sink):
    header = b"RKFILE" + source.read(26)
    form, method, size, version, object_id = struct.unpack("<6xHHHI16s", header)
    if form != 1 or method not in (1, 2, 3):
        sys.exit("the file has a newer format")
    _, key = find_key(options, version, object_id.hex())
    wrapped, check = source.read(size), source.read(32)
    if method == 3:
        secret = load_der_private_key(key, None).decrypt(wrapped, oaep(hashes.SHA256(), FILE_LABEL))
    else:
        secret = (AESGCM if method == 1 else ChaCha20Poly1305)(key).decrypt(wrapped[-NONCE:], wrapped[:-NONCE], FILE_LABEL)
    derived = HKDF(hashes.SHA256(), 64, None, FILE_LABEL + b"\0" + hashlib.sha256(header + wrapped).digest()).derive(secret)
    if not hmac.compare_digest(derived[32:], check):
        raise InvalidTag
    for index in itertools.count():
        chunk = source.read(CHUNK + TAG)
        is_last = len(chunk) < CHUNK + TAG
        sink.write(AESGCM(derived[:32]).decrypt(struct.pack("<QI", index, is_last), chunk, None))
        if is_last:
            return


def decrypt_text(options, text):
    version, _, encoded = text.strip().partition(b":")
    sealed, context, data = base64.b64decode(encoded, validate=True), options.context, options.associated_data
    entry, key = find_key(options, int(version))
    if entry["class"] == "private key":
        return load_der_private_key(key, None).decrypt(sealed, padding.PKCS1v15() if options.pkcs1v15 else oaep(hashes.SHA256()))
    kdf = entry.get("named_key", {}).get("derived")
    kind = entry["named_key"]["type"] if kdf else entry["type"]
    if kdf == "hkdf":
        key = HKDF(hashes.SHA256(), DERIVED_SIZES[kind], None, context).derive(key)
    elif kdf == "counter":
        key = hmac.digest(key, bytes(4) + context + (256).to_bytes(4, "big"), "sha256")[:DERIVED_SIZES[kind]]
    elif context and "context_as" in entry:
        data = b"ringkeep/1/context\0" + len(context).to_bytes(4, "big") + context + data if data else context
    return (ChaCha20Poly1305 if kind.startswith("chacha20") else AESGCM)(key).decrypt(sealed[:NONCE], sealed[NONCE:], data)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("export", type=Path, help="the directory that ringkeep-export has written")
    parser.add_argument("recipient", type=Path, help="the recipient's private key, in PEM without a password")
    parser.add_argument("--key", help="the key's name, label or object id; a file names its key itself")
    parser.add_argument("--context", type=base64.b64decode, default=b"", metavar="BASE64")
    parser.add_argument("--associated-data", type=base64.b64decode, default=b"", metavar="BASE64")
    parser.add_argument("--pkcs1v15", action="store_true", help="Vault made the ciphertext with this padding_scheme")
    options, source, sink = parser.parse_args(), sys.stdin.buffer, sys.stdout.buffer
    start = source.read(6)
    if start == b"RKFILE":
        decrypt_file(options, source, sink)
    elif start + source.read(1) == b"vault:v":
        sink.write(decrypt_text(options, source.read(MAX_TEXT)))
    else:
        sys.exit("the input is neither a file of 'ringkeep encrypt' nor a vault:vN: ciphertext")
    sink.flush()


if __name__ == "__main__":
    try:
        main()
    except OSError as failure:
        sys.exit(str(failure))
    except (InvalidTag, InvalidUnwrap, KeyError, TypeError, ValueError, struct.error):
        sys.exit("cannot decrypt: the input is damaged, or the key, recipient, context or associated data is wrong; discard the output")
