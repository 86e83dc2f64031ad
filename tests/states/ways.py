# SPDX-License-Identifier: Apache-2.0
"""The ways of matrix.py. Each function prepares while the key is enabled, and returns the attempt."""
import base64
import ctypes
import dataclasses
import typing

import library
from cluster import DIR, PIN_FILE
from interfaces import API, CLI, KMIP, KMS, LIBRARIES, MODULES, TRANSIT
from keys import fresh_name
from kmip_rules import E, MODE
from token_session import (AES_GEN, CLASS, DATA, ECB, ECDSA, ECDSA_SHA256, EXTRACTABLE, KEY_TYPE, KWP, LABEL, TOKEN, UNWRAP, VALUE_LEN,
                           WRAP, YES, mechanism)

TEXT = base64.b64encode(DATA).decode()
ALL = []


@dataclasses.dataclass
class Way:
    interface: typing.Any
    effect: str  # a column of the table
    kind: str  # of the key; see keys.py
    needs: tuple  # "own": a key of its own; "versions": two of them; "keyring": no HA group; "module": the module `probe`
    prepare: typing.Callable

    def __post_init__(self):
        self.name = f"{self.interface.name} {self.prepare.__name__.split('_', 1)[1].replace('_', ' ')} ({self.kind})"
        self.destroys = self.effect in ("direct", "object", "named")
        self.changes = self.destroys or "own" in self.needs
        self.is_quick = self.kind != "rsa" and not {"own", "module"} & set(self.needs)


def way(interfaces, effect, kinds, *needs):
    each = interfaces if isinstance(interfaces, list) else [interfaces]
    return lambda prepare: ALL.extend(Way(i, effect, kind, needs, prepare) for i in each for kind in kinds.split())


def same(got, wanted=DATA):
    assert got == wanted, f"{got!r:.80}"


def file_with(data=None):
    path = DIR / fresh_name()
    if data is not None:
        path.write_bytes(data)
    return path


def sealed_by(object_id):
    return API.operate(library.ENCRYPT, object_id, ECB)


# -- PKCS#11 --

@way(MODULES, "produce", "aes")
def p11_encrypts(p, key):
    handle, sealed = p.handle(key.id), sealed_by(key.id)
    return lambda: same(p.use("Encrypt", ECB, handle), sealed)


@way(MODULES, "consume", "aes")
def p11_decrypts(p, key):
    handle, sealed = p.handle(key.id), sealed_by(key.id)
    return lambda: same(p.use("Decrypt", ECB, handle, sealed))


@way(MODULES, "old", "aes")
def p11_decrypts_with_version_1(p, key):
    handle, sealed = p.handle(key.first), sealed_by(key.first)
    return lambda: same(p.use("Decrypt", ECB, handle, sealed))


@way(MODULES, "produce", "ec")
def p11_signs_in_parts(p, key):
    handle = p.handle(key.id)
    return lambda: (p.call("SignInit", mechanism(ECDSA_SHA256), handle), p.call("SignUpdate", DATA * 4096), p.output("SignFinal"))


@way(MODULES, "consume", "ec")
def p11_verifies(p, key):
    handle, signature = p.handle(key.public), p.use("Sign", ECDSA, p.handle(key.id))
    return lambda: (p.call("VerifyInit", mechanism(ECDSA), handle), p.call("Verify", DATA, signature))


def wrapping(p, key):
    handle, other = p.handle(key.id), p.make("GenerateKey", mechanism(AES_GEN), {VALUE_LEN: 32, EXTRACTABLE: YES})
    return lambda: p.output("WrapKey", mechanism(KWP), handle, other)


@way(MODULES, "produce", "wrapping")
def p11_wraps(p, key):
    return wrapping(p, key)


@way(MODULES, "consume", "wrapping")
def p11_unwraps(p, key):
    handle, wrapped = p.handle(key.id), wrapping(p, key)()
    return lambda: p.make("UnwrapKey", mechanism(KWP), handle, wrapped, {CLASS: 4, KEY_TYPE: 0x1F})


