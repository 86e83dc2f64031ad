#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Moves the output of ringkeep-export into a PKCS#11 token (docs/operations/leaving.md). It needs PyKCS11.

`recipient` generates an RSA pair in the token, and prints its public key. `import` unwraps an export's keys there, and
stores its public keys and certificates. It names each object that it does not store, or only with fewer usages, and then
exits with 8. A key gets all its limits, or is not stored."""
import argparse
import base64
import codecs
import ctypes
import getpass
import hashlib
import json
import os
import sys
from pathlib import Path

try:
    import PyKCS11 as p11
    from cryptography import x509
    from cryptography.hazmat.primitives import hashes
    from cryptography.hazmat.primitives.asymmetric import padding, rsa
    from cryptography.hazmat.primitives.keywrap import aes_key_wrap_with_padding
    from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat
except ModuleNotFoundError as missing:
    sys.exit(f"{missing}: install python3-pykcs11 and python3-cryptography")

RECIPIENT = "ringkeep-recipient"
RECIPIENT_KEY = [(p11.CKA_CLASS, p11.CKO_PRIVATE_KEY), (p11.CKA_LABEL, RECIPIENT)]
# Numbers that PyKCS11 lacks.
CKM_RSA_AES_KEY_WRAP, CKM_AES_KEY_WRAP_PAD, CKM_AES_KEY_WRAP_KWP, CKM_RINGKEEP_KEY_WRAP = 0x1054, 0x210A, 0x210B, 0xD24B0001
CKK_CHACHA20, CKK_AES_XTS, CKK_ML_KEM, CKK_RINGKEEP_ANY, CKA_PARAMETER_SET = 0x33, 0x35, 0x49, 0xD24B0001, 0x61D
CLASSES = {"certificate": p11.CKO_CERTIFICATE, "public key": p11.CKO_PUBLIC_KEY, "private key": p11.CKO_PRIVATE_KEY, "secret key": p11.CKO_SECRET_KEY}
USAGES = {"public key": ("encrypt", "verify", "verify_recover", "wrap", "derive"), "private key": ("decrypt", "sign", "sign_recover", "unwrap", "derive"),
          "secret key": ("encrypt", "decrypt", "sign", "verify", "wrap", "unwrap", "derive")}
KEM_USAGES = {"public key": ("encapsulate",), "private key": ("decapsulate",)}
USAGE_ATTRIBUTES = {usage: getattr(p11, "CKA_" + usage.upper()) for usages in USAGES.values() for usage in usages}
USAGE_ATTRIBUTES |= {"encapsulate": 0x633, "decapsulate": 0x634}
FLAGS = {"always_authenticate": p11.CKA_ALWAYS_AUTHENTICATE, "modifiable": p11.CKA_MODIFIABLE, "copyable": 0x171, "destroyable": 0x172}
DATES = {"not_before": p11.CKA_START_DATE, "not_after": p11.CKA_END_DATE}
TEMPLATES = {"wrap": 0x40000211, "unwrap": 0x40000212, "derive": 0x40000213, "encapsulate": 0x62A, "decapsulate": 0x62B}
HIDDEN = [(p11.CKA_PRIVATE, True), (p11.CKA_SENSITIVE, True), (p11.CKA_EXTRACTABLE, False)]
SESSION_AES = [(p11.CKA_CLASS, p11.CKO_SECRET_KEY), (p11.CKA_KEY_TYPE, p11.CKK_AES), (p11.CKA_TOKEN, False)]
# The usages of a secret key that Ringkeep unwraps, unless it is an HMAC key or derives. One that derives needs this template.
RINGKEEP_SECRETS = {p11.CKK_AES: {"encrypt", "decrypt", "sign", "verify"}, CKK_CHACHA20: {"encrypt", "decrypt"}, CKK_AES_XTS: {"encrypt", "decrypt"}}
UNREADABLE = {p11.CKA_SENSITIVE: "01", p11.CKA_EXTRACTABLE: "00"}


class Attribute(ctypes.Structure):
    _fields_ = [("type", ctypes.c_ulong), ("value", ctypes.c_char_p), ("size", ctypes.c_ulong)]


class OaepParameters(ctypes.Structure):
    _fields_ = [("hash", ctypes.c_ulong), ("mgf", ctypes.c_ulong), ("source", ctypes.c_ulong), ("label", ctypes.c_void_p), ("size", ctypes.c_ulong)]


class RsaAesParameters(ctypes.Structure):
    _fields_ = [("bits", ctypes.c_ulong), ("oaep", ctypes.POINTER(OaepParameters))]


def ulongs(numbers):
    return b"".join(bytes(ctypes.c_ulong(number)) for number in numbers)


def encoded(value):
    if isinstance(value, bool):
        return bytes([value])
    if isinstance(value, int):
        return ulongs([value])
    return value.encode() if isinstance(value, str) else value


class Token:
    """Passes each attribute as bytes, because PyKCS11 encodes only those that it knows."""

    def __init__(self, library, slot, pin):
        self.session, mechanisms = library.openSession(slot, p11.CKF_RW_SESSION), p11.LowLevel.ckintlist()
        self.session.login(pin)
        library.lib.C_GetMechanismList(slot, mechanisms)  # PyKCS11's own list has only names, and lacks those of PKCS#11 3.0
        self.is_ringkeep = CKM_RINGKEEP_KEY_WRAP in mechanisms and library.getInfo().manufacturerID.startswith("Ringkeep")
        self.kwp = CKM_AES_KEY_WRAP_KWP if CKM_AES_KEY_WRAP_KWP in mechanisms else CKM_AES_KEY_WRAP_PAD  # SoftHSM's name for RFC 5649

    def call(self, function, before, *templates):
        """Calls a function that makes an object from each template, and returns the last object."""
        lists, nested = [p11.LowLevel.ckattrlist(len(template)) for template in templates], []
        for native, template in zip(lists, templates):
            in_order = sorted(template, key=lambda attribute: attribute[0] == p11.CKA_MODIFIABLE)  # SoftHSM takes none after that one
            for at, (type, value) in enumerate(in_order):
                if isinstance(value, list):
                    nested.append((Attribute * len(value))(*(Attribute(t, encoded(v), len(encoded(v))) for t, v in value)))
                    value = bytes(nested[-1])  # which points into `nested`
                native[at].SetBin(type, p11.ckbytelist(encoded(value)))
        handles = [p11.LowLevel.CK_OBJECT_HANDLE() for _ in templates]
        if result := function(self.session.session, *before, *lists, *handles):
            raise p11.PyKCS11Error(result)
        return handles[-1]

    def create(self, template):
        return self.call(self.session.lib.C_CreateObject, (), template)

    def unwrap(self, key, wrapped, template, mechanism):
        return self.call(self.session.lib.C_UnwrapKey, (mechanism.to_native(), key, p11.ckbytelist(wrapped)), template)

    def find(self, template):
        return self.session.findObjects(template)


def public_key_of(session, handle):
    n, e = (int.from_bytes(bytes(value), "big") for value in session.getAttributeValue(handle, [p11.CKA_MODULUS, p11.CKA_PUBLIC_EXPONENT]))
    return rsa.RSAPublicNumbers(e, n).public_key()


def recipient(token):
    """Returns the private key, which can do nothing but unwrap."""
    found = token.find(RECIPIENT_KEY)
    if found:
        return found[0]
    both = [(p11.CKA_TOKEN, True), (p11.CKA_LABEL, RECIPIENT)]
    public = [(p11.CKA_MODULUS_BITS, 4096), (p11.CKA_PUBLIC_EXPONENT, b"\1\0\1"), (p11.CKA_WRAP, True)]
    private = [(p11.CKA_SENSITIVE, True), (p11.CKA_UNWRAP, True), (p11.CKA_DECRYPT, False), (p11.CKA_SIGN, False)]
    if token.is_ringkeep:  # whose keys otherwise unwrap only one type of secret key
        private.append((TEMPLATES["unwrap"], [(p11.CKA_KEY_TYPE, CKK_RINGKEEP_ANY)]))
    return token.call(token.session.lib.C_GenerateKeyPair, (p11.MechanismRSAGENERATEKEYPAIR.to_native(),), both + public, both + private)


def der_items(content):
    """Splits DER into (complete item, its content) pairs."""
    while content:
        head = 2 + (content[1] & 0x7F if content[1] > 0x7F else 0)
        end = head + (int.from_bytes(content[2:head], "big") if head > 2 else content[1])
        yield content[:end], content[head:end]
        content = content[end:]


def public_attributes(entry):
    """Reads the DER itself, because python3-cryptography cannot load post-quantum keys."""
    (_, algorithm), (_, bits) = der_items(next(der_items(base64.b64decode("".join(entry["public_key"].splitlines()[1:-1]))))[1])
    key = bits[1:]
    if "parameter_set" in entry:
        return [(CKA_PARAMETER_SET, entry["parameter_set"]), (p11.CKA_VALUE, key)]
    if entry["key_type"] == p11.CKK_RSA:
        (_, n), (_, e) = der_items(next(der_items(key))[1])
        return [(p11.CKA_MODULUS, n.lstrip(b"\0")), (p11.CKA_PUBLIC_EXPONENT, e.lstrip(b"\0"))]
    curve = list(der_items(algorithm))[-1][0]
    return [(p11.CKA_EC_PARAMS, curve), (p11.CKA_EC_POINT, b"\4" + b"\x81" * (len(key) > 0x7F) + bytes([len(key)]) + key)]


def serial_number(certificate):
    """In DER. NSS does not show a certificate without this attribute."""
    return next(item for item, _ in der_items(next(der_items(certificate.tbs_certificate_bytes))[1]) if item[0] == 2)


def handles_of(entry):
    """The names by which an application can ask for the object."""
    return {(entry.get("class"), field, entry[field], entry.get("context")) for field in ("label", "id") if entry.get(field)}


def names_of(entry):
    label = entry["label"] + (f"/{entry['context']}" if "context" in entry else "")
    return [(p11.CKA_CLASS, CLASSES[entry["class"]]), (p11.CKA_TOKEN, True), (p11.CKA_LABEL, label), (p11.CKA_ID, bytes.fromhex(entry["id"]))]


def limits_of(entry, kwp):
    """The attributes that restrict the key beyond its usages. A token must refuse one that it does not know."""
    template = [(attribute, entry[field]) for field, attribute in FLAGS.items() if field in entry]
    template += [(attribute, entry[field][:10].replace("-", "").encode()) for field, attribute in DATES.items() if field in entry]
    if "allowed_mechanisms" in entry:
        template.append((p11.CKA_ALLOWED_MECHANISMS, ulongs(kwp if m == CKM_AES_KEY_WRAP_KWP else m for m in entry["allowed_mechanisms"])))
    for usage, nested in entry.get("templates", {}).items():
        template.append((TEMPLATES[usage], [(a["type"], ulongs(a["value"]) if isinstance(a["value"], list) else bytes.fromhex(a["value"])) for a in nested]))
    return template


def for_ringkeep(entry):
    """Narrows a key to what Ringkeep gives an unwrapped one (docs/reference/objects.md). Returns it, and what it has lost."""
    usages, losses = set(entry["usages"]) - {"wrap", "unwrap"}, []
    if entry["class"] == "secret key":
        direct = usages & RINGKEEP_SECRETS.get(entry["key_type"], {"sign", "verify"})
        usages = direct or usages & {"derive"}
    if entry["usages"] and not usages:
        raise ValueError(f"Ringkeep unwraps no key that can only {' and '.join(entry['usages'])}: clone it, or create another")
    if lost := [usage for usage in entry["usages"] if usage not in usages]:
        losses.append(f"it cannot {' or '.join(lost)}")
    entry = {**entry, "usages": usages}
    if entry["class"] == "secret key" and "derive" in usages:
        templates = entry.get("templates", {})
        derived = {attribute["type"]: attribute["value"] for attribute in templates.get("derive", [])}
        if derived | UNREADABLE != derived:
            losses.append("the keys that it derives cannot be read or wrapped")
        entry["templates"] = templates | {"derive": [{"type": type, "value": value} for type, value in (derived | UNREADABLE).items()]}
    return entry, losses


class Importer:
    def __init__(self, token, directory, manifest):
        found = token.find(RECIPIENT_KEY)
        public = found and public_key_of(token.session, found[0])
        spki = found and public.public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo)
        if not found or hashlib.sha256(spki).hexdigest() != manifest["recipient"]["sha256"]:
            sys.exit(f"{directory} was not wrapped for this token's key '{RECIPIENT}'")
        if manifest["recipient"]["mechanism"] != "CKM_RSA_AES_KEY_WRAP":
            sys.exit(f"{directory} has another form than CKM_RSA_AES_KEY_WRAP: repeat the export without --mechanism")
        name = manifest["recipient"]["hash"].upper()
        numbers = getattr(p11, "CKM_" + name.replace("SHA1", "SHA_1")), getattr(p11, "CKG_MGF1_" + name)
        self.oaep, self.oaep_parameters = p11.RSAOAEPMechanism(*numbers), OaepParameters(*numbers, p11.CKZ_DATA_SPECIFIED)
        self.token, self.recipient, self.directory, self.rsa_size = token, found[0], directory, (manifest["recipient"]["bits"] + 7) // 8
        self.live = {handle for entry in manifest["objects"] if not entry.get("deleted") for handle in handles_of(entry)}
        temporary, digest = os.urandom(32), getattr(hashes, name)()
        probe = public.encrypt(temporary, padding.OAEP(padding.MGF1(digest), digest, None)) + aes_key_wrap_with_padding(temporary, bytes(32))
        try:  # before anything is stored
            token.session.destroyObject(self.unwrap(probe, SESSION_AES + [(p11.CKA_ENCRYPT, True)]))
        except p11.PyKCS11Error as error:
            advice = (f"check the keyring's policy secret_unwrap, and that this script has generated '{RECIPIENT}'" if token.is_ringkeep
                      else "repeat the export with another --hash, such as sha1 for SoftHSM 2.6")
            sys.exit(f"the token cannot unwrap with OAEP and {name} ({error}): {advice}")

    def unwrap(self, wrapped, template):
        """Not every token has CKM_RSA_AES_KEY_WRAP, so its two steps are taken one after the other. Ringkeep refuses that."""
        if self.token.is_ringkeep:
            parameters = RsaAesParameters(256, ctypes.pointer(self.oaep_parameters))
            return self.token.unwrap(self.recipient, wrapped, template + HIDDEN, p11.Mechanism(CKM_RSA_AES_KEY_WRAP, bytes(parameters)))
        unwraps = [(p11.CKA_UNWRAP, True), (p11.CKA_DECRYPT, False)]
        temporary = self.token.unwrap(self.recipient, wrapped[:self.rsa_size], SESSION_AES + unwraps + HIDDEN, self.oaep)
        try:
            return self.token.unwrap(temporary, wrapped[self.rsa_size:], template + HIDDEN, p11.Mechanism(self.token.kwp))
        finally:
            self.token.session.destroyObject(temporary)

    def is_taken(self, entry):
        return "left_out" not in entry and entry["class"] in CLASSES and bool(self.token.find(names_of(entry)))

    def store_key(self, entry):
        """Returns what the key has lost."""
        losses = []
        if entry.get("retired") == "disabled":
            raise ValueError("its version is below the key's minimum for decryption: to move it, lower that and take another backup")
        if "retired" in entry:
            entry = {**entry, "usages": [usage for usage in entry["usages"] if usage in ("decrypt", "verify", "verify_recover", "unwrap", "decapsulate")]}
        if self.token.is_ringkeep and entry["class"] != "public key":
            entry, losses = for_ringkeep(entry)
        usages = USAGES[entry["class"]] + (KEM_USAGES[entry["class"]] if entry["key_type"] == CKK_ML_KEM else ())
        template = names_of(entry) + [(p11.CKA_KEY_TYPE, entry["key_type"])] + limits_of(entry, self.token.kwp)
        template += [(USAGE_ATTRIBUTES[usage], usage in entry["usages"]) for usage in usages]
        if entry["class"] == "public key":
            is_private = self.token.is_ringkeep and "wrap" in entry["usages"]
            self.token.create(template + [(p11.CKA_PRIVATE, is_private)] + public_attributes(entry))
            return losses
        wrapped = (self.directory / entry["file"]).read_bytes()
        if hashlib.sha256(wrapped).hexdigest() != (entry.get("limited_sha256") or entry["sha256"]):
            raise ValueError("its file is damaged")
        self.unwrap(wrapped, template)
        return losses

    def store(self, entry):
        """Returns what the object has lost."""
        if "left_out" in entry or entry["class"] not in CLASSES:
            raise ValueError("the export left it out" if "left_out" in entry else "it is a data object, which no token unwraps")
        if entry.get("deleted") and handles_of(entry) & self.live:
            raise ValueError("it was deleted, and an application would confuse it with the object that has its label or ID now")
        if entry["class"] != "certificate":
            return self.store_key(entry)
        certificate = x509.load_pem_x509_certificate(entry["certificate"].encode())
        self.token.create(names_of(entry) + [
            (p11.CKA_CERTIFICATE_TYPE, p11.CKC_X_509), (p11.CKA_PRIVATE, False), (p11.CKA_VALUE, certificate.public_bytes(Encoding.DER)),
            (p11.CKA_SUBJECT, certificate.subject.public_bytes()), (p11.CKA_ISSUER, certificate.issuer.public_bytes()),
            (p11.CKA_SERIAL_NUMBER, serial_number(certificate))])
        return []


def import_all(token, directory):
    try:
        manifest = json.loads((directory / "manifest.json").read_bytes())
    except ValueError:
        sys.exit(f"{directory}/manifest.json is damaged: copy the export again")
    for entry in manifest["objects"]:
        if entry.get("class") == "data" and ("key_type" in entry or "certificate" in entry):
            entry["class"] = entry["kmip"]["object_type"]  # KMIP keeps these as data objects, which have no ID
            entry["id"] = hashlib.sha256((entry.get("public_key") or entry["certificate"]).encode()).hexdigest()[:32]
    importer, failed, narrowed = Importer(token, directory, manifest), 0, 0
    # All are looked up first, because the export's own objects may share a label and an ID.
    for entry, taken in [(entry, importer.is_taken(entry)) for entry in manifest["objects"]]:
        title = f"{entry.get('class', 'object')} {entry.get('label', '')!r} ({entry['object']})"
        try:
            if taken:
                raise ValueError("the token already has an object with its label and ID")
            if losses := importer.store(entry):
                narrowed += 1
                print(f"imported, but narrowed: {title}: {', and '.join(losses)}", file=sys.stderr)
        except Exception as error:
            failed += 1
            print(f"not imported: {title}: {error}", file=sys.stderr)
    print(f"imported {len(manifest['objects']) - failed} of {len(manifest['objects'])} objects")
    return 8 if failed or narrowed else 0


def read_pin(path):
    saved = path.read_bytes()
    return saved.decode("utf-16" if saved.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)) else "utf-8-sig").rstrip("\r\n")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("command", choices=("recipient", "import"))
    parser.add_argument("directory", nargs="?", type=Path, help="the export")
    parser.add_argument("--module", required=True)
    parser.add_argument("--token", required=True, help="its label")
    parser.add_argument("--pin-file", type=Path)
    options = parser.parse_intermixed_args()
    if (options.command == "import") != bool(options.directory):
        parser.error("only 'import' takes a directory, and needs one")
    library = p11.PyKCS11Lib()
    library.load(options.module)
    slots = [slot for slot in library.getSlotList(tokenPresent=True) if library.getTokenInfo(slot).label.strip() == options.token]
    if len(slots) != 1:
        sys.exit(f"{len(slots)} tokens have the label '{options.token}'")
    token = Token(library, slots[0], read_pin(options.pin_file) if options.pin_file else getpass.getpass("The token's PIN: "))
    if options.command == "recipient":
        print(public_key_of(token.session, recipient(token)).public_bytes(Encoding.PEM, PublicFormat.SubjectPublicKeyInfo).decode(), end="")
        return 0
    return import_all(token, options.directory)


if __name__ == "__main__":
    try:
        sys.exit(main())
    except (OSError, p11.PyKCS11Error) as failure:
        sys.exit(str(failure))
    except UnicodeError:
        sys.exit("the PIN is in neither UTF-8 nor UTF-16")
