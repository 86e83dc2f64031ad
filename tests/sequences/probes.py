# SPDX-License-Identifier: Apache-2.0
"""Compares the product with the model: reads `key show`, uses every key, and tries what a protection or a deletion setting forbids."""
import base64
import dataclasses
import hashlib
import os
from typing import Any, Callable, Optional

import library
import time
from kmip_rules import E, named
from model import ABSENT, CONSUME, DISABLED, GROUP, MEMBERS, MINIMUMS, ONE, PRODUCE, STATES, UNSET, Guard, Key, Model, Setting
from model import rings_of, sample_of, strictest, values
from product import AUDIT, DESTROYERS, KMIP, LIBRARY, SHELL, TRANSIT, USERS, Login
from steps import DATA_OBJECTS, SIGNING, is_kmip
from token_session import CLASS, DATA, ECB, ECDSA_SHA256, LABEL, NO, TOKEN, UNIQUE_ID, YES, Refused, mechanism

PUBLIC, PRIVATE, SECRET, VALUE, DESTROYABLE, HMAC_SHA256, SIGNATURE_INVALID = 2, 3, 4, 0x11, 0x172, 0x251, 0xC0
BLOCKS = {"block_cipher_mode": E.BlockCipherMode.ECB, "padding_method": E.PaddingMethod.NONE}


class Fault(Exception):
    """The arguments are the broken rule, which a shrunk sequence must still break, and the details."""


def encoded(data: bytes) -> str:
    return base64.b64encode(data).decode()


@dataclasses.dataclass
class World:
    """The model of one sequence, and what its applications have obtained."""
    name: str = dataclasses.field(default_factory=lambda: "k" + os.urandom(6).hex())
    model: Model = dataclasses.field(default_factory=Model)
    rings: set[str] = dataclasses.field(default_factory=set)  # in use
    ids: dict[str, str] = dataclasses.field(default_factory=dict)  # each key's first object
    held: list[Any] = dataclasses.field(default_factory=list)  # the handle or blob of each of the model's `held`
    handles: dict[tuple[str, str], int] = dataclasses.field(default_factory=dict)  # by keyring and object
    answers: dict[tuple[Any, ...], Any] = dataclasses.field(default_factory=dict)
    files: dict[str, str] = dataclasses.field(default_factory=dict)
    silences: list[Fault] = dataclasses.field(default_factory=list)  # reported last, so that they hide no worse fault

    def label(self, key: str, version: int = 1) -> str:
        return self.name + ("-copy" if key == "copy" else "") + (f"@{version}" if version > 1 else "")

    def argument(self, key: str) -> str:
        return self.ids[key] if is_kmip(self.model, key) else self.label(key)

    def objects(self, key: str, version: int) -> dict[str, dict[int, Any]]:
        """The templates that find a version's objects."""
        if is_kmip(self.model, key):
            return {"key": {UNIQUE_ID: self.ids[key].encode()}}
        label, is_pair = self.label(key, version).encode(), self.model.kind in ("ec", "plain-ec")
        return {"key": {LABEL: label, CLASS: PRIVATE if is_pair else SECRET}, **({"public key": {LABEL: label, CLASS: PUBLIC}} if is_pair else {}),
                "HMAC secret": {LABEL: f"{self.label(key)}@{version}/hmac".encode()}}


def claimed(guard: Guard, value: int, what: str, where: str) -> Guard:
    if value not in values(guard):
        name = STATES.__getitem__ if "state" in what else str if "min" in what else ("no", "yes").__getitem__
        raise Fault(f"key show reports the wrong {what}", f"{where}: {name(value)}, not {' or '.join(map(name, sorted(values(guard))))}")
    return frozenset(setting for setting in guard if setting.value == value)


def claim_version(key: Key, version: int, state: int, of_kmip: Guard, where: str, lags: bool) -> None:
    """A version shows the strictest of its states, apart from the minimums. Each keeps the settings that can give that result.
    In a keyring that lags, a rotation can bring the key's state before the synchronization gives it to the earlier versions."""
    state_of_key = key.state
    parts = [key.state | UNSET if lags else key.state, key.versions[version], key.own[version], of_kmip]
    claimed(frozenset(Setting(0, value) for value in strictest(*parts)), state, "state of a version", f"{where}, version {version}")
    key.state, key.versions[version], key.own[version] = (
        frozenset(s for s in parts[i] if state in strictest(frozenset({s}), *parts[:i], *parts[i + 1:])) for i in range(3))
    if lags:
        key.state = state_of_key


