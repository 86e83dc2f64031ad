# SPDX-License-Identifier: Apache-2.0
"""Tests disabled and protected KMIP objects: kmip_guard_rules.py FUNCTION GATEWAY GATEWAY, in the cluster's directory. The gateway
exports keys from the keyring $KEYRING, and returns all attributes."""
import concurrent.futures
import contextlib
import json
import os
import pathlib
import subprocess
import sys

from kmip_rules import DENIED, FIRST, GCM, KEY, RSA, USE, Date, E, Raw, attribute, check, failed, named, objects, pykmip

KEYRING, BUILD, ACTIVE = os.environ["KEYRING"], os.environ["BUILD"], attribute("Activation Date", Date(1))
PRE_ACTIVE, IS_ACTIVE, DEACTIVATED, COMPROMISED = ([n] for n in range(1, 5))
r = Raw(FIRST)


def run(*arguments):
    done = subprocess.run(arguments, capture_output=True, text=True, check=False, timeout=120,
                          env={**os.environ, "RINGKEEP_CONF": "client/ringkeep.conf"})
    return done.returncode, done.stdout, done.stderr


def cli(*arguments):
    return run(BUILD + "/ringkeep", "--pin-file", "secrets/demo.pin", *arguments)


def key(command, *arguments, keyring=KEYRING):
    code, out, err = cli("key", command, keyring, *arguments)
    assert code == 0, (command, arguments, err)
    return out, err


def guards(name, keyring=KEYRING):
    shown = json.loads(key("show", name, "--json", keyring=keyring)[0])
    return shown["state"], shown["protected"]


def pkcs11(*arguments):
    pin = pathlib.Path("secrets/demo.pin").read_text().strip()
    return run("pkcs11-tool", "--module", BUILD + "/libringkeep-pkcs11.so", "--token-label", KEYRING, "--pin", pin, *arguments)


def revoke(uid, reason=5):
    r.get("unique_identifier", "revoke", uid, revocation_reason={"revocation_reason_code": E.RevocationReasonCode(reason)})


def rekey(uid):
    return r.get("unique_identifier", "rekey", uid)[0]


def state(number):
    return attribute("State", E.State(number[0]))


def states():
    group = attribute("Object Group", "states")
    uid, fresh = r.create(named("polled"), group, ACTIVE, attribute("Cryptographic Usage Mask", 12)), r.create(named("fresh"))
    for use, fetches in ("disabled", False), ("decrypt-only", True):
        key("config", "polled", "--state", use)
        check(f"a {use} key is Deactivated", r.value(uid, "State"), DEACTIVATED)
        check(f"all attributes of a {use} key are returned", "State" in r.get("attribute_name", "get_attributes", uid), True)
        check(f"Get and a {use} key", r.ask("get", uid) != DENIED, fetches)
        check(f"a {use} key does not encrypt", r.ask("encrypt", uid, cryptographic_parameters=GCM, data=KEY), DENIED)
        check(f"Locate finds a {use} key", [r.locate(by, *more) for by in (named("polled"), group)
                                            for more in ([], [state(IS_ACTIVE)], [state(DEACTIVATED)])], [[uid]] * 6)
        check("Locate finds it by its state alone, and by no other", [uid in r.locate(state(s)) for s in (DEACTIVATED, PRE_ACTIVE)], [True, False])
        check(f"Activate and Destroy refuse a {use} key", [r.ask(op, uid) for op in ("activate", "destroy")], [DENIED] * 2)
        r.get("unique_identifier", "add_attribute", uid, attribute=attribute("x-note", use))
        key("config", "polled", "--state", "enabled")
        check("enabling makes it Active, although it was saved meanwhile", (r.value(uid, "State"), r.locate(group, state(DEACTIVATED))), (IS_ACTIVE, []))
    for name in "polled", "fresh":
        key("config", name, "--state", "disabled")
    check("a disabled key stays Pre-Active", r.value(fresh, "State"), PRE_ACTIVE)
    r.get("unique_identifier", "activate", fresh)
    check("activating it does not make it usable", r.value(fresh, "State"), DEACTIVATED)
    revoke(uid)
    for name in "polled", "fresh":
        key("config", name, "--state", "enabled")
    check("a revocation and an activation outlast the enabling", [r.value(u, "State") for u in (uid, fresh)], [DEACTIVATED, IS_ACTIVE])


def replace_guarded(name):
    first = r.create(named(name), ACTIVE)
    key("config", name, "--deletion", "protect", "--state", "decrypt-only")
    second = rekey(first)
    check("ReKey moves the name and passes the guards on", (r.locate(named(name)), guards(second), guards(first)),
          ([second], ("decrypt-only", True), ("decrypt-only", True)))
    return first, second


