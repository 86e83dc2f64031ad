# SPDX-License-Identifier: Apache-2.0
"""Compares the applications, the clients and each member with the model."""
import shutil
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from application import Missing, Refused
from commands import Failure, RECOVERY_SECONDS, STALE_SECONDS, eventually, note, require
from model import ENCODED
from website import KEY as SITE_KEY, PIN as SITE_PIN
from world import ANCHOR, FIXED_PIN, GROUP, OPERATOR, copy_of_client

APPLICATIONS = 8
LAPSED_LOGINS = 16  # enough to reach every member, since a client picks one at random


def compare(things, live, works, retired=()):
    """What exists works at once. What is gone may be in an earlier state for a few more seconds, but no other error is forgiven."""
    def lingers(thing):
        try:
            return works(thing)
        except Missing:  # a lagging member has signed, and a current one lacks the public key
            return True
        except Refused:  # a lagging member has applied the minimum version, but not yet the trim
            if thing not in retired:
                raise
            return True

    deadline = time.monotonic() + STALE_SECONDS
    for thing in things:
        if thing in live:
            require(works(thing), f"{thing} does not work")
        while thing not in live and lingers(thing):
            require(time.monotonic() < deadline, f"{thing} works, but should be gone")
            time.sleep(0.1)


def check_anchor(w, token, keyring):
    require(w.anchors[keyring].works(token), f"{ANCHOR} of {keyring} does not work")


def check_keys(w, token):
    check_anchor(w, token, "demo")
    compare(w.versions, w.state.versions, lambda version: version.works(token), w.retired)


def check_group_keys(w, token):
    check_anchor(w, token, "shared")
    compare(w.group_keys, w.live_group_keys, lambda key: key.works(token))


def check_observer(w, token):
    check_anchor(w, token, "observed")


def check_site(w, token):
    compare([SITE_KEY], [] if w.state.site_key_deleted else [SITE_KEY], lambda _: w.site.signs(token))


def check_gateway(w):
    time.sleep(max(0.0, w.gateway_current_at - time.monotonic()))
    w.gateway.connection.close()  # the gateway may have closed the idle connection
    w.gateway.request(f"transit/encrypt/{ANCHOR}", {"plaintext": ENCODED})
    compare(w.versions + w.credentials, w.state.versions | w.state.credentials, lambda thing: thing.works_at_gateway(w.gateway))
    w.gateway.request("sys/health?strict=true")


def check_applications(w):
    """All have the same deadline. One may log in again only if the procedure is documented to end its login."""
    def application(token, check, pin):
        try:
            check(w, token)
        except Failure:
            if token not in w.may_log_in:
                raise
            token.login(pin)
            check(w, token)

    def in_time(keyring, name, check, *arguments):
        began = time.monotonic()
        w.attempt(keyring, f"the running {name} works", lambda: check(*arguments))
        seconds = time.monotonic() - began
        require(seconds <= RECOVERY_SECONDS, f"the running {name} works only after {seconds:.1f} s")

    with ThreadPoolExecutor(APPLICATIONS) as pool:
        results = [pool.submit(in_time, "demo", "PKCS#11 application", application, w.pkcs11, check_keys, w.state.krco),
                   pool.submit(in_time, "demo", "STC client", application, w.stc, check_keys, w.state.krco),
                   pool.submit(in_time, "shared", "HA client", application, w.ha, check_group_keys, FIXED_PIN),
                   pool.submit(in_time, "demo", "gateway", check_gateway, w)]
        if w.site:
            results.append(pool.submit(in_time, "site", "site", application, w.site.token, check_site, w.site.old_pin or SITE_PIN))
        if "observed" in w.paused:
            results += [pool.submit(in_time, "observed", token.name, application, token, check_observer, FIXED_PIN) for token in w.observer.applications]
    problems = [str(result.exception()) for result in results if result.exception()]
    require(not problems, "; ".join(problems))
    for keyring, token in ("demo", w.pkcs11), ("shared", w.ha):
        failures = token.take_busy_failures()
        require(not failures or keyring in w.paused or token in w.may_log_in, f"calls of {token.name} have failed without a pause: {failures}")
    w.may_log_in.clear()


