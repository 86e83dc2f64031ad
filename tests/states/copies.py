# SPDX-License-Identifier: Apache-2.0
"""Tests that session copies follow their stored key: copies.py MODULE TOKEN SCENARIO...

A scenario that needs a change to the cluster prints "waiting", and continues after a line of input."""
import json
import os
import sys
import time
from ctypes import c_char_p

import library
from cluster import BUILD, PIN, outcome, ringkeep, settle
from token_session import (AES_GEN, CLASS, DATA, ECB, ENCRYPT, KEY_INVALID, LABEL, MODIFIABLE, NO, NOT_PERMITTED, PROHIBITED, RSA_SHA256,
                           TOKEN, VALUE_LEN, YES, Token, mechanism)

MODULE, RING = sys.argv[1:3]
token = Token(MODULE, RING, PIN)


def expect(what, got, wanted):
    assert got == wanted, f"{what}: {got!r}, not {wanted!r}"


class Copied:
    """A stored AES key, with a copy, a changed copy of that copy, and a copy that cannot encrypt or be changed."""

    def __init__(self):
        self.name = "key-" + os.urandom(4).hex()
        self.stored = token.make("GenerateKey", mechanism(AES_GEN), {TOKEN: YES, LABEL: self.name.encode(), VALUE_LEN: 32})
        self.ciphertext = token.use("Encrypt", ECB, self.stored)
        self.first = token.copy(self.stored)
        self.second = token.copy(self.first)
        token.call("SetAttributeValue", self.second, {LABEL: self.name.encode() + b"-copy"})
        self.narrow = token.copy(self.stored, {ENCRYPT: NO, MODIFIABLE: NO})
        self.check("at first")

    def check(self, when, encrypt=None, decrypt=None):
        """Repeats each use, so that it reaches every keyring of a group."""
        for _ in range(4):
            for copy in self.first, self.second:
                expect("encrypting " + when, outcome(token.use, "Encrypt", ECB, copy), encrypt or self.ciphertext)
            for copy in self.first, self.second, self.narrow:
                expect("decrypting " + when, outcome(token.use, "Decrypt", ECB, copy, self.ciphertext), decrypt or DATA)

    def command(self, name, *options):
        ringkeep("key", name, RING, self.name, *options)
        settle(RING)

    def follows_states(self):
        self.command("config", "--state", "disabled", "--deletion", "allow")
        self.check("while disabled", NOT_PERMITTED, NOT_PERMITTED)
        expect("storing a disabled copy", outcome(token.copy, self.first, {TOKEN: YES}), PROHIBITED)
        self.command("config", "--state", "decrypt-only")
        self.second = token.copy(self.second)
        self.check("while decrypt-only", NOT_PERMITTED)
        self.command("config", "--state", "enabled")
        self.check("when enabled again")

    def ends(self):
        self.command("destroy")
        self.check("after another process destroyed the key", KEY_INVALID, KEY_INVALID)

    def is_kept(self):
        token.call("DestroyObject", self.stored)
        self.check("after this process destroyed the key")
        self.second = token.copy(self.second, {TOKEN: YES})
        self.check("after storing the copy")


def wait():
    print("waiting", flush=True)
    assert sys.stdin.readline()


def basics():
    key = Copied()
    key.follows_states()
    key.ends()
    key.command("undelete")
    key.check("after an undeletion")
    Copied().is_kept()

    key = Copied()
    token.call("SetAttributeValue", key.stored, {ENCRYPT: NO})
    key.check("after the stored key's attributes have changed")
    key.command("config", "--state", "disabled")
    token.call("DestroyObject", key.stored)
    key.check("after destroying a disabled key", NOT_PERMITTED, NOT_PERMITTED)


