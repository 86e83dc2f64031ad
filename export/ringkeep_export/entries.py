# SPDX-License-Identifier: Apache-2.0
"""Turns each object into its entries in the manifest, and decides whether it may leave."""
import base64
import dataclasses
from collections.abc import Iterator

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

from . import der, keys, kmip, named, rules
from .blob import USAGES, Attribute, Class, Flag, KeySection, Object
from .codec import text
from .crypto import sha256
from .errors import Unreadable, require
from .guards import GUARDS, Guards
from .index import Stored


@dataclasses.dataclass
class Entry:
    """`fields` go into the manifest, and `secret` only to the recipient."""
    stem: str  # of its file's name
    fields: dict[str, object]
    secret: bytes = dataclasses.field(default=b"", repr=False)

    def hold(self, form: str, secret: bytes) -> None:
        self.fields["format"], self.secret = form, secret

    def hold_pair(self, pair: keys.Pair) -> None:
        self.hold("pkcs8", pair.private)
        self.fields["public_key"] = der.pem("PUBLIC KEY", pair.public)

    def leave_out(self, reason: str) -> None:
        self.fields["left_out"], self.secret = reason, b""


@dataclasses.dataclass(frozen=True)
class Choices:
    guards: Guards
    allowed: frozenset[str]
    contexts: list[bytes]
    time: int  # of the backup
    capacity: int | None = None  # the most bytes that the recipient's mechanism wraps


def _identity(stored: Stored, now: int) -> dict[str, object]:
    fields: dict[str, object] = {"object": stored.id.hex()}
    if isinstance(stored.opened, Object):
        label = stored.opened.get(Attribute.LABEL)
        fields |= {"class": stored.opened.class_.name.lower().replace("_", " "), "label": text(label), "id": stored.opened.get(Attribute.ID).hex()}
        if retirement := stored.opened.retirement():
            fields["retired"] = retirement
        if text(label).encode() != label:
            fields["label_hex"] = label.hex()
        if stored.label is not None:
            fields |= {"label": stored.label, "former_label": text(label)}
            fields.pop("label_hex", None)
    if stored.is_deleted:
        fields["deleted"] = True
    if stored.versions:
        fields |= stored.versions[0].fields()
    if stored.versions[1:]:
        fields["other_names"] = [version.name for version in stored.versions[1:]]
    if stored.kmip:
        fields["kmip"] = stored.kmip.fields(stored.id, now)
    return fields


def _state(flags: int) -> str:
    if flags & Flag.DISABLED:
        return "disabled"
    return "decrypt-only" if flags & Flag.DECRYPT_ONLY else "enabled"


def _public_key(entry: Entry, stored: Object) -> None:
    """A public object has no section K, so its attributes hold the key."""
    if stored.is_private:
        key_type, number, usages, *_, material = stored.key_section()
    else:
        key_type, usages = stored.number(Attribute.KEY_TYPE), [name for name, usage in USAGES.items() if stored.number(usage)]
        if key_type == keys.RSA:
            modulus, exponent = stored.get(Attribute.MODULUS), stored.get(Attribute.PUBLIC_EXPONENT).lstrip(b"\0")
            require(len(exponent) <= 8)
            number, material = int.from_bytes(modulus, "big").bit_length(), modulus + exponent.rjust(8, b"\0")
        elif key_type in keys.POST_QUANTUM:
            number, material = stored.number(Attribute.PARAMETER_SET), stored.get(Attribute.VALUE)
        else:
            number = keys.curve_number(key_type, stored.get(Attribute.EC_PARAMS), stored.get(Attribute.EC_POINT))
            material = stored.get(Attribute.EC_POINT)[-keys.parameters(key_type, number).public_size:]
    entry.fields |= {"type": keys.pair_name(key_type, number), "key_type": key_type, "usages": usages,
                     "public_key": der.pem("PUBLIC KEY", keys.public_key(key_type, number, material)),
                     **keys.set_fields(key_type, number), **rules.of_public_key(stored)}


def _kmip_value(entry: Entry, attributes: kmip.Attributes, fields: bytes) -> None:
    value, object_type = kmip.material(fields), attributes.object_type
    if object_type == "certificate" and value.tag == kmip.CERTIFICATE_VALUE:
        entry.fields["certificate"] = der.pem("CERTIFICATE", value.value)
    elif object_type == "public key" and (public := kmip.public_key(value)):
        entry.fields["public_key"] = der.pem("PUBLIC KEY", public)
        entry.fields |= attributes.key_fields(public)
    elif object_type == "private key" and (pair := kmip.private_key(value)):
        entry.hold_pair(pair)
        entry.fields |= attributes.key_fields(pair.public)
    elif value.type == kmip.BYTES:
        entry.hold("raw", value.value)
    else:
        entry.hold("ttlv", fields)