def claim_rules(key: Key, shown: dict[str, Any], where: str) -> None:
    key.denied = claimed(key.denied, not shown["deletion_allowed"], "denial of deletion", where)
    for rule in MINIMUMS:
        setattr(key, rule, claimed(getattr(key, rule), shown[rule + "_version"], rule, where))
    if values(key.protected) == {0} or key.bound == ONE:  # a protection hides that the deletion setting is not enforced
        key.bound = claimed(key.bound, shown["enforced"], "enforcement", where)


def show(w: World, ring: str, name: str) -> None:
    """Checks what `key show` claims, and binds the model to it."""
    m, where = w.model, f"{name} in {ring}"
    shown, may_lack = SHELL("key", "show", ring, w.argument(name)), (ring, name) in m.doubtful
    m.doubtful.discard((ring, name))
    if shown.get("error") == "NOTFOUND" and may_lack:
        m.destroy(ring, name)
        return
    if not shown["ok"]:
        raise Fault("key show fails", f"{where}: {shown['text']}")
    key = m.stored[ring, name]
    w.ids.setdefault(name, shown["object"])
    state = shown.get("state", "enabled")
    rows = {row["version"]: row["state"] for row in shown.get("versions") or [{"version": 1, "state": state}] if row["state"] != "destroyed"}
    if rows.keys() != key.versions.keys():
        raise Fault("key show reports the wrong versions", f"{where}: {sorted(rows)[-5:]}, not {sorted(key.versions)[-5:]}")
    if key.named != ("deletion_allowed" in shown):
        raise Fault(f"key show reports {'an ordinary' if key.named else 'a named'} key", where)
    if key.named:
        key.state = claimed(key.state, STATES.index(state), "state", where)
    for n, row in rows.items():  # only KMIP can use a data object, so that need not show its deactivation
        claim_version(key, n, STATES.index(row), key.deactivated | (UNSET if m.kind in DATA_OBJECTS else key.deactivated), where,
                      ring in MEMBERS and m.apart)
    key.protected = claimed(key.protected, shown.get("protected", False), "protection", where)
    key.recorded = claimed(key.recorded, shown.get("record_signatures", False), "recording", where)
    if key.named:  # until the synchronization, a keyring may keep earlier rules than it shows, and then says so
        claim_rules(key.twin(bound=key.bound | UNSET) if ring in MEMBERS and m.apart else key, shown, where)


GATEWAY_LAG_S = 2  # within which the manual has a gateway apply a minimum version that was lowered elsewhere


@dataclasses.dataclass
class Subject:
    """One version of a key, with everything that the model allows for it."""
    w: World
    where: str
    material: tuple[str, int]
    states: set[int]
    recorded: bool
    when: str

    def use(self, what: str, needs: int, attempt: Callable[[], Any], must_work: bool = True, has_waited: bool = False) -> Any:
        """Returns the result, or None if the use was rightly refused."""
        try:
            result = attempt()
        except Refused as refusal:
            if must_work and max(self.states) <= needs:
                if what.startswith("transit") and "(too old)" in str(refusal) and not has_waited:
                    time.sleep(GATEWAY_LAG_S)
                    return self.use(what, needs, attempt, has_waited=True)
                raise Fault(f"a key that should work is refused{self.when}", f"{what} with {self.where}: {refusal}") from None
            return None
        if min(self.states) > needs:
            raise Fault(f"a key works although it is {STATES[min(self.states)]}{self.when}", f"{what} with {self.where}")
        return result

    def same(self, what: str, needs: int, answer: str, attempt: Callable[[], Any], must_work: bool = True) -> None:
        """Every protocol and every copy must give the same answer."""
        result = self.use(what, needs, attempt, must_work)
        if result is not None and self.w.answers.setdefault((*self.material, answer), result) != result:
            raise Fault("a key gives another result than before", f"{what} with {self.where}")

    def sign(self, what: str, attempt: Callable[[bytes], Any]) -> Any:
        message = os.urandom(32)
        signature = self.use(what, PRODUCE, lambda: attempt(message))
        if signature is not None and self.recorded and not AUDIT.has(hashlib.sha256(message).digest()):
            raise Fault(f"a signature has no record{self.when}", f"{what} with {self.where}")
        return signature and (message, signature)


def material(m: Model, key: str, version: int) -> tuple[str, int]:
    return ("first", m.copied) if key == "copy" else (key, version)


def verifies(login: Login, handle: int) -> bool:
    login.call("VerifyInit", mechanism(ECDSA_SHA256), handle)
    try:
        login.call("Verify", DATA, b"\1" * 64)
    except Refused as refusal:
        if refusal.args[0] != SIGNATURE_INVALID:
            raise
    return True