def api():
    """The C API does not reseal its copies, and deletes a named key in one transaction."""
    c = library.Library(BUILD / "libringkeep.so.0", RING, PIN)
    ringkeep("key", "create", RING, "own")
    ringkeep("key", "config", RING, "own", "--deletion", "allow")
    copy = c.copy(bytes(c.version("own").key))
    ciphertext = c.operate(library.ENCRYPT, copy, ECB)
    c.call("named_delete", c_char_p(b"own"))
    expect("after deleting the key", c.operate(library.DECRYPT, copy, ECB, ciphertext), DATA)


def unlocked():
    """A blob predates its key's state. The library is that of the module's release."""
    c = library.Library(os.path.dirname(MODULE) + "/libringkeep.so.0", RING, PIN)
    key = Copied()
    blob = c.extract(bytes(c.version(key.name).key))
    key.command("config", "--state", "decrypt-only")
    for handle in blob, c.unlock(blob), c.copy(c.unlock(blob)):
        expect("encrypting", type(outcome(c.operate, library.ENCRYPT, handle, ECB)), int)
        expect("decrypting", c.operate(library.DECRYPT, handle, ECB, key.ciphertext), DATA)
    key.command("config", "--state", "enabled")
    early = c.unlock(blob)
    key.command("destroy")
    for handle in early, c.unlock(blob), c.copy(c.unlock(blob)):
        expect("without the stored key", c.operate(library.ENCRYPT, handle, ECB), key.ciphertext)


def forked():
    key = Copied()
    if os.fork() == 0:
        child = Token(MODULE, RING, PIN)
        stored = child.find({LABEL: key.name.encode(), TOKEN: YES})
        copy = child.copy(stored)
        child.call("DestroyObject", stored)
        os._exit(child.use("Encrypt", ECB, copy) != key.ciphertext)
    expect("the child keeps its copy", os.wait()[1], 0)
    settle(RING)
    key.check("after a child destroyed the key", KEY_INVALID, KEY_INVALID)


def rollover():
    """Waits until the SMK that sealed the copies is gone."""
    key, own = Copied(), Copied()
    plain = token.make("GenerateKey", mechanism(AES_GEN), {VALUE_LEN: 32})
    ringkeep("key", "create", RING, "--label", key.name + "-rsa", "--type", "rsa:2048")
    signer = token.copy(token.find({CLASS: 3, LABEL: key.name.encode() + b"-rsa"}))
    signature = token.use("Sign", RSA_SHA256, signer)
    wait()
    key.check("after the rollover")
    expect("an ordinary session key has ended", type(outcome(token.use, "Encrypt", ECB, plain)), int)
    expect("signing", token.use("Sign", RSA_SHA256, signer), signature)
    expect("a copy of the narrowed copy", outcome(token.use, "Encrypt", ECB, token.copy(key.narrow)), NOT_PERMITTED)
    token.copy(key.second, {TOKEN: YES})
    token.find({TOKEN: YES, LABEL: key.name.encode() + b"-copy"})
    ringkeep("key", "destroy", RING, key.name + "-copy")
    key.follows_states()
    key.ends()
    own.is_kept()


def outage():
    """Waits until a member, or a keyring of the group, has been lost."""
    live, kept, ended = Copied(), Copied(), Copied()
    kept.is_kept()
    ended.ends()
    wait()
    live.check("in the outage")
    kept.check("in the outage, after this process destroyed the key")
    expect("an ended copy", type(outcome(token.use, "Encrypt", ECB, ended.first)), int)
    live.ends()


def last_use():
    key = Copied()
    time.sleep(1.1)
    began = int(time.time())
    token.use("Encrypt", ECB, key.second)
    shown = json.loads(ringkeep("key", "show", RING, key.name, "--json"))
    assert shown["last_used"] >= began, f"a copy's use at {began} is missing from {shown}"


for scenario in sys.argv[3:]:
    {"basics": basics, "api": api, "forked": forked, "rollover": rollover, "outage": outage,
     "last_use": last_use, "unlocked": unlocked}[scenario]()
print("passed", flush=True)
