# SPDX-License-Identifier: Apache-2.0
"""Takes one step in the model and in the product, and judges the command's exit code and what it said."""
import json
import os
import re
from typing import Any, Callable

from kmip_rules import E, USE, Date, attribute, named
from model import DISABLED, GROUP, MEMBERS, MINIMUMS, ONE, STATES, UNSET, Guard, Held, Key, Model, Setting, merged, rings_of, strictest, values
from probes import Fault, World, encoded, found, probe, show, subject
from product import ADMIN, DESTROYERS, KMIP, LIBRARY, OFFICERS, TRANSIT, USERS, Result, ringkeep, stepping
from steps import NAMED, SIGNING, Step, is_kmip, is_too_loose, keys_of, minimums_of, possible, reached
from token_session import LABEL, TOKEN, UNIQUE_ID, YES, Refused

LARGE, LARGE_STRIDE, PARTLY, ID = 300, 97, 8, 0x102
TRANSIT_TYPES = {"aes": {}, "ec": {"type": "ecdsa-p256"}, "derived-aes": {"derived": True}, "derived-ed25519": {"type": "ed25519", "derived": True}}
GUARDS = {"state": "state", "protect": "protected", "record": "recorded"}
OPTIONS = {"state": ("--state", STATES), "protected": ("--deletion", ("allow", "protect")), "recorded": ("--record-signatures", ("off", "on"))}


def expect(result: Result, s: Step, *codes: int) -> Result:
    if result.code not in (codes or (0,)):
        raise Fault(f"{s.action} exits with {result.code}", result.said or result.out)
    return result


def run(w: World, s: Step, before: Model, *arguments: str) -> Result:
    """Runs a command whose effect the model already has."""
    def goes_on() -> bool:
        probe(w, before)
        return not s.kill

    if s.watch or s.kill:
        result = stepping(arguments, s.single, s.kill or (LARGE_STRIDE if w.model.kind == "large" else 1), goes_on)
        if result is not None:
            return result
        probe(w, before)
    return ringkeep(*arguments, down=s.down, single=s.single)


def create_in_kmip(w: World, s: Step) -> str:
    ask, name = KMIP[s.ring][s.single], named(w.name)
    if s.value == "kmip-aes":
        uid = ask.create(name, attribute("Cryptographic Usage Mask", USE.ENCRYPT.value | USE.DECRYPT.value))
    elif s.value == "kmip-secret":
        block = {"key_format_type": E.KeyFormatType.OPAQUE, "key_value": {"key_material": os.urandom(32)}}
        uid = ask("register", object_type=E.ObjectType.SECRET_DATA, template_attribute={"attribute": [name]},
                  secret_data={"secret_data_type": E.SecretDataType.PASSWORD, "key_block": block})["unique_identifier"][0]
    else:
        shape = [attribute("Cryptographic Algorithm", E.CryptographicAlgorithm.ECDSA), attribute("Cryptographic Length", 256)]
        uid = ask("create_key_pair", common_template_attribute={"attribute": shape},
                  private_key_template_attribute={"attribute": [name]})["private_key_unique_identifier"][0]
    ask("activate", uid)
    w.answers["name is certain", s.ring] = True
    return uid


def create(w: World, s: Step, before: Model) -> None:
    m, kind = w.model, s.value
    m.kind = kind
    m.add(s.ring, "first", Key(named=True, grown=False, bound=ONE, denied=UNSET if kind == "large" else ONE) if kind in NAMED else Key())
    w.rings |= {s.ring, *rings_of(s.ring)}
    if kind.startswith("kmip"):
        w.ids["first"] = create_in_kmip(w, s)
    elif kind == "large":
        with open("large.json", "w", encoding="ascii") as file:
            json.dump({"name": w.name, "type": "aes256-gcm96", "keys": {n + 1: encoded(os.urandom(32)) for n in range(LARGE)}}, file)
        expect(run(w, s, before, "key", "import", s.ring, "large.json", "--label", w.name, "--deletion", "allow"), s)
        for _ in range(LARGE - 1):
            m.rotate(s.ring, "first")
    elif s.via == "transit" or kind.startswith("derived"):
        TRANSIT[s.single](f"{s.ring}/keys/{w.name}", **TRANSIT_TYPES[kind])
    else:
        label = ["--label"] if kind.startswith("plain") else []
        expect(run(w, s, before, "key", "create", s.ring, *label, w.name, "--type", "ec:P-256" if kind in SIGNING else "aes:256"), s)
    for _ in range(1, s.version):
        m.rotate(s.ring, "first")
        TRANSIT[s.single](f"{s.ring}/keys/{w.name}/rotate")


