# SPDX-License-Identifier: Apache-2.0
"""The PKCS#11 attributes that limit a key beyond its usages, as fields of the manifest."""
from .blob import Attribute, Flag, KeySection, Object, parse_attributes
from .codec import date

TEMPLATES = {"wrap": 0x40000211, "unwrap": 0x40000212, "derive": 0x40000213, "encapsulate": 0x62A, "decapsulate": 0x62B}
RIGHTS = {"modifiable": 0x170, "copyable": 0x171, "destroyable": 0x172}
NUMBERS = (Attribute.CLASS, Attribute.KEY_TYPE, Attribute.MODULUS_BITS, Attribute.VALUE_LEN, Attribute.PARAMETER_SET)
# In an unwrapping key's template, this key type lifts Ringkeep's rule of one type per key. It limits nothing.
ANY_TYPE = (Attribute.KEY_TYPE, (0xD24B0001).to_bytes(8, "little"))
# A wrapping key always has a list of mechanisms, which by default has all of these, by its key type.
WRAPPING_MECHANISMS = {0: {0x9, 0x1054}, 0x1F: {0x2109, 0x210B, 0xD24B0001}}
PUBLIC_DATES = {"not_before": (Attribute.START_DATE, "00:00:00"), "not_after": (Attribute.END_DATE, "23:59:59")}


def _numbers(value: bytes) -> list[int]:
    return [int.from_bytes(value[at:at + 8], "little") for at in range(0, len(value), 8)]


def _template(stored: bytes) -> list[dict[str, object]]:
    """A CK_ULONG's size depends on the machine, so such values are numbers. The others are in hex."""
    return [{"type": attribute, "value": _numbers(value) if attribute in (*NUMBERS, Attribute.ALLOWED_MECHANISMS) else value.hex()}
            for attribute, value in parse_attributes(stored).items() if (attribute, value) != ANY_TYPE]


def _of_any_key(stored: Object, fields: dict[str, object]) -> dict[str, object]:
    fields["templates"] = {name: entries for name, attribute in TEMPLATES.items() if (entries := _template(stored.get(attribute)))}
    denied = {name: False for name, attribute in RIGHTS.items() if stored.get(attribute) == b"\0"}
    return {name: value for name, value in fields.items() if value} | denied


def of_public_key(stored: Object) -> dict[str, object]:
    days = {name: (stored.get(attribute).decode("ascii", "replace"), time) for name, (attribute, time) in PUBLIC_DATES.items()}
    dates = {name: f"{day[:4]}-{day[4:6]}-{day[6:]}T{time}Z" for name, (day, time) in days.items() if day}
    return _of_any_key(stored, {**dates, "allowed_mechanisms": _numbers(stored.get(Attribute.ALLOWED_MECHANISMS))})


def of_key(stored: Object, section: KeySection) -> dict[str, object]:
    return _of_any_key(stored, {
        "not_before": section.not_before and date(section.not_before), "not_after": section.not_after and date(section.not_after),
        "allowed_mechanisms": section.mechanisms, "always_authenticate": bool(section.flags & Flag.ALWAYS_AUTHENTICATE)})


def limits_use(stored: Object, section: KeySection, is_derived: bool) -> bool:
    """Whether the key's owner has limited its use. Ringkeep itself gives a derived named key its template."""
    limits = of_key(stored, section).keys() - RIGHTS.keys()
    if is_derived:
        limits -= {"templates"}
    if {"wrap", "unwrap"} & set(section.usages) and set(section.mechanisms) == WRAPPING_MECHANISMS.get(section.key_type):
        limits -= {"allowed_mechanisms"}
    return bool(limits)
