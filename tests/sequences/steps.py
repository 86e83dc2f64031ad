# SPDX-License-Identifier: Apache-2.0
"""The steps of a sequence: how they are written, when they make sense, and how they are drawn."""
import dataclasses
import random
from typing import Callable

from model import GROUP, MEMBERS, MINIMUMS, STATES, UNSET, Key, Model, rings_of, sample_of, values

# The kinds of keys, and how often a sequence has each. "large" has more versions than one transaction can store.
KINDS = {"aes": 14, "ec": 14, "derived-aes": 5, "derived-ed25519": 7, "plain-aes": 12, "plain-ec": 12, "kmip-aes": 18, "kmip-secret": 6,
         "kmip-private": 6, "large": 1}
NAMED = "aes", "ec", "derived-aes", "derived-ed25519", "large"
SIGNING = "ec", "plain-ec", "derived-ed25519"
DATA_OBJECTS = "kmip-secret", "kmip-private"
COPYABLE = "aes", "ec", "plain-aes", "plain-ec", "kmip-aes"


@dataclasses.dataclass(frozen=True)
class Step:
    action: str
    ring: str = "home"
    key: str = "first"  # or "copy", its stored copy, or "second", its successor by ReKey
    value: str = ""
    version: int = 0  # for "create", how many there are; for "retire", the new minimum
    via: str = "cli"  # or pkcs11, transit, kmip; "name" gives the command line a KMIP name instead of an id
    down: str = ""  # the keyring of the group that is unreachable
    single: int = 0  # 1 takes single writes instead of a transaction
    watch: int = 0  # 1 uses the keys between the command's writes
    kill: int = 0  # the command is killed before this write, and then repeated

    def __str__(self) -> str:
        given = (f"{f.name}={getattr(self, f.name)}" for f in dataclasses.fields(self)[1:] if getattr(self, f.name) != f.default)
        return " ".join([self.action, *given])

    def simpler(self) -> list["Step"]:
        options = (dataclasses.replace(self, **{f.name: f.default}) for f in dataclasses.fields(self)[4:])
        return [step for step in options if step != self]


def parse(text: str) -> list[Step]:
    steps = []
    for action, *words in (part.split() for part in text.split(";")):
        fields = dict(word.split("=") for word in words)
        steps.append(Step(action, **{name: int(value) if value.isdigit() else value for name, value in fields.items()}))  # type: ignore
    return steps


def is_kmip(m: Model, key: str) -> bool:
    return m.kind.startswith("kmip") and key != "copy"


def reached(s: Step) -> list[str]:
    return [ring for ring in rings_of(s.ring) if ring != s.down]


def keys_of(m: Model, s: Step) -> list[Key]:
    return [m.stored[ring, s.key] for ring in reached(s)]


def possible(m: Model, s: Step, guard: str) -> set[int]:
    return {value for key in keys_of(m, s) for value in values(getattr(key, guard))}


def minimums_of(s: Step) -> dict[str, int]:
    """A minimum encryption version of 0 is none."""
    both = dict(zip(MINIMUMS, (s.version, s.version if s.version > 1 else 0)))
    return {rule: version for rule, version in both.items() if s.value == "both" or rule == "min_" + s.value}


def is_too_loose(m: Model, s: Step) -> set[bool]:
    """A version cannot be looser than its key. An ordinary key is its only version, which may have returned with its own state."""
    floors = (key.state if s.version != 0 else UNSET if key.named else key.own[1] for key in keys_of(m, s))
    return {STATES.index(s.value) < state for floor in floors for state in values(floor)}


def can_change(m: Model, s: Step) -> bool:
    """Until the group has agreed on which keys exist, commands reach only a keyring that has the key."""
    if s.ring == GROUP and m.apart and s.via == "kmip":
        return False
    agreed = s.down or s.ring != GROUP or all(len(m.at(GROUP, key)) != 1 for key in m.latest)
    return bool(agreed) and all(m.has(ring, s.key) for ring in reached(s))


def has_version(m: Model, s: Step) -> bool:
    return all(s.version in key.versions for key in m.at(s.ring, s.key))


def can_configure(m: Model, s: Step) -> bool:
    return can_change(m, s) and (s.via == "cli" or is_kmip(m, s.key) and all(m.has(s.ring, key) for key in m.latest if key != "copy"))


def can_set_state(m: Model, s: Step) -> bool:
    if not can_configure(m, s) or s.version != 0 and not (all(key.named for key in keys_of(m, s)) and has_version(m, s)):
        return False
    return len(is_too_loose(m, s)) == 1


def can_name(m: Model, s: Step) -> bool:
    """Only one keyring makes an ordinary key a named one, because conflicts are not modeled. In a group that needs every keyring."""
    if not can_change(m, s) or s.key != "first" or m.kind.startswith("kmip") or s.down and s.via != "cli":
        return False
    return all(key.named for key in keys_of(m, s)) or not (m.was_named or s.down)


def can_set_deletion(m: Model, s: Step) -> bool:
    """For a protected ordinary key, --deletion allow is the step "protect"."""
    return can_name(m, s) and (keys_of(m, s)[0].named or (s.via, s.value) != ("cli", "allow") or possible(m, s, "protected") == {0})