def check_naming(w: World, s: Step, result: Result, value: int) -> None:
    """A command that sets a guard must name what it has not reached."""
    m, guard = w.model, GUARDS[s.action]

    def lacks(ring: str, key: str) -> bool:
        return any(max(values(getattr(k, guard))) < value for k in m.at(ring, key))

    missed = {}
    if s.key == "first" and s.version in (0, m.copied) and any(lacks(ring, "copy") for ring in reached(s)):
        missed["a stored copy"] = w.ids["copy"]
    if any(lacks(ring, s.key) for ring in w.rings - {s.ring, *rings_of(s.ring)}):
        missed["a clone"] = "clone"
    if s.action == "state" and is_kmip(m, s.key) and (s.key, 1, "value") in w.answers:
        missed["a value that a client has fetched"] = "a client has read"
    w.silences += [Fault(f"{s.action} does not name {what}", str(result)) for what, words in missed.items() if words not in result.said]


def expect_reach(w: World, s: Step, result: Result, change: Callable[[list[str]], None]) -> None:
    """Judges a `key config`, which must name a keyring that is down."""
    if not s.down:
        expect(result, s)
    elif s.down in expect(result, s, 0, PARTLY).said:
        expect(result, s, PARTLY)
        w.model.apart = True
    else:  # it has claimed to have reached the whole group, so the failover must show that
        change([s.down])
        w.silences.append(Fault(f"{s.action} does not name the keyring that it missed", str(result)))
        probe(w)
        raise w.silences[-1]


def configure(w: World, s: Step, before: Model) -> None:
    m, guard = w.model, GUARDS[s.action]
    value = STATES.index(s.value) if s.action == "state" else int(s.value == "on")
    options = {"state": ["--state", s.value, *(["--key-version", str(s.version)] if s.version else [])],
               "protect": ["--deletion", "protect" if value else "allow"], "record": ["--record-signatures", s.value]}[s.action]
    targets = [key for key in m.latest if key != "copy"] if s.via == "name" else [s.key]  # after a ReKey, two keys have the name

    replaced = [k for ring in reached(s) for k in m.at(ring, "first")] if s.via == "name" and "second" in targets else []
    loosens = {old > value for k in replaced for old in values(getattr(k, guard))}  # a name does not loosen the key that has lost it

    def change(rings: list[str]) -> None:
        for ring in rings:
            for name in targets if all(m.has(ring, key) for key in targets) else ():
                was = m.stored[ring, name].twin()
                m.stored[ring, name].set(guard, value, m.time, s.version)
                if name == "first" and True in loosens:
                    m.stored[ring, name] = was.either(m.stored[ring, name]) if False in loosens else was

    if s.action == "state" and is_too_loose(m, s) == {True}:
        expect(run(w, s, before, "key", "config", s.ring, w.argument(s.key), *options), s, 1)
        return
    change(reached(s))
    result = run(w, s, before, "key", "config", s.ring, w.name if s.via == "name" else w.argument(s.key), *options)
    expect_reach(w, s, result, change)
    if value:
        check_naming(w, s, result, value)


def set_rule(w: World, s: Step, before: Model, change: Callable[[Key], None], fields: dict[str, Any], options: list[str]) -> None:
    def change_in(rings: list[str]) -> None:
        for key in (key for ring in rings for key in w.model.at(ring, s.key)):
            change(key)

    change_in(reached(s))
    if s.via == "transit":
        TRANSIT[s.single](f"{s.ring}/keys/{w.name}/config", **fields)
    else:
        expect_reach(w, s, run(w, s, before, "key", "config", s.ring, w.name, *options), change_in)


def set_deletion(w: World, s: Step, before: Model) -> None:
    """Unlike transit, the command line lifts a protection. Where it finds none, it may leave the time of the last change."""
    time, keys = w.model.time, keys_of(w.model, s)
    is_protected = values(merged(keys[0], keys[-1]).protected) == {1}

    def change(key: Key) -> None:
        if s.via == "cli":
            key.protected = frozenset({Setting(time, 0), *(() if is_protected else key.protected)})
        key.set("denied", int(s.value == "deny"), time)

    set_rule(w, s, before, change, {"deletion_allowed": s.value == "allow"}, ["--deletion", s.value])


