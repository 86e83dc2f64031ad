# SPDX-License-Identifier: Apache-2.0
"""The procedures of docs/operations, each with its documented effect on the model.

A procedure that interrupts applications says so with `w.pause`. In any other, no call may fail.
"""
import copy
import dataclasses
import os
import re
import time
from collections import namedtuple

from checks import check_all, check_anchor, check_applications, check_gateway, compare
from commands import BASE, RECOVERY_SECONDS, STALE_SECONDS, Failure, eventually, fields, new_password, require, run
from member import SO, Member
from model import AesVersion, EcVersion, GatewayToken, SecretId
from tolerance import stop_if_healthy
from website import KEY, OFFICER_PIN, Site
from world import ANCHOR, DOMAIN, FIRST_HOST, FIXED_PIN, GROUP

MAX_MEMBERS = 5
MAX_MISSED_ROTATIONS = 4
GATEWAY_CACHE_SECONDS = 2  # docs/reference/transit-api.md promises this time for a change to a key
TICKET_SWITCH_SECONDS = 7  # cores use the next ticket key five seconds after a CA rotation starts
Event = namedtuple("Event", "apply weight possible targets")
EVENTS = {}


def event(weight, possible=lambda w: True, targets=None):
    """`targets` lists the members, keys or modes from which the event takes one as its argument."""
    def register(function):
        EVENTS[function.__name__] = Event(function, weight, lambda w: possible(w) and (not targets or targets(w)), targets)
        return function
    return register


def serving(w):
    return w.serving


def can_spare_one(w):
    return len(w.members) >= 3 and not w.absent


def stopped(w):
    return [m for m in w.members if not m.process]


def can_remove_from(w, count):
    """Whether a cluster of this size keeps its majority without a running member, whoever votes."""
    if any(len(m.known_peers & set(w.members)) < 3 for m in stopped(w)):
        return False  # a stopped member must still know a voter afterward, and one peer may be the standby
    return count >= (5 if stopped(w) else 4 if w.absent else 3)


def key_names(w):
    return sorted({version.name for version in w.state.versions})


def login_key_version(member):
    return member.query("status")["login_key_version"]


def logins_have_ended(w):
    def check(token):
        try:
            token.encrypt(ANCHOR)
        except Failure:
            return
        raise Failure("it still encrypts")
    for token in (w.pkcs11, w.stc):
        eventually(f"the login of {token.name} ends", lambda: check(token), RECOVERY_SECONDS)
        w.may_log_in.add(token)


def logins_and_activations_end(w):
    w.may_log_in |= {w.pkcs11, w.stc, *w.observer.applications}
    if w.site:
        w.may_log_in.add(w.site.token)
    w.lapsed, w.activation_ended = set(w.members), True
    w.offline_may_need_trust = True


# -- members --

@event(3, lambda w: len(w.members) < MAX_MEMBERS)
def join(w):
    w.join()


@event(2, lambda w: can_remove_from(w, len(w.members)), serving)
def remove(w, member):
    peer = next(m for m in w.serving if m is not member)
    eventually("enough members vote", lambda: peer.admin(f"member remove {member} --dry-run", record=False))
    w.drop(member, "remove")


@event(2, lambda w: len(w.members) == 3 and stopped(w))
def remove_needed_voter(w):
    at, needed = w.serving
    refusal = at.admin(f"member remove {needed} {w.po}", codes=(1,)).stderr
    require("the remaining voters would have no majority" in refusal, refusal)


@event(1, can_spare_one, serving)
def expel(w, member):
    w.repair_trust()
    version = max(login_key_version(m) for m in w.serving)
    w.pause("all logins end")
    w.drop(member, "remove --for-cause")
    for other in w.serving:  # a login at a member that still has the exposed ticket key would end too
        eventually(f"{other} has new keys", lambda: require(login_key_version(other) > version, "it has the old ones"))
    logins_have_ended(w)
    logins_and_activations_end(w)


@event(4, lambda w: len(w.members) >= 3, lambda w: w.members if can_remove_from(w, len(w.members) + 1) else w.absent)
def replace(w, member):
    """Replaces a member with a new one. The old one crashes first, unless that would cost the majority."""
    lost = w.absent in ([], [member])
    if lost:
        member.stop(crash=True)
        w.settle()
    w.join()
    if lost:
        w.drop(member, "delete")
    else:
        remove(w, member)


@event(2, lambda w: len(w.members) >= 3 and not stopped(w))
def replace_two(w):
    first, second = w.serving[:2]
    replace(w, first)
    check_all(w)
    replace(w, second)