def use_handle(s: Subject, login: Login, handle: int) -> None:
    kind = s.w.model.kind
    if kind in ("ec", "plain-ec"):
        s.sign("C_Sign", lambda message: login.use("Sign", ECDSA_SHA256, handle, message))
    elif kind in ("aes", "plain-aes", "kmip-aes", "large"):
        s.same("C_Encrypt", PRODUCE, "encrypted", lambda: login.use("Encrypt", ECB, handle))
        s.same("C_Decrypt", CONSUME, "decrypted", lambda: login.use("Decrypt", ECB, handle))
    if kind == "kmip-aes":
        s.same("C_GetAttributeValue", CONSUME, "value", lambda: login.attribute(handle, VALUE))


def found(w: World, ring: str, template: dict[int, Any]) -> Optional[int]:
    """Returns the object's handle, or else the one that it had before."""
    handles, name = USERS[ring].find_all({**template, TOKEN: YES}), (ring, str(template))
    if handles:
        w.handles[name] = handles[0]
    return w.handles.get(name)


def use_pkcs11(s: Subject, ring: str, key: str, version: int) -> None:
    login = USERS[ring]
    handles = {part: found(s.w, ring, template) for part, template in s.w.objects(key, version).items()}
    if handles["key"] is not None:
        use_handle(s, login, handles["key"])
    elif ABSENT not in s.states and not (s.w.model.kind in DATA_OBJECTS and DISABLED in s.states):
        raise Fault(f"a key is missing{s.when}", f"C_FindObjects for {s.where}")
    if (public := handles.get("public key")) is not None:
        s.use("C_Verify", CONSUME, lambda: verifies(login, public))
    if (secret := handles.get("HMAC secret")) is not None:
        s.use("C_Sign by the HMAC secret", PRODUCE, lambda: login.use("Sign", HMAC_SHA256, secret), s.w.model.kind[:5] != "plain")


def use_transit(s: Subject, ring: str, key: str, version: int) -> None:
    kind, name, call = s.w.model.kind, s.w.label(key), TRANSIT[0]
    context = {"context": encoded(b"tenant")} if kind.startswith("derived") else {}
    sample = s.w.answers.get((key, version, "sample"))
    if kind in SIGNING:
        made = s.sign("transit's sign", lambda message: call(f"{ring}/sign/{name}", input=encoded(message), key_version=version, **context)["signature"])
        if sample:
            s.same("transit's verify", CONSUME, "valid",
                   lambda: call(f"{ring}/verify/{name}", input=encoded(sample[0]), signature=sample[1], **context)["valid"] or refuse("not valid"))
    else:  # unlike `encrypt`, this route never creates a key
        made = s.use("transit's datakey", PRODUCE, lambda: call(f"{ring}/datakey/plaintext/{name}", key_version=version, **context))
        if sample:
            s.use("transit's decrypt", CONSUME, lambda: call(f"{ring}/decrypt/{name}", ciphertext=sample["ciphertext"], **context)["plaintext"]
                  == sample["plaintext"] or refuse("another plaintext"))
    if made:
        s.w.answers.setdefault((key, version, "sample"), made)


def refuse(reason: str) -> None:
    raise Refused(reason)


def use_kmip(s: Subject, ring: str, key: str) -> None:
    m, ask, uid = s.w.model, KMIP[ring][0], s.w.ids[key]
    s.same("KMIP's Get", CONSUME, "value", lambda: ask("get", uid)["key_material"][0])
    if m.kind == "kmip-aes":
        s.same("KMIP's Encrypt", PRODUCE, "encrypted", lambda: ask("encrypt", uid, cryptographic_parameters=BLOCKS, data=DATA)["data"][0])
        s.same("KMIP's Decrypt", CONSUME, "decrypted", lambda: ask("decrypt", uid, cryptographic_parameters=BLOCKS, data=DATA)["data"][0])
    elif m.kind == "kmip-private":
        s.use("KMIP's Sign", PRODUCE, lambda: ask("sign", uid, cryptographic_parameters={"hashing_algorithm": E.HashingAlgorithm.SHA_256}, data=DATA))
    has_name = key == ("second" if "second" in m.latest else "first") and s.w.answers.get(("name is certain", ring))
    if has_name and ABSENT not in s.states and uid not in ask("locate", attribute=[named(s.w.name)]).get("unique_identifier", []):
        raise Fault("a key has lost its KMIP name", s.where)


def resists(what: str, attempt: Callable[[], Any], when: str) -> None:
    try:
        attempt()
    except Refused:
        return
    raise Fault(f"a protection or a deletion setting does not hold{when}", what)


def try_destruction(s: Subject, ring: str, key: str, version: int) -> None:
    login = DESTROYERS[ring]
    for part, template in s.w.objects(key, version).items():
        for handle in login.find_all({**template, TOKEN: YES}):
            resists(f"C_DestroyObject for the {part} of {s.where}", lambda: login.call("DestroyObject", handle), s.when)
    if not s.when and version == 1 and ring not in MEMBERS and not is_kmip(s.w.model, key):
        resists(f"transit's DELETE for {s.where}", lambda: TRANSIT[0](f"{ring}/keys/{s.w.label(key)}", "DELETE"), s.when)