def exporting(p, handle):
    by = p.make("GenerateKey", mechanism(AES_GEN), {VALUE_LEN: 32, WRAP: YES, UNWRAP: YES})
    return lambda: p.output("WrapKey", mechanism(KWP), by, handle)


@way(MODULES, "produce", "extractable")
def p11_exports_the_key(p, key):
    return exporting(p, p.handle(key.id))


@way(MODULES, "produce", "extractable")
def p11_exports_an_earlier_copy(p, key):
    return exporting(p, p.copy(p.handle(key.id)))


@way(MODULES, "produce", "ec")
def p11_signs_with_an_earlier_copy(p, key):
    copy = p.copy(p.handle(key.id))
    return lambda: p.use("Sign", ECDSA, copy)


@way(MODULES, "consume", "aes")
def p11_decrypts_with_an_earlier_copy_of_a_copy(p, key):
    copy, sealed = p.copy(p.copy(p.handle(key.id))), sealed_by(key.id)
    return lambda: same(p.use("Decrypt", ECB, copy, sealed))


@way(MODULES, "copy", "aes")
def p11_copies(p, key):
    handle = p.handle(key.id)
    return lambda: p.copy(handle)


@way(MODULES, "produce", "aes")
def p11_stores_an_earlier_copy_and_encrypts(p, key):
    copy = p.copy(p.handle(key.id))
    return lambda: p.use("Encrypt", ECB, p.copy(copy, {TOKEN: YES, LABEL: fresh_name().encode()}))


@way(MODULES, "direct", "aes")
def p11_destroys(p, key):
    handle = p.handle(key.first)
    return lambda: p.call("DestroyObject", handle)


# -- the C API --

@way(LIBRARIES, "produce", "ec")
def api_signs(c, key):
    return lambda: c.operate(library.SIGN, key.id, ECDSA)


@way(LIBRARIES, "produce", "ec")
def api_signs_in_a_queue(c, key):
    return lambda: c.queued(library.SIGN, key.id, ECDSA)


@way(LIBRARIES, "produce", "ec")
def api_signs_in_a_queue_with_an_earlier_copy(c, key):
    copy = c.copy(key.id)
    return lambda: c.queued(library.SIGN, copy, ECDSA)


@way(LIBRARIES, "consume", "aes")
def api_decrypts(c, key):
    sealed = sealed_by(key.id)
    return lambda: same(c.operate(library.DECRYPT, key.id, ECB, sealed))


@way(LIBRARIES, "copy", "aes")
def api_copies(c, key):
    return lambda: c.copy(key.id)


@way(API, "produce", "aes", "keyring")
def api_encrypts_with_an_earlier_blob(c, key):
    blob = c.extract(key.id)
    return lambda: sealed_by(blob)


@way(API, "produce", "aes", "keyring")
def api_encrypts_with_the_session_key_of_an_earlier_blob(c, key):
    blob = c.extract(key.id)
    return lambda: sealed_by(c.unlock(blob))


@way(API, "consume", "aes", "keyring")
def api_extracts_an_earlier_copy_and_decrypts(c, key):
    copy, sealed = c.copy(key.id), sealed_by(key.id)
    return lambda: same(c.operate(library.DECRYPT, c.extract(copy), ECB, sealed))


@way(LIBRARIES, "direct", "aes")
def api_destroys(c, key):
    return lambda: c.call("destroy", ctypes.c_char_p(key.first))


@way(LIBRARIES, "named", "aes")
def api_deletes(c, key):
    return lambda: c.call("named_delete", ctypes.c_char_p(key.name.encode()))


# -- the command line, and modules --

@way(CLI, "produce", "aes")
def cli_encrypts(run, key):
    return lambda: run("encrypt", key.name, "--in", "-", "--out", "-", data=DATA)


