#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Cloning domains between two clusters: who adds them, and where keys and the masking key may go.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/blobs.sh
. "$here/tests/lib/blobs.sh"
NEW=$DIR/there
there() { DIR=$NEW "$@"; }
end_both() {
    local code=$?
    there "$here/deploy/down.sh" >/dev/null 2>&1
    (exit "$code")
    e2e_end
}
trap end_both EXIT
MEMBERS=1 t "a cluster is up" up
MEMBERS=1 BASE=$((BASE + 50)) t "a second cluster is up" there up
cd "$DIR" && umask 077 || exit
for d in A B C D; do t "domain $d is generated" client domain create --out $d; done
policies=({private,secret}_cloning=1 private_masking=1)
t "the source keyring is created" new_keyring ab "${policies[@]}"
t "the KRSO alone cannot add a domain" refused 4 add_domain ab "$DIR/A" demo demo
t "the CO alone cannot add a domain" refused_text 4 'KRSO login to the keyring failed.*see ringkeep keyring roles' add_domain ab "$DIR/A" co co
sealed=$(admin m1 seal domain add ab A --secret-pin-file A --co-pin-file "$(pin co)" --password-pin-file "$(pin demo)")
t "the REST request has three envelopes and the domain's id" is "$(json 'len(d["logins"]), len(d["domain_id"])' <<<"$sealed")" "(3, 32)"
t "the CO and the KRSO together add a domain" add_domain ab "$DIR/A"
t "a domain cannot be added twice" refused_text 6 'already has this domain' add_domain ab "$DIR/A"
t "a second domain requires keyring policy 44" refused_text 1 'needs keyring policy 44' add_domain ab "$DIR/B"
t "the KRSO enables extended domains" as_user policy set --keyring ab --policy extended_domains=1
t "the source keyring joins domain B as well as A" add_domain ab "$DIR/B"
sed 's/$/\r/' B | iconv -t UTF-16 >B-windows
t "target keyring bc is created" there new_keyring bc "${policies[@]}" extended_domains=1
for d in C B-windows; do t "keyring bc joins domain $d" there add_domain bc "$DIR/$d"; done
t "target keyring c is created" there new_keyring c "${policies[@]}"
t "keyring c joins only domain C" there add_domain c "$DIR/C"
t "a target keyring that can wrap private keys is created" there new_keyring loose "${policies[@]}" private_wrap=1
t "the permissive keyring joins domain B" there add_domain loose "$DIR/B"

clone() { as_user key clone ab --target-config "$NEW/client/ringkeep.conf" --target-pin-file "$(there pin demo)" --to "$@"; }
t "a key is generated" as_user key create ab --label ca
as_user key export-public ab ca --out ca.pem >/dev/null
t "a key is cloned from domains {A, B} to {B, C}" clone bc ca
t "the cloned key signs in the other cluster" there signs_as bc ca ca.pem
t "cloning is refused without a common domain" refused_text 1 'no cloning domain in common; compare' clone c ca
t "cloning to a more permissive keyring is refused" refused_text 1 'more permissive.*policy 1 .private_wrap' clone loose ca
for keyring in c loose; do t "keyring $keyring stays empty" prints_nothing there as_user key list $keyring --linearizable; done
many() { for n in $(seq 1 24); do as_user key create ab --label "$n$(printf %01000d 0)" --id "$(printf %02x "$n")" || return; done; }
t "more keys are generated than one blob holds" many
t "extracting more than 64 KiB into one blob is refused" refused_text 1 '64 KiB; extract fewer' as_user key extract ab --all-objects --out x
t "cloning all objects is not limited to one blob" clone bc --all-objects
t "each object is cloned once and keeps its id" is "$(there objects_of bc)" "$(objects_of ab)"

t "a blob is extracted" as_user key extract ab ca --out blob
t "the target cannot open the blob without the masking key" refused_text 1 'masking key' there as_user key insert bc blob
t "a stricter keyring that allows extraction is created" there new_keyring strict "${policies[@]}" secret_wrap=0
t "the stricter keyring joins domain B" there add_domain strict "$DIR/B"
t "the masking key is not cloned to a stricter keyring that can extract" refused_text 1 "open the target's blobs.*policy 5 " clone strict --masking-key
t "extraction is disabled in the stricter keyring" there as_user policy set --keyring strict --policy private_masking=0
t "the masking key is cloned to a stricter keyring that cannot extract" clone strict --masking-key
t "the first target gets the masking key" clone bc --masking-key
t "the target opens the blob with the cloned masking key" there as_user key insert bc blob
t "the source starts a masking key rollover" as_user keyring rollover start ab
t "the masking key is cloned again during the rollover" clone bc --masking-key
t "source and target report the same masking keys" is "$(there as_user keyring rollover status bc)" "$(as_user keyring rollover status ab)"
t "the target runs its own keyring rollover end" there as_user keyring rollover end bc --confirm bc
t "the target runs its own keyring rollover start" there as_user keyring rollover start bc
t "cloning does not overwrite a different masking key" refused_text 6 'different masking key' clone bc --masking-key

t "a third domain is added" add_domain ab "$DIR/D"
t "a fourth domain is refused" refused_text 1 'three domains already' add_domain ab "$DIR/C"
t "domain remove --dry-run warns about archives" refused_text 0 archives admin m1 domain remove ab A --dry-run
t "the CO removes a domain" refused_text 0 archives admin m1 domain remove ab B --co-pin-file "$(pin co)"
t "a domain cannot be removed twice" refused_text 5 'no domain with this label' admin m1 domain remove ab B --co-pin-file "$(pin co)"
t "the remaining domains are listed" is "$(admin m1 --json domain list ab | json '[r["label"] for r in d["rows"]]')" "['A', 'D']"
t "cloning through a removed domain is refused" refused_text 1 'no cloning domain in common' clone bc ca
e2e_finish