def can_retire(m: Model, s: Step) -> bool:
    if not (can_name(m, s) and has_version(m, s)):
        return False
    decryption, encryption = ({minimums_of(s)[rule]} if rule in minimums_of(s) else possible(m, s, rule) for rule in MINIMUMS)
    return all(minimum == 0 or minimum >= max(decryption) for minimum in encryption)


def can_protect(m: Model, s: Step) -> bool:
    """Lifting a protection that is not there would turn an ordinary key into a named one."""
    keys = [key for key in m.latest if key != "copy"] if s.via == "name" else [s.key]
    return can_configure(m, s) and (s.value == "on" or all(m.flags(ring, key, "protected") == {1} for ring in reached(s) for key in keys))


def can_rotate(m: Model, s: Step) -> bool:
    """No keyring reuses a version's number, because conflicts are not modeled."""
    is_latest = all(max(key.versions) == m.latest[s.key] for key in m.at(s.ring, s.key))
    return can_name(m, s) and is_latest and m.latest[s.key] % 300 < 5


def can_destroy(m: Model, s: Step) -> bool:
    if not can_change(m, s):
        return False
    is_named = keys_of(m, s)[0].named
    protocols = {"cli": not (is_named and s.down), "pkcs11": not is_kmip(m, s.key) and not (is_named and s.ring == GROUP and (s.down or m.apart)),
                 "transit": is_named and not s.down, "kmip": is_kmip(m, s.key) and not s.down and s.ring != "other"}
    certain = ("protected", "denied", "kept") if is_named else () if s.via == "pkcs11" else ("protected",)
    return protocols[s.via] and all(len(possible(m, s, guard)) == 1 for guard in certain)


def can_arrive(m: Model, ring: str, name: str, key: Key) -> bool:
    """A copy into one keyring of the group brings only guards and rules."""
    if ring not in MEMBERS:
        return True
    return m.has(GROUP, name) and key.versions.keys() <= m.stored[ring, name].versions.keys() and key.named <= m.stored[ring, name].named


def can_take(m: Model, s: Step) -> bool:
    return m.has(s.ring, s.key) and s.key == "first" and m.kind in COPYABLE and has_version(m, s) and not (s.ring == GROUP and m.apart)


def serves_kmip(m: Model, s: Step) -> bool:
    return can_change(m, s) and is_kmip(m, s.key) and s.ring != "other" and not (s.ring == GROUP and m.apart)


def can_rekey(m: Model, s: Step) -> bool:
    """The model does not cover the successor of a revoked key, which key_limits.sh checks."""
    return serves_kmip(m, s) and m.kind == "kmip-aes" and "second" not in m.latest and possible(m, s, "deactivated") == {0}


CONDITIONS: dict[str, Callable[[Model, Step], bool]] = {
    "state": can_set_state,
    "protect": can_protect,
    "record": lambda m, s: can_change(m, s) and m.kind in SIGNING,
    "deletion": can_set_deletion,
    "retire": can_retire,
    "enforce": lambda m, s: can_change(m, s) and (s.value != "key" or not is_kmip(m, s.key)),
    "revoke": lambda m, s: serves_kmip(m, s) and possible(m, s, "deactivated") == {0},
    "compromise": lambda m, s: serves_kmip(m, s) and m.kind == "kmip-aes" and s.key not in m.compromised,
    "rotate": can_rotate,
    "rekey": can_rekey,
    "store": lambda m, s: can_take(m, s) and "copy" not in m.latest,
    "session": can_take,
    "hold": lambda m, s: can_take(m, s) and s.ring == "home",
    "clone": lambda m, s: m.has(s.ring, s.key) and can_arrive(m, s.value, s.key, m.stored[s.ring, s.key]),
    "extract": lambda m, s: m.has(s.ring, s.key) and m.kind != "large",
    "insert": lambda m, s: "blob" in m.files and all(can_arrive(m, *place, key) for place, key in m.files["blob"].items()),
    "archive": lambda m, s: m.has(s.ring, s.key),
    "unarchive": lambda m, s: "archive" in m.files and all(can_arrive(m, s.ring, name, key) for (_, name), key in m.files["archive"].items()),
    "backup": lambda m, s: m.has(s.ring, s.key),
    "restore": lambda m, s: (s.ring, s.key) in m.files.get("backup", {}) and not m.has(s.ring, s.key),
    "destroy": can_destroy,
    "undelete": lambda m, s: not m.at(s.ring, s.key) and all(m.deletions.get((ring, s.key)) == 1 for ring in rings_of(s.ring)),
    "synchronize": lambda m, s: m.apart,
    "use": lambda m, s: can_change(m, s) and m.kind in ("aes", "ec", "plain-aes", "plain-ec"),
}


def applies(m: Model, s: Step) -> bool:
    if s.action == "create":
        return not m.latest
    return s.key in m.latest and CONDITIONS[s.action](m, s)


