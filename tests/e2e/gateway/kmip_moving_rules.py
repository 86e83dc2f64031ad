# SPDX-License-Identifier: Apache-2.0
"""Tests KMIP's import, owners, index and signatures: kmip_moving_rules.py FUNCTION GATEWAY GATEWAY. Both gateways export keys
from one keyring. The second also exports private keys, and isolates its clients "client" and "unlisted"."""
import concurrent.futures
import hashlib
import hmac
import json
import os
import pathlib
import ssl
import subprocess
import sys
import time

from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import padding
from kmip_rules import DENIED, FIRST, RSA, SECOND, TEXT, USE, Date, E, Interval, Raw, attribute, check, failed, named, names, objects, pykmip

KEY, ACTIVE, UUID = bytes(range(32)), attribute("Activation Date", Date(1)), "15676536-74fd-4e2d-985c-6a4cde5f6709"
OWNER, SAVED = ("--owner", SECOND.directory / "client.crt"), FIRST.directory / "saved.json"


def group(name):
    return attribute("Object Group", name)


def command(g, *arguments, text=b""):
    done = subprocess.run([os.environ["BUILD"] + "/ringkeep-gateway", "--config", g.directory / "gateway.conf", *arguments],
                          input=text, stderr=subprocess.PIPE, check=False, timeout=300)
    return done.returncode, done.stderr.decode()


def expect(what, result, status, text):
    check(what, (result[0], text in result[1] or result[1][-250:]), (status, True))


def load(g, entries, *more, encoding="utf-8"):
    return command(g, "kmip-import", "-", *more, text=json.dumps(entries).encode(encoding))


def entry(uid, *texts, **more):
    return {"id": uid, "names": texts, "key": KEY.hex(), **more}


def export_command(g):
    return [sys.executable, pathlib.Path(__file__).parents[3] / "examples/kmip_export.py", "127.0.0.1", f"--port={g.port + 2}",
            *(g.directory / f for f in ("ca.crt", "client.crt", "client.key"))]


def importing():
    r = Raw(SECOND)
    good = [entry("1", "master", groups=["mysql"]), entry(UUID, state="Deactivated"), entry("ab" * 16, algorithm="hmac-sha256")]
    expect("an isolating gateway requires an owner", load(SECOND, good), 1, "--owner")
    expect("a file in UTF-16 is imported", load(SECOND, good, *OWNER, encoding="utf-16"), 0, "imported 3 objects")
    check("the keys keep their identifiers, values and states", [(r.get("key_material", "get", e["id"]), r.last["unique_identifier"],
          r.value(e["id"], "State")) for e in good], [([KEY], [e["id"]], [state]) for e, state in zip(good, (2, 3, 2))])
    check("Locate returns the old identifier", [r.locate(f) for f in (named("master"), group("mysql"))], [["1"]] * 2)
    expect("a repeated import changes nothing", load(SECOND, good, *OWNER), 0, "imported 0 objects; 3 were")
    before = Raw(FIRST).locate()
    for cause, bad in {"the name 'master'": entry("3", "master"), "has this identifier": entry("1", key="00" * 32), "'2' twice": entry("2"),
                       "'new' twice": entry("3", "new"), "in hex": entry("3", key="xy"), "not 2": entry("3", key="0000"), "name)": entry("3", name="a"),
                       "must be aes": entry("3", algorithm="des"), "not valid TTLV": entry("3", attributes="00"), "reserved": entry("3", "a@2")}.items():
        expect(f"the import is refused: {cause}", load(FIRST, [entry("2", "new"), bad]), 1, cause)
    expect("a cut file is refused", command(FIRST, "kmip-import", "-", text=json.dumps(good).encode()[:-1]), 1, "line 1")
    check("the refusals import nothing", Raw(FIRST).locate(), before)
    with pykmip(FIRST) as p:
        ids = [p.register(objects.SecretData(b"secret", E.SecretDataType.PASSWORD, name="volume")), *p.create_key_pair(E.CryptographicAlgorithm.ECDSA, 256)]
    script = export_command(FIRST)
    done = subprocess.run(script, capture_output=True, check=False)
    check("the export names an unreadable key and prints nothing", (done.returncode, done.stdout, ids[2].encode() in done.stderr), (1, b"", True))
    r.ask("destroy", ids.pop())
    ids.append(r.create(attribute("x-n", 7)))
    r.ask("revoke", ids[2], revocation_reason={"revocation_reason_code": E.RevocationReasonCode(2)})

    def contents():
        return [(r.get("key_material", "get", k), r.value(k, ["State", "x-n", "Initial Date", "Name"]), r.last.get("name_value")) for k in ids]
    before, exported = contents(), subprocess.check_output(script)
    for uid in ids:
        r.ask("destroy", uid)
    expect("an export is imported", command(SECOND, "kmip-import", "-", *OWNER, text=exported), 0, f"imported 3 objects; {len(json.loads(exported)) - 3} were")
    check("its objects and attributes are as before", contents(), before)


