# SPDX-License-Identifier: Apache-2.0
"""What the manual promises about a key's guards and rules. This file knows nothing of the product.

Where the manual leaves a choice, a guard has several possible settings. `key show` must report one of them, and that one
is binding from then on."""
import copy
import dataclasses
import itertools
from typing import Callable, NamedTuple, Optional

ENABLED, DECRYPT_ONLY, DISABLED, ABSENT = range(4)
STATES = "enabled", "decrypt-only", "disabled", "absent"
PRODUCE, CONSUME = ENABLED, DECRYPT_ONLY  # the strictest state that allows such a use
GROUP, MEMBERS = "pair", ("left", "right")
MINIMUMS = "min_decryption", "min_encryption"  # these are one rule, and so share their time
RULES = "denied", *MINIMUMS


class Setting(NamedTuple):
    """Of two settings, the greater one wins: the later, and in a tie the stricter."""
    time: int
    value: int


Guard = frozenset[Setting]
Place = tuple[str, str]  # a keyring and a key
UNSET: Guard = frozenset({Setting(0, 0)})
ONE: Guard = frozenset({Setting(0, 1)})  # it has no time, so `later` never lifts it for UNSET


def values(guard: Guard) -> set[int]:
    return {setting.value for setting in guard}


def later(a: Guard, b: Guard) -> Guard:
    return frozenset(max(x, y) for x in a for y in b)


def stricter(a: Guard, b: Guard) -> Guard:
    """The manual does not say whose time the result has."""
    return frozenset(Setting(time, max(x.value, y.value)) for x in a for y in b for time in (x.time, y.time))


def split(a: Guard, b: Guard) -> Guard:
    """Settings that changed apart merge to the stricter, unless a command between the changes has synchronized them."""
    return stricter(a, b) | later(a, b)


def cloned(own: Guard, source: Guard) -> Guard:
    """A clone overwrites a rule, but does not loosen one that the target has set later."""
    return frozenset(Setting(x.time, max(x.value, y.value)) if x.time > y.time else y for x in own for y in source)


def strictest(*parts: Guard) -> set[int]:
    return {max(states) for states in itertools.product(*map(values, parts))}


