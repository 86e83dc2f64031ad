#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Encrypted audit records on one member: switching, reading and verifying a log with both kinds of record.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/audit_encryption.sh
. "$here/tests/lib/audit_encryption.sh"
cd "$DIR" || exit
MEMBERS=1 t "a member is up" up
new_pin auditor
t "the Auditor is created" auditor m1 auditor init
t "a dry run describes the change" refused_text 0 'would encrypt' admin m1 audit encryption on --out first.key --dry-run
t "a dry run creates no key" test ! -e first.key
t "a malformed public key is refused" refused_text 2 'an X25519 public key of 64 hex digits' encryption m1 on abc
t "the core refuses a key of small order" refused_text 1 'not a usable X25519 public key' encryption m1 on "01$(printf %062d 0)"
t "records are readable by default" shows m1 open-before
t "the Auditor turns encryption on" encryption m1 on --out first.key
t "only its owner can read the key" is "$(stat -c %a first.key)" 600
t "audit status shows encryption" wait_ok 30 "the status" mode_is m1 on
t "a record leaves the core encrypted" hides m1 hidden-one
t "the longest note is recorded" admin m1 audit note "$(printf '\1%.0s' {1..256})"
t "the log rotates" auditor m1 audit rotate
t "a key is generated" make_key generated
PIN=po t "the PO's password does not turn encryption off" refused 4 encryption m1 off
t "a search without the key fails and says why" refused_text 1 'are encrypted and were not searched' admin m1 audit search hidden-one
t "it still prints the readable records" refused_text 1 '"audit encryption on".*key=' admin m1 audit search class=logmanage
t "a search that excludes the encrypted records needs no key" admin m1 audit search n=1
t "a search by name finds encrypted records" refused_text 0 keymanage admin m1 audit search keyring=demo --decrypt-key first.key
t "the Auditor turns encryption off" encryption m1 off
t "new records are readable again" shows m1 open-after

admin m1 --json audit heads >heads
t "an export to a file answers in JSON" is "$(admin m1 --json audit export --out log | json 'd["ok"], d["file"], d["log_bytes"]')" "(True, 'log', $(wc -c <log))"
t "the export stays encrypted" no_match hidden-one log
t "the log verifies elsewhere without the key" offline audit verify --in log --heads heads
t "an independent implementation reads the same records" decrypts_independently log
sed 's/^/<110>1 - host ringkeep-audit - - - /; s/$/\r/' log | tac >relayed
t "a reordered syslog capture verifies" offline audit verify --in relayed --heads heads
t "a reordered syslog capture is decrypted" refused_text 0 hidden-one offline audit search --in relayed --decrypt-key first.key
find_note() { offline audit search class=external what=note note=hidden-one --decrypt-key first.key --in "$@" | head -n 1; }
t "an encrypted record is attributed to its member" is "$(find_note log --all-members --heads heads | json 'd["member"]')" m1
n=$(find_note log | json 'd["n"]')
t "an encrypted record is proved" refused_text 0 '"ok": *true' offline --json audit prove "$n" --in log --heads heads --out proof
t "its proof verifies" offline audit verify --in proof --heads heads
t "the Auditor reads the proof's record" is "$(find_note proof)" "$(find_note log)"
sed "/^{\"n\":$n,/s/\"time\":\"2/\"time\":\"1/" log >edited
t "verify names an edited record" refused_text 1 "record $n" offline audit verify --in edited --heads heads
t "search reports an edited record" refused_text 1 '1 of the encrypted records were modified or truncated' offline audit search --in edited --decrypt-key first.key

t "the Auditor changes its password" auditor m1 auditor password --new-pin-file "$(pin demo)"
t "the Auditor's old password is refused" refused 4 auditor m1 auditor status
t "the Auditor's new password works" admin m1 auditor status --auditor-pin-file "$(pin demo)"
e2e_finish