def owners():
    own, other = Raw(SECOND), Raw(SECOND, "unlisted")
    uid = own.create(named("mine"), group("owned"))
    operations = "get get_attributes get_attribute_list add_attribute modify_attribute delete_attribute activate revoke rekey check encrypt mac sign destroy"
    check("another client can do nothing with an object", {(str(other.ask(op, k)), "another client" in other.last["result_message"][0])
                                                          for op in operations.split() for k in (uid, "1")}, {(DENIED, True)})
    check("another client finds nothing", other.locate() + other.locate(named("mine")) + other.locate(group("owned")) +
          other.locate(attribute("y-ringkeep-owner", "CN=client")), [])
    check("the owner is read-only", own.ask("modify_attribute", uid, attribute=attribute("y-ringkeep-owner", "CN=unlisted")), DENIED)
    check("a certificate with a new key and the same subject is the same client", len(own.get("key_material", "get", Raw(FIRST).create())), 1)
    FIRST.transit("keys/shared")
    check("transit's keys are hidden", (own.locate(named("shared")), own.ask("get_attributes", Raw(FIRST).locate(named("shared"))[0])), ([], DENIED))
    load(FIRST, [entry("old", "ownerless")])
    check("an object without an owner is refused, not missing", (own.ask("get", "old"), own.ask("locate", attribute=named("ownerless"))), (DENIED,) * 2)
    for which in ("unowned", uid):
        expect("an object is assigned", command(SECOND, "kmip-assign", which, "--owner", SECOND.directory / "unlisted.crt"), 0, "assigned 1 ")
    check("both have changed hands", (other.locate(), own.ask("get", uid)), (["old", uid], DENIED))
    expect("all objects of a subject are assigned", command(SECOND, "kmip-assign", "CN=unlisted", *OWNER), 0, "assigned 2 ")


def unstated():
    """The second gateway lacks isolate_clients, and the keyring is empty."""
    own, other, shared = Raw(SECOND), Raw(SECOND, "unlisted"), Raw(FIRST)
    mine, theirs = own.create(named("first"), group("new")), other.create(group("new"))
    check("clients are isolated by default", (own.locate(group("new")), other.locate(group("new")), other.ask("get", mine), other.ask("destroy", mine)),
          ([mine], [theirs], DENIED, DENIED))
    check("another client's name is refused, not missing", other.ask("locate", attribute=named("first")), DENIED)
    check("owners that were always isolated need no choice", command(SECOND, "check")[0], 0)
    later = own.create(group("later"))
    check("a client that was always isolated finds nothing of another's", other.locate(group("later")), [])
    earlier = shared.create(group("new"))
    check("where clients may have shared a key, a new one is not missing either", other.ask("locate", attribute=group("later")), DENIED)
    check("the owner of a key from a sharing gateway finds it", earlier in own.locate(group("new")), True)
    check("another client gets no result that omits that key",
          (other.ask("locate", attribute=group("new")), "isolate_clients" in other.last["result_message"][0]), (DENIED, True))
    for uid in mine, theirs, earlier, later:
        shared.ask("destroy", uid)