@way(CLI, "consume", "aes")
def cli_decrypts(run, key):
    sealed = file_with(run("encrypt", key.name, "--in", "-", "--out", "-", data=DATA))
    return lambda: same(run("decrypt", "--in", sealed, "--out", "-"))


@way(CLI, "produce", "aes")
def cli_computes_an_HMAC(run, key):
    return lambda: run("hmac", key.name, "--in", "-", data=DATA)


@way(CLI, "produce", "ec rsa")
def cli_signs(run, key):
    return lambda: run("sign", key.name, "--in", "-", "--out", "-", data=DATA)


@way(CLI, "consume", "ec")
def cli_verifies(run, key):
    signature = file_with(run("sign", key.name, "--in", "-", "--out", "-", data=DATA))
    return lambda: run("verify", key.name, "--in", "-", "--signature", signature, data=DATA)


@way(CLI, "produce", "ec")
def cli_requests_a_certificate(run, key):
    return lambda: run("cert request", key.name, "--subject", "/CN=test", "--out", "-")


@way(CLI, "produce", "ec", "keyring", "module")
def cli_signs_in_a_module(run, key):
    return lambda: run("module call", "probe", key.id.hex(), "--in", "-", data=b"s")


@way(CLI, "produce", "ec", "keyring", "module", "own")
def cli_signs_in_a_module_with_a_bound_key(run, key):
    run("module bind", "probe", key.name, "--confirm", key.name)
    return lambda: run("module call", "probe", key.id.hex(), "--in", "-", data=b"s")


def clone(key):
    CLI("key clone", key.name, "--to", "target", "--target-pin-file", PIN_FILE)


@way(CLI, "produce", "aes", "keyring", "own")
def cli_clones_and_encrypts(run, key):
    return lambda: (clone(key), run("encrypt", key.name, "--in", "-", "--out", "-", ring="target"))


@way(CLI, "produce", "aes", "keyring", "own")
def cli_updates_an_earlier_clone_and_encrypts(run, key):
    clone(key)
    return lambda: (clone(key), run("encrypt", key.name, "--in", "-", "--out", "-", ring="target"))


def extract(key):
    blob = file_with()
    CLI("key extract", key.name, "--out", blob)
    return blob


def destroy(key):
    CLI("key config", key.name, "--deletion", "allow")
    CLI("key destroy", key.name)


@way(API, "produce", "aes", "keyring", "own")
def api_encrypts_after_an_earlier_blob_is_inserted(_, key):
    blob = extract(key)
    return lambda: (CLI("key insert", blob), sealed_by(key.id))


@way(API, "produce", "aes", "keyring", "own")
def api_encrypts_after_a_return_from_a_blob(_, key):
    def attempt():
        blob = extract(key)
        destroy(key)
        CLI("key insert", blob)
        sealed_by(key.id)
    return attempt


@way(API, "produce", "aes", "own")
def api_encrypts_after_an_undeletion(_, key):
    return lambda: (destroy(key), CLI("key undelete", key.name), sealed_by(key.id))


@way(CLI, "named", "aes")
def cli_destroys(run, key):
    return lambda: run("key destroy", key.name, "--confirm", key.name)


@way(CLI, "named", "aes", "keyring", "own")
def cli_extracts_and_destroys(run, key):
    return lambda: run("key extract", key.name, "--out", file_with(), "--destroy", "--confirm", key.name)


@way(CLI, "object", "aes", "versions", "own")
def cli_trims(run, key):
    run("key config", key.name, "--min-decryption", "2", "--min-encryption", "2")
    return lambda: run("key trim", key.name, "2")


# -- the gateway --

def context(key):
    return {"context": TEXT} if TRANSIT("keys/" + key.name, "GET")["derived"] else {}


