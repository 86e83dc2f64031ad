#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A key's enforced state with rotations, approvals, STC, HA groups and KMIP revocations.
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
# shellcheck source=tests/lib/approval.sh
. "$here/tests/lib/approval.sh"
# shellcheck source=tests/lib/stc.sh
. "$here/tests/lib/stc.sh"
# shellcheck source=tests/lib/ha.sh
. "$here/tests/lib/ha.sh"
cd "$DIR" && umask 077 || exit 1
t "a cluster is up" up

t "a key has three versions" three_versions demo orders
t "a client with STC is registered" register_secure
t "it restricts the key" secure key config demo orders --deletion protect --state decrypt-only
t "it rotates the key" secure key rotate demo orders
t "every version has the state" is "$(guards demo orders)" "decrypt-only, protected"
t "it does not encrypt" disabled seal demo orders refused
t "its first version is retired" config orders --min-{de,en}cryption=2
t "it is not destroyed" unchanged_by demo orders refused_text 1 protect as_user key destroy demo orders
t "it is not trimmed" unchanged_by demo orders refused_text 1 protect as_user key trim demo orders 2
t "PKCS#11 cannot destroy it" undeletable secrkey orders@4
t "its data decrypts" opens demo orders orders.{2,3}
logged() { admin m1 audit search --all-members | grep 'key state changed' | grep -q 'state=decrypt-only protected=yes'; }
t "the audit log has the change" wait_ok 10 "the record" logged
for who in as_user secure; do
    t "$who: an ordinary key is created" as_user key create demo --type aes:256 --label "by-$who"
    t "$who: it is restricted" config "by-$who" --deletion protect --state decrypt-only
    t "$who: the client rotates it" "$who" key rotate demo "by-$who"
    t "$who: its versions inherit" is "$(guards demo "by-$who")" "decrypt-only, protected"
    t "$who: its record inherits" keeps_record "by-$who"
done

beside_rotations() { # STATE
    local first second
    as_user key rotate demo orders && as_user key rotate demo orders &
    first=$!
    as_user key rotate demo orders && as_user key rotate demo orders &
    second=$!
    config orders --state "$1" && wait $first && wait $second && is "$(guards demo orders)" "$1, protected"
}
for round in 1 2 3; do
    for state in disabled decrypt-only; do t "round $round: no concurrent version escapes $state" beside_rotations $state; done
done

new_approver alice && new_approver bob
t "another key has three versions" three_versions demo guarded
t "it gets an approval rule" po m1 approval rule key 2 alice.pub,bob.pub demo guarded
t "disabling it needs approval" unchanged_by demo guarded asks config guarded --state disabled
t "the approvers see the state" shows '^State: disabled$'
t "they agree" consent
t "that approves no other state" asks config guarded --state decrypt-only
t "one approval disables every version" config guarded --state disabled
t "without approval, the settings stay too" changes_nothing guarded asks config guarded --state enabled --min-decryption 2
t "an ordinary key is created for a rule" as_user key create demo --type aes:256 --label ruled
t "the ordinary key is protected" config ruled --deletion protect
t "the ordinary key gets an approval rule" po m1 approval rule key 2 alice.pub,bob.pub demo "$(as_user --json key show demo ruled | json 'd["object"]')"
t "a refused 'deny' leaves it ordinary" changes_nothing ruled asks config ruled --deletion deny
t "a version's refused state leaves it ordinary" changes_nothing ruled asks config ruled --state disabled --key-version 1
t "the approvers agree to that state" consent
t "the version is then disabled" config ruled --state disabled --key-version 1
t "the adopted key's record is protected" keeps_record ruled
t "the ordinary key stays protected" refused_text 0 'protected +yes' as_user key show demo ruled
t "all are disabled" is "$(states demo guarded)" "disabled disabled disabled"

t "a key without a label is created" as_user key create demo --type aes:256 --id c0ffee
t "it is protected by its id" refused_text 0 'protected +yes' config c0ffee --deletion protect
t "it cannot be destroyed" refused_text 1 'is protected' as_user key destroy demo c0ffee
t "its protection is lifted" config c0ffee --deletion allow
t "the unprotected key is destroyed" as_user key destroy demo c0ffee

