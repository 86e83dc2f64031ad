#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A destroyed key can be undeleted during its grace period, until it is purged.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
# shellcheck source=tests/lib/blobs.sh
. "$here/tests/lib/blobs.sh"
# shellcheck source=tests/lib/undelete.sh
. "$here/tests/lib/undelete.sh"
MEMBERS=1 t "a cluster is up" up
cd "$DIR" || exit
t "a key is generated" make_key final
t "by default, a destruction prints no advice" is "$(key destroy final 2>&1 | grep -c '^ok$\|undelete')" 1
t "by default, a destruction is final" refused_text 5 key_grace_days key undelete final
t "the keyring gets a grace period" grant_grace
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
t "the key is purged" key purge tls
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

# -- the cluster's setting; key_grace_long.sh has the other ways to set it and to create a keyring --
set_grace() { admin m1 cluster key-grace "$1" --co-pin-file "$(pin "${2:-co}")"; }
t "a keyring without a grace period is created with a warning" refused_text 0 'without a grace period' new_keyring bare
odd="it's \$(touch x)"
pasted() { (ringkeep() { as_user "$@"; } && eval "$1") && [ ! -e x ]; } # LINE
create_odd() { new_keyring "$odd" >said 2>&1 && cat said; }
t "a keyring with shell syntax in its label is created" create_odd
t "the advised command works when pasted, and runs nothing else" pasted "$(sed -n 's/.*the KRSO runs: \(.*\); for later.*/\1/p' said)"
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
t "the next keyring causes no warning" prints_no grace new_keyring kept
in_kept() { as_user key create kept --label k && as_user key destroy kept k; }
t "it keeps a destroyed key that long" refused_text 0 'within 5 days' in_kept
t "the key is undeleted there" as_user key undelete kept k
grace_problem() { admin m1 --json status --production | jq -r '.rows[] | select(.check == "key-grace") | .result + " " + .problem'; }
t "an empty keyring is no finding" refused_text 0 '^passed' grace_problem
t "the earlier keyring gets a key" as_user key create bare --label k
t "the checklist names only that keyring" refused_text 0 '^finding .*in the keyring bare:' grace_problem
t "the CO removes the setting" set_grace 0
t "the keyring is still listed, but does not change the exit code" refused_text 0 '^accepted .*in the keyring bare:' grace_problem
e2e_finish
