#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A destroyed key can be undeleted during its grace period, until it is purged.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/blobs.sh
. "$here/tests/lib/blobs.sh"
# shellcheck source=tests/lib/undelete.sh
. "$here/tests/lib/undelete.sh"
MEMBERS=1 t "a cluster is up" up
cd "$DIR" || exit
t "a key is imported with its certificate" import_with_certificate tls
contents >before
id=$(key list --json | jq -r '.rows[] | select(.class | test("private")) | .object')
t "key delete says how to undo it" refused_text 0 "within 7 days, run: ringkeep key undelete demo $id" key delete tls
t "the key stops working" refused 5 signs_as demo tls tls.pub
t "it is listed as one deleted key" deleted_are tls
t "the key is undeleted" key undelete tls
t "all its objects are back" contents_are before
t "it signs as before" signs_as demo tls tls.pub
t "a running application keeps its handles" keeps_handles
t "key destroy says how to purge" refused_text 0 "ringkeep key purge demo $id" key destroy tls
t "the key is purged" key purge tls --confirm tls
t "nothing is left to undelete" deleted_are

t "another key is imported with its certificate" import_with_certificate web --id 77
openssl req -x509 -key web.key -subj /CN=web -days 90 -out renewed.crt
t "the certificate is renewed" as_user cert import demo renewed.crt --replace
contents >before
t "the key is destroyed and undeleted" advised undelete key destroy web
for name in web 77; do t "undeleting $name again is refused" refused_text 6 'only the replaced certificate' key undelete $name; done
t "the key has only its renewed certificate" contents_are before
t "the replaced one returns by its id, with a warning" refused_text 0 'may use either' key undelete "$(deleted .object)"
t "nothing remains deleted" deleted_are

# -- other periods; key_grace_long.sh has the other ways to set them and to create a keyring --
t "the KRSO turns the grace period off" krso --policy key_grace_days=0
t "another policy changes" krso --policy ticket_hours=24
t "a key is generated" make_key final
t "its destruction prints no advice" is "$(key destroy final 2>&1 | grep -c '^ok$\|undelete')" 1
t "that destruction is final" refused_text 5 key_grace_days key undelete final
set_grace() { admin m1 cluster key-grace "$1" --co-pin-file "$(pin "${2:-co}")"; }
odd="it's \$(touch x)"
pasted() { (ringkeep() { as_user "$@"; } && eval "$1") && [ ! -e x ]; } # LINE
t "a keyring with shell syntax in its label is created" new_keyring "$odd"
t "that keyring gets a key with such a name" as_user key create "$odd" --label "$odd"
rotate_disabled() { as_user key config "$odd" "$odd" --state disabled && as_user key rotate "$odd" "$odd" 2>said; }
t "the key is disabled and rotated" rotate_disabled
t "the advice to enable it can be pasted too" pasted "$(grep '^  ringkeep key config .* --state enabled$' said)"
t "the key is enabled" prints_no disabled as_user key show "$odd" "$odd"
destroy_in_odd() { as_user key create "$odd" --label k && as_user key destroy "$odd" k; }
t "the keyring has its grace period" refused_text 0 'within 7 days' destroy_in_odd
in_odd() { as_user key "$1" "$odd" "${@:2}"; }
follow() { # COMMAND...: pastes the first command that it advises, which may stand in quotes
    local line
    line=$("$@" 2>&1 | sed -n "s/.*run: \(ringkeep .*\)/\1/p; s/.* '\(ringkeep .*\)'\(, or .*\)\?\$/\1/p" | sed -n 1p)
    echo "$line" && [ -n "$line" ] && pasted "$line"
}
t "the advice to list that keyring can be pasted" follow in_odd create --label "$odd" --type aes:128 --if-absent
t "another key there has such a name" in_odd create --label "$odd 2" --type aes:256
t "the advice to add its HMAC secret can be pasted" follow as_user hmac "$odd" "$odd 2" --in said
retire_first() { in_odd rotate "$odd 2" && in_odd config "$odd 2" --min-encryption 2 --min-decryption 2; }
t "its first version is retired" retire_first
t "the advice to show it can be pasted" follow as_user encrypt "$odd" "$odd 2@1" --in said --out sealed
t "the advice to undo a trim can be pasted, even if a version was named" follow in_odd trim "$odd 2@2" 2
t "the advice to allow its deletion can be pasted" follow in_odd destroy "$odd 2"
t "the advice to undelete it can be pasted" follow in_odd destroy "$odd 2"
t "the setting needs the CO" refused 4 set_grace 5 po
t "it takes only days" refused_text 2 'give the grace period as a number of days' set_grace 91
t "the CO sets it" set_grace 5
t "another keyring is created" new_keyring kept
in_kept() { as_user key create kept --label k && as_user key destroy kept k; }
t "it keeps a destroyed key that long" refused_text 0 'within 5 days' in_kept
t "the key is undeleted there" as_user key undelete kept k
e2e_finish
