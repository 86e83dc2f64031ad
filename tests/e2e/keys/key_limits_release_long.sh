#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Binding the keys that the last release has stored, beside its command line and gateway.
CORE=shipped
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/kms_kmip.sh
. "$here/tests/lib/kms_kmip.sh"
# shellcheck source=tests/lib/restore.sh
. "$here/tests/lib/restore.sh"
# shellcheck source=tests/lib/key_copies.sh
. "$here/tests/lib/key_copies.sh"
# shellcheck source=tests/lib/key_config.sh
. "$here/tests/lib/key_config.sh"
# shellcheck source=tests/lib/release_upgrade.sh
. "$here/tests/lib/release_upgrade.sh"
# shellcheck source=tests/lib/version_hold.sh
. "$here/tests/lib/version_hold.sh"
use_release "$LAST_RELEASE"
cd "$DIR" && umask 077 || exit 1
kmip() { /usr/bin/python3 -B -W ignore "$here/tests/lib/kmip_life.py" gateway $((BASE + 1799)) "$@"; }
too_old() { refused_text "$1" 'release 2.0.0 or later' "${@:2}"; }
K=+kept

MEMBERS=1 step "the release starts a member" old "$tree/deploy/up.sh"
step "it sets the hold" old po m1 cluster hold
step "it starts a gateway" old both_up gateway $((BASE + 1797))
for key in retired leaked stopped; do step "it creates the key $key" old three_versions demo $key; done
step "it sets minimum versions" old config retired --min-decryption 2 --min-encryption 3
step "it disables a version" old config leaked --key-version 1 --state disabled
step "it disables a whole key" old config stopped --state disabled
step "a KMIP client revokes a key" kmip db:create,retire
t "this build's client sets a minimum at the old member" eval 'three_versions demo mixed && config mixed --min-decryption 2'
step "the member is upgraded" restart_alone
t "a key that is created during the hold is not bound" eval 'three_versions demo held && config held --min-decryption 2 && can all held'
t "no keyring can be bound yet" refused_text 1 'cannot enforce these rules yet.*cluster finalize' config --enforce
step "the member returns to the release" old restart_alone
t "the release uses those keys" eval 'old opens demo held held.2 && old opens demo mixed mixed.2'
step "the member is upgraded again" restart_alone
nap 2 # the revocation then lies before the second in which the version rises
step "the version rises" po m1 cluster finalize

t "the upgrade binds no key" can "all all all all" retired retired@{2,3} db
t "a rotation binds no key" eval 'as_user key rotate demo retired && can "all all" retired retired@4'
t "the old command line still changes an unbound key" old config held --min-decryption 3
step "another client is registered" eval 'po m1 client register shop --out "$DIR/shop" && po m1 keyring assign demo shop'
CONF=$DIR/shop/ringkeep.conf t "it uses a retired version" can all retired
t "a dry run names it" refused_text 0 '^retired +1 +disabled +shop ' config --enforce --dry-run
t "a dry run also names the earlier client of the retired version" refused_text 0 '^retired +1 +disabled +demo-client ' config --enforce --dry-run
t "it names the client of a deactivated key" refused_text 0 '^db +1 +decrypt-only +demo-client ' config --enforce --dry-run
t "setting a rule binds the key by that rule alone" eval 'config held --min-decryption 2 && can "none all" held held@2'
t "one command binds the rest" refused_text 0 '^keys bound: 6$' config --enforce
t "PKCS#11 obeys" can "none$K decrypt$K all$K decrypt" retired retired@{2,3} db

t "enabling a key spares the version that the release disabled" eval 'config leaked --state enabled && can "none$K all$K" leaked leaked@2'
t "a key that it disabled as a whole returns as a whole" eval 'config stopped --state enabled && can "all$K all$K" stopped stopped@3'
t "the old command line cannot enable that version" too_old 1 old config leaked --key-version 1 --state enabled
t "it cannot lower a minimum" changes_nothing retired too_old 1 old config retired --min-decryption 1
t "it cannot allow the deletion" changes_nothing retired too_old 1 old config retired --deletion allow
t "it cannot trim" changes_nothing retired refused_text 1 'cannot trim' old as_user key trim demo retired 2
t "the old gateway cannot raise a minimum" changes_nothing retired retry_ok 30 "the refusal" too_old 22 api transit/keys/retired/config '{"min_decryption_version": 3}'
t "its rotation gives a bound version" eval 'api transit/keys/retired/rotate {} && can "all$K" retired@5'
t "the old command line sets the rotation period" old config retired --rotate-every 90d
t "it disables a version" eval 'old config retired --key-version 4 --state disabled && can "none$K" retired@4'
t "enabling the key spares that version too" eval 'config retired --state enabled && can "none$K none$K" retired retired@4'
t "it destroys a key whose deletion is allowed" eval 'config mixed --deletion allow && old as_user key destroy demo mixed'

for key in guarded spare; do step "the old command line makes the unbound key $key" eval "old three_versions demo $key && old config $key --min-decryption 2"; done
step "one of them gets an approval rule" eval 'ssh-keygen -q -N "" -f alice -t ed25519 && ssh-keygen -q -N "" -f bob -t ed25519 &&
    po m1 approval rule key 2 alice.pub,bob.pub demo guarded'
t "a key that awaits approval is named" refused_text 8 "key 'guarded' is not bound: " config --enforce
t "the other key is bound all the same" can "none$K" spare

t "the old gateway revokes another key" kmip late:create,retire
t "a gateway of this build starts" eval 'gateway_stop gateway && gateway_start gateway'
t "it binds that key" wait_ok 30 "the sweep" can decrypt late
e2e_finish