def nameless():
    """The second gateway admits every certificate of its CA."""
    def certify(name, *key, subject="/"):
        subprocess.run(["openssl", "req", "-x509", "-subj", subject, "-addext", "subjectAltName=critical,DNS:db", "-CA", "kmip-ca.crt", "-CAkey", "kmip-ca.key",
                        "-out", f"{name}.crt", "-keyout", f"{name}.key", "-nodes", *(key or ("-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256"))],
                       cwd=SECOND.directory, check=True, capture_output=True)
        return Raw(SECOND, name)
    first = certify("first")
    check("a first client without a subject finds nothing", first.locate(group("nameless")), [])
    uid = first.create(group("nameless"), named("nameless"))
    check("it keeps its key if the certificate is renewed for the same public key", certify("same", "-key", "first.key").locate(), [uid])
    titled = certify("titled", "-key", "first.key", subject="/CN=titled")
    check("if the renewal adds a subject, it is refused and not told that it has none",
          [titled.ask("locate"), *(titled.ask("locate", attribute=a) for a in (group("nameless"), named("nameless")))], [DENIED] * 3)
    renewed = certify("renewed")
    check("with another public key, it is refused and not told that it has none",
          [renewed.ask("locate"), *(renewed.ask("locate", attribute=a) for a in (group("nameless"), named("nameless")))], [DENIED] * 3)
    check("it cannot start over either", [renewed.ask(op) for op in ("create", "create_key_pair", "register")], [DENIED] * 3)
    earlier = renewed.last["result_message"][0].split("kmip-assign ")[1].split()[0]
    expect("the refusal's command works", command(SECOND, "kmip-assign", earlier, "--owner", SECOND.directory / "renewed.crt"), 0, "assigned 1 ")
    check("the client has its key again", (renewed.locate(), renewed.locate(group("absent")), first.ask("locate")), ([uid], [], DENIED))
    expect("the earlier certificate names the owner too", command(SECOND, "kmip-assign", SECOND.directory / "renewed.crt", *OWNER), 0, "assigned 1 ")
    Raw(SECOND).get("unique_identifier", "destroy", uid)


def undecided():
    """Follows owners(), when the second gateway lacks isolate_clients."""
    expect("a key without an owner needs a choice", command(SECOND, "check"), 2, "needs isolate_clients")
    check("that key is refused, not missing", Raw(SECOND).ask("locate", attribute=named("shared")), DENIED)
    check("transit is still served", SECOND.transit("encrypt/shared", plaintext="")["key_version"], 1)


def sharing():
    own, other, second = Raw(SECOND), Raw(SECOND, "unlisted"), ("--owner", SECOND.directory / "unlisted.crt")
    with pykmip(SECOND) as p:
        ids = [p.register(objects.X509Certificate(ssl.PEM_cert_to_DER_cert(OWNER[1].read_text()), name="common")),
               *p.create_key_pair(E.CryptographicAlgorithm.ECDSA, 256)]
    *public, private = json.loads(subprocess.check_output(export_command(SECOND) + [f"--id={uid}" for uid in ids]))

    def reads():
        return [[r.ask("get", uid) != DENIED for uid in ids] for r in (own, other)]
    expect("a private key is not shared", load(SECOND, [*public, private], *second), 1, "another owner")
    check("that refusal shares nothing", reads(), [[True] * 3, [False] * 3])
    expect("a second client imports a certificate and a public key", load(SECOND, [*public, entry("its")], *second), 0, "2 certificates or")
    expect("it repeats the import", load(SECOND, [*public, entry("its")], *second), 0, "imported 0 objects; 3 were")
    check("both clients get them", reads(), [[True] * 3, [True, True, False]])
    check("the second finds them", (set(other.locate()), other.locate(named("common"))), ({*ids[:2], "its"}, ids[:1]))
    changes = "add_attribute modify_attribute delete_attribute activate revoke rekey destroy".split()
    check("it cannot change them", {(str(other.ask(op, k)), "another client" in other.last["result_message"][0])
                                    for op in changes for k in ids[:2]}, {(DENIED, True)})
    expect("it becomes the certificate's owner", command(SECOND, "kmip-assign", ids[0], *second), 0, "assigned 1 ")
    check("the first client then only reads it", (own.ask("destroy", ids[0]), reads()), (DENIED, [[True] * 3, [True, True, False]]))
    expect("a subject's shared objects are assigned too", command(SECOND, "kmip-assign", "CN=unlisted", *OWNER), 0, "assigned 3 ")
    check("that subject has nothing left", other.locate(), [])