def _data(entry: Entry, stored: Object, attributes: kmip.Attributes | None) -> None:
    space, application = named.space_of(stored), stored.get(Attribute.APPLICATION)
    entry.fields["application"] = text(application)
    if space:
        require(not named.is_internal(space), "it is a damaged record, so the manifest lacks the settings of its key")
        entry.hold("raw", named.record_value(stored))
    elif attributes and application == kmip.APPLICATION:
        _kmip_value(entry, attributes, stored.value())
    else:
        entry.hold("raw", stored.value())


def _key(entry: Entry, stored: Object, section: KeySection) -> None:
    entry.fields |= {"usages": section.usages, "sensitive": bool(section.flags & Flag.SENSITIVE),
                     "extractable": bool(section.flags & Flag.EXTRACTABLE), **rules.of_key(stored, section)}
    if stored.class_ == Class.PRIVATE_KEY:
        entry.fields |= keys.type_fields(section.key_type, keys.pair_name(section.key_type, section.size))
        entry.fields |= keys.set_fields(section.key_type, section.size)
        entry.hold_pair(keys.private_key(section.key_type, section.size, section.material))
        return
    require(section.material and section.size == 8 * len(section.material))
    entry.fields |= keys.type_fields(section.key_type, keys.secret_name(section.key_type, len(section.material)))
    if stored.get(Attribute.CHECK_VALUE):
        entry.fields["check_value"] = stored.get(Attribute.CHECK_VALUE).hex()
    entry.hold("raw", section.material)


def _fill(entry: Entry, stored: Object, attributes: kmip.Attributes | None, is_derived: bool, choices: Choices) -> None:
    if stored.class_ == Class.CERTIFICATE:
        entry.fields["certificate"] = der.pem("CERTIFICATE", stored.value())
        return
    if stored.class_ == Class.PUBLIC_KEY:
        _public_key(entry, stored)
        return
    if not stored.is_private:
        require(stored.class_ == Class.DATA)
        _data(entry, stored, attributes)
        return
    section = stored.key_section()
    guards = choices.guards.of(stored, section, is_derived)
    entry.fields |= {"state": _state(section.flags), "protected": bool(section.flags & Flag.PROTECTED), "guards": guards}
    if stored.class_ == Class.DATA:
        _data(entry, stored, attributes)
    else:
        _key(entry, stored, section)
    missing = [guard for guard in guards if guard not in choices.allowed]
    if missing and entry.secret:
        entry.leave_out(f"{' and '.join(GUARDS[guard] for guard in missing)}; to export it, add --allow {','.join(missing)}")


def _derived(base: Entry, key: named.NamedKey, context: bytes) -> Entry:
    """The key that a version of a derived named key yields for one context."""
    kept = ("object", "label", "deleted", "name", "version", "created", "named_key", "state", "retired", "guards")
    fields = {name: value for name, value in base.fields.items() if name in kept}
    entry = Entry(f"{base.stem}.context-{sha256(context)[:16].hex()}",
                  fields | {"id": "", "part": "derived", "context": base64.b64encode(context).decode()})
    secret = key.derive(base.secret, context)
    if key.flags & named.DERIVES_PAIRS:
        public = Ed25519PrivateKey.from_private_bytes(secret).public_key().public_bytes(Encoding.Raw, PublicFormat.Raw)
        entry.fields |= {"class": "private key", "usages": ["sign"]}
        entry.fields |= keys.type_fields(keys.EDWARDS, keys.pair_name(keys.EDWARDS, keys.ED25519))
        entry.hold_pair(keys.private_key(keys.EDWARDS, keys.ED25519, secret + public))
    else:
        entry.fields |= {"class": "secret key", "usages": ["encrypt", "decrypt"]}
        entry.fields |= keys.type_fields(key.key_type, keys.secret_name(key.key_type, len(secret)))
        entry.hold("raw", secret)
    return entry


def entries_of(stored: Stored, choices: Choices) -> Iterator[Entry]:
    stem = stored.id.hex() + (f".deleted-{stored.deletion}" if stored.deletion else "")
    entry = Entry(stem, _identity(stored, choices.time))
    derived: list[Entry] = []
    try:
        if isinstance(stored.opened, Unreadable):
            raise stored.opened
        _fill(entry, stored.opened, stored.kmip, any(version.key.flags & named.DERIVED for version in stored.versions), choices)
        for key, _, part in stored.versions[:1]:
            if entry.secret and part == "key" and key.flags & named.DERIVED:
                entry.fields["transit_type"] = key.import_type()
                derived = [_derived(entry, key, context) for context in choices.contexts]
    except Unreadable as problem:
        entry.leave_out(str(problem))
    if choices.capacity is not None and len(entry.secret) > choices.capacity:
        entry.leave_out(f"RSA_PKCS_OAEP wraps at most {choices.capacity} bytes for this recipient; to export it, omit --mechanism")
    yield entry
    yield from derived
