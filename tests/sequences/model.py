# SPDX-License-Identifier: Apache-2.0
"""What the manual promises about a key's guards. This file knows nothing of the product.

Where the manual leaves a choice, a guard has several possible settings. `key show` must report one of them, and that one
is binding from then on."""
import copy
import dataclasses
from typing import NamedTuple, Optional

ENABLED, DECRYPT_ONLY, DISABLED, ABSENT = range(4)
STATES = "enabled", "decrypt-only", "disabled", "absent"
PRODUCE, CONSUME = ENABLED, DECRYPT_ONLY  # the strictest state that allows such a use
GROUP, MEMBERS = "pair", ("left", "right")
FLAGS = "protected", "recorded"


class Setting(NamedTuple):
    """Of two settings, the greater one wins: the later, and in a tie the stricter."""
    time: int
    value: int


Guard = frozenset[Setting]
Place = tuple[str, str]  # a keyring and a key
UNSET: Guard = frozenset({Setting(0, 0)})


def values(guard: Guard) -> set[int]:
    return {setting.value for setting in guard}


def later(a: Guard, b: Guard) -> Guard:
    return frozenset(max(x, y) for x in a for y in b)


def stricter(a: Guard, b: Guard) -> Guard:
    """The manual does not say whose time the result has."""
    return frozenset(Setting(time, max(x.value, y.value)) for x in a for y in b for time in (x.time, y.time))


def rings_of(ring: str) -> tuple[str, ...]:
    return MEMBERS if ring == GROUP else (ring,)


@dataclasses.dataclass
class Key:
    """A key in one keyring, or in a file."""
    state: Guard = UNSET  # of the whole key, which new versions inherit
    versions: dict[int, Guard] = dataclasses.field(default_factory=lambda: {1: UNSET})
    protected: Guard = UNSET
    recorded: Guard = UNSET

    def twin(self) -> "Key":
        return dataclasses.replace(self, versions=dict(self.versions))

    def set(self, guard: str, value: int, time: int, version: int = 0) -> None:
        setting = frozenset({Setting(time, value)})
        if guard == "state":
            self.versions.update({n: setting for n in self.versions if version in (0, n)})
        if version == 0:
            setattr(self, guard, setting)

    def either(self, other: "Key") -> "Key":
        versions = {n: guard | other.versions.get(n, guard) for n, guard in self.versions.items()}
        return Key(self.state | other.state, versions, self.protected | other.protected, self.recorded | other.recorded)


def merged(own: Key, arriving: Key) -> Key:
    """The keyring has the key: the later change wins, and a missing version is at least as restricted as the whole key."""
    state = later(own.state, arriving.state)
    versions = {n: later(guard, arriving.versions.get(n, arriving.state)) for n, guard in own.versions.items()}
    for n in arriving.versions.keys() - own.versions.keys():
        versions[n] = later(arriving.versions[n], state) | stricter(arriving.versions[n], state)
    return Key(state, versions, later(own.protected, arriving.protected), later(own.recorded, arriving.recorded))


def returned(destroyed: Key, arriving: Key, is_clone: bool, time: int) -> Key:
    """The keyring has destroyed the key: its state and its records come back with it, unless a clone has its own."""
    def guard(remembered: Guard, own: Guard) -> Guard:
        possible = stricter(remembered, own) | later(remembered, own)
        possible |= {Setting(time, s.value) for s in possible if s.value > min(values(own))}
        if is_clone and own != UNSET:
            return possible | own
        return frozenset(s for s in possible if s.value >= min(values(remembered)))

    versions = {}
    for n, own in arriving.versions.items():
        remembered = destroyed.versions.get(n, destroyed.state)
        versions[n] = guard(remembered, own) | guard(stricter(remembered, destroyed.state), own)
    return Key(guard(destroyed.state, arriving.state), versions, arriving.protected | later(destroyed.protected, arriving.protected),
               guard(destroyed.recorded, arriving.recorded))


def first_version_only(rest: Key, whole: Key) -> Key:
    """The model has one protection and one recording for all versions, so these may read either way."""
    return Key(rest.state, {**rest.versions, 1: whole.versions[1]}, rest.protected | whole.protected, rest.recorded | whole.recorded)


class Held(NamedTuple):
    """A session copy or a blob that an application holds. `own` is the key at the time of a blob's extraction."""
    ring: str
    key: str
    version: int
    own: Optional[Key] = None


