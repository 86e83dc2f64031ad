#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A final loss is refused if something suggests a mistake, unless --confirm or a person names its target. Only a command that
# has prompted for a password asks. final_losses_long.sh has the commands that need more setup.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/losses.sh
. "$here/tests/lib/losses.sh"
# shellcheck source=tests/lib/last_use.sh
. "$here/tests/lib/last_use.sh"
# shellcheck source=tests/lib/blobs.sh
. "$here/tests/lib/blobs.sh"
cd "$DIR" || exit 1
demo=(--pin-file "$(pin demo)") po=(--po-pin-file "$(pin po)")
MEMBERS=1 t "a member is up" up
t "the keyring has no grace period" krso --policy key_grace_days=0
used_key() { make_key "$1" && sign_by "$1"; }
t "keys are created, and some are used" eval 'make_key idle && used_key root && used_key job'

# -- keys --
t "an unused key goes without a question" unasked demo key destroy demo idle
t "a wrong name keeps a key that is in use" refused_text 1 'used recently.*cannot be undone.*keyring demo.*not the name' \
    one_line person demo yes key destroy demo root
t "an empty answer keeps it too" refused 1 person demo '' key destroy demo root
t "the key still signs" sign_by root
t "a dry run warns, and asks nothing" refused_text 0 'used recently.*would destroy' one_line unasked demo key destroy demo root --dry-run
t "its JSON has the warning" refused_text 0 'used recently' warning_of keys destroy root
t "the right name destroys it" person demo root key destroy demo root
t "the key is gone" refused 5 sign_by root
t "a script is refused, even on a terminal" refused_text 1 'used recently.*add --confirm job' as_script key destroy demo job "${demo[@]}"
t "another key's name does not confirm it" refused_text 1 'does not name this key, which is job' keys destroy job --confirm root
t "the script's key still signs" sign_by job
t "its name destroys it, without a question" refused_text 0 'warning: this key was used recently' unasked demo key destroy demo job --confirm job
t "its key is gone" refused 5 sign_by job
versions() { keys create orders --type ecdsa-p256 && keys rotate orders && keys rotate orders && sign_by orders@2 &&
    keys config orders --min-decryption 3 --min-encryption 3 --deletion allow; }
t "one of three versions is used" versions
t "trimming an unused version asks nothing" unasked demo key trim demo orders 2
t "trimming the used one asks" refused_text 1 'versions 2 to 2' person demo no key trim demo orders 3
t "destroying the named key asks" refused_text 1 'versions 2 to 3' person demo no key destroy demo orders
t "a keyring gets a grace period" krso --policy key_grace_days=7
t "a destruction that can be undone only warns" refused_text 0 'used recently' unasked demo key destroy demo orders
t "purging that key asks" refused_text 1 'used recently' person demo no key purge demo orders
t "purging everything asks for the keyring" refused_text 1 'name of the keyring' person demo orders key purge demo --all-objects
t "a script does not purge it" refused_text 1 'add --confirm orders' keys purge orders
t "the key can still be undeleted" eval 'keys undelete orders && sign_by orders'

# -- a key that moves into a blob, here below /tmp --
moving() { KEYRING=blobs "$@"; }
t "a key that can be extracted is used" eval 'new_keyring blobs private_masking=1 key_grace_days=0 && moving keys create --label k && moving sign_by k'
t "a copy in a blob asks nothing" prints_no warning unasked demo key extract blobs k --out copy.blob
t "its destruction asks" refused_text 1 'only copy, and will be (below /tmp|in memory).*used recently.*name of the key \(k\)' \
    one_line person demo no key extract blobs k --out k.blob --destroy
t "that leaves the key, and no blob" eval 'moving sign_by k && test ! -e k.blob'
t "destroying all objects asks for the keyring" refused_text 1 'name of the keyring \(blobs\)' person demo k key extract blobs --all-objects --out k.blob --destroy
t "a dry run names a blob in memory" refused_text 0 'will be in memory' warning_of moving keys extract k --out /dev/shm/k.blob --destroy
# foreseen CODE TEXT COMMAND..: the dry run fails like the real run, which announces nothing.
foreseen() { refused_text "$1" "$2" "${@:3}" --dry-run && refused_text "$@" && { "${@:3}" 2>errors; no_match warning errors; }; }
t "an existing file is refused first" foreseen 6 'File exists' moving keys extract k --out copy.blob --destroy
t "a missing directory is refused first" foreseen 70 'No such file' moving keys extract k --out missing/k.blob --destroy
t "an empty path is refused first" foreseen 70 'No such file' moving keys extract k --out '' --destroy
t "equal blob passwords are refused first" foreseen 2 'must all differ' moving keys extract k --out k.blob --destroy \
    --blob-pin-file "$(pin po)" --blob-pin-file "$(pin po)"