@way(TRANSIT, "produce", "aes rsa derived")
def transit_encrypts(call, key):
    more = context(key)
    return lambda: call("encrypt/" + key.name, plaintext=TEXT, **more)


def decrypting(key, version):
    more = context(key)
    sealed = TRANSIT("encrypt/" + key.name, plaintext=TEXT, key_version=version, **more)["ciphertext"]
    return lambda: same(TRANSIT("decrypt/" + key.name, ciphertext=sealed, **more)["plaintext"], TEXT)


@way(TRANSIT, "consume", "aes rsa derived")
def transit_decrypts(_, key):
    return decrypting(key, 0)


@way(TRANSIT, "old", "aes derived")
def transit_decrypts_with_version_1(_, key):
    return decrypting(key, 1)


@way(TRANSIT, "produce", "aes")
def transit_rewraps(call, key):
    sealed = call("encrypt/" + key.name, plaintext=TEXT)["ciphertext"]
    return lambda: call("rewrap/" + key.name, ciphertext=sealed)


@way(TRANSIT, "produce", "aes")
def transit_makes_a_data_key(call, key):
    return lambda: call("datakey/plaintext/" + key.name)


@way(TRANSIT, "produce", "aes")
def transit_computes_an_HMAC(call, key):
    return lambda: call("hmac/" + key.name, input=TEXT)


@way(TRANSIT, "consume", "aes")
def transit_verifies_an_HMAC(call, key):
    mac = call("hmac/" + key.name, input=TEXT)["hmac"]
    return lambda: same(call("verify/" + key.name, input=TEXT, hmac=mac)["valid"], True)


@way(TRANSIT, "produce", "ec")
def transit_signs(call, key):
    return lambda: call("sign/" + key.name, input=TEXT)


@way(TRANSIT, "consume", "ec")
def transit_verifies(call, key):
    signature = call("sign/" + key.name, input=TEXT)["signature"]
    return lambda: same(call("verify/" + key.name, input=TEXT, signature=signature)["valid"], True)


@way(TRANSIT, "named", "aes")
def transit_deletes(call, key):
    return lambda: call("keys/" + key.name, "DELETE")


@way(TRANSIT, "object", "aes", "own")
def transit_allows_deletion_and_deletes(call, key):
    return lambda: (call(f"keys/{key.name}/config", deletion_allowed=True), call("keys/" + key.name, "DELETE"))


@way(TRANSIT, "object", "aes", "versions", "own")
def transit_trims(call, key):
    call(f"keys/{key.name}/config", min_decryption_version=2, min_encryption_version=2)
    return lambda: call(f"keys/{key.name}/trim", min_available_version=2)


BLOCKS = {"block_cipher_mode": MODE.ECB, "padding_method": E.PaddingMethod.NONE}


@way(KMIP, "produce", "aes")
def kmip_encrypts(ask, key):
    return lambda: ask("encrypt", key.id.hex(), cryptographic_parameters=BLOCKS, data=DATA)


@way(KMIP, "consume", "aes")
def kmip_decrypts(ask, key):
    sealed = sealed_by(key.id)
    return lambda: same(ask("decrypt", key.id.hex(), cryptographic_parameters=BLOCKS, data=sealed)["data"][0])


@way(KMIP, "produce", "ec")
def kmip_signs(ask, key):
    return lambda: ask("sign", key.id.hex(), cryptographic_parameters={"hashing_algorithm": E.HashingAlgorithm.SHA_256}, data=DATA)


@way(KMIP, "object", "kmip")
def kmip_destroys(ask, key):
    return lambda: ask("destroy", key.uids[0])


@way(KMS, "produce", "aes")
def kms_encrypts(call, _):
    call("Status")  # announces the latest version
    return lambda: call("Encrypt", DATA)


@way(KMS, "consume", "aes")
def kms_decrypts(call, _):
    sealed, key_id = call("Encrypt", DATA)
    return lambda: same(call("Decrypt", sealed, b"", key_id)[0])