def retire(w: World, s: Step, before: Model) -> None:
    minimums, present = minimums_of(s), {rule: frozenset().union(*(getattr(key, rule) for key in keys_of(w.model, s))) for rule in MINIMUMS}

    def change(key: Key) -> None:
        vars(key).update(present)  # the minimum that is not given may come from either keyring
        for rule, version in minimums.items():
            key.set(rule, version, w.model.time)

    set_rule(w, s, before, change, {rule + "_version": version for rule, version in minimums.items()},
             [f"--{rule.replace('_', '-')}={version}" for rule, version in minimums.items()])


def enforce(w: World, s: Step, before: Model) -> None:
    """This binds a named key, changes no setting, and leaves an ordinary key as it is."""
    m = w.model
    for key in m.at(s.ring, "first") if s.value == "keyring" or (s.value, s.key) == ("key", "first") else ():
        if key.named:
            key.bound = ONE
    options = {"key": [w.label(s.key), "--enforce"], "keyring": ["--enforce"], "dry-run": ["--enforce", "--dry-run"]}[s.value]
    said = expect(run(w, s, before, "key", "config", s.ring, *options), s).out
    unbound = {key.bound == UNSET for key in before.at(s.ring, "first") if key.named} == {True}
    if s.value == "dry-run" and said and not before.apart and (unbound or m.kind in NAMED) and f"would bind keys: {int(unbound)}" not in said:
        raise Fault("a dry run miscounts the keys", said)
    for ring in reached(s):
        show(w, ring, s.key)


def revoke(w: World, s: Step, _: Model) -> None:
    m, is_compromise = w.model, s.action == "compromise"
    for key in m.at(s.ring, s.key):
        key.deactivated = ONE
        if is_compromise:
            m.compromised.add(s.key)
            m.may_restrict(key)
    reason = E.RevocationReasonCode.KEY_COMPROMISE if is_compromise else E.RevocationReasonCode.SUPERSEDED
    KMIP[s.ring][s.single]("revoke", w.ids[s.key], revocation_reason={"revocation_reason_code": reason},
                           **({"compromise_occurrence_date": Date(1)} if is_compromise else {}))


def rotate(w: World, s: Step, before: Model) -> None:
    w.model.rotate(s.ring, s.key)
    if s.via == "transit":
        TRANSIT[s.single](f"{s.ring}/keys/{w.name}/rotate")
    else:
        expect(run(w, s, before, "key", "rotate", s.ring, w.name), s)


def inherited(m: Model, source: Key, parts: list[Guard]) -> Key:
    """A key that is made from another one may have its guards with their times, or as new changes. It is an ordinary key, whose
    state is the strictest of the `parts`."""
    def guard(own: Guard) -> Guard:
        return own | {Setting(m.time if setting.value else 0, setting.value) for setting in own}
    state = guard(frozenset(Setting(setting.time, value) for part in parts for setting in part for value in strictest(*parts)))
    return Key(state, {1: state}, protected=guard(source.protected), recorded=guard(source.recorded))


def rekey(w: World, s: Step, _: Model) -> None:
    m, source = w.model, w.model.at(s.ring, s.key)[0]
    w.ids["second"] = KMIP[s.ring][s.single]("rekey", w.ids[s.key])["unique_identifier"][0]
    m.add(s.ring, "second", inherited(m, source, [source.versions[1]]))
    w.answers["name is certain", s.ring] = not m.files and "other" not in w.rings


def take(w: World, s: Step, _: Model) -> None:
    """Makes a stored copy, a session copy, or a blob that the application keeps."""
    m, login = w.model, USERS[s.ring]
    source, handle = m.at(s.ring, s.key)[0], found(w, s.ring, w.objects(s.key, s.version)["key"])
    if s.action == "hold":
        m.held.append(Held(s.ring, s.key, s.version, source.twin()))
        w.held.append(LIBRARY.extract(bytes.fromhex(login.attribute(handle, UNIQUE_ID).decode())))
        return
    stored = {TOKEN: YES, LABEL: w.label("copy").encode(), ID: os.urandom(16)} if s.action == "store" else {}
    copy = subject(w, [m], s.ring, s.key, s.version, "").use("C_CopyObject", DISABLED - 1, lambda: login.copy(handle, stored))
    if copy is not None and stored:
        m.add(s.ring, "copy", inherited(m, source, source.parts(s.version)))
        m.copied = s.version
    elif copy is not None:
        m.held.append(Held(s.ring, s.key, s.version))
        w.held.append(copy)