t "a secret key is created" moving keys create --label s --type aes:256
t "its policy is checked first" foreseen 1 'policy 7 .secret_masking' moving keys extract s --out s.blob --destroy
t "a private key's policy is checked first" foreseen 1 'policy 3 .private_masking' keys extract orders --out s.blob --destroy
t "a rollover needs one of those policies" foreseen 1 'policy 3 .private_masking' owner keyring rollover start demo
t "a keyring has not extracted yet" eval 'new_keyring fresh secret_masking=1 key_grace_days=0 && owner key create fresh --label s --type aes:256'
t "a dry run of its first extraction succeeds" owner key extract fresh s --out s.blob --dry-run
t "it creates no masking key" refused_text 0 'masking key: none' owner keyring rollover status fresh
t "it leaves no file" test ! -e s.blob
json_warnings() { "$@" --json 2>errors | jq -r '.warnings[]' >listed && test -s listed && sed -n 's/^ringkeep: warning: //p' errors | cmp - listed; }
t "the JSON of an extraction has the printed warnings" json_warnings owner key extract fresh s --out s.blob --destroy --confirm s
t "the keyring gets a grace period" owner policy set --keyring blobs --policy key_grace_days=7
t "a script is still refused for the blob's location" refused_text 1 'the blob may be the only copy' moving keys extract k --out k.blob --destroy
t "the key's name confirms it" moving keys extract k --out k.blob --destroy --confirm k
t "its key has moved into the blob" eval 'refused 5 moving sign_by k && moving keys insert k.blob && moving sign_by k'

t "the JSON of a purge has the printed warnings" eval 'used_key spent && keys destroy spent && json_warnings keys purge spent --confirm spent'

# -- a role that may not do it --
add_user() { owner role set demo cu --new-pin-file "$(pin first)" &&
    client keyring password demo --role cu --pin-file "$(pin first)" --new-pin-file "$(pin po)"; }
as_cu() { client "$@" --role cu --pin-file "$(pin po)"; }
t "the keyring gets a Crypto User" add_user
t "a key in use gets a certificate" eval 'used_key site && owner cert issue demo site --self-signed --profile client --subject /CN=site --out site.crt &&
    owner cert import demo site.crt'
for command in 'key destroy demo orders' 'key trim demo orders 3' 'cert delete demo site' 'key extract demo site --out site.blob' \
    'keyring rollover start demo' 'module bind demo signer site'; do
    # shellcheck disable=SC2086 # the words of the command
    t "its role is refused first: $command" foreseen 1 'role is not permitted' as_cu $command
done
t "a rollover starts" eval 'owner role set blobs cu --new-pin-file "$(pin first)" && owner keyring rollover start blobs &&
    client keyring password blobs --role cu --pin-file "$(pin first)" --new-pin-file "$(pin po)"'
t "the Crypto User cannot end it" foreseen 1 'role is not permitted' as_cu keyring rollover end blobs
t "the audit log has that attempt" wait_ok 10 "the record" grep -rq '"masking key rollover ended","result":"ROLE"' m1/audit

# -- a certificate that may not be destroyed --
fix_certificate() {
    local id
    id=$(keys list | awk '$2 == "private" && $4 == "site" { print $5 }')
    RINGKEEP_CONF=$DIR/client/ringkeep.conf PYTHONPATH=$here/tests/lib foreign python3 -B - \
        "$BUILD/libringkeep-pkcs11.so" demo "$(pin demo)" "$id" <<'END'
import ssl, sys
from p11_keys import CLASS, LABEL, NO, TOKEN, VALUE, YES, make
PRIVATE, CERTIFICATE_TYPE, SUBJECT, ID, DESTROYABLE = 2, 0x80, 0x101, 0x102, 0x172
make("CreateObject", {CLASS: 1, CERTIFICATE_TYPE: 0, TOKEN: YES, PRIVATE: NO, LABEL: b"fixed", SUBJECT: b"0\0", DESTROYABLE: NO,
                      ID: bytes.fromhex(sys.argv[4]), VALUE: ssl.PEM_cert_to_DER_cert(open("site.crt").read())})
END
}
t "an application stores the certificate with CKA_DESTROYABLE false" eval 'owner cert delete demo site && fix_certificate'
t "its deletion is refused first" foreseen 1 'does not allow this action' owner cert delete demo fixed
t "a deletion by the key's name is refused first" foreseen 1 'does not allow this action' owner cert delete demo site

# -- an extractable key that cannot leave --
extractable() { with_errors keys create --extractable --label "$@"; }
t "an extractable private key is refused" refused_text 1 'could never export this key: the policy private_wrap is off' extractable ca
t "it was not created" refused 5 keys show ca
t "a bound key cannot be extractable" refused_text 2 'omit --extractable or' extractable ca --module pay
t "an extractable secret key can leave" prints_no warning extractable data --type aes:256
openssl genpkey -algorithm ed25519 -out outside.pem
t "an import is refused too" refused_text 1 'private_wrap is off' keys import outside.pem --extractable