def check_keyring(w, member=None):
    with w.new_login(member=member) as token:
        check_keys(w, token)
        for check, per_member in w.sample_checks.items():
            if per_member == (member is not None):
                check(token)


def check_activation(w, member=None):
    with w.new_login("quorum", member) as token:
        check_anchor(w, token, "quorum")


def check_members(w):
    """The verdict is HEALTHY exactly if no member is absent, and each member then serves without the others' help."""
    for member in w.serving:
        eventually(f"{member} reports the cluster's health", lambda: member.admin("status --check", codes=(8 if w.absent else 0,), record=False))
        w.attempt("demo", f"{member} serves", lambda: check_keyring(w, member))
        w.attempt("quorum", f"{member} has the activation", lambda: check_activation(w, member))


def check_group(w):
    def verdict(*codes):
        return w.user("hagroup list group --check", FIXED_PIN, GROUP, codes=codes, record=False).returncode

    if verdict(0, 8 if w.group_may_differ else 0) != 0:
        w.user("hagroup synchronize group", FIXED_PIN, GROUP)
        verdict(0)
    w.group_may_differ = False
    for config in (OPERATOR, "second/ringkeep.conf"):
        try:
            with w.new_login("shared", config=config) as token:
                check_group_keys(w, token)
        except Failure as failure:
            raise Failure(f"'hagroup list --check' passes, but with {config}: {failure}") from None


def check_lapsed_activation(w):
    """Every login succeeds while any member has the activation. The key holder then renews it."""
    for attempt in range(LAPSED_LOGINS if set(w.serving) - w.lapsed else 0):
        try:
            check_activation(w)
        except Failure as failure:
            raise Failure(f"login {attempt + 1} to the activated role: {failure}") from None
    if w.activation_ended:
        eventually("the activation ends", lambda: w.user("key list quorum", FIXED_PIN, codes=(4,), record=False), RECOVERY_SECONDS)
    for member in (m for m in w.serving if m in w.lapsed):
        eventually(f"{member} has the activation, or is not HEALTHY", lambda: member.is_healthy() and check_activation(w, member))
    w.activate()


def check_offline_client(w):
    """Given an endpoint, it works, or its error names the one command that repairs it."""
    if w.ca_started:
        return  # connecting would remove the client from the CA rotation's list of pending clients
    config = copy_of_client("offline", w.serving)
    if not w.offline_needs_trust:  # the error may take a client's full timeout, so it is checked once
        result = w.user("key list demo", config=config, codes=None, record=False)
        w.offline_needs_trust = result.returncode != 0
        require(result.returncode == 0 or (w.offline_may_need_trust and "client trust" in result.stderr),
                f"the offline client: {result.stderr.strip()}")
    if w.offline_needs_trust:
        w.trust_ca(config, record=False)
    with w.new_login(config=config) as token:
        check_keys(w, token)


def check_all(w):
    note("check")
    check_applications(w)
    w.settle()
    if w.lapsed & set(w.serving):
        check_lapsed_activation(w)
    w.attempt("demo", "a new process works", lambda: check_keyring(w))
    if w.site:
        w.attempt("site", "a new process of the site works", w.site.check_new_logins)
    check_members(w)
    check_group(w)
    check_offline_client(w)
    compare(w.blobs, w.state.blobs, lambda blob: w.user(f"key insert demo {blob}", codes=(0, 1, 5), record=False).returncode == 0)
    for name in w.revoked_clients:
        config = copy_of_client(name, w.serving)
        shutil.copy("operator/ca.crt", Path(config).parent)  # so that the member refuses, and not the client
        w.user("key list demo", config=config, codes=(4,), record=False)
    if w.observer.tasks:
        w.observer.finish()
    w.paused.clear()
    w.observer.start()