@event(2, lambda w: len(w.serving) >= 2, serving)
def move(w, member):
    if not can_spare_one(w):
        w.pause("a needed voter restarts")
    member.stop()
    member.configure(w.new_host())
    member.start()
    member.wait_unsealed()
    w.settle()


@event(2, can_spare_one)
def move_all(w):
    for member in w.members[:-1]:
        move(w, member)
        check_all(w)
    move(w, w.members[-1])


@event(4, can_spare_one, serving)
def stop(w, member):
    member.stop()


@event(4, can_spare_one, serving)
def crash(w, member):
    member.stop(crash=True)


@event(12, targets=stopped)
def start(w, member):
    member.start()
    member.wait_unsealed()


@event(6, can_spare_one, serving)
def tamper(w, member):
    run(f"ringkeep tamper signal door --dir {member}")
    member.wait("tamper show", "tamper", "locked")
    member.tampered = True
    w.lapsed.add(member)


@event(12, targets=lambda w: [m for m in w.members if m.tampered])
def clear(w, member):
    member.admin(f"tamper clear {SO}")
    member.tampered = False
    member.wait_unsealed()


@event(3)
def cold_start(w):
    """Stops and restarts all running members, and replaces a key of the HA group while they are down."""
    w.pause("all members are down")
    running = [m for m in w.members if m.process]
    for member in running:
        member.stop(crash=w.random.random() < 0.5)
    w.replace_group_key()
    w.group_may_differ = True
    for member in running:
        member.start()
    w.random.choice(w.serving).authorize(w.co)
    w.settle()


# -- the verdict --

def crash_if_healthy(w, member, under_fault=True):
    stop_if_healthy(w.serving, Member.is_healthy, member.crashed, lambda: w.pkcs11.store_data(w.unique("written")), under_fault)


def endure_fault(w, member):
    """Lets a fault last until clients must have left this member. A verdict that overlooks it costs another member."""
    end = time.monotonic() + STALE_SECONDS + 3
    crash_if_healthy(w, w.random.choice([m for m in w.serving if m is not member]))
    revoke_credentials(w)
    create_key(w)
    check_applications(w)
    time.sleep(max(0, end - time.monotonic()))


@event(3, can_spare_one, serving)
def trust_verdict(w, member):
    crash_if_healthy(w, member, under_fault=False)


@event(3, lambda w: can_spare_one(w) and os.geteuid() == 0, serving)
def block_peer_port(w, member):
    """A one-way cut: the member still connects to its peers, and clients still reach it."""
    table = f"table inet lifecycle{os.getpid()}"
    run(f"nft '{table} {{ chain input {{ type filter hook input priority 0; ip daddr {member.host} tcp dport {BASE + 1793} drop; }}; }}'")
    try:
        endure_fault(w, member)
    finally:
        run(f"nft delete {table}")


@event(2, can_spare_one, serving)
def copy_machine(w, member):
    twin = copy.copy(member)
    twin.name = w.unique(f"{member}-copy")  # only its directory
    with member.crashed():
        run(f"cp -a {member} {twin}")
    check_all(w)
    run(f"sed -i s/{member.host}:/{w.new_host()}:/ {twin}/ringkeepd.conf")
    twin.start()
    twin.wait("status", "state", "sealed", "authorized")
    endure_fault(w, member)
    require(twin.query("status")["state"] == "sealed", "the copy is unsealed")
    w.settle()
    twin.stop()


# -- disasters --

def stop_all(w):
    w.pause("the cluster is lost")
    for member in w.members:
        member.stop(crash=True)


def recover_offline(member):
    command = f"ringkeep cluster recover {member}/ringkeepd.conf"
    code = re.findall(r"(?m)\b[0-9a-f]{16}$", run(command, codes=None).stdout)
    require(code, f"{command} prints no confirmation code")
    run(f"{command} {code[-1]}")


def rebuild(w, survivor):
    """Deletes the lost members, and usually adds two."""
    logins_and_activations_end(w)
    w.group_may_differ = True
    check_applications(w)
    listed = {row["name"] for row in survivor.query("member list")["rows"]}
    w.members = [m for m in w.members if m.name in listed]
    for member in w.absent:
        w.drop(member, "delete")
    if w.random.random() < 0.75:
        check_all(w)
        w.join()
        w.join()


@event(3, lambda w: len(w.members) >= 2, serving)
def recover(w, survivor):
    """If the others can go on without the survivor, it misses their last writes."""
    w.settle()
    state = copy.copy(w.state)
    if can_spare_one(w):
        survivor.stop()
        w.settle()
        create_key(w)
        delete_key(w, key_names(w)[0])
        check_applications(w)
    stop_all(w)
    w.state = state
    recover_offline(survivor)
    survivor.start()
    survivor.authorize(w.co)
    rebuild(w, survivor)
    w.may_need_trust = set(w.online_clients)
    if w.random.random() < 0.5:  # otherwise the next CA rotation must list the online clients as waiting
        w.repair_trust()


