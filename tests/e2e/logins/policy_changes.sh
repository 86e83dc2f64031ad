#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests HSM and keyring policies: listing, setting, refusals and dry runs. No change erases a key.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/program.sh
. "$here/tests/lib/program.sh"
# shellcheck source=tests/lib/blobs.sh
. "$here/tests/lib/blobs.sh"
export RINGKEEP_CONF=$DIR/client/ringkeep.conf
t "a cluster of three is up" up

value_of() { # value_of FIELD NUMBER LIST-COMMAND..
    "${@:3}" --json | json "[r['$1'] for r in d['rows'] if r['number'] == $2][0]"
}
so() { admin "$1" policy set --so-pin-file "$(pin "so-$1")" "${@:2}"; }
new_pin() { (umask 077 && head -c 12 /dev/urandom | base64 >"$DIR/secrets/$1"); }

# -- HSM policies --
t "the HSM policy list shows a policy's maximum" is "$(value_of most 33 admin m1 policy list)" 35000
t "the HSM policy list marks unsupported policies" is "$(value_of supported 56 admin m1 policy list)" "not supported"
t "the HSM SO sets two policies at once" so m1 --policy 16,33 --value 1,1
t "the HSM policy list shows the new value" is "$(value_of value 33 admin m1 policy list)" 1
create() { admin "$1" keyring create "$2" --co-pin-file "$(pin co)" --password-pin-file "$(pin demo-first)" "${@:3}"; }
new_pin demo-first.pin
t "policy 33 makes m1 refuse a second keyring" refused_text 1 "denied by HSM policy 33 .keyrings." create m1 second
t "m2, whose policy 33 is unchanged, creates the keyring" create m2 second
differs() { admin m2 --json status | json "[r['policies'] for r in d['rows'] if r['name'] == 'm1'][0]" | grep -qx differ; }
t "status on m2 shows that m1's policies differ" wait_ok 10 "m1 to differ" differs
t "policy 33 is reset on m1" so m1 --policy 33=35000
t "an unsupported HSM policy is refused" refused_text 1 "not supported" so m1 --policy 56=1
t "an out-of-range policy value is refused with the valid range" refused_text 1 "1..35000" so m1 --policy 33=0
t "an unknown policy is refused" refused_text 2 "is not a policy" so m1 --policy noise=1
t "policy set refuses a wrong HSM SO password" refused 4 admin m1 policy set --so-pin-file "$(pin po)" --policy 33=5
t "a member refuses a destructive HSM policy change" refused_text 1 "first remove this member.*restore a backup on a new member with this policy$" so m3 --policy 15=1 --confirm 00000000
t "the refused change leaves the policy unchanged" is "$(value_of value 15 admin m3 policy list)" 0

# -- keyring policies --
t "a key is made" make_key before
program "$RINGKEEP_CONF"
t "an application logs in" ready
t "the KRSO disables key management" krso --policy key_management=0
seen_at() { is "$(value_of value 28 admin "$1" policy list demo)" 0; }
for m in m1 m2 m3; do t "the policy list at $m shows key management disabled" wait_ok 5 "$m to see it" seen_at "$m"; done
no_key() { refused_text 1 "^ringkeep: [^;]*: denied by keyring policy 28 .key_management." make_key "$1"; }
t "policy 28 denies key generation" no_key after
t "policy 28 also applies to an application that was already logged in" asked create '^error .*policy'
t "the application still signs with key management disabled" asked sign '^ok '
t "an unsupported policy is refused" refused_text 1 "not supported" krso --policy 16=1
t "a keyring policy cannot be more permissive than the core allows" refused_text 1 "always 0" krso --policy 34=1
not_empty() { refused_text 1 "needs an empty keyring" krso --policy 28=1 "$@"; }
t "a dry run refuses a change that would erase keys" not_empty --dry-run
t "no code confirms it" not_empty --confirm 00000000
t "SHA-1 is allowed at any time" krso --policy sha1_sign=1
t "the key and the application's login have survived" asked sign '^ok '

in_spare() { client "$1" "$2" spare "${@:3}" --pin-file "$(pin demo)"; }
loosen() { client policy set --keyring spare --pin-file "$(pin demo)" --policy raw_rsa=1 "$@"; }
t "another keyring has only a deleted key" eval 'new_keyring spare secret_masking=1 && in_spare key create --label k && in_spare key destroy k'
t "that key blocks a destructive change" refused_text 1 "without deleted keys" loosen
t "the key is purged" in_spare key purge k
is_empty_at() { is "$(admin "$1" --json objects spare | json "len(d.get('rows', []))")" 0; }
t "the store of m1 has no objects of the keyring" wait_ok 5 "m1 to see it" is_empty_at m1
t "the empty keyring takes the change, and ignores a code" refused_text 0 "removes the LCO and CU" loosen --confirm 3fa9c1d2
t "the password must be changed after a destructive change" refused_text 4 "changed first" in_spare key create --label k
new_pin demo-next.pin
t "the keyring's password is changed" in_spare keyring password --new-pin-file "$(pin demo-next)"
officer=(--pin-file "$(pin demo-next)")
into_blob() { client key create spare --type aes:256 --label s "${officer[@]}" && client key extract spare s --out "$DIR/s.blob" "${officer[@]}" &&
    client key destroy spare s "${officer[@]}" && client key purge spare s "${officer[@]}"; }
t "its only key moves into a blob" into_blob
t "that key blocks a destructive change too" refused_text 1 "blobs would be lost" client policy set --keyring spare --policy digest_key=1 "${officer[@]}"
t "digests agree" digests_agree

# -- templates -------------------------------------------------------------------------
t "the policies are exported" client policy export "$DIR/policies" --keyring demo
has_line() { grep -qE '^28 = 0  # key_management$' "$DIR/policies"; }
t "the exported template names the policies" has_line
edit() { sed -i "/^\[keyring\]/,\$ { $1 }" "$DIR/policies"; }
edit 's/^20 = .*/20 = 4/; s/^16 = .*/16 = 1/; s/^25 = .*/25 = 7/'
both_lines() { create m1 third --policy-template "$DIR/policies" 2>&1 | tee /dev/stderr | grep -cE 'policies:[0-9]+: (16|25) = '; }
t "each invalid line of a template is reported" is "$(both_lines 2>/dev/null)" 2
edit 's/^16 = .*/16 = 0/; s/^25 = .*/25 = 12/'
t "a keyring is created from the corrected template" create m1 third --policy-template "$DIR/policies"
t "the new keyring has the template's values" is "$(value_of value 25 admin m1 policy list third)" 12

# -- a destructive HSM policy change --
t "m3 is removed" refused_text 0 'it erased its keys' admin m1 member remove m3 --po-pin-file "$(pin po)"
t "it then takes the change" so m3 --policy 15=1
t "it has the new value" is "$(value_of value 15 admin m3 policy list)" 1
e2e_finish