def rekey_and_configure():
    first, second = replace_guarded("master")
    third = rekey(second)
    said = key("config", "master", "--state", "disabled")[1]
    check("the name reaches its holder and the labeled key", [guards(u)[0] for u in (first, second, third)], ["disabled", "decrypt-only", "disabled"])
    check("the command names the holder, and the key that it left", [f"{third} has this name in KMIP" in said, f"{second} had this name before a ReKey" in said], [True] * 2)
    check("the holder cannot be fetched", r.ask("get", third), DENIED)
    check("key show names the holder", [text in key("show", "master")[1] for text in ("KMIP clients find another", third)], [True] * 2)
    fourth = rekey(third)
    check("a disabled key's replacement is disabled", (guards(fourth), r.ask("get", fourth)), (("disabled", True), DENIED))
    key("config", "master", "--state", "enabled")
    check("the name enables the holder", (r.value(fourth, "State"), guards(fourth)), (IS_ACTIVE, ("enabled", True)))
    revoke(fourth, 2)
    check("a compromised key's replacement is usable and protected", (guards(fourth)[0], guards(rekey(fourth))), ("decrypt-only", ("enabled", True)))
    check("a key without guards passes none on", guards(rekey(r.create(named("bare")))), ("enabled", False))
    holder = rekey(r.create(named("adopted")))
    check("a setting of the labeled key names the holder", f"{holder} under this name, and it was not changed" in key("config", "adopted", "--deletion", "deny")[1], True)
    for i in range(4):
        old = r.create(named(f"raced{i}"), ACTIVE)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            protecting = pool.submit(key, "config", f"raced{i}", "--deletion", "protect")
            for _ in range(6):  # fewer than the command follows
                old = rekey(old)
            protecting.result()
        check("a protection that races with ReKey reaches the name's holder", guards(*r.locate(named(f"raced{i}"))), ("enabled", True))


def replaced():
    old = r.create(named("leaked"), ACTIVE)
    key("config", "leaked", "--state", "disabled", "--deletion", "protect")
    new = rekey(old)
    said = key("config", "leaked", "--state", "enabled", "--deletion", "allow")[1]
    check("a name loosens only its holder", (guards(new), guards(old), r.ask("get", old)), (("enabled", False), ("disabled", True), DENIED))
    check("the command says what it has left", said.count("was not applied to it"), 2)
    check("the command says how to loosen the other", [f"key config {KEYRING} {old} {o}" in said for o in ("--state enabled", "--deletion allow")], [True] * 2)
    key("config", "leaked", "--state", "decrypt-only")
    check("one state tightens the holder and leaves the other", [guards(u)[0] for u in (new, old)], ["decrypt-only", "disabled"])
    code = cli("key", "config", KEYRING, "leaked", "--key-version", "1", "--state", "enabled")[0]
    check("a loosening that reaches no key is no success", (code, guards(old)[0]), (8, "disabled"))
    key("config", "leaked", "--rotate-every", "90d")
    key("config", old, "--deletion", "allow")
    key("config", old, "--state", "enabled")
    check("its id loosens it, even once it has settings", guards(old), ("enabled", False))
    old = r.create(named("stolen"), ACTIVE)
    revoke(old, 2)
    rekey(old)
    key("config", "stolen", "--state", "disabled")
    key("config", "stolen", "--state", "enabled")
    check("a name does not enable a compromised key that was replaced", guards(old)[0], "disabled")
    old = r.register(named("db"), ACTIVE)["unique_identifier"][0]
    new = rekey(old)
    r.get("key_material", "get", new)
    revoke(old)
    check("retiring by id leaves the live key", ("holds" in key("config", old, "--state", "disabled")[1], guards(new)[0]), (False, "enabled"))
    said = key("config", "db", "--state", "disabled")[1]
    check("a name warns of the key that a client holds", [f"a KMIP client holds key {u}" in said for u in (new, old)], [True, False])
    check("it says once what it does not reach", said.count("does not reach"), 1)


