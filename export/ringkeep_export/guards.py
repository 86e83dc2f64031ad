# SPDX-License-Identifier: Apache-2.0
"""Finds the guards that a key would lose by leaving, each of which needs the user's consent."""
import re
from typing import NamedTuple

from .blob import Attribute, Flag, KeySection, Object
from .codec import Reader
from .crypto import sha256
from .rules import limits_use

# By their names in --allow.
GUARDS = {
    "approval": "an approval rule guards it",
    "module": "it belongs to a functionality module",
    "recorded": "its signatures are recorded",
    "disabled": "it is disabled",
    "decrypt-only": "it is decrypt-only",
    "authorization": "it has its own authorization data",
    "limits": "it has dates, allowed mechanisms or a template, or needs the PIN for each use",
}
FLAGS = {"module": Flag.MODULE, "recorded": Flag.RECORDED, "disabled": Flag.DISABLED, "decrypt-only": Flag.DECRYPT_ONLY,
         "authorization": Flag.AUTHORIZATION}
# The rules that guard a key's use, or a way out of its keyring: key, keyring-export, extract and clone.
OPERATIONS = (1, 8, 12, 13)
ANY = bytes(16)


class Rule(NamedTuple):
    operation: int
    keyring_id: bytes
    target: bytes


def parse_rules(section: bytes) -> list[Rule]:
    reader, rules = Reader(section), []
    while reader.left:
        head = reader.take(64)
        for _ in range(head[2]):  # the approvers
            reader.take(32)
            reader.take(reader.number(1))
        reader.take(head[3])
        rules.append(Rule(head[0], head[16:32], head[32:48]))
    return rules


def _targets(stored: Object) -> set[bytes]:
    """The ids by which a rule can name this object."""
    name, version = stored.get(Attribute.LABEL).removesuffix(b"\0"), 1
    match = re.fullmatch(rb"(.+)@([0-9]+)(/hmac)?", name[:1024], re.DOTALL)
    if match and 0 < int(match[2]) < 1 << 32:
        name, version = match[1], int(match[2])
    by_name = {sha256(b"ringkeep/1/approval-key\0", number.to_bytes(4, "little"), name)[:16] for number in (0, version)}
    return by_name | {ANY, stored.id, stored.get(Attribute.INHERITED_RULE)}


class Guards:
    def __init__(self, rules: list[Rule], keyring_id: bytes) -> None:
        self._guarded = {rule.target for rule in rules if rule.operation in OPERATIONS and rule.keyring_id in (ANY, keyring_id)}

    def of(self, stored: Object, section: KeySection, is_derived: bool) -> list[str]:
        approval = ["approval"] if self._guarded and self._guarded & _targets(stored) else []
        limits = ["limits"] if limits_use(stored, section, is_derived) else []
        return approval + [name for name, flag in FLAGS.items() if section.flags & flag] + limits