@event(2)
def backup(w):
    w.back_up()


def restore(w, options=""):
    w.admin(f"backup restore {w.backup_file} --share shares/share-1.txt {SO} {w.co} {options}")


@event(3)
def restore_cluster(w):
    stop_all(w)
    w.members, w.state = [Member(w.unique("m"), FIRST_HOST)], copy.copy(w.backup_state)
    w.update_gateway_password()
    restore(w)
    w.members[0].wait_unsealed()
    rebuild(w, w.members[0])


@event(2, targets=serving)
def restore_smk(w, survivor):
    """Clients must have logged in since the SMK backup; the offline one is registered again."""
    w.repair_trust()
    slot = w.unique("./smk")
    w.admin(f"smk backup {slot} {w.po}")
    check_all(w)
    end_sessions(w)
    w.observer.finish()
    for token in (w.ha, *w.observer.applications):
        token.login(FIXED_PIN)
    check_all(w)
    w.settle()
    stop_all(w)
    if len(w.members) > 1:
        recover_offline(survivor)
    run(f"rm -r {survivor}/core")
    survivor.start()
    survivor.initialize()
    survivor.admin(f"smk restore {slot} {SO} {DOMAIN} {w.co}")
    survivor.wait_unsealed()
    w.register_offline()
    rebuild(w, survivor)
    w.back_up()


# -- restores into the running cluster --

def erase_keyring(w, label):
    w.admin(f"keyring delete {label} delete {w.co}")
    w.admin(f"keyring delete {label} destroy --confirm {label} {w.co}")


@event(3, targets=lambda w: ["plain", "with-destroyed"])
def restore_keyring(w, mode):
    old, with_destroyed = w.backup_state, mode == "with-destroyed"
    w.pause("the keyring is destroyed", "demo")
    erase_keyring(w, "demo")
    logins_have_ended(w)
    w.state = dataclasses.replace(old, po=w.state.po, co=w.state.co, credentials=old.credentials & w.state.credentials,
                                  site_certificate=w.state.site_certificate, site_key_deleted=w.state.site_key_deleted,
                                  versions=old.versions if with_destroyed else old.versions & w.state.versions)
    w.update_gateway_password()
    w.settle()
    restore(w, "--keyring demo" + " --with-destroyed" * with_destroyed)
    w.settle()
    logins_have_ended(w)  # a worker may still have cached them, since the keyring was gone only briefly


@event(1)
def undelete_keyring(w):
    w.pause("the keyring is deleted", "demo")
    w.admin(f"keyring delete demo delete {w.co}")
    logins_have_ended(w)
    w.settle()
    w.admin(f"keyring undelete demo {w.co}")


def restorable_names(w):
    return sorted({version.name for version in w.backup_state.versions - w.state.versions})


def restore_versions(w, option, versions):
    check_gateway(w)  # so that it has cached the minimum versions, which the restore lowers
    restore(w, f"--keyring demo {option} --pin-file {w.state.krco}")
    w.gateway_current_at = time.monotonic() + GATEWAY_CACHE_SECONDS
    w.state.versions |= versions
    w.pkcs11.forget_handles()
    w.stc.forget_handles()


@event(8, targets=restorable_names)
def restore_key(w, name):
    restore_versions(w, f"--key {name}", {version for version in w.backup_state.versions if version.name == name})


@event(6, restorable_names)
def restore_destroyed(w):
    restore_versions(w, "--with-destroyed", w.backup_state.versions)


@event(1)
def restore_copy(w):
    label = w.unique("copy")
    restore(w, f"--keyring demo --label {label} --pin-file {w.state.krco}")
    w.settle()
    w.admin(f"keyring assign {label} operator {w.po}")
    w.settle()
    with w.new_login(label, pin=w.state.krco) as token:
        compare(w.versions, w.backup_state.versions & w.state.versions, lambda version: version.works(token))
    erase_keyring(w, label)


@event(1)
def restore_archive(w):
    w.user(f"key destroy archived {ANCHOR} --confirm {ANCHOR}", FIXED_PIN)
    w.user("partition archive restore archived ./archive", FIXED_PIN)
    with w.new_login("archived") as token:
        check_anchor(w, token, "archived")


