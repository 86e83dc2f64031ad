#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Keys whose signatures are recorded, while the Auditor has selected no class that would cover them.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/signatures.sh
. "$here/tests/lib/signatures.sh"
cd "$DIR" && umask 077 || exit
MEMBERS=1 t "a member is up" up
t "a keyring allows raw RSA" new_keyring ca raw_rsa=1 private_wrap=1
t "only failed logins are selected" select_classes access,failure
t "a key is created" as_user key create ca root --type ec:P-256
t "it has no records at first" is_unrecorded ca root
t "the KRCO marks it" refused_text 0 'record_signatures +yes' record ca root on
t "that is recorded" is "$(in_cores 'signature recording started')" 1
t "its signature is recorded" is_recorded ca root
t "it is rotated" as_user key rotate ca root
t "the new version inherits the mark" is_recorded ca root@2
t "the log says so" is "$(in_cores 'signature recording inherited')" 1
t "one version cannot lose the mark" refused_text 2 'record-signatures applies to the whole key' record ca root@1 off
t "another change keeps the mark" refused_text 0 'record_signatures +yes' as_user key config ca root --state enabled --deletion protect
t "the KRCO removes it" refused_text 0 'record_signatures +no' record ca root off
t "that is recorded for each version" is "$(in_cores 'signature recording stopped')" 2
t "the key signs without a record again" is_unrecorded ca root

t "ECDSA, EdDSA and multi-part signatures are recorded" scenario ca mechanisms
t "every form of RSA signature is, and only OAEP decrypts" scenario ca rsa
t "copies are recorded, even if they are older than the mark" scenario ca copies

t "another value is refused" refused_text 2 "invalid --record-signatures 'yes'; use on or off" record ca root yes
t "a secret key is refused" refused_text 2 'requires a private key' as_user key create ca data --record-signatures on
t "it was not created" refused 5 as_user key show ca data
t "the officer learns that a key can leave" refused_text 0 'the key is extractable' \
    as_user key create ca --label loose --type ec:P-256 --extractable --record-signatures on
openssl genpkey -algorithm EC -pkeyopt group:P-256 -out old.pem
t "the officer learns that a key has been outside" refused_text 0 'was imported or once extractable' as_user key import ca old.pem --record-signatures on
t "the imported key is marked" is_recorded ca old
t "an unmarked key gets a stored copy" eval 'as_user key create ca --label plain --type ec:P-256 && scenario ca twin plain'
t "the officer learns of that copy" refused_text 0 'has another copy of this key' record ca plain on
t "concurrent signatures are recorded" scenario ca threads plain twin
t "the log verifies" admin m1 audit verify
e2e_finish