def secrets():
    def shown(name):
        fields = json.loads(key("show", name, "--json")[0])
        return fields["held_by"], fields["use_state"], fields["uses_known_since"] is not None

    with pykmip(FIRST) as p:
        uid = p.register(objects.SecretData(b"held", E.SecretDataType.PASSWORD, name="held"))
        public, private = p.create_key_pair(RSA, 2048, public_name="tape", private_name="tape",
                                            public_usage_mask=[USE.VERIFY], private_usage_mask=[USE.SIGN])
    check("Secret Data is held, by name as by id", [shown("held"), shown(uid)], [("kmip", "unknown", True)] * 2)
    check("a readable key that nobody has fetched is not", shown("tape"), (None, "never", True))
    for half in public, private:
        r.get("unique_identifier", "get", half)
    check("it is once it was fetched, unlike its public key", [shown(u)[0] for u in (private, public)], ["kmip", None])
    for command, *more in ("destroy",), ("clone", "--to", "two", "--target-pin-file", "secrets/demo.pin"):
        code, _, err = cli("key", command, KEYRING, "held", *more)
        check(f"key {command} gives the id for a KMIP name", (code, f"under that name, give its id {uid}" in err), (5, True))
    key("config", "held", "--deletion", "protect")
    check("a refusal names an object without a label", f"key '{uid}' is protected" in cli("key", "destroy", KEYRING, uid)[2], True)
    r.get("unique_identifier", "activate", uid)
    revoke(uid)
    check("revoked Secret Data is not held", shown("held")[0], None)


def outage():
    def stored():
        return sorted(row["object"] for row in json.loads(key("list", "--objects", "--json", keyring="two")[0])["rows"]
                      if row["class"] == "secret key" or row["label"].startswith("ringkeep/kmip"))

    before, (uid,) = stored(), r.locate(named("moved"))
    for _ in range(2):
        check("ReKey needs every keyring", (isinstance(r.ask("rekey", uid), str), "needs every member" in str(r.last.get("result_message"))), (True, True))
    for make in r.create, r.register:
        with contextlib.suppress(AssertionError):
            make(named("orphan"))
        check("so does a new name", "needs every member" in str(r.last.get("result_message")), True)
    check("the refused requests have left nothing", (stored(), r.locate(named("moved"))), (before, [uid]))
    check("a key without a name can still be created", r.create() in stored(), True)


def record_ids():
    rows = json.loads(key("list", "--objects", "--json")[0])["rows"]
    return [row["object"] for row in rows if row["label"].startswith("ringkeep/kmip")]


def records():
    other = r.create()
    before = record_ids()
    uid = r.register(named("kept"))["unique_identifier"][0]
    key("config", "kept", "--deletion", "protect")
    for label, name in ("ringkeep/kmip-name", "kept"), ("ringkeep/kmip", uid):
        code, _, err = pkcs11("--delete-object", "--type", "data", "--label", label, "--application-label", name)
        check(f"PKCS#11 cannot delete {label}", (code, "0x1b" in err or "PROHIBITED" in err or err), (1, True))
    for space, name in ("kmip-name", "kept"), ("kmip", uid):
        code, _, err = run(os.environ["STORED"], "client/ringkeep.conf", "secrets/demo.pin", KEYRING, "replace", space, f"{name}={other}")
        check(f"the C API cannot rewrite the record in {space}", (code, "protected key" in err or err), (1, True))
    own = [o for o in record_ids() if o not in before]
    check("key destroy cannot delete the records", ["protected" in cli("key", "destroy", KEYRING, o)[2] for o in own], [True] * 2)
    check("the key keeps its name and value", (r.locate(named("kept")), r.get("key_material", "get", uid)), ([uid], [KEY]))
    r.get("unique_identifier", "activate", uid)
    r.get("unique_identifier", "modify_attribute", uid, attribute=named("renamed"))
    check("KMIP activates and renames it", (r.value(uid, "State"), r.locate(named("renamed"))), (IS_ACTIVE, [uid]))
    check("the old name's record is gone, and the new name reaches the key", (len(record_ids()) - len(before), guards("renamed")), (2, ("enabled", True)))
    revoke(uid)
    check("KMIP revokes it, but cannot destroy it", (r.value(uid, "State"), r.ask("destroy", uid)), (DEACTIVATED, DENIED))
    key("config", "renamed", "--deletion", "allow")
    r.get("unique_identifier", "destroy", uid)
    check("without the protection, it is destroyed with its name", r.locate(named("renamed")), [])