@event(2)
def restore_group_member(w):
    w.replace_group_key()
    w.user("hagroup synchronize group", FIXED_PIN, GROUP)  # a slow second cluster may have missed the new key
    erase_keyring(w, "shared")
    w.settle()
    restore(w, "--keyring shared --with-destroyed")
    w.group_may_differ = True


# -- rollovers and CA rotation --

def roll_smk(w, options=""):
    at = w.random.choice(w.serving)
    at.admin(f"smk rollover start {w.po} {w.co} {options}" + "".join(f" --without {m}" for m in w.absent))
    at.wait("smk rollover status", "phase", "ready to end")
    at.admin(f"smk rollover end --confirm first {w.po}")


@event(5)
def smk_rollover(w):
    roll_smk(w)


@event(1)
def smk_rollover_for_cause(w):
    w.repair_trust()
    w.pause("all logins end")
    roll_smk(w, "--for-cause")
    logins_have_ended(w)
    logins_and_activations_end(w)
    w.back_up()


@event(2, lambda w: not w.state.next_blob)
def keyring_rollover_start(w):
    w.user("keyring rollover start demo")
    w.extract_blob()
    w.state.next_blob = w.blobs[-1]


@event(10, lambda w: w.state.next_blob)
def keyring_rollover_end(w):
    w.user("keyring rollover end demo --confirm demo")
    w.state.blobs, w.state.next_blob = frozenset({w.state.next_blob}), ""


def begin_rotation(w, options=""):
    if w.offline_missed_rotations == MAX_MISSED_ROTATIONS:
        w.register_offline()
    w.admin(f"ca rotate start {w.po} {options}")
    w.offline_missed_rotations += 1


def end_rotation(w):
    w.admin(f"ca rotate end --force --confirm first {w.po}")  # --force skips the 12-hour wait
    w.ca_started, w.offline_may_need_trust = False, True
    w.back_up()


@event(2, lambda w: not w.ca_started, lambda w: ["plain", "with-login"])
def ca_start(w, mode="plain"):
    begin_rotation(w)
    if mode == "with-login":  # the client knows of the rotation, but the cores still use the old ticket key
        w.stc.close()
        w.stc.open("stc/ringkeep.conf", "demo", w.state.krco)
    w.ca_started = True
    w.back_up()  # restoring an earlier CA would require registering every client again
    require("offline" in waiting_clients(w), "the offline client is not listed as waiting")


def waiting_clients(w):
    return {row["name"] for row in w.serving[0].query("ca rotate status")["rows"]}


@event(12, lambda w: w.ca_started)
def ca_end(w):
    def check():
        check_applications(w)
        w.user("key list demo", record=False)
        waiting = waiting_clients(w) & set(w.online_clients)
        w.repair_trust(waiting)
        require(not waiting, f"{sorted(waiting)} wait")
    eventually("the online clients follow the rotation", check)
    time.sleep(TICKET_SWITCH_SECONDS)  # a client counts this delay from when it learns of the rotation
    check_applications(w)
    end_rotation(w)


@event(4, lambda w: not w.ca_started)
def ca_rotation(w):
    ca_start(w)
    check_all(w)
    ca_end(w)


@event(2, can_spare_one, serving)
def theft(w, member):
    expel(w, member)
    w.settle()
    roll_smk(w, "--for-cause")
    w.settle()
    begin_rotation(w, "--for-cause")
    w.settle()
    for name in w.online_clients:
        w.trust_ca(f"{name}/ringkeep.conf")
    w.may_log_in.add(w.ha)
    check_applications(w)
    for change in (po_password, co_password, keyring_password):
        change(w)
    end_rotation(w)


# -- passwords and revocations --

def change_officer_password(w, role):
    old, new = getattr(w.state, role), new_password(w.unique(role))
    command = f"{role} password --{role}-pin-file {old} --new-pin-file {new}"
    w.admin(command)
    setattr(w.state, role, new)
    w.settle()
    w.admin(command, codes=(4,))


@event(1)
def po_password(w):
    change_officer_password(w, "po")


@event(2)
def co_password(w):
    change_officer_password(w, "co")


@event(2)
def keyring_password(w, options=""):
    old, w.state.krco = w.state.krco, new_password(w.unique("krco"))
    w.user(f"keyring password demo --new-pin-file {w.state.krco} {options}", old)
    w.update_gateway_password()
    w.user("key list demo", old, codes=(4,))


@event(1)
def end_sessions(w):
    keyring_password(w, "--end-sessions")
    logins_have_ended(w)


@event(3)
def revoke_credentials(w):
    for credential in w.state.credentials:
        credential.revoke(w.gateway)
    w.state.credentials = frozenset()
    w.issue(GatewayToken)
    w.issue(SecretId)


