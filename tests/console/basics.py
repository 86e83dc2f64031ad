# SPDX-License-Identifier: Apache-2.0
"""The short test: signing in, the first view, sealed passwords, errors beside fields, and markup."""
from page import CO, MARKUP, check, cli, confirm, has, initial, password, rows, run, same


def first_view(page):
    since = len(page.seen)
    page.sign_in()
    requests = {event["requestId"] for event in page.events("Network.requestWillBeSent", since)
                if event["request"]["url"].startswith("http") and "x-ringkeep-background" not in map(str.lower, event["request"]["headers"])}
    size = sum(event["encodedDataLength"] for event in page.events("Network.loadingFinished", since) if event["requestId"] in requests)
    print(f"# first view: {len(requests)} requests, {size / 1024:.0f} KiB")
    check("the first view takes at most five requests and 300 KiB", len(requests) <= 5 and 0 < size <= 300 * 1024)
    same("the link's secret leaves the address", page.value("location.hash"), "")
    same("the overview lists the members", sorted(page.texts("tbody th")), sorted(rows("member list", "name")))
    same("the overview has one verdict and three graphs", (len(page.texts(".verdict")), len(page.texts("svg"))), (1, 3))


def create_keyring(page):
    page.press("Keyrings")
    page.form("Create keyring")
    has("a form shows the core's fingerprint", page.text(), cli("status")["fingerprint"])
    page.submit({"Label": "demo", **initial("première clé 1"), "Repeat the password": "something else"})
    same("missing and unequal passwords are marked", set(page.errors()), {"CO password", "Repeat the password"})
    page.submit({**initial("première clé 1"), "CO password": "not the CO's password"})
    same("a wrong password is reported beside its field", list(page.errors()), ["CO password"])
    page.submit(CO)
    same("a label in use is reported beside its field", list(page.errors()), ["Label"])
    same("the field has the focus and keeps what was typed", page.value("document.activeElement.value"), "demo")
    page.finish({"Label": MARKUP})
    has("the core accepts passwords sealed in the browser", rows("keyring list", "label"), MARKUP)
    check("a label with markup stays text", MARKUP in page.texts("tbody th") and not page.texts("img"))
    same("the focus returns to the button", page.value("document.activeElement.textContent"), "Create keyring")


def delete_keyring(page):
    page.form(f"Delete {MARKUP}", CO)
    has("a deletion shows its effect first", page.text(), f"This would delete keyring {MARKUP} and its 0 objects")
    page.submit(dict.fromkeys(confirm(MARKUP), "demo"))
    check("a wrong name deletes nothing", page.errors() and "deleted" not in rows("keyring list", "label")[MARKUP]["state"])
    page.finish(confirm(MARKUP))
    has("confirming with the right name deletes the keyring", rows("keyring list", "label")[MARKUP]["state"], "deleted")


def key_types(page):
    signing = [["ec:P-256", "ECDSA P-256"], ["ec:P-384", "ECDSA P-384"], ["ed25519", "Ed25519"], ["rsa:2048", "RSA 2048"],
               ["rsa:3072", "RSA 3072"], ["rsa:4096", "RSA 4096"], ["ml-dsa:65", "ML-DSA-65"]]
    page.press("Applications")
    page.form("Add application")
    same("an application's first key can have each signing type", page.choices("Key type"), signing)
    page.dismiss()


def one_way_policy(page):
    page.go("policies")
    page.form("Change masking")
    page.submit({"Value": "off", "HSM SO password": password("so-m1")})
    has("a one-way HSM policy change is announced", page.text(), "undone only by zeroizing the core of m1")
    page.submit({})
    check("a one-way policy change requires the member's name", page.errors() and rows("policy list", "number")[6]["value"] == 1)
    page.finish(confirm("m1"))
    same("a confirmed one-way policy change is applied", rows("policy list", "number")[6]["value"], 0)


if __name__ == "__main__":
    run(first_view, create_keyring, delete_keyring, key_types, one_way_policy)