@dataclasses.dataclass
class Model:
    kind: str = ""
    time: int = 0
    stored: dict[Place, Key] = dataclasses.field(default_factory=dict)
    doubtful: set[Place] = dataclasses.field(default_factory=set)  # stored keys that may also be absent
    destroyed: dict[Place, Key] = dataclasses.field(default_factory=dict)
    deletions: dict[Place, int] = dataclasses.field(default_factory=dict)  # that can be undone
    files: dict[str, dict[Place, Key]] = dataclasses.field(default_factory=dict)  # the latest blob, archive and backup
    held: list[Held] = dataclasses.field(default_factory=list)
    latest: dict[str, int] = dataclasses.field(default_factory=dict)  # each key that ever existed, and its last version
    copied: int = 0  # the version of which "copy" is a stored copy
    revoked: set[str] = dataclasses.field(default_factory=set)  # through KMIP, in any keyring
    compromised: set[str] = dataclasses.field(default_factory=set)
    apart: bool = False  # the group's keyrings may differ

    def snapshot(self) -> "Model":
        fields = {field.name: copy.copy(getattr(self, field.name)) for field in dataclasses.fields(self)}
        return Model(**{**fields, "stored": {place: key.twin() for place, key in self.stored.items()}})

    def at(self, ring: str, key: str) -> list[Key]:
        return [self.stored[r, key] for r in rings_of(ring) if (r, key) in self.stored]

    def has(self, ring: str, key: str) -> bool:
        return len(self.at(ring, key)) == len(rings_of(ring))

    def states(self, ring: str, key: str, version: int) -> set[int]:
        found: set[int] = set()
        for r in rings_of(ring):
            found |= values(self.stored[r, key].versions[version]) if version in self.stored.get((r, key), Key(versions={})).versions else {ABSENT}
        if ring == GROUP and self.apart and self.has(ring, key) and merged(*self.at(ring, key)) not in self.at(ring, key):
            found.add(ABSENT)  # a client uses no keyring that has missed a change, and each has missed one
        return found

    def flags(self, ring: str, key: str, flag: str) -> set[int]:
        return {value for k in self.at(ring, key) for value in values(getattr(k, flag))}

    def of_blob(self, blob: Held) -> tuple[set[int], set[int]]:
        """The states of a blob that an application uses, and whether it records."""
        assert blob.own is not None
        state, recorded = blob.own.versions[blob.version], blob.own.recorded
        stored, gone = self.stored.get((blob.ring, blob.key)), self.destroyed.get((blob.ring, blob.key))
        if stored is not None and blob.version in stored.versions:
            return values(later(state, stored.versions[blob.version])), values(later(recorded, stored.recorded))
        return values(state | (gone.versions.get(blob.version, state) if gone else state)), values(recorded)

    def add(self, ring: str, name: str, key: Key) -> None:
        self.latest[name] = 1
        self.stored.update({(r, name): key.twin() for r in rings_of(ring)})

    def rotate(self, ring: str, name: str) -> None:
        self.latest[name] += 1
        keys = self.at(ring, name)
        inherited = later(keys[0].state, keys[-1].state)
        for key in keys:
            key.versions[self.latest[name]] = key.state | inherited

    def destroy(self, ring: str, name: str) -> None:
        key = self.stored.pop((ring, name))
        key.versions = {**self.destroyed.get((ring, name), key).versions, **key.versions}
        self.destroyed[ring, name] = key
        self.deletions[ring, name] = self.deletions.get((ring, name), 0) + 1

    def undelete(self, ring: str, name: str) -> None:
        self.stored[ring, name] = self.destroyed[ring, name].twin()
        self.deletions[ring, name] -= 1

    def arrive(self, ring: str, name: str, arriving: Key, is_clone: bool = False) -> Optional[Key]:
        """An ordinary key that arrives, or was destroyed, binds only version 1 of its rotated copy. The result is then the key as
        it would be if all versions were bound, and the command must name the difference."""
        place, whole = (ring, name), None
        if place in self.stored:
            key = merged(self.stored[place], arriving)
            gone = self.destroyed.get(place)
            for n in key.versions.keys() - self.stored[place].versions.keys() if gone else ():
                key.versions[n] |= stricter(key.versions[n], gone.versions.get(n, UNSET))
            if len(arriving.versions) == 1 < len(key.versions) and self.kind.startswith("plain"):
                whole, key = key, first_version_only(self.stored[place], key)
        elif place in self.destroyed:
            key = returned(self.destroyed[place], arriving, is_clone, self.time)
            if len(self.destroyed[place].versions) == 1 < len(key.versions) and self.kind.startswith("plain"):
                whole, key = key, first_version_only(arriving, key)
        else:
            key = arriving.twin()
        if name in self.compromised:  # a gateway may restrict it at any time
            key.state |= stricter(key.state, frozenset({Setting(self.time, DECRYPT_ONLY)}))
            key.versions = {1: key.state}
        self.stored[place] = key
        return whole

    def may_synchronize(self) -> None:
        """A command that reaches both keyrings may first bring them up to date."""
        for name in self.latest:
            if self.has(GROUP, name):
                left, right = self.at(GROUP, name)
                both = merged(left, right)
                self.stored.update({("left", name): left.either(both), ("right", name): right.either(both)})

    def synchronize(self) -> None:
        """The latest change wins, but a deletion never wins against a protection."""
        self.apart = False
        for name in self.latest:
            keys = self.at(GROUP, name)
            if len(keys) == 2:
                self.stored.update({(ring, name): merged(*keys) for ring in MEMBERS})
            elif keys:
                has, lacks = MEMBERS if ("left", name) in self.stored else MEMBERS[::-1]
                if values(keys[0].protected) == {0}:
                    self.destroy(has, name)
                    continue
                both = merged(keys[0], self.destroyed[lacks, name])
                if values(both.protected) != {1}:  # the other keyring has lifted the protection since, which needs an officer
                    self.stored[has, name], self.apart = keys[0].either(both), True
                    continue
                self.stored.update({(ring, name): both.twin() for ring in MEMBERS})
                self.deletions[lacks, name] = 2  # which deletion can still be undone is not promised
