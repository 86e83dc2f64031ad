#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The announced losses that final_losses.sh omits: KMIP keys, certificates, blobs, rotations, the shell, and the cores of
# three members.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/losses.sh
. "$here/tests/lib/losses.sh"
# shellcheck source=tests/lib/last_use.sh
. "$here/tests/lib/last_use.sh"
# shellcheck source=tests/lib/kms_kmip.sh
. "$here/tests/lib/kms_kmip.sh"
# shellcheck source=tests/lib/blobs.sh
. "$here/tests/lib/blobs.sh"
cd "$DIR" || exit 1
po=(--po-pin-file "$(pin po)") co=(--co-pin-file "$(pin co)")
t "three members are up" up
t "the keyring has no grace period" krso --policy key_grace_days=0

# -- KMIP --
t "a gateway starts" both_up gateway $((8200 + BASE))
kmip() { /usr/bin/python3 -B -W ignore "$here/tests/lib/kmip_life.py" gateway $((8202 + BASE)) "$@"; }
t "two KMIP keys are activated, and one is retired" kmip database:create old:create,retire
t "an Active key is announced" refused_text 1 'Active in KMIP' person demo no key destroy demo database
t "a Deactivated key is not called Active" prints_no KMIP warning_of keys destroy old
t "the Active key still works" kmip database:ACTIVE

# -- a certificate, blobs and the shell --
certified() { make_key tls && owner cert issue demo tls --self-signed --profile ca --subject /CN=tls --out tls.crt && owner cert import demo tls.crt; }
t "a key signs its own certificate" certified
t "deleting its only certificate asks" refused_text 1 'used recently' person demo no cert delete demo tls
t "the certificate stays" owner cert show demo tls
extracted() {
    new_keyring blobs private_masking=1 && owner key create blobs --label k && owner key extract blobs k --out k.blob --destroy --confirm k &&
        owner keyring rollover start blobs
}
t "a key exists only in a blob, and a rollover starts" extracted
t "ending the rollover asks" refused_text 1 'only in an earlier blob' person demo end keyring rollover end blobs
t "the blob still opens" owner key insert blobs k.blob
t "the keyring's name ends the rollover" person demo blobs keyring rollover end blobs
t "the keyring's key is protected" owner key config blobs k --deletion protect
t "the keyring is deleted" admin m1 keyring delete blobs delete "${co[@]}"
t "a keyring with a protected key asks" refused_text 1 'has protected keys' person co no keyring delete blobs destroy
printf '%s\n' "affinity create north" "keyring delete blobs destroy --co-pin-file $(pin co)" >lines
in_shell() {
    "$here/tests/lib/typist.py" "password=$(cat "$(pin po)")" -- \
        sh -c '"$@" <lines' sh "$BUILD/ringkeep" --socket m1/ctl/admin.sock --pins secrets/cores shell
}
t "an earlier line's prompt causes no question in the shell" refused_text 1 'add --confirm blobs' in_shell

# -- rotations --
t "the SMK is backed up" eval 'mkdir safe && admin m1 smk backup safe/old "${po[@]}"'
t "an SMK rollover starts" admin m1 smk rollover start "${po[@]}" "${co[@]}"
t "it becomes ready to end" wait_ok 60 "the rollover" admin m1 smk rollover end --dry-run
t "ending it with only the old backup asks" refused_text 1 'no backup holds the new SMK' person po no smk rollover end
t "the new SMK is backed up" admin m1 smk backup safe/new "${po[@]}"
t "the rollover then ends without a question" unasked po smk rollover end
t "an idle client exists" admin m1 client register idle --out idle "${po[@]}"
t "a CA rotation starts" admin m1 ca rotate start "${po[@]}"
t "locking a client out asks" refused_text 1 'will be locked out' person po no ca rotate end --force

# -- the cores, as a script would erase them --
erase() { with_errors admin "$1" hsm zeroize zeroize --so-pin-file "$(pin "so-$1")"; }
AT=m3 t "one core of three is erased without a question" unasked so-m3 hsm zeroize zeroize
erase_both() {
    erase m1 >erased.m1 &
    erase m2 >erased.m2
    wait $!
    grep 'no other member answers that has the SMK.*add --confirm' erased.m1 erased.m2
}
t "erasing the other two at once is refused" erase_both
t "a core keeps the SMK" eval 'member_is m1 authorized || member_is m2 authorized'
e2e_finish
