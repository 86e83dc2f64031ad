#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests extracting keys into application-held blobs, and cloning, through the CLI and the PKCS#11 module.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/blobs.sh
. "$here/tests/lib/blobs.sh"
MEMBERS=1 t "a cluster is up" up
cd "$DIR" && umask 077 || exit
t "a domain secret is generated" client domain create --out europe
for k in users copies; do
    t "keyring $k allows masking and cloning" new_keyring $k {private,secret}_{masking,cloning}=1
    t "keyring $k joins the domain" add_domain $k "$DIR/europe"
done
for role in cu lco; do
    t "the role $role is created" as_user role set users $role --new-pin-file "$(pin first)"
    t "the role $role changes its first password" client keyring password users --role $role --pin-file "$(pin first)" --new-pin-file "$(pin demo)"
done
if [ -n "${WITH_STC:-}" ]; then
    for k in demo users copies; do t "the client has an STC identity in $k" as_user stc register $k self; done
    sed -i '/^\[client\]/a stc = yes' client/ringkeep.conf
    for k in users copies; do t "keyring $k requires STC" as_user policy set --keyring $k --policy 37=1; done
fi
RINGKEEP_CONF=$DIR/client/ringkeep.conf "$BUILD/tests/standalone/p11_blobs" "$BUILD/libringkeep-pkcs11.so" "$(pin demo)" || e2e_failed=1

t "a key is generated" as_user key create users --label alice
as_user key export-public users alice --out alice.pem >/dev/null
before=$(objects_of users)
extract() { as_user key extract users alice "$@"; }
insert() { as_user key insert users "$@"; }
t "extract --destroy fails if the blob cannot be written" refused_text 70 'No such file' extract --out missing/blob --destroy
t "extract does not overwrite a file" refused_text 6 'exists' extract --out alice.pem --destroy
t "the pair is extracted and destroyed" extract --out blob --destroy --confirm alice
t "the extracted and destroyed key cannot sign" refused 5 signs_as users alice alice.pem
cp blob altered && flip_byte altered 200
head -c 300 blob >truncated
head -c 70000 /dev/zero | cat blob - >oversized
t "an altered blob is refused" refused_text 1 'altered; use an intact copy' insert altered
t "a truncated blob is refused" refused_text 1 'truncated.*use an intact copy' insert truncated
t "an oversized blob is refused" refused_text 1 'exceeds 64 KiB; check' insert oversized
t "another keyring's blob is refused" refused_text 1 'masking key; use the keyring that extracted it' as_user key insert demo blob
t "the blob is inserted" insert blob
t "inserting a blob twice succeeds" insert blob
t "the keyring has the same objects as before the extraction" is "$(objects_of users)" "$before"
t "the inserted key signs" signs_as users alice alice.pem

for n in 1 2 3 4; do echo "password number $n" >p$n; done
printf '\xef\xbb\xbfpassword number 3\r\n' >p3-windows
t "a blob is protected by two of three passwords" extract --out locked --blob-pin-file=p{1,2,3} --need 2 --destroy --confirm alice
t "one password does not open a 2-of-3 blob" refused_text 4 'needs 2 of its 3 passwords' insert locked --blob-pin-file p1
t "the same password twice does not open a 2-of-3 blob" refused_text 4 'wrong or too few' insert locked --blob-pin-file=p{1,1}
t "one correct and one wrong password do not open a 2-of-3 blob" refused_text 4 'wrong or too few' insert locked --blob-pin-file=p{1,4}
t "two correct passwords open a 2-of-3 blob" insert locked --blob-pin-file=p{3-windows,1}
t "duplicate blob passwords are refused" refused_text 2 'must all differ' extract --out x --blob-pin-file=p{1,1}
t "more than 16 blob passwords are refused" refused_text 2 'a blob takes at most 16 passwords' extract --out x --blob-pin-file=p{1..17}
t "a threshold above the number of blob passwords is refused" refused_text 2 'must be from 1 to the number of passwords' extract --out x --blob-pin-file p1 --need 2
make_key plain >/dev/null
t "extraction is off by default" refused_text 1 'policy 3 .private_masking' as_user key extract demo plain --out x
t "keyring rollover end is refused without a rollover" refused_text 1 'no rollover is in progress' as_user keyring rollover end users --dry-run

clone() { as_user key clone users alice --target-pin-file "$(pin demo)" --to "$@"; }
t "a key cannot be cloned to a keyring outside the domain" refused_text 1 'no cloning domain in common' clone demo
t "a key cannot be cloned into its own keyring" refused_text 2 'the source and the target are the same keyring' clone users
t "a key is cloned to a keyring in the domain" clone copies
t "the cloned key signs" signs_as copies alice alice.pem
t "an empty domain label is refused" refused_text 2 "label must have 1 to 32 printable" admin m1 domain remove users '' --dry-run
t "a domain secret that was not generated is refused" refused_text 2 'the secret is mistyped or was not generated' add_domain demo "$DIR/p1"

mkdir safe
t "a keyring is archived" as_user partition archive backup copies safe/one
t "the archive is listed with its keyring" refused_text 0 'one +copies' client partition archive list safe
t "the archived key is destroyed" as_user key destroy copies alice --confirm alice
t "the archive is restored" as_user partition archive restore copies safe/one
t "the key from the archive signs" signs_as copies alice alice.pem

t "domain list names the keyring's domain" is "$(admin m1 --json domain list copies | json '[r["label"] for r in d["rows"]]')" "['europe']"
t "the CO removes the domain" admin m1 domain remove copies europe --co-pin-file "$(pin co)"
t "no key is cloned to a keyring that left the domain" refused_text 1 'no cloning domain in common' clone copies

t "a masking key rollover starts" as_user keyring rollover start users
t "the key is extracted under the new masking key" extract --out renewed --destroy --confirm alice
t "the masking key rollover ends" as_user keyring rollover end users --confirm users
t "a blob from before the rollover no longer opens" refused_text 1 'masking key' insert blob
t "the renewed blob opens" insert renewed
e2e_finish