def sample_of(latest: int) -> list[int]:
    return list(range(1, latest + 1)) if latest < 10 else [1, 2, latest // 2, latest]


def rings_of(ring: str) -> tuple[str, ...]:
    return MEMBERS if ring == GROUP else (ring,)


@dataclasses.dataclass
class Key:
    """A key in one keyring, or in a file."""
    state: Guard = UNSET  # of the whole key, which new versions inherit
    versions: dict[int, Guard] = dataclasses.field(default_factory=lambda: {1: UNSET})  # that state, as it has reached each version
    own: dict[int, Guard] = dataclasses.field(default_factory=lambda: {1: UNSET})  # what --key-version sets
    deactivated: Guard = UNSET  # by KMIP; ONE is decrypt-only
    protected: Guard = UNSET
    recorded: Guard = UNSET
    named: bool = False  # only then does it have the rules below
    grown: bool = True  # it began as an ordinary key
    denied: Guard = ONE
    bound: Guard = UNSET  # by `denied`. Only setting the minimums makes them restrict, and that binds them.
    min_decryption: Guard = ONE
    min_encryption: Guard = UNSET
    alone: bool = dataclasses.field(default=False, compare=False)  # its settings changed while the group's other keyring was down

    def twin(self, **changes: object) -> "Key":
        return dataclasses.replace(self, **{"versions": dict(self.versions), "own": dict(self.own), **changes})  # type: ignore

    def parts(self, version: int) -> list[Guard]:
        """A version has the strictest of these states. The last follows from the minimums."""
        retired = frozenset(Setting(d.time, DISABLED if version < d.value else DECRYPT_ONLY if version < e.value else ENABLED)
                            for d in self.min_decryption for e in self.min_encryption)
        return [self.versions[version], self.own[version], self.deactivated, retired]

    def states(self, version: int) -> set[int]:
        return strictest(self.state, *self.parts(version))

    @property
    def kept(self) -> Guard:
        """Whether PKCS#11 is unable to destroy it."""
        return frozenset(Setting(0, p or self.named and d and b) for p in values(self.protected) for d in values(self.denied) for b in values(self.bound))

    def set_state(self, setting: Guard, version: int) -> None:
        if version != 0:
            self.own[version], self.versions[version] = setting, self.state
            return
        if self.named:  # an ordinary key's state that has reached only version 1 may count as that version's own
            self.own[1] |= stricter(self.own[1], frozenset(s for s in self.versions[1] if s.value > max(values(self.state))))
        self.state, self.versions = setting, dict.fromkeys(self.versions, setting)

    def set(self, guard: str, value: int, time: int, version: int = 0) -> None:
        setting = frozenset({Setting(time, value)})
        if guard == "state":
            self.set_state(setting, version)
            return
        setattr(self, guard, setting)
        if guard == "protected" and self.named:  # --deletion sets both
            self.set("denied", value, time)
        elif guard in RULES:
            self.named = True
            self.bound = ONE if guard == "denied" else self.bound
            for rule in RULES:
                own = getattr(self, rule)
                if guard in MINIMUMS and rule in MINIMUMS:
                    setattr(self, rule, frozenset(Setting(time, value) for value in values(own)))
                elif self.grown:  # a rule that was never set may count as old as the key's last configuration
                    setattr(self, rule, own | {Setting(time, s.value) for s in own if s.time == 0})

    def either(self, other: "Key") -> "Key":
        return self.twin(**{name: {n: guard | getattr(other, name).get(n, guard) for n, guard in getattr(self, name).items()} for name in ("versions", "own")},
                         **{name: guard | getattr(other, name) for name, guard in vars(self).items() if isinstance(guard, frozenset)})


Merge = Callable[[Guard, Guard], Guard]


def unchanged(own: Guard, _: Guard) -> Guard:
    return own


def merged(own: Key, arriving: Key, merge_rule: Merge = later) -> Key:
    """The keyring has the key: the later change wins, and a missing version is at least as restricted as the whole key."""
    key = (own if own.named or not arriving.named else arriving).twin(
        **{name: later(getattr(own, name), getattr(arriving, name)) for name in ("state", "deactivated", "protected", "recorded", "bound")})
    key.versions = {n: later(guard, arriving.versions.get(n, arriving.state)) for n, guard in own.versions.items()}
    for n in arriving.versions.keys() - own.versions.keys():
        key.versions[n] = later(arriving.versions[n], key.state) | stricter(arriving.versions[n], key.state)
    key.own = {n: later(own.own.get(n, UNSET), arriving.own.get(n, UNSET)) for n in key.versions}
    if own.named and arriving.named:
        merge_rule = split if own.alone and arriving.alone else merge_rule
        for rule in RULES:
            setattr(key, rule, merge_rule(getattr(own, rule), getattr(arriving, rule)))
        key.min_encryption = frozenset(Setting(e.time, e.value and max(e.value, d.value)) for e in key.min_encryption for d in key.min_decryption)
    return key


def remembering(remembered: Guard, own: Guard, is_clone: bool, time: int) -> Guard:
    """A guard comes back with the key that had it at its destruction, unless a clone has its own."""
    possible = stricter(remembered, own) | later(remembered, own)
    possible |= {Setting(time, s.value) for s in possible if s.value > min(values(own))}
    if is_clone and own != UNSET:
        return possible | own
    return frozenset(s for s in possible if s.value >= min(values(remembered)))


def returned(destroyed: Key, arriving: Key, is_clone: bool, time: int) -> Key:
    """The keyring has destroyed the key. It remembers its states, its deactivation and its records, but not its rules."""
    def guard(remembered: Guard, own: Guard) -> Guard:
        return remembering(remembered, own, is_clone, time)

    key = arriving.twin(state=guard(destroyed.state, arriving.state), deactivated=later(destroyed.deactivated, arriving.deactivated),
                        protected=arriving.protected | later(destroyed.protected, arriving.protected),
                        recorded=guard(destroyed.recorded, arriving.recorded))
    for n, own in arriving.versions.items():
        remembered = destroyed.versions.get(n, destroyed.state)
        key.versions[n] = guard(remembered, own) | guard(stricter(remembered, destroyed.state), own)
        key.own[n] = guard(destroyed.own.get(n, UNSET), arriving.own[n])
    return key


def first_version_only(rest: Key, whole: Key) -> Key:
    """The model has one protection and one recording for all versions, so these may read either way. So may the state of a key
    that has no other version."""
    return whole.twin(state=rest.state | (whole.state if len(rest.versions) == 1 else rest.state), versions={**rest.versions, 1: whole.versions[1]},
                      protected=rest.protected | whole.protected, recorded=rest.recorded | whole.recorded)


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
    compromised: set[str] = dataclasses.field(default_factory=set)  # in any keyring
    was_named: bool = False  # "first" has been a named key in some keyring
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
            found |= self.stored[r, key].states(version) if version in self.stored.get((r, key), Key(versions={})).versions else {ABSENT}
            if r in MEMBERS and self.apart and ABSENT not in found:  # the key's state may not have reached this version
                found |= strictest(*self.stored[r, key].parts(version))
        if ring == GROUP and self.apart and self.have_both_missed():
            found.add(ABSENT)  # a client uses no keyring that has missed a change, and each has missed one
        return found

    def have_both_missed(self) -> bool:
        pairs = [self.at(GROUP, name) for name in self.latest if self.has(GROUP, name)]
        return all(any(keys[i] != merged(*keys) for keys in pairs) for i in range(len(MEMBERS)))

    def flags(self, ring: str, key: str, flag: str) -> set[int]:
        return {value for k in self.at(ring, key) for value in values(getattr(k, flag))}

    def of_blob(self, blob: Held) -> tuple[set[int], set[int]]:
        """The states of a blob that an application uses, and whether it records."""
        assert blob.own is not None
        parts, recorded = blob.own.parts(blob.version), blob.own.recorded
        stored, gone = self.stored.get((blob.ring, blob.key)), self.destroyed.get((blob.ring, blob.key))
        if stored is not None and blob.version in stored.versions:
            *states, retired = stored.parts(blob.version)
            retired |= parts[-1] if gone else retired  # the key may have returned with rules that are older than the blob's
            return strictest(*map(later, parts, states), retired), values(later(recorded, stored.recorded))
        if gone is not None and blob.version in gone.versions:
            parts = [a | b for a, b in zip(parts, gone.parts(blob.version))]
        return strictest(*parts), values(recorded)

    def add(self, ring: str, name: str, key: Key) -> None:
        self.latest[name] = 1
        self.stored.update({(r, name): key.twin() for r in rings_of(ring)})

    def rotate(self, ring: str, name: str) -> None:
        self.latest[name] += 1
        keys = self.at(ring, name)
        inherited = later(keys[0].state, keys[-1].state)
        for key in keys:
            key.versions[self.latest[name]], key.own[self.latest[name]], key.named = key.state | inherited, UNSET, True

    def destroy(self, ring: str, name: str) -> None:
        key = self.stored.pop((ring, name))
        earlier = self.destroyed.get((ring, name), key)
        key.versions, key.own = {**earlier.versions, **key.versions}, {**earlier.own, **key.own}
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
            key = merged(self.stored[place], arriving, cloned if is_clone else unchanged)
            gone = self.destroyed.get(place)
            for n in key.versions.keys() - self.stored[place].versions.keys() if gone else ():
                key.versions[n] |= stricter(key.versions[n], gone.versions.get(n, UNSET))
                key.own[n] = remembering(gone.own.get(n, UNSET), key.own[n], is_clone, self.time)
            if key.named and not arriving.named:
                whole, key = key, first_version_only(self.stored[place], key)
        elif place in self.destroyed:
            key = returned(self.destroyed[place], arriving, is_clone, self.time)
            if key.named and not self.destroyed[place].named:
                whole, key = key, first_version_only(arriving, key)
        else:
            key = arriving.twin()
        self.stored[place] = key
        if name in self.compromised and key.deactivated == ONE:
            self.may_restrict(key)
        return whole

    def may_restrict(self, compromised: Key) -> None:
        """Beside its deactivation, a compromised key may get the state decrypt-only."""
        compromised.state |= stricter(compromised.state, frozenset({Setting(self.time, DECRYPT_ONLY)}))
        compromised.versions = {1: compromised.state}

    def may_synchronize(self) -> None:
        """A command that reaches both keyrings may first bring them up to date."""
        for name in self.latest:
            if self.has(GROUP, name):
                left, right = self.at(GROUP, name)
                both = merged(left, right)
                self.stored.update({("left", name): left.either(both), ("right", name): right.either(both)})

    def synchronize(self) -> None:
        """The latest change of each guard and rule wins, but a deletion never wins against a protection."""
        self.apart = False
        for name in self.latest:
            keys = self.at(GROUP, name)
            if len(keys) == 2:
                self.stored.update({(ring, name): merged(*keys).twin(alone=False) for ring in MEMBERS})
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