# -- backups --
smk_backups() { mkdir safe && admin m1 smk backup safe/one "${po[@]}" && admin m1 smk backup safe/two "${po[@]}"; }
t "the SMK has two backups" smk_backups
unprivileged() { if [ "$(id -u)" -eq 0 ]; then setpriv --bounding-set=-dac_override "$@"; else "$@"; fi; }
chmod u-w safe
t "a dry run fails in a read-only directory" refused_text 1 'Permission denied' unprivileged "$BUILD/ringkeep" smk delete safe/one --dry-run
chmod u+w safe
t "one deletion at a time" refused_text 3 'another command is deleting' flock safe "$BUILD/ringkeep" smk delete safe/one
t "one of them goes in silence" prints_no warning with_errors admin m1 smk delete safe/one
t "the last one is kept" refused_text 1 'no other backup of this SMK' as_script smk delete safe/two
t "its name deletes it" eval 'admin m1 smk delete safe/two --confirm two && test ! -e safe/two'
t "scheduled backups are off" admin m1 backup schedule 0
t "a backup is taken" eval 'admin m1 backup key 1 alice --out shares "${po[@]}" && admin m1 backup create'
backup=$(admin m1 --json backup list | json 'd["rows"][0]["backup"]')
t "the recovery key is replaced" eval 'admin m1 backup key 1 bob --out later-shares "${po[@]}" && admin m1 backup create'
t "the last backup for the old shares is kept" refused_text 1 'the earlier shares open' as_script backup delete "$backup"
t "its name deletes it" admin m1 backup delete "$backup" --confirm "$backup"
backups() { admin m1 --json backup list | jq -r '.rows[].backup'; }
delete_all_at_once() {
    local name pids=()
    for name in $(backups); do
        admin m1 backup delete "$name" &
        pids+=($!)
    done
    wait "${pids[@]}"
    backups | grep .
}
t "two backups are taken in a row" eval 'admin m1 backup create && admin m1 backup create'
t "a job that deletes all at once leaves one" delete_all_at_once
t "the last backup is kept" refused_text 1 'backup of its cluster.*add --confirm' as_script backup delete "$(backups | tail -n 1)"
t "a download moves the newest backup" eval 'before=$(backups) && admin m1 backup create --out moved.rkbackup && is "$(backups)" "$before"'

# -- the keyring and the core --
co=(--co-pin-file "$(pin co)")
delete() { admin m1 keyring delete "$@" "${co[@]}"; }
t "a live keyring is not destroyed" refused_text 1 'only a deleted keyring' delete demo destroy --confirm demo
t "another name stops even a harmless deletion" refused_text 1 'does not name this keyring' delete demo delete --confirm blobs
t "a keyring gives up its grace period" owner policy set --keyring blobs --policy grace_days=0
t "its deletion is final, and refused" refused_text 1 'used recently.*add --confirm blobs' delete blobs delete
first=$(admin m1 --json keyring show demo | jq -r .keyring)
t "a deletion that can be undone only warns" refused_text 0 'used recently' unasked co keyring delete demo delete
t "a script does not destroy the deleted keyring" refused_text 1 "used recently.*by client 'demo-client'" delete demo destroy
t "a second keyring takes the label, and is deleted" eval 'admin m1 keyring rename fresh demo "${co[@]}" && delete demo delete'
t "the label then destroys neither" refused_text 2 'several deleted keyrings' delete demo destroy --confirm demo
t "the second is undeleted" admin m1 keyring undelete "$(admin m1 --json keyring list |
    jq -r --arg first "$first" '.rows[] | select(.label == "demo" and .keyring != $first).keyring')" "${co[@]}"
t "its name destroys the deleted keyring" refused_text 0 "name of the keyring \(demo\).*$first" one_line person co demo keyring delete demo destroy
t "it cannot be undeleted" refused 5 admin m1 keyring undelete "$first" "${co[@]}"
t "the live keyring with its label stays" admin m1 keyring show demo
t "erasing the last copy of the SMK asks" refused_text 1 'no other member.*name of the member \(m1\)' \
    one_line person so-m1 zeroize hsm zeroize zeroize
zeroize() { as_script hsm zeroize zeroize --so-pin-file "$(pin so-m1)" "$@"; }
t "a script is refused" refused_text 1 'no other member.*add --confirm m1' zeroize
t "a script that means another member is refused" refused_text 1 'does not name this member' zeroize --confirm m2
t "the core keeps it" member_is m1 authorized
t "the member's name erases it" refused_text 0 'no other member' zeroize --confirm m1
is_empty() { is "$(admin m1 --json status | json 'd["state"]')" uninitialised; }
t "the core is empty" wait_ok 20 m1 is_empty
e2e_finish
