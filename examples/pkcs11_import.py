#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Moves the output of ringkeep-export into a PKCS#11 token (docs/operations/leaving.md). It needs PyKCS11.

`recipient` generates an RSA pair in the token, and prints its public key. `import` unwraps an export's keys there, and
stores its public keys and certificates. It names each object that it does not store, and then exits with 8."""
import argparse
import codecs
import getpass
import hashlib
import json
import sys
from pathlib import Path

try:
    import PyKCS11 as p11
    from cryptography import x509
    from cryptography.hazmat.primitives import hashes
    from cryptography.hazmat.primitives.asymmetric import ec, padding, rsa
    from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat, load_pem_public_key
except ModuleNotFoundError as missing:
    sys.exit(f"{missing}: install python3-pykcs11 and python3-cryptography")

RECIPIENT = "ringkeep-recipient"
CKM_AES_KEY_WRAP_PAD, CKM_AES_KEY_WRAP_KWP = 0x210A, 0x210B
CLASSES = {"certificate": p11.CKO_CERTIFICATE, "public key": p11.CKO_PUBLIC_KEY, "private key": p11.CKO_PRIVATE_KEY, "secret key": p11.CKO_SECRET_KEY}
USAGES = {"public key": ("encrypt", "verify", "wrap"), "private key": ("decrypt", "sign", "unwrap", "derive"),
          "secret key": ("encrypt", "decrypt", "sign", "verify", "wrap", "unwrap", "derive")}
HIDDEN = [(p11.CKA_PRIVATE, True), (p11.CKA_SENSITIVE, True), (p11.CKA_EXTRACTABLE, False)]


def public_key_of(session, handle):
    n, e = (int.from_bytes(bytes(value), "big") for value in session.getAttributeValue(handle, [p11.CKA_MODULUS, p11.CKA_PUBLIC_EXPONENT]))
    return rsa.RSAPublicNumbers(e, n).public_key()


def find_recipient(session):
    return session.findObjects([(p11.CKA_CLASS, p11.CKO_PRIVATE_KEY), (p11.CKA_LABEL, RECIPIENT)])


def recipient(session):
    """Returns the private key, which can do nothing but unwrap."""
    found = find_recipient(session)
    if found:
        return found[0]
    both = [(p11.CKA_TOKEN, True), (p11.CKA_LABEL, RECIPIENT)]
    public = [(p11.CKA_MODULUS_BITS, 4096), (p11.CKA_PUBLIC_EXPONENT, (1, 0, 1)), (p11.CKA_WRAP, True)]
    private = [(p11.CKA_SENSITIVE, True), (p11.CKA_UNWRAP, True), (p11.CKA_DECRYPT, False), (p11.CKA_SIGN, False)]
    return session.generateKeyPair(both + public, both + private)[1]


def der_items(content):
    """Splits DER into (complete item, its content) pairs."""
    while content:
        head = 2 + (content[1] & 0x7F if content[1] > 0x7F else 0)
        end = head + (int.from_bytes(content[2:head], "big") if head > 2 else content[1])
        yield content[:end], content[head:end]
        content = content[end:]


def public_attributes(pem):
    key = load_pem_public_key(pem.encode())
    if isinstance(key, rsa.RSAPublicKey):
        n, e = (number.to_bytes((number.bit_length() + 7) // 8, "big") for number in (key.public_numbers().n, key.public_numbers().e))
        return [(p11.CKA_MODULUS, n), (p11.CKA_PUBLIC_EXPONENT, e)]
    (_, algorithm), (_, bits) = der_items(next(der_items(key.public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo)))[1])
    curve, point = list(der_items(algorithm))[isinstance(key, ec.EllipticCurvePublicKey)][0], bits[1:]
    return [(p11.CKA_EC_PARAMS, curve), (p11.CKA_EC_POINT, b"\4" + b"\x81" * (len(point) > 0x7F) + bytes([len(point)]) + point)]


def serial_number(certificate):
    """In DER. NSS does not show a certificate without this attribute."""
    return next(item for item, _ in der_items(next(der_items(certificate.tbs_certificate_bytes))[1]) if item[0] == 2)


def handles_of(entry):
    """The names by which an application can ask for the object."""
    return {(entry.get("class"), field, entry[field], entry.get("context")) for field in ("label", "id") if entry.get(field)}


def names_of(entry):
    label = entry["label"] + (f"/{entry['context']}" if "context" in entry else "")
    return [(p11.CKA_CLASS, CLASSES[entry["class"]]), (p11.CKA_TOKEN, True), (p11.CKA_LABEL, label), (p11.CKA_ID, bytes.fromhex(entry["id"]))]


class Importer:
    def __init__(self, session, mechanisms, directory, manifest):
        found = find_recipient(session)
        spki = found and public_key_of(session, found[0]).public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo)
        if not found or hashlib.sha256(spki).hexdigest() != manifest["recipient"]["sha256"]:
            sys.exit(f"{directory} was not wrapped for this token's key '{RECIPIENT}'")
        name = manifest["recipient"]["hash"].upper()
        self.oaep = p11.RSAOAEPMechanism(getattr(p11, "CKM_" + name.replace("SHA1", "SHA_1")), getattr(p11, "CKG_MGF1_" + name))
        # SoftHSM knows RFC 5649 only by the older name.
        self.kwp = p11.Mechanism(CKM_AES_KEY_WRAP_KWP if CKM_AES_KEY_WRAP_KWP in mechanisms else CKM_AES_KEY_WRAP_PAD)
        self.session, self.recipient, self.directory, self.rsa_size = session, found[0], directory, (manifest["recipient"]["bits"] + 7) // 8
        self.live = {handle for entry in manifest["objects"] if not entry.get("deleted") for handle in handles_of(entry)}
        try:  # before anything is stored
            probe = public_key_of(session, found[0]).encrypt(bytes(32), padding.OAEP(padding.MGF1(getattr(hashes, name)()), getattr(hashes, name)(), None))
            session.destroyObject(self.unwrap_temporary(probe))
        except p11.PyKCS11Error as error:
            sys.exit(f"the token cannot unwrap with OAEP and {name} ({error}): repeat the export with another --hash, such as sha1 for SoftHSM 2.6")

    def unwrap_temporary(self, wrapped):
        aes = [(p11.CKA_CLASS, p11.CKO_SECRET_KEY), (p11.CKA_KEY_TYPE, p11.CKK_AES), (p11.CKA_UNWRAP, True), (p11.CKA_DECRYPT, False)]
        return self.session.unwrapKey(self.recipient, wrapped, aes + HIDDEN, self.oaep)

    def unwrap(self, entry, template):
        """Takes the two steps of CKM_RSA_AES_KEY_WRAP one after the other, because not every token has that mechanism."""
        wrapped = (self.directory / entry["file"]).read_bytes()
        if hashlib.sha256(wrapped).hexdigest() != entry["sha256"]:
            raise ValueError("its file is damaged")
        temporary = self.unwrap_temporary(wrapped[:self.rsa_size])
        try:
            self.session.unwrapKey(temporary, wrapped[self.rsa_size:], template + HIDDEN, self.kwp)
        finally:
            self.session.destroyObject(temporary)

    def is_taken(self, entry):
        return "left_out" not in entry and entry["class"] in CLASSES and bool(self.session.findObjects(names_of(entry)))

    def store(self, entry):
        if "left_out" in entry or entry["class"] not in CLASSES:
            raise ValueError("the export left it out" if "left_out" in entry else "it is a data object, which no token unwraps")
        if entry.get("deleted") and handles_of(entry) & self.live:
            raise ValueError("it was deleted, and an application would confuse it with the object that has its label or ID now")
        template = names_of(entry)
        if entry["class"] == "certificate":
            certificate = x509.load_pem_x509_certificate(entry["certificate"].encode())
            self.session.createObject(template + [
                (p11.CKA_CERTIFICATE_TYPE, p11.CKC_X_509), (p11.CKA_PRIVATE, False), (p11.CKA_VALUE, certificate.public_bytes(Encoding.DER)),
                (p11.CKA_SUBJECT, certificate.subject.public_bytes()), (p11.CKA_ISSUER, certificate.issuer.public_bytes()),
                (p11.CKA_SERIAL_NUMBER, serial_number(certificate))])
            return
        template.append((p11.CKA_KEY_TYPE, entry["key_type"]))
        template += [(getattr(p11, "CKA_" + usage.upper()), usage in entry["usages"]) for usage in USAGES[entry["class"]]]
        if entry["class"] == "public key":
            self.session.createObject(template + [(p11.CKA_PRIVATE, False)] + public_attributes(entry["public_key"]))
        else:
            self.unwrap(entry, template)


def import_all(session, mechanisms, directory):
    try:
        manifest = json.loads((directory / "manifest.json").read_bytes())
    except ValueError:
        sys.exit(f"{directory}/manifest.json is damaged: copy the export again")
    importer, failed = Importer(session, mechanisms, directory, manifest), 0
    # All are looked up first, because the export's own objects may share a label and an ID.
    for entry, taken in [(entry, importer.is_taken(entry)) for entry in manifest["objects"]]:
        try:
            if taken:
                raise ValueError("the token already has an object with its label and ID")
            importer.store(entry)
        except Exception as error:
            failed += 1
            print(f"not imported: {entry.get('class', 'object')} {entry.get('label', '')!r} ({entry['object']}): {error}", file=sys.stderr)
    print(f"imported {len(manifest['objects']) - failed} of {len(manifest['objects'])} objects")
    return 8 if failed else 0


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
    session = library.openSession(slots[0], p11.CKF_RW_SESSION)
    session.login(read_pin(options.pin_file) if options.pin_file else getpass.getpass("The token's PIN: "))
    if options.command == "recipient":
        print(public_key_of(session, recipient(session)).public_bytes(Encoding.PEM, PublicFormat.SubjectPublicKeyInfo).decode(), end="")
        return 0
    mechanisms = p11.LowLevel.ckintlist()  # PyKCS11's own list has only names, and lacks those of PKCS#11 3.0
    library.lib.C_GetMechanismList(slots[0], mechanisms)
    return import_all(session, list(mechanisms), options.directory)


if __name__ == "__main__":
    try:
        sys.exit(main())
    except (OSError, p11.PyKCS11Error) as failure:
        sys.exit(str(failure))
    except UnicodeError:
        sys.exit("the PIN is in neither UTF-8 nor UTF-16")
