# SPDX-License-Identifier: Apache-2.0
"""The PKCS#11 steps of tests/e2e/keys/key_ways.sh: yields.py MODULE TOKEN STEP [ARGUMENT...]"""
import sys
from pathlib import Path

from cluster import PIN, outcome
from token_session import AES_GEN, CLASS, ECB, ECDSA, LABEL, NO, PROHIBITED, TOKEN, VALUE_LEN, YES, Token, mechanism

CHECK_VALUE, DESTROYABLE, PRIVATE_KEY, SECRET_KEY, NOT_LOGGED_IN, PIN_INCORRECT, CONTEXT_SPECIFIC = 0x90, 0x172, 3, 4, 0x101, 0xA0, 2
MODULE, RING, STEP, *ARGUMENTS = sys.argv[1:]


def expect(what, got, wanted):
    assert got == wanted, f"{what}: {got!r}, not {wanted!r}"


def store(label, kind, count="1"):
    token = Token(MODULE, RING, PIN)
    key = token.find({LABEL: label.encode(), CLASS: {"private": PRIVATE_KEY, "secret": SECRET_KEY}[kind]})
    for n in range(int(count)):
        token.copy(key, {TOKEN: YES, LABEL: f"{label}-copy-{n}".encode()})


def unchecked(label):
    Token(MODULE, RING, PIN).make("GenerateKey", mechanism(AES_GEN), {TOKEN: YES, LABEL: label.encode(), VALUE_LEN: 32, CHECK_VALUE: b""})


def templates(disabled, protected):
    token = Token(MODULE, RING, PIN)
    off, kept = (token.find({LABEL: label.encode()}) for label in (disabled, protected))
    for stored in YES, NO:
        expect("copying a disabled key", outcome(token.copy, off, {TOKEN: stored}), PROHIBITED)
    expect("a destroyable stored copy", outcome(token.copy, kept, {TOKEN: YES, DESTROYABLE: YES}), PROHIBITED)
    session = token.copy(kept, {DESTROYABLE: YES})
    expect("storing a session copy as destroyable", outcome(token.copy, session, {TOKEN: YES, DESTROYABLE: YES}), PROHIBITED)
    token.call("DestroyObject", session)
    for template in {DESTROYABLE: NO}, {TOKEN: YES, LABEL: b"kept-too"}:
        copy = token.copy(kept, template)
        expect("the copy's ciphertext", token.use("Encrypt", ECB, copy), token.use("Encrypt", ECB, kept))
        expect(f"destroying a copy with {template}", outcome(token.call, "DestroyObject", copy), PROHIBITED)


def authorized(label, pin_file, data_file):
    token = Token(MODULE, RING, Path(pin_file).read_bytes().strip())
    key = token.find({LABEL: label.encode(), CLASS: PRIVATE_KEY})
    expect("signing without the data", outcome(token.use, "Sign", ECDSA, key), NOT_LOGGED_IN)
    token = token.another()
    token.call("SignInit", mechanism(ECDSA), key)
    expect("wrong data", outcome(token.call, "Login", CONTEXT_SPECIFIC, b"not the data"), PIN_INCORRECT)
    token.call("Login", CONTEXT_SPECIFIC, Path(data_file).read_bytes())
    expect("the signature's size", len(token.output("Sign", bytes(32))), 64)
    expect("changing the key", outcome(token.call, "SetAttributeValue", key, {LABEL: b"mine"}), NOT_LOGGED_IN)


{"store": store, "unchecked": unchecked, "templates": templates, "authorized": authorized}[STEP](*ARGUMENTS)