def save(w: World, s: Step, before: Model) -> None:
    m, path = w.model, f"files/{w.name}-{w.model.time}"
    kind, places, arguments = {
        "extract": ("blob", [(s.ring, s.key)], ("key", "extract", s.ring, w.argument(s.key), "--out", path)),
        "archive": ("archive", [place for place in m.stored if place[0] == s.ring], ("partition", "archive", "backup", s.ring, path)),
        "backup": ("backup", list(m.stored), (*ADMIN, "backup", "create", "--out", path))}[s.action]
    m.files[kind], w.files[kind] = {place: m.stored[place].twin() for place in places}, path
    expect(run(w, s, before, *arguments), s)


def follow_advice(w: World, s: Step, ring: str, whole: Key, result: Result) -> None:
    """A guard has reached only version 1. The rest must be unchanged, and the advised options must give it that guard too."""
    advice = re.search(r"to change the whole key, run 'ringkeep key config' with((?: --[a-z-]+ [a-z-]+)+)", result.said + result.out)
    words = advice[1].split() if advice else []
    advised = dict(zip(words[::2], words[1::2]))
    show(w, ring, "first")
    probe(w)
    key = w.model.stored[ring, "first"]
    for guard, (option, names) in OPTIONS.items():
        possible = values(getattr(whole, guard))
        if option in advised and names.index(advised[option]) in possible:
            key.set(guard, names.index(advised[option]), w.model.time)
        elif option in advised or not possible & values(getattr(key, guard)):
            raise Fault(f"{s.action} does not name what only version 1 gets", f"{guard}: {result}")
    if words:
        expect(ringkeep("key", "config", ring, w.argument("first"), *words), s)
        show(w, ring, "first")


def bring(w: World, s: Step, before: Model) -> None:
    m, ring = w.model, s.ring
    if s.action == "clone":
        ring, keys = s.value, {s.key: m.stored[s.ring, s.key]}
        arguments = ("key", "clone", s.ring, w.argument(s.key), "--to", ring, "--target-pin-file", "secrets/demo.pin")
    elif s.action == "insert":
        (ring, name), key = next(iter(m.files["blob"].items()))
        keys, arguments = {name: key}, ("key", "insert", ring, w.files["blob"])
    elif s.action == "unarchive":
        keys = {name: key for (_, name), key in m.files["archive"].items()}
        arguments = ("partition", "archive", "restore", ring, w.files["archive"], "--objects-only")
    else:
        keys = {s.key: m.files["backup"][ring, s.key]}
        arguments = (*ADMIN, "backup", "restore", w.files["backup"], "--keyring", ring, "--key", w.argument(s.key), *OFFICERS)
    w.rings.add(ring)
    m.apart |= ring in MEMBERS
    wholes = {name: m.arrive(ring, name, key, s.action == "clone") for name, key in keys.items()}
    result = run(w, s, before, *arguments)
    if "second" in m.latest:  # two keys may now claim one KMIP name, and the command then says so
        w.answers["name is certain", GROUP if ring in MEMBERS else ring] = False
    expect(result, s, *((0, 1, PARTLY) if "second" in m.latest and "name" in result.said else ()))
    if (whole := wholes.get("first")) is not None:
        follow_advice(w, s, ring, whole, result)


def destruction(w: World, s: Step, before: Model) -> None:
    """Raises Refused if the protocol refuses."""
    m, name = w.model, w.argument(s.key)
    if s.via == "kmip":
        if possible(m, s, "deactivated") == {0}:
            revoke(w, s, before)
        KMIP[s.ring][s.single]("destroy", name)
    elif s.via == "pkcs11":
        login, key = DESTROYERS[reached(s)[0] if s.down else s.ring], keys_of(m, s)[0]
        templates = [template for version in key.versions for template in w.objects(s.key, version).values()]
        for template in templates + [{LABEL: b"ringkeep/key"}] * key.named:
            for handle in login.find_all({**template, TOKEN: YES}):
                login.call("DestroyObject", handle)
    elif s.via == "transit":
        TRANSIT[s.single](f"{s.ring}/keys/{name}", "DELETE")
    else:
        result = ringkeep("key", "destroy", s.ring, name, "--confirm", name, down=s.down, single=s.single)
        if result.code not in (0, PARTLY if s.down else 0):
            raise Refused(str(result))