# How often each action is drawn, if it applies. The ways back apply rarely, so they are taken eagerly.
CHANGES = {"state": 20, "record": 8, "deletion": 8, "retire": 20, "enforce": 2, "revoke": 8, "compromise": 3}
ALONE = {**CHANGES, "protect": 5, "rotate": 5, "rekey": 10, "store": 3, "session": 3, "hold": 2, "clone": 7, "extract": 6, "insert": 20,
         "archive": 5, "unarchive": 20, "backup": 5, "restore": 60, "destroy": 30, "undelete": 10, "use": 1}
GROUPED = {**CHANGES, "protect": 10, "rotate": 5, "rekey": 6, "store": 2, "session": 3, "clone": 3, "extract": 2, "insert": 4, "destroy": 16,
           "undelete": 20, "synchronize": 12, "use": 3}
# Most steps follow this plot, because a guard is lost when an older copy meets a later change. The others are drawn from all actions.
OUT, GUARD = ("rotate", "rekey", "store", "session", "hold", "clone", "extract", "archive", "backup"), (*CHANGES, "protect")
BACK = "rotate", "rekey", "clone", "insert", "unarchive", "restore", "undelete", "synchronize", "use"
PLOT, FOLLOWS_PLOT = (OUT, OUT, GUARD, ("destroy", *GUARD), BACK, GUARD, ("destroy",), BACK), 0.7
VALUES = {"state": ["disabled"] * 3 + ["decrypt-only", "enabled", "enabled"], "protect": ["on", "off"], "record": ["on", "on", "off"],
          "deletion": ["allow", "deny"], "retire": ["decryption", "encryption", "both"], "enforce": ["key", "keyring", "dry-run"]}
PROTOCOLS = {"state": ["cli", "cli", "name"], "protect": ["cli", "cli", "name"], "destroy": ["cli", "pkcs11", "transit", "kmip"],
             **dict.fromkeys(("rotate", "deletion", "retire"), ["cli", "transit"])}
DRAWS = 400  # attempts to find a step that applies
ALLOWS_DELETION = 0.7  # how often that precedes the destruction of a key which denies it
CONFIGURING = "state", "protect", "record", "deletion", "retire"
REPEATABLE = *CONFIGURING, "enforce", "clone", "insert", "unarchive", "restore", "undelete"


def creation(chance: random.Random, kinds: list[str], origin: str) -> Step:
    kind = chance.choices(kinds, [KINDS[kind] for kind in kinds])[0]
    ring = GROUP if kind != "large" and chance.random() < 0.35 else "home"
    via = chance.choice(["cli", "transit"]) if kind in ("aes", "ec") else "cli"
    versions = chance.choice([0, 0, 0, 2] if kind.startswith("plain") else [0, 2, 3]) if kind != "large" and not kind.startswith("kmip") else 0
    return Step("create", origin or ring, value=kind, version=versions, via=via, single=chance.randrange(2))


def candidate(chance: random.Random, m: Model, origin: str, actions: tuple[str, ...]) -> Step:
    weights = {action: weight for action, weight in (GROUPED if origin == GROUP else ALONE).items() if action in actions}
    action = chance.choices(list(weights), list(weights.values()))[0]
    ring, value = chance.choice([origin] * 4 + ["other"]), chance.choice(VALUES.get(action, [""]))
    if action == "clone":
        near = chance.choice(rings_of(origin))
        ring, value = chance.choice([(near, "other"), ("other", near)])
    elif action == "extract" and ring == GROUP:
        ring = chance.choice(MEMBERS)
    elif action in ("insert", "synchronize"):  # a blob returns to the keyring that made it
        ring = origin
    key = chance.choice(["first", *m.latest])
    has_one = action in ("store", "session", "hold", "retire") or action == "state" and chance.random() < 0.5
    version = chance.choice(sample_of(m.latest[key])) if has_one else 0
    down = chance.choice(["", *MEMBERS]) if ring == GROUP and action in (*CONFIGURING, "destroy", "use") else ""
    via, single, stop = chance.choice(PROTOCOLS.get(action, ["cli"])), chance.randrange(2), chance.random()
    watch = int(stop < 0.4 and via == "cli" and action in (*REPEATABLE, "rotate") and origin != GROUP)
    kill = chance.randint(2, 400 if m.kind == "large" else 6) if stop > 0.8 and via != "transit" and action in REPEATABLE and origin != GROUP else 0
    return Step(action, ring, key, value, version, via, down, single, watch, kill)


def draw(chance: random.Random, m: Model, origin: str, scene: tuple[str, ...]) -> list[Step]:
    """Returns the next steps, or none if nothing is left to do."""
    follows = chance.random() < FOLLOWS_PLOT
    steps = (candidate(chance, m, origin, scene if follows and i < DRAWS // 2 else tuple(CONDITIONS)) for i in range(DRAWS))
    step = next((step for step in steps if applies(m, step)), None)
    if step is None:
        return []
    if step.action == "destroy" and keys_of(m, step)[0].named and possible(m, step, "denied") == {1} and chance.random() < ALLOWS_DELETION:
        return [Step("deletion", step.ring, value="allow", via="transit", single=step.single), step]  # transit lifts no protection
    return [step]