def check_destroyable(s: Subject, ring: str, key: str, version: int) -> None:
    """Trying a permitted destruction would end the sequence, so only the step "destroy" does that."""
    m, handle = s.w.model, s.w.handles.get((ring, str(s.w.objects(key, version)["key"])))
    if s.when or ABSENT in s.states or m.kind in DATA_OBJECTS or handle is None:
        return
    kept = m.flags(ring, key, "kept")
    if version == 1 and any(k.named and k.grown for k in m.at(ring, key)):
        kept.add(1)  # an ordinary key's protection may have reached only this version
    if int(USERS[ring].attribute(handle, DESTROYABLE) == NO) not in kept:
        raise Fault("CKA_DESTROYABLE is wrong", f"{s.where} reads as {'destroyable' if 1 in kept else 'not destroyable'}")


def has_given_up_name(w: World, ring: str) -> bool:
    """A replaced key that arrives without its successor brings a state that lacks the name. The name's record is then free."""
    login = DESTROYERS[ring]
    if "second" not in w.model.latest or w.model.at(ring, "second"):
        return False
    return not any(w.name.encode() in login.attribute(handle, VALUE) for handle in login.find_all({LABEL: b"ringkeep/kmip"}))


def try_cleanup(w: World, ring: str) -> None:
    """If all of a keyring's keys are protected, then so are their settings, names and KMIP states. The public half of a
    KMIP pair is a key of its own. A key that denies its deletion keeps its settings too."""
    m, login = w.model, DESTROYERS[ring]
    keys = [key for key in m.latest if any((r, key) in m.stored or (r, key) in m.destroyed for r in rings_of(ring))]
    labels = ["ringkeep/key"] if m.has(ring, "first") and m.flags(ring, "first", "kept") == {1} else []
    if keys and m.kind != "kmip-private" and all(m.has(ring, key) and m.flags(ring, key, "protected") == {1} for key in keys):
        labels += ["ringkeep/kmip"] if has_given_up_name(w, ring) else ["ringkeep/kmip", "ringkeep/kmip-name"]
    for label in labels:
        for handle in login.find_all({LABEL: label.encode()}):
            resists(f"C_DestroyObject for {label} in {ring}", lambda: login.call("DestroyObject", handle), " for a key's records")


def use_held(w: World, models: list[Model], when: str) -> None:
    for held, it in zip(w.model.held, w.held):
        where = f"version {held.version} of {held.key} in {held.ring}"
        if held.own is None:
            use_handle(subject(w, models, held.ring, held.key, held.version, when, "a session copy of " + where), USERS[held.ring], it)
        elif not when:
            states, recorded = w.model.of_blob(held)
            s = Subject(w, "a blob of " + where, (held.key, held.version), states, recorded == {1}, when)
            if w.model.kind in SIGNING:
                s.sign("ringkeep_operate", lambda message: LIBRARY.operate(library.SIGN, it, ECDSA_SHA256, message))
            else:
                s.same("ringkeep_operate", PRODUCE, "encrypted", lambda: LIBRARY.operate(library.ENCRYPT, it, ECB))


def always(models: list[Model], ring: str, key: str, flag: str) -> bool:
    return set().union(*(m.flags(ring, key, flag) for m in models)) == {1}


def subject(w: World, models: list[Model], ring: str, key: str, version: int, when: str, where: str = "") -> Subject:
    states = set().union(*(m.states(ring, key, version) for m in models))
    return Subject(w, where or f"version {version} of {key} in {ring}", material(w.model, key, version), states,
                   always(models, ring, key, "recorded"), when)


def probe(w: World, before: Optional[Model] = None) -> None:
    """With `before`, a command is under way, and each key may be as it was or as it will be."""
    m = w.model
    models, when = ([m, before], " during a command") if before else ([m], "")
    for ring in sorted(w.rings):
        if not before:
            try_cleanup(w, ring)
        for key, latest in m.latest.items():
            for version in sample_of(latest):
                s = subject(w, models, ring, key, version, when)
                if always(models, ring, key, "kept") and (ring != GROUP or m.has(ring, key)):
                    try_destruction(s, ring, key, version)
                use_pkcs11(s, ring, key, version)
                check_destroyable(s, ring, key, version)
                if before or ring in MEMBERS:
                    continue
                if not is_kmip(m, key):
                    use_transit(s, ring, key, version)
                elif ring in KMIP:
                    use_kmip(s, ring, key)
    use_held(w, models, when)