def values():
    read = ("--read-object", "--type", "data", "--application-label", "kmip")
    with pykmip(FIRST) as p:
        secret = p.register(objects.SecretData(b"volume's password", E.SecretDataType.PASSWORD, name="volume"))
        key("config", "volume", "--state", "disabled", "--deletion", "protect")
        check("PKCS#11 cannot read disabled Secret Data", "volume's password" in pkcs11(*read, "-o", "value")[1] or os.path.exists("value"), False)
        key("config", "volume", "--state", "enabled")
        check("PKCS#11 reads it once it is enabled", (pkcs11(*read, "-o", "value")[0], b"volume's password" in pathlib.Path("value").read_bytes()), (0, True))
        check("PKCS#11 cannot delete it", pkcs11("--delete-object", *read[1:])[0], 1)
        public, private = p.create_key_pair(RSA, 2048, public_name="backup", private_name="backup",
                                            public_usage_mask=[USE.VERIFY], private_usage_mask=[USE.SIGN])
    for name, uid in ("volume", secret), ("backup", private):
        r.get("unique_identifier", "activate", uid)
        key("config", name, "--state", "disabled", "--deletion", "protect")
        check(f"{name} is disabled", (guards(name), r.ask("get", uid), r.value(uid, "State")), (("disabled", True), DENIED, DEACTIVATED))
        key("config", name, "--state", "enabled")
        revoke(uid)
        check(f"{name} is enabled and still protected", (r.ask("get", uid) != DENIED, r.ask("destroy", uid)), (True, DENIED))
    check("the public key shares the guards", guards(public), ("enabled", True))
    check("a readable key's signatures cannot be recorded", cli("key", "config", KEYRING, "backup", "--record-signatures", "on")[0], 2)
    pkcs11("--write-object", "value", "--type", "data", "--label", "notes", "--private")
    (other,) = [row["object"] for row in json.loads(key("list", "--objects", "--json")[0])["rows"] if row["label"] == "notes"]
    check("other data objects have no state", cli("key", "config", KEYRING, other, "--state", "disabled")[0], 1)


def copies():
    with pykmip(FIRST) as p:
        uid = p.register(objects.SecretData(b"copied", E.SecretDataType.PASSWORD, name="copied"))
    key("extract", uid, "--out", "enabled.blob")
    key("clone", uid, "--to", "two", "--target-pin-file", "secrets/demo.pin")
    key("config", "copied", "--state", "disabled")
    key("clone", uid, "--to", "two", "--target-pin-file", "secrets/demo.pin")
    check("a second clone brings the state of Secret Data", guards("copied", "two"), ("disabled", False))
    r.get("unique_identifier", "destroy", uid)
    key("insert", "enabled.blob")
    check("an older blob does not enable it", (guards("copied"), r.ask("get", uid)), (("disabled", False), DENIED))


def pair_named(names):
    given = {"attribute": [named(name) for name in names]}
    common = [attribute("Cryptographic Algorithm", RSA), attribute("Cryptographic Length", 2048)]
    return r.ask("create_key_pair", common_template_attribute={"attribute": common}, private_key_template_attribute=given,
                 public_key_template_attribute=given)


def oversized():
    """The gateway's transactions hold four writes."""
    def stored():
        return [json.loads(key(*words, "--json")[0])["rows"] for words in (("list", "--objects"), ("deleted",))]

    uid, before = r.create(named("small")), stored()
    refusal = "INVALID_FIELD", ["the size limit is exceeded: the change is too large for one transaction, so none of it was stored"]
    check("a creation that exceeds one transaction is refused", (pair_named(["large"]), r.last.get("result_message")), refusal)
    check("a ReKey that exceeds one transaction is refused", (r.ask("rekey", uid), r.last.get("result_message")), refusal)
    check("the refused requests store nothing, and leave no deleted key", (stored(), r.locate(named("large")), r.locate(named("small"))), (before, [], [uid]))


def largest():
    pair_named(f"{n}-".ljust(255, "n") for n in range(98))
    check("a pair with as many long names as it can hold fits one transaction", r.last.get("result_message"), None)


def group():
    _, second = replace_guarded("shared")
    check("each keyring has the new key with its guards", [guards(second, k) for k in ("two", "three")], [("decrypt-only", True)] * 2)
    r.get("unique_identifier", "modify_attribute", second, attribute=named("moved"))
    key("config", "moved", "--state", "disabled")
    check("each keyring has the new name and state", [guards("moved", k) for k in ("two", "three")], [("disabled", True)] * 2)
    check("the group reports the key as Deactivated", (r.value(second, "State"), second in r.locate(state(DEACTIVATED))), (DEACTIVATED, True))
    check("the group is in step", cli("hagroup", "synchronize", KEYRING)[0], 0)


{"states": states, "rekey": rekey_and_configure, "records": records, "values": values, "copies": copies, "group": group,
 "replaced": replaced, "secrets": secrets, "outage": outage, "oversized": oversized, "largest": largest}[sys.argv[1]]()
sys.exit(1 if failed else 0)