def index():
    a, b = Raw(FIRST), Raw(SECOND)
    for _ in range(3):
        uid = a.create(group("here"))
        seen = [b.locate(group("here"))]
        a.ask("modify_attribute", uid, attribute=group("there"))
        seen += [b.locate(group("here")), b.locate(group("there"))]
        a.ask("destroy", uid)
        check("Locate follows another gateway's changes at once", seen + [b.locate(group("there"))], [[uid], [], [uid], []])
    due, inactive = int(time.time()) + 2, attribute("State", E.State.DEACTIVATED)
    uid = a.create(ACTIVE, attribute("Deactivation Date", Date(due)))
    check("Locate takes a range of dates", b.locate(*(attribute("Deactivation Date", Date(due + n)) for n in (-1, 1))), [uid])
    time.sleep(max(0, due + 0.1 - time.time()))
    check("Locate sees a state change without a write", uid in b.locate(inactive))
    uid = a.create(ACTIVE, named(f"adopted{due}"))
    FIRST.transit(f"keys/adopted{due}/rotate")
    before = uid in b.locate(inactive)
    FIRST.transit(f"keys/adopted{due}/config", min_encryption_version=2)
    check("Locate follows a named key's settings, and ReKey refuses it", (before, uid in b.locate(inactive), a.ask("rekey", uid)), (False, True, DENIED))


def renaming():
    names(Raw(FIRST), Raw(SECOND))


def races():
    peers = [Raw(g) for g in (FIRST, SECOND) * 2]
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        for name in (named(f"contested{i}") for i in range(4)):
            answers = pool.map(lambda r, k, name=name: r.ask("add_attribute", k, attribute=name), peers, [r.create() for r in peers])
            won = [a["unique_identifier"][0] for a in answers if a != "INVALID_FIELD"]
            check("one of four keys gets a name", (len(won), peers[0].locate(name)), (1, won))
            answers = list(pool.map(lambda r, old=won[0]: r.ask("rekey", old), peers))
            check("a replacement that loses finds the name taken", {a for a in answers if isinstance(a, str)} - {"INVALID_FIELD"}, set())
            new = [a["unique_identifier"][0] for a in answers if a != "INVALID_FIELD"]
            holder, holders = peers[1].locate(name), [k for k in {*won, *new} if peers[1].get("name_value", "get_attributes", k)]
            check("one of the concurrent replacements takes it over", (holders, holder[0] in new), (holder, True))