for k in one two; do t "keyring $k joins a domain" domain_keyring $k; done
t "they form a group" as_user hagroup create both one two
t "the group has a key" three_versions both shared
t "the group restricts it" as_user key config both shared --deletion protect --state decrypt-only
t "the group rotates it" as_user key rotate both shared
for k in one two; do t "keyring $k has the state" is "$(guards $k shared)" "decrypt-only, protected"; done
t "the group has an ordinary key" as_user key create both --type ec:P-256 --label plain
t "the group protects it" as_user key config both plain --deletion protect
t "the group gives it a second version" as_user key rotate both plain
for k in one two; do t "keyring $k protects both versions" is "$(guards $k plain)" protected; done
t "the group has a second ordinary key" as_user key create both --type aes:256 --label leaked
t "the group disables its version, and rotates it" eval 'as_user key config both leaked --state disabled --key-version 1 && as_user key rotate both leaked'
for k in one two; do t "keyring $k has a usable second version" is "$(states $k leaked)" "disabled enabled"; done
t "the members agree" as_user hagroup list both --check
t "a member is unavailable" away one
t "the group still disables the key, and names that member" refused_text 8 'not reached one@0' as_user key config both shared --state disabled
t "the member returns" back one
t "the group does not use its stale copy" disabled opens both shared shared.1
t "the group enables the key" as_user key config both shared --state enabled
for k in one two; do t "its data decrypts in keyring $k" opens $k shared shared.{1,3}; done

echo the-first-password >first
dual_keyring() {
    admin m1 keyring create scratch --identity dual --policy token_functions=1 --co-pin-file "$(pin co)" --password-pin-file first &&
        back scratch && client keyring password scratch --role krso --pin-file first --new-pin-file "$(pin demo)" &&
        user role set scratch krco --new-pin-file first && client keyring password scratch --pin-file first --new-pin-file "$(pin demo)"
}
t "a keyring allows C_InitToken" dual_keyring
t "it has a key" three_versions scratch kept
t "that key is protected" as_user key config scratch kept --deletion protect
init_token() { tool --token-label scratch --init-token --label scratch --so-pin "$(cat "$(pin demo)")"; }
t "C_InitToken is refused" refused_text 1 0x1b init_token
t "the key has survived" opens scratch kept kept.1
t "the protection is lifted" as_user key config scratch kept --deletion deny
t "C_InitToken works without protection" init_token

t "a gateway is up" both_up gateway $((BASE + 1797))
kmip() { /usr/bin/python3 -B -W ignore "$here/tests/lib/kmip_life.py" gateway $((BASE + 1799)) "$@"; }
t "KMIP creates keys" kmip {stolen,limited,retired,shielded}:create
t "one KMIP key is protected" config shielded --deletion protect
for k in stolen limited; do t "the command line encrypts with $k" seal demo $k $k.1; done
t "KMIP revokes two" kmip stolen:compromise,COMPROMISED retired:retire
deactivated() { refused_text 1 "KMIP client has deactivated" "$@"; }
t "the compromised key no longer encrypts" deactivated seal demo stolen refused
t "it still decrypts" opens demo stolen stolen.1
t "the superseded key only decrypts" is "$(states demo retired)" decrypt-only
t "the gateway stops" gateway_stop gateway
t "an officer enables the key" config stolen --state enabled
t "the gateway starts" gateway_start gateway
t "the key still does not encrypt" deactivated seal demo stolen refused
t "KMIP destroys the key" kmip stolen:destroy

t "KMIP creates an RSA pair" kmip pair:create_pair
t "the command line encrypts with the pair" seal demo pair pair.1
t "KMIP revokes only the private key" kmip pair:compromise
t "the public key no longer encrypts" deactivated seal demo pair refused
t "the private key still decrypts" opens demo pair pair.1

many_versions() { api transit/keys/large '{}' && api 'transit/keys/large/rotate?n=[1-512]' '{}' >/dev/null; }
t "a key is too large for one command" many_versions
t "the large key is restricted" config large --state disabled --deletion protect
t "its uses are known" is "$(as_user --json key show demo large | json 'd["uses_known_since"] is not None')" True
t "each of its versions has the state" is "$(states demo large | grep -o disabled | wc -l) $(guards demo large)" "513 disabled, protected"

t "an LCO is created" user role set demo lco --new-pin-file first
t "it sets its password" client keyring password demo --role lco --pin-file first --new-pin-file "$(pin demo)"
t "it cannot enable a key" refused_text 1 'only the KRCO' config orders --state enabled --role lco
t "a refused LCO changes no setting" changes_nothing large refused_text 1 'only the KRCO' config large --deletion allow --role lco
as_lco() { sed -i '/^role *=/d; /^keyring *=/a role = lco' gateway/gateway.conf && gateway_stop gateway && gateway_start gateway; }
t "the gateway becomes the LCO" as_lco
t "it revokes a key" kmip limited:compromise,COMPROMISED
t "that key no longer encrypts" refused 1 seal demo limited refused
t "that key still decrypts" opens demo limited limited.1
t "revoking a protected key says what remains to do" refused_text 1 'the KRCO must run' kmip shielded:compromise
e2e_finish
