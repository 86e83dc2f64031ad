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
e2e_finish