@event(1)
def revoke_client(w):
    name = w.unique("revoked")
    w.register(name, "demo")
    w.settle()
    w.user("key list demo", config=f"{name}/ringkeep.conf")
    w.revoke(f"client revoke {name} {w.po}")
    w.revoked_clients.append(name)


@event(2)
def administrator_leaves(w):
    name = w.unique("admin")
    w.admin(f"account create {name} admin {w.po}")
    w.register(f"{name}-laptop", "demo")
    cancelled, forgotten = (fields(w.admin(f"--json member invite {w.po}")) for _ in range(2))
    w.settle()
    advice = w.admin(f"account delete {name} {w.po}").stderr
    for act, command in ((w.revoke, f"client revoke {name}-laptop"), (w.admin, f"invite cancel {cancelled['invite']}")):
        require(command in advice, f"the deletion does not name '{command}': {advice}")
        act(f"{command} {w.po}")
    w.revoked_clients.append(f"{name}-laptop")
    stranger = Member(w.unique("m"), w.new_host())
    stranger.admin(f"member join {cancelled['token']} {SO} {DOMAIN}", codes=(4,))
    po_password(w)
    stranger.admin(f"member join {forgotten['token']} {SO} {DOMAIN}", codes=(4,))
    stranger.stop()


# -- an application from `app add`; a backup follows each new password, which a restore would otherwise undo --

def site_of(w):
    w.site = w.site or Site(w)
    return w.site


def rotating(w):
    return w.site and w.site.old_pin


@event(3, lambda w: not rotating(w))
def app_rotate(w):
    site = site_of(w)
    site.old_pin = site.save_pin()
    w.admin(f"app rotate site {w.po}")
    w.back_up()


@event(10, rotating)
def app_end_old(w):
    w.site.restart().close()
    eventually("the old login is closed", lambda: require("site" not in w.serving[0].query("app show site").get("old_password_users", ""), "it is open"))
    w.admin(f"app rotate site --end-old {w.po}")
    w.back_up()
    w.site.refuses(w.site.old_pin)
    w.site.old_pin = None


@event(2)
def app_replace(w):
    site = site_of(w)
    pins = filter(None, (site.save_pin(), site.old_pin))
    w.revoked_clients.append(w.unique("stolen"))
    run(f"mv site {w.revoked_clients[-1]}")
    w.revoke(f"app replace site --officer-file {OFFICER_PIN} {w.po}")
    w.back_up()
    site.restart().close()
    site.old_pin = None
    for pin in pins:
        site.refuses(pin)


@event(2, lambda w: not w.state.site_key_deleted)
def renew_certificate(w):
    site_of(w).certify()


@event(2, lambda w: not w.state.site_key_deleted)
def delete_by_mistake(w):
    site_of(w).officer(f"key destroy site {KEY}")
    w.state.site_key_deleted = True


@event(10, lambda w: w.state.site_key_deleted)
def undelete_key(w):
    w.site.officer(f"key undelete site {KEY}")
    w.state.site_key_deleted = False


# -- keys --

@event(2)
def create_key(w):
    w.create_key(w.random.choice((AesVersion, EcVersion)))


@event(3, targets=key_names)
def rotate_key(w, name):
    w.rotate_key(name)


@event(4, targets=lambda w: [name for name in key_names(w) if len(w.versions_of(name)) > 1])
def trim_key(w, name):
    *older, latest = w.versions_of(name)
    w.user(f"key config demo {name} --min-decryption {latest.number} --min-encryption {latest.number}")
    w.user(f"key trim demo {name} {latest.number}")
    w.state.versions -= set(older)
    w.retired |= set(older)


@event(4, targets=key_names)
def delete_key(w, name):
    w.user(f"key config demo {name} --deletion allow")
    w.user(f"key destroy demo {name}")
    w.state.versions -= set(w.versions_of(name))


@event(2)
def group_change(w):
    w.replace_group_key()


@event(3)
def group_outage(w):
    with w.second_cluster_down():
        check_applications(w)
        w.replace_group_key()


@event(1)
def group_login_ends(w):
    """The only keyring that is up to date ends its logins. The group has the password, so the first call succeeds."""
    w.ha.stay_busy(None)
    with w.second_cluster_down():
        w.replace_group_key()
        other = new_password(w.unique("shared"))
        w.user(f"keyring password shared --new-pin-file {other} --end-sessions", FIXED_PIN)
        w.user(f"keyring password shared --new-pin-file {FIXED_PIN}", other)
        w.settle()
        w.ha.forget_handles()
        check_anchor(w, w.ha, "shared")
    w.ha.stay_busy(ANCHOR)
