#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Tests KMIP with PyKMIP, and with a small TTLV client for what PyKMIP cannot send:
kmip_rules.py create|crypto_user|guarded|exporting|unreadable|withheld|stress GATEWAY GATEWAY.
Both serve one keyring; the second has export_keys."""
import base64
import concurrent.futures
import hashlib
import logging
import os
import random
import socket
import ssl
import sys

from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import padding, rsa
from cryptography.hazmat.primitives.ciphers import Cipher, aead, algorithms, modes
from gateway_fixture import Gateway, check, failed
from kmip import enums as E
from kmip.pie import client, exceptions, objects

logging.disable()
FIRST, SECOND = Gateway(sys.argv[2]), Gateway(sys.argv[3])
AES, RSA, MODE, USE = E.CryptographicAlgorithm.AES, E.CryptographicAlgorithm.RSA, E.BlockCipherMode, E.CryptographicUsageMask
KEY, TEXT, DENIED, GCM = os.urandom(32), b"sixteen bytes..." * 2, "PERMISSION_DENIED", {"block_cipher_mode": MODE.GCM}


class Date(int):
    pass


class Interval(int):
    pass


def encode(tag, value):
    """A dict is a structure, and a list repeats its tag."""
    if isinstance(value, list):
        return b"".join(encode(tag, v) for v in value)
    if isinstance(value, dict):
        kind, data = 1, b"".join(encode(*field) for field in value.items())
    elif isinstance(value, (str, bytes)):
        kind, data = (7, value.encode()) if isinstance(value, str) else (8, value)
    else:
        kind, size = {int: (2, 4), bool: (6, 8), Date: (9, 8), Interval: (10, 4)}.get(type(value), (5, 4))
        data = int(getattr(value, "value", value)).to_bytes(size, "big")
    return (E.Tags[tag.upper()].value << 40 | kind << 32 | len(data)).to_bytes(8, "big") + data + bytes(-len(data) % 8)


def decode(data, out):
    """Collects the values at any depth by their tag's name."""
    while data:
        size = int.from_bytes(data[4:8], "big")
        value = data[8:8 + size]
        if data[3] == 1:
            decode(value, out)
        else:
            value = value.decode() if data[3] == 7 else value if data[3] == 8 else int.from_bytes(value, "big")
            out.setdefault(E.Tags(int.from_bytes(data[:3], "big")).name.lower(), []).append(value)
        data = data[8 + (size + 7) // 8 * 8:]
    return out


def version(minor, major=1):
    return {"protocol_version_major": major, "protocol_version_minor": minor}


def message(*items, **header):
    return encode("request_message", {
        "request_header": {"protocol_version": version(4), "batch_count": len(items), **header},
        "batch_item": [{"operation": E.Operation[op.upper()], "unique_batch_item_id": bytes([i]), "request_payload": fields}
                       for i, (op, fields) in enumerate(items)]})


def attribute(name, value):
    return {"attribute_name": name, "attribute_value": value}


def named(name):
    return attribute("Name", {"name_value": name, "name_type": E.NameType(1)})


def aes(*more, bits=256):
    given = [attribute("Cryptographic Algorithm", AES), attribute("Cryptographic Length", bits), *more]
    return {"object_type": E.ObjectType.SYMMETRIC_KEY, "template_attribute": {"attribute": given}}


class Raw:
    def __init__(self, g, who="client", newest=ssl.TLSVersion.TLSv1_3):
        tls = g.tls()
        tls.maximum_version = newest
        if who:
            tls.load_cert_chain(g.directory / f"{who}.crt", g.directory / f"{who}.key")
        self.socket = tls.wrap_socket(socket.create_connection(("127.0.0.1", g.port + 2), 60), server_hostname="127.0.0.1")
        self.file = self.socket.makefile("rb")

    def exchange(self, data):
        self.socket.sendall(data)
        return self.file.read(int.from_bytes(self.file.read(8)[4:], "big"))

    def send(self, data):
        """The response's fields, or the name of the first failure."""
        self.last = decode(self.exchange(data), {})
        return E.ResultReason(self.last["result_reason"][0]).name if "result_reason" in self.last else self.last

    def ask(self, op, uid=None, minor=4, **fields):
        return self.send(message((op, {"unique_identifier": uid or [], **fields}), protocol_version=version(minor)))

    def get(self, field, *request, **fields):
        assert isinstance(self.ask(*request, **fields), dict), self.last["result_message"]
        return self.last.get(field, [])

    def locate(self, *filters, **fields):
        return self.get("unique_identifier", "locate", **fields, attribute=list(filters))

    def create(self, *more, **size):
        return self.get("unique_identifier", "create", **aes(*more, **size))[0]

    def register(self, *more):
        block = {"key_format_type": E.KeyFormatType(1), "key_value": {"key_material": KEY}}
        return self.ask("register", **aes(*more), symmetric_key={"key_block": block})

    def value(self, uid, name):
        return self.get("attribute_value", "get_attributes", uid, attribute_name=name)


def pykmip(g, minor=4):
    return client.ProxyKmipClient("127.0.0.1", g.port + 2, *(str(g.directory / f) for f in ("client.crt", "client.key", "ca.crt")),
                                  config_file=os.devnull, kmip_version=E.KMIPVersion[f"KMIP_1_{minor}"])


def reason(function, *arguments, **more):
    try:
        return function(*arguments, **more)
    except exceptions.KmipOperationFailure as e:
        return e.reason.name


def ciphers(p, r):
    uid = r.register(named("known"), attribute("Cryptographic Usage Mask", 12), attribute("Sensitive", True))["unique_identifier"][0]
    check("a Pre-Active key does not encrypt", reason(p.encrypt, TEXT, uid, GCM), DENIED)
    p.activate(uid)
    for mode, pad in (("CBC", 16), ("CBC", 0), ("CTR", 0), ("ECB", 0)):
        how = {"block_cipher_mode": MODE[mode], "padding_method": E.PaddingMethod["PKCS5" if pad else "NONE"]}
        sealed, iv = p.encrypt(TEXT, uid, how)
        want = Cipher(algorithms.AES(KEY), getattr(modes, mode)(*[iv] * bool(iv))).encryptor().update(TEXT + bytes([pad] * pad))
        check(f"{mode}, padding {pad}", (sealed, p.encrypt(TEXT, uid, how, iv)[0], p.decrypt(sealed, uid, how, iv)), (want, want, TEXT))
    gcm = {"cryptographic_parameters": GCM, "authenticated_encryption_additional_data": b"aad"}
    for text in (b"", TEXT * 9000, TEXT):
        data = r.get("data", "encrypt", uid, data=text, **gcm)[0]
        iv, tag = r.last["iv_counter_nonce"][0], r.last["authenticated_encryption_tag"][0]
        back = r.get("data", "decrypt", uid, data=data, iv_counter_nonce=iv, authenticated_encryption_tag=tag, **gcm)
        check(f"GCM of {len(text)} bytes", (data + tag, back), (aead.AESGCM(KEY).encrypt(iv, text, b"aad"), [text]))
    check("an unsupported IV Length is refused", [r.ask("encrypt", uid, data=TEXT, cryptographic_parameters={**GCM, "iv_length": n})
                                                 == "INVALID_FIELD" for n in (96, 12, 128)], [False, False, True])
    gcm["iv_counter_nonce"] = iv
    check("before 1.4 the tag follows the data", r.get("data", "encrypt", uid, 2, data=TEXT, **gcm), [data + tag])
    check("a wrong and a shortened GCM tag are refused", [r.ask("decrypt", uid, data=data, authenticated_encryption_tag=t, **gcm)
                                         for t in (bytes(16), tag[:12])], ["CRYPTOGRAPHIC_FAILURE", "INVALID_FIELD"])
    check("CBC does not ignore additional data", r.ask("encrypt", uid, data=TEXT, authenticated_encryption_additional_data=b"a",
          cryptographic_parameters={"block_cipher_mode": MODE.CBC}), "INVALID_FIELD")
    check("an Active key is not destroyed", reason(p.destroy, uid), DENIED)
    p.revoke(E.RevocationReasonCode.KEY_COMPROMISE, uid)
    check("a revoked key only decrypts", (r.value(uid, "State"), reason(p.encrypt, TEXT, uid, GCM), reason(p.activate, uid),
          r.get("data", "decrypt", uid, 2, data=data + tag, **gcm)), ([4], DENIED, DENIED, [TEXT]))
    for name, value in (("Cryptographic Usage Mask", 8), ("Protect Stop Date", Date(2)), ("Deactivation Date", Date(2))):
        uid = r.create(attribute("Activation Date", Date(1)), attribute(name, value))
        check(f"{name} is enforced and final", (reason(p.encrypt, TEXT, uid, GCM), r.ask("delete_attribute", uid, attribute_name=name)), (DENIED,) * 2)


def pairs(p, r):
    public, private = p.create_key_pair(RSA, 2048, None, "pair", [USE.ENCRYPT], "pair", [USE.DECRYPT])
    p.activate(private)
    sha = hashes.SHA256()
    sealed = serialization.load_der_public_key(p.get(public).value).encrypt(TEXT, padding.OAEP(padding.MGF1(sha), sha, None))
    check("an RSA private key decrypts OAEP", p.decrypt(sealed, private, {"padding_method": E.PaddingMethod.OAEP, "hashing_algorithm": E.HashingAlgorithm.SHA_256}), TEXT)
    check("a pair shares a name and is linked", (r.locate(named("pair")), r.get("linked_object_identifier", "get_attributes", private,
          attribute_name="Link"), len(p.get_attributes(private)[1]) > 5), ([private, public], [public], True))
    public, _ = p.create_key_pair(E.CryptographicAlgorithm.ECDSA, 384)
    check("a P-384 key pair is created", serialization.load_der_public_key(p.get(public).value).curve.name, "secp384r1")


def versions(p, r):
    one = r.create(named("turns"), attribute("Activation Date", Date(1)))
    sealed = base64.b64decode(SECOND.transit("encrypt/turns", plaintext=base64.b64encode(TEXT).decode())["ciphertext"][9:])
    SECOND.transit("keys/turns/rotate")
    (two,) = r.locate(named("turns@2"))
    check("a name keeps its key after a rotation", (r.locate(named("turns")), one != two), ([one], True))
    SECOND.transit("keys/turns/config", min_encryption_version=2)
    check("KMIP enforces the minimum encryption version", (reason(p.encrypt, TEXT, one, GCM), len(p.encrypt(TEXT, two, GCM)[0])), (DENIED, 32))
    check("KMIP decrypts what transit encrypted", p.decrypt(sealed[12:], one, GCM, sealed[:12]), TEXT)
    check("KMIP destroys no version", [reason(p.destroy, uid) for uid in (one, two)], [DENIED] * 2)
    check("both versions are readable", len({p.get(uid).value for uid in (one, two)}), 2)
    SECOND.transit("keys/turns/config", min_decryption_version=2)
    check("KMIP enforces the minimum decryption version", (reason(p.decrypt, sealed[12:], one, GCM, sealed[:12]), reason(p.get, one),
          r.ask("locate", attribute=named("turns"))), (DENIED,) * 3)
    record = hashlib.sha256(b"ringkeep/1/named-record\0key\0turns").hexdigest()[:32]
    check("KMIP cannot get or destroy a key's settings record", [r.ask(op, record) for op in ("get", "destroy")], ["ITEM_NOT_FOUND"] * 2)
    check("Locate does not find HMAC secrets", r.locate(named("turns@2/hmac")) + r.locate(attribute("Cryptographic Usage Mask", 0x80)), [])
    SECOND.transit("keys/inside")
    check("Get refuses a key created by transit", r.ask("get", r.locate(named("inside"))[0]), DENIED)
    check("Create refuses the name of a transit key", [r.ask("create", **aes(named(n))) for n in ("inside", "inside@2")], ["INVALID_FIELD"] * 2)


def attributes(r):
    group = attribute("Object Group", "g")
    ids = [r.create(group, named(name)) for name in ("a", "Zürich \"1\"", "c")]
    check("Locate by name and group", (r.locate(named("Zürich \"1\"")), r.locate(group)), (ids[1:2], ids[::-1]))
    check("Locate pages its results", (r.locate(group, maximum_items=1, offset_items=2), r.last["located_items"]), (ids[:1], [3]))
    check("every attribute must match", r.locate(named("a"), attribute("State", E.State.ACTIVE)), [])
    check("a taken name leaves no object", (r.ask("create", **aes(group, named("a"))), len(r.locate(group))), ("INVALID_FIELD", 3))
    for value in ("one", "two"):
        r.ask("add_attribute", ids[0], attribute=attribute("x-note", value))
    r.ask("delete_attribute", ids[0], attribute_name="x-note")
    r.ask("modify_attribute", ids[0], attribute={**attribute("x-note", "three"), "attribute_index": 1})
    check("attributes are added, deleted and modified", r.value(ids[0], "x-note"), ["three"])
    check("State is read-only", r.ask("modify_attribute", ids[0], attribute=attribute("State", E.State.ACTIVE)), DENIED)
    r.send(message(("locate", {"attribute": named("c")}), ("activate", {})))
    check("a batch item uses the previous item's object", (r.last["unique_batch_item_id"], r.value(ids[2], "State")), ([b"\0", b"\1"], [2]))
    batch = [("locate", {"attribute": named("a")}), ("create", aes(bits=7)), ("destroy", {})]
    for option, want in ((1, [0, 1, 1]), (2, [0, 1]), (3, [1])):
        r.send(message(*batch, batch_error_continuation_option=E.BatchErrorContinuationOption(option)))
        check(f"a failure in a batch, option {option}", r.last["result_status"], want)
    accessor = (FIRST.directory / "gateway.conf").read_text().split("allow = ")[1].split()[0]
    check("an operation has a duration", FIRST.timed("kmip", "activate")["items"], 1)
    check("the access log names the client", FIRST.logged("kmip", "activate", ids[2], accessor))


def names(r, other):
    one, two = r.create(named("first")), r.create()
    r.ask("modify_attribute", one, attribute=named("second"))
    check("a key is renamed", [other.locate(named(n)) for n in ("first", "second")], [[], [one]])
    check("a taken or reserved name is refused", ([other.ask("add_attribute", two, attribute=named(n)) for n in ("second", "7/id@1")],
          r.get("name_value", "get_attributes", two)), (["INVALID_FIELD"] * 2, []))
    other.ask("add_attribute", two, attribute=named("first"))
    check("the former name is free, and Locate takes a template", r.locate(template_attribute={"attribute": named("first")}), [two])
    r.ask("delete_attribute", two, attribute_name="Name")
    check("a name is removed", other.locate(named("first")), [])
    (new,) = r.get("unique_identifier", "rekey", one)
    check("ReKey moves the name and links the keys", (other.locate(named("second")), r.get("name_value", "get_attributes", one),
          [r.get("linked_object_identifier", "get_attributes", k, attribute_name="Link") for k in (one, new)]), ([new], [], [[new], [one]]))


def bad_input(r):
    query, deep = ("query", {"query_function": E.QueryFunction(1)}), {}
    good = message(query)
    for _ in range(40):
        deep = {"attribute": deep}
    for what, data in {"HTTP": b"GET / HTTP/1.1\r\n\r\n", "4 GiB": good[:4] + b"\xff" * 4, "an empty message": good[:4] + bytes(4),
                       "a field past the end": good[:-9] + b"\x40" + good[-8:], "a short number": good[:-9] + b"\2" + good[-8:],
                       "a wrong type": message(("get", {"unique_identifier": 1})), "deep nesting": message(("locate", deep)),
                       "a wrong count": message(query, batch_count=2), "33 items": message(*[query] * 33),
                       "KMIP 2.0": message(query, protocol_version=version(0, 2))}.items():
        check(f"invalid message: {what}", Raw(FIRST).send(data), "INVALID_MESSAGE")
    check("Maximum Response Size is enforced", r.send(message(query, maximum_response_size=256)), "RESPONSE_TOO_LARGE")
    check("Certify is unsupported, as is Encrypt in KMIP 1.1", [r.ask("certify"), r.ask("encrypt", minor=1)], ["OPERATION_NOT_SUPPORTED"] * 2)
    for what, more in (("Usage Limits", attribute("Usage Limits", {})), ("a NUL", named("a\0b")), ("a long name", named("n" * 256))):
        check(f"Create refuses {what}", r.ask("create", **aes(more)), "INVALID_FIELD")
    check("a client key that is not in the allow list is refused", Raw(FIRST, "unlisted").send(good), "AUTHENTICATION_NOT_SUCCESSFUL")
    for who in (None, "tls"):
        try:
            accepted = bool(Raw(FIRST, who, ssl.TLSVersion.TLSv1_2))
        except ssl.SSLError:
            accepted = False
        check("another CA's certificate is refused" if who else "a client without a certificate is refused", accepted, False)


def refuses_unreadable(r):
    before, extractable = r.locate(), attribute("Extractable", True)
    check("Register refuses a key that Get could not return", (r.register(), "export_keys" in r.last["result_message"][0]), (DENIED, True))
    check("Register refuses a key that expects a wrapped Get", r.register(attribute("Sensitive", True), extractable), DENIED)
    for wish in (extractable, attribute("Sensitive", False), attribute("Cryptographic Usage Mask", 0x4c)):
        check(f"Create does not override {wish['attribute_name']}", r.ask("create", **aes(wish)), DENIED)
    check("the refusals store nothing", r.locate(), before)


def unreadable():
    """The first gateway has accept_unreadable. Without its consent attribute, a key is as 0.4.0 stored it."""
    r, exporter = Raw(FIRST), Raw(SECOND)
    with pykmip(FIRST) as p:
        uid = p.register(objects.SymmetricKey(AES, 256, KEY, [USE.ENCRYPT, USE.DECRYPT], "intended"))
        p.activate(uid)
        check("accept_unreadable serves a client that only encrypts", len(p.encrypt(KEY, uid, {"block_cipher_mode": MODE.CTR})[0]), 32)
        check("PyKMIP parses an unreadable key's attributes", p.get_attributes(uid)[0], uid)
    uid = r.register(named("master"))["unique_identifier"][0]
    r.get("unique_identifier", "delete_attribute", uid, attribute_name="x-ringkeep-unreadable")
    check("an earlier key stays unreadable, with a warning", (exporter.ask("get", uid), "Do not stop" in exporter.last["result_message"][0]), (DENIED, True))
    uid = r.register()["unique_identifier"][0]
    r.ask("delete_attribute", uid, attribute_name="x-ringkeep-unreadable")
    (new,) = exporter.get("unique_identifier", "rekey", uid)
    check("ReKey replaces such a key with a readable one", (len(exporter.get("key_material", "get", new)[0]), exporter.ask("get", uid)), (32, DENIED))
    r.ask("destroy", uid)


def withheld():
    r = Raw(SECOND)
    check("Register refuses a key that the rule would withhold", (r.register(), "approval rule" in r.last["result_message"][0]), (DENIED, True))


def guarded():
    r = Raw(FIRST, newest=ssl.TLSVersion.TLSv1_2)
    check("DiscoverVersions lists the common versions", [r.get("protocol_version_minor", "discover_versions", protocol_version=v)[1:]
                               for v in ([], [version(0, 2), version(2)])], [[4, 3, 2, 1, 0], [2]])
    check("Query lists Encrypt only from KMIP 1.2", [31 in r.get("operation", "query", minor=m, query_function=E.QueryFunction(1)) for m in (1, 2)], [False, True])
    with pykmip(FIRST) as p:
        uid = p.create(AES, 256)
        check("an ordinary keyring gives no key out", (reason(p.get, uid), Raw(SECOND).ask("get", uid)), (DENIED,) * 2)
        check("with export_keys, Create is refused in an ordinary keyring", Raw(SECOND).ask("create", **aes()), DENIED)
        check("an ordinary keyring refuses Secret Data", reason(p.register, objects.SecretData(b"x", E.SecretDataType.PASSWORD)), DENIED)
        refuses_unreadable(r)
        ciphers(p, r)
        pairs(p, r)
    attributes(r)
    names(r, Raw(SECOND))
    bad_input(r)


def exporting():
    refuses_unreadable(Raw(FIRST))
    r = Raw(SECOND)
    for minor in range(5):
        with pykmip(SECOND, minor) as p:
            uid = p.register(objects.SymmetricKey(AES, 256, KEY, name="tde"))
            found = p.locate(attributes=[p.attribute_factory.create_attribute(E.AttributeType.NAME, "tde")])
            check(f"1.{minor}: Register, Locate, Get, Destroy", (found, p.get(uid).value, "State" in p.get_attribute_list(uid),
                  p.destroy(uid), reason(p.get, uid)), ([uid], KEY, True, None, "ITEM_NOT_FOUND"))
    with pykmip(SECOND) as p:
        for o in [objects.SymmetricKey(a, 192, KEY[:24]) for a in (AES, AES, E.CryptographicAlgorithm.TRIPLE_DES)] + [
                objects.SecretData(b"x", E.SecretDataType.PASSWORD), objects.OpaqueObject(KEY * 1000, E.OpaqueDataType.NONE),
                objects.PrivateKey(RSA, 2048, KEY, E.KeyFormatType.PKCS_8), objects.PublicKey(RSA, 2048, KEY), objects.X509Certificate(KEY)]:
            check(f"a registered {type(o).__name__} comes back", p.get(p.register(o)) == o)
        versions(p, r)
        check("Get returns created keys with the requested lengths", [len(p.get(p.create(a, bits)).value) for a, bits in
                                 ((AES, 128), (AES, 512), (E.CryptographicAlgorithm.HMAC_SHA256, 256))], [16, 64, 32])
        uid = r.create()
        check("Get returns the transparent key format", r.get("key", "get", uid, key_format_type=E.KeyFormatType(7)), [p.get(uid).value])
        check("a request to wrap never gets the clear key", r.ask("get", uid, key_wrapping_specification={}), "FEATURE_NOT_SUPPORTED")
        check("Get requires export_keys as well as the keyring policy", (Raw(FIRST).ask("get", uid), r.ask("get", Raw(FIRST).create())), (DENIED,) * 2)
        for uid in (r.create(attribute("Sensitive", True)), r.create(attribute("Extractable", False)),
                    p.create_key_pair(E.CryptographicAlgorithm.ECDSA, 256)[1]):
            check("Get refuses a sensitive or nonextractable key", reason(p.get, uid), DENIED)


def stress():
    idle, peers, guard = Raw(FIRST), [Raw(g) for g in (FIRST, SECOND) * 2], attribute("Sensitive", True)
    good = 0
    with concurrent.futures.ThreadPoolExecutor(5) as pool:
        slow = pool.submit(Raw(FIRST).send, message(("query", {}))[:-1])
        for name in (named(f"race{i}") for i in range(15)):
            answers = list(pool.map(lambda r, name=name: r.ask("create", **aes(name, guard)), peers))
            won = [a["unique_identifier"][0] for a in answers if a != "INVALID_FIELD"]
            good += len(won) == 1 and all(r.locate(name) == won for r in peers)
        check("two gateways race for 15 names: one winner each", good, 15)
        list(pool.map(lambda i: peers[i].ask("add_attribute", won[0], attribute=attribute("x-n", i)), range(4)))
        peers[0].ask("activate", won[0])
        check("concurrent changes are all kept", sorted(peers[0].value(won[0], "x-n")), [0, 1, 2, 3])
        target, choose = {"unique_identifier": won[0]}, random.Random(1)
        block = {"key_format_type": E.KeyFormatType(1), "key_value": {"key_material": KEY}}
        seeds = [message(item) for item in (
            ("register", {**aes(), "symmetric_key": {"key_block": block}}), ("locate", {"offset_items": 1, "attribute": name}),
            ("encrypt", {**target, "cryptographic_parameters": {**GCM, "tag_length": 16}, "data": TEXT, "iv_counter_nonce": KEY}),
            ("modify_attribute", {**target, "attribute": attribute("x-n", 1)}))]
        answered = 0
        for _ in range(200):
            data = bytearray(choose.choice(seeds))
            data[choose.randrange(80, len(data)) | 3] ^= 1 << choose.randrange(4)
            answered += Raw(FIRST).exchange(data)[:3] == b"\x42\0\x7a"
        check("mutated requests are answered", answered, 200)
        check("a slow sender gets an error", slow.result(), "INVALID_MESSAGE")
    check("an idle connection outlasts the slow sender's timeout", idle.locate(name), won)


def create():
    with pykmip(FIRST) as peer:
        peer.create(AES, 256)
        peer.create_key_pair(RSA, 2048, public_usage_mask=[USE.VERIFY], private_usage_mask=[USE.SIGN])


def too_much():
    """Creates two keys for narrowed.sh."""
    r = Raw(FIRST)
    r.create(named("kmip-wide"), attribute("Cryptographic Usage Mask", 0x3C), attribute("Extractable", True))
    r.create(named("kmip-exact"), attribute("Cryptographic Usage Mask", 0x0C))


def crypto_user():
    """The second gateway's mount has the role cu."""
    private = rsa.generate_private_key(65537, 2048)
    der = private.public_key().public_bytes(serialization.Encoding.DER, serialization.PublicFormat.PKCS1)
    public = objects.PublicKey(RSA, 2048, der, E.KeyFormatType.PKCS_1, [USE.VERIFY])
    signature = private.sign(TEXT, padding.PKCS1v15(), hashes.SHA256())
    how = {"cryptographic_algorithm": RSA, "hashing_algorithm": E.HashingAlgorithm.SHA_256, "padding_method": E.PaddingMethod.PKCS1v15}
    with pykmip(FIRST) as officer, pykmip(SECOND) as user:
        uid = officer.register(public)
        officer.activate(uid)
        check("a CU verifies with a registered key", user.signature_verify(TEXT, signature, uid, how).name, "VALID")
        check("a CU detects another message", user.signature_verify(KEY, signature, uid, how).name, "INVALID")
        public.names = ["another"]
        check("a CU registers no public key", reason(user.register, public), DENIED)
        check("a CU creates no key", reason(user.create, AES, 256), DENIED)
        check("a CU revokes no key", reason(user.revoke, E.RevocationReasonCode.CESSATION_OF_OPERATION, uid), DENIED)
        check("the CU has stored nothing", officer.locate(), [uid])


if __name__ == "__main__":
    {"create": create, "crypto_user": crypto_user, "too_much": too_much,
     "guarded": guarded, "exporting": exporting, "unreadable": unreadable, "withheld": withheld, "stress": stress}[sys.argv[1]]()
    sys.exit(1 if failed else 0)