def operations():
    r, sha = Raw(SECOND), hashes.SHA256()
    with pykmip(FIRST) as p:
        public, private = p.create_key_pair(RSA, 2048, public_usage_mask=[USE.VERIFY], private_usage_mask=[USE.SIGN])
    check("export_private_keys leaves an earlier pair sensitive", (r.ask("get", private), r.get("digest_value", "get_attributes", private)), (DENIED, []))
    with pykmip(SECOND) as p:
        public, private = p.create_key_pair(RSA, 2048, None, "backup", [USE.VERIFY], "backup", [USE.SIGN])
        key = serialization.load_der_private_key(p.get(private).value, None)
        check("export_keys alone does not return a generated private key", Raw(FIRST).ask("get", private), DENIED)
        p.activate(public)
        p.activate(private)
        how = {"padding_method": E.PaddingMethod.PSS, "hashing_algorithm": E.HashingAlgorithm.SHA_256}
        key.public_key().verify(p.sign(TEXT, private, how), TEXT, padding.PSS(padding.MGF1(sha), 32), sha)
        signature = key.sign(TEXT, padding.PSS(padding.MGF1(sha), 7), sha)
        check("PSS accepts any salt unless its length is given", [r.get("validity_indicator", "signature_verify", public, data=TEXT, signature_data=signature,
              cryptographic_parameters={**how, "salt_length": n}) for n in ([], 7, 8)], [[1], [1], [2]])
        mac = hmac.digest(KEY, TEXT, "sha256")
        check("MAC is HMAC", p.mac(TEXT, "ab" * 16, E.CryptographicAlgorithm.HMAC_SHA256)[1], mac)
    check("MACVerify refuses a wrong, cut or empty MAC", [r.get("validity_indicator", "mac_verify", "ab" * 16, data=TEXT, mac_data=m)
                                                         for m in (mac, KEY, mac[:16], b"")], [[1], [2], [2], [2]])
    check("Hash offers SHA-3", r.get("data", "hash", cryptographic_parameters={"hashing_algorithm": E.HashingAlgorithm.SHA3_384}, data=TEXT),
          [hashlib.sha3_384(TEXT).digest()])
    check("a SHA-1 digest is not signed without the policy", r.ask("sign", private, digested_data=bytes(20),
          cryptographic_parameters={"hashing_algorithm": E.HashingAlgorithm.SHA_1}), DENIED)
    check("Check compares the usage mask", [r.ask("check", private, cryptographic_usage_mask=m) == DENIED for m in (1, 9)], [False, True])
    (new,) = r.get("unique_identifier", "rekey", r.create(ACTIVE, attribute("Protect Stop Date", Date(51)), attribute("Sensitive", True)), offset=Interval(900))
    start, *dates = r.value(new, ["Initial Date", "Activation Date", "Protect Stop Date"])
    check("ReKey shifts the dates and keeps a key sensitive", (dates, r.ask("get", new)), ([start + 900, start + 950], DENIED))


def snapshot():
    r = Raw(SECOND)
    found = [r.locate(named("master")), sorted(r.locate(group("mysql"))), r.locate(named("backup")), r.locate(named("renamed")), [UUID]]
    assert all(found), found
    return [[[uid, r.get("key_material", "get", uid)[0].hex()] for uid in ids] for ids in found]


def change():
    r = Raw(SECOND)
    r.get("unique_identifier", "rekey", r.locate(named("master"))[0])
    for name in ("interim", "renamed"):
        r.get("unique_identifier", "modify_attribute", "old", attribute=named(name))
    SAVED.write_text(json.dumps(snapshot()))


def unchanged():
    check("identifiers, names, groups, owners and values are as before", snapshot(), json.loads(SAVED.read_text()))


def destroy():
    r = Raw(SECOND)
    for uid in {uid for ids in snapshot() for uid, _ in ids}:
        r.ask("revoke", uid, revocation_reason={"revocation_reason_code": E.RevocationReasonCode(1)})
        r.ask("destroy", uid)
    check("the keys are destroyed", (r.locate(group("mysql")), r.ask("get", "1")), ([], "ITEM_NOT_FOUND"))


def single():
    check("a key that was cloned alone has its imported identifier", Raw(SECOND).get("key_material", "get", "1"), [KEY])


def signing():
    r, how = Raw(SECOND), {"digital_signature_algorithm": E.DigitalSignatureAlgorithm.SHA256_WITH_RSA_ENCRYPTION}
    private, public = r.locate(named("backup"))
    (signature,) = r.get("signature_data", "sign", private, cryptographic_parameters=how, data=TEXT)
    check("a readable pair signs and verifies", r.get("validity_indicator", "signature_verify", public,
          cryptographic_parameters=how, data=TEXT, signature_data=signature), [1])


def minority():
    unchanged()
    signing()
    check("without a majority, Locate does not claim that a group is empty", Raw(SECOND).ask("locate", attribute=group("none")), "GENERAL_FAILURE")


globals()[sys.argv[1]]()
sys.exit(1 if failed else 0)