def destroy(w: World, s: Step, before: Model) -> None:
    """The command line and transit obey a deletion setting even if the key is not bound."""
    m, is_named = w.model, keys_of(w.model, s)[0].named
    protection = {ring: m.flags(ring, s.key, "kept") for ring in reached(s)}
    is_kept = any(1 in flags for flags in protection.values()) or is_named and s.via != "pkcs11" and possible(m, s, "denied") == {1}
    try:
        destruction(w, s, before)
    except Refused:
        if not is_kept:
            raise
    else:
        if is_kept:
            raise Fault("a protection or a deletion setting does not hold", f"{s.via} reports that it destroyed {s.key} in {s.ring}")
    for ring, flags in protection.items():
        if not is_kept:
            m.destroy(ring, s.key)
            m.deletions[ring, s.key] += is_named and s.via == "pkcs11"  # each object was a deletion of its own
        elif 0 in flags and not is_named:
            m.doubtful.add((ring, s.key))
    m.apart |= bool(s.down)


def undelete(w: World, s: Step, before: Model) -> None:
    for ring in rings_of(s.ring):
        w.model.undelete(ring, s.key)
    if s.ring == GROUP:
        w.model.may_synchronize()
        w.model.apart = True
    expect(run(w, s, before, "key", "undelete", s.ring, w.argument(s.key)), s)


def synchronize(w: World, s: Step, before: Model) -> None:
    w.model.synchronize()
    expect(run(w, s, before, "hagroup", "synchronize", GROUP), s, PARTLY if w.model.apart else 0)


def use(w: World, s: Step, before: Model) -> None:
    """A new process compares the keyrings that it reaches, and so must obey the latest change."""
    keys = [before.stored[ring, s.key] for ring in reached(s)]
    version = max(keys[0].versions)
    target = subject(w, [before], reached(s)[0], s.key, version, "")
    both = merged(keys[0], keys[-1])
    target.states, target.recorded = both.states(version), values(both.recorded) == {1}

    def attempt(message: bytes) -> Any:
        with open("message", "wb") as file:
            file.write(message)
        result = ringkeep("sign" if w.model.kind in SIGNING else "encrypt", s.ring, w.label(s.key), "--in", "message", "--out",
                          f"files/{w.name}-{w.model.time}", down=s.down)
        if result.code != 0:
            raise Refused(str(result))
        return result

    target.sign("the command line", attempt)


ACTIONS: dict[str, Callable[[World, Step, Model], None]] = {
    "create": create, "state": configure, "protect": configure, "record": configure, "deletion": set_deletion, "retire": retire,
    "enforce": enforce, "revoke": revoke, "compromise": revoke, "rotate": rotate, "rekey": rekey, "store": take, "session": take, "hold": take,
    "extract": save, "archive": save, "backup": save, "clone": bring, "insert": bring, "unarchive": bring, "restore": bring, "destroy": destroy,
    "undelete": undelete, "synchronize": synchronize, "use": use}


def perform(w: World, s: Step) -> None:
    m = w.model
    m.time += 1
    before = m.snapshot()
    if s.ring == GROUP and m.apart and not s.down and s.via != "pkcs11" and s.action not in ("synchronize", "session", "store"):
        m.may_synchronize()
    if s.down and s.action in ("deletion", "retire", "protect", "enforce"):
        for ring in reached(s):
            if (ring, s.key) in m.stored:
                m.stored[ring, s.key].alone = True
    try:
        ACTIONS[s.action](w, s, before)
    except Refused as refusal:
        if not (s.via == "transit" and before.apart and "hagroup synchronize" in str(refusal)):  # which this gateway never does
            raise Fault(f"{s.action} is refused", str(refusal)) from None
        m = w.model = before
    m.was_named |= any(key.named for key in m.stored.values())
    for place, key in list(m.stored.items()):
        if key != before.stored.get(place) or place in m.doubtful or place[0] in MEMBERS and before.apart and not m.apart:
            show(w, *place)
    probe(w)
