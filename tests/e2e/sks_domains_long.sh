#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Cloning domains between two clusters: who adds them, and where keys and the masking key may go.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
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
MEMBERS=1 BASE=$((BASE + 50)) t "and another one" there up
cd "$DIR" && umask 077 || exit
for d in A B C D; do t "domain $d is generated" client domain new $d; done
policies=({private,secret}_cloning=1 private_masking=1)
t "the source exists" new_keyring ab "${policies[@]}"
t "the KRSO alone adds no domain" refused 4 add_domain ab "$DIR/A" demo demo
t "nor does the CO alone" refused_text 4 'KRSO login to the keyring failed' add_domain ab "$DIR/A" co co
sealed=$(admin m1 seal domain add ab A --secret-pin-file A --co-pin-file "$(pin co)" --password-pin-file "$(pin demo)")
t "the REST request has three envelopes and the domain's id" is "$(json 'len(d["logins"]), len(d["domain_id"])' <<<"$sealed")" "(3, 32)"
t "both do" add_domain ab "$DIR/A"
t "once" refused_text 6 'already has this domain' add_domain ab "$DIR/A"
t "a second needs a policy" refused_text 1 'needs keyring policy 44' add_domain ab "$DIR/B"
t "which the KRSO sets" as_user policy set --keyring ab --policy extended_domains=1
t "the source has A and B" add_domain ab "$DIR/B"
sed 's/$/\r/' B | iconv -t UTF-16 >B-windows
t "a target exists" there new_keyring bc "${policies[@]}" extended_domains=1
for d in C B-windows; do t "with $d" there add_domain bc "$DIR/$d"; done
t "another one" there new_keyring c "${policies[@]}"
t "with C alone" there add_domain c "$DIR/C"
t "and one that can wrap private keys" there new_keyring loose "${policies[@]}" private_wrap=1
t "with B" there add_domain loose "$DIR/B"

clone() { as_user key clone ab --target-config "$NEW/client/ringkeep.conf" --target-pin-file "$(there pin demo)" --to "$@"; }
t "a key is generated" as_user key generate ab --label ca
as_user key export-public ab ca --out ca.pem >/dev/null
t "it clones from {A, B} to {B, C}" clone bc ca
t "and signs there" there signs_as bc ca ca.pem
t "but not to {C}" refused_text 1 'no cloning domain in common; compare' clone c ca
t "nor to a looser keyring" refused_text 1 'more permissive.*policy 1 .private_wrap' clone loose ca
for keyring in c loose; do t "keyring $keyring stays empty" prints_nothing there as_user key list $keyring --linearizable; done
many() { for n in $(seq 1 24); do as_user key generate ab --label "$n$(printf %01000d 0)" --id "$(printf %02x "$n")" || return; done; }
t "more keys are generated than one blob holds" many
t "so they cannot be extracted together" refused_text 1 '64 KiB; extract fewer' as_user key extract ab --all-objects --out x
t "but they clone" clone bc --all-objects
t "with their ids, and each once" is "$(there objects_of bc)" "$(objects_of ab)"

t "a blob is extracted" as_user key extract ab ca --out blob
t "the target cannot open it" refused_text 1 'masking key' there as_user key insert bc blob
t "a stricter keyring that extracts" there new_keyring strict "${policies[@]}" secret_wrap=0
t "with B" there add_domain strict "$DIR/B"
t "gets no masking key that the source holds" refused_text 1 "open the target's blobs.*policy 5 " clone strict --masking-key
t "once it cannot extract" there as_user policy set --keyring strict --policy private_masking=0
t "it does" clone strict --masking-key
t "the first target gets the masking key" clone bc --masking-key
t "and opens the blob" there as_user key insert bc blob
t "the source starts a rollover" as_user keyring rollover start ab
t "and the target follows" clone bc --masking-key
t "to the same keys" is "$(there as_user keyring rollover status bc)" "$(as_user keyring rollover status ab)"
for step in end start; do t "the target goes its own way: $step" there as_user keyring rollover $step bc; done
t "its masking key is not overwritten" refused_text 6 'different masking key' clone bc --masking-key

t "a third domain is added" add_domain ab "$DIR/D"
t "a fourth is refused" refused_text 1 'three domains already' add_domain ab "$DIR/C"
t "a dry run removes nothing" refused_text 0 archives admin m1 domain remove ab A --dry-run
t "the CO removes a domain" refused_text 0 archives admin m1 domain remove ab B --co-pin-file "$(pin co)"
t "once" refused_text 5 'no domain with this label' admin m1 domain remove ab B --co-pin-file "$(pin co)"
t "the others are listed" is "$(admin m1 --json domain list ab | json '[r["label"] for r in d["rows"]]')" "['A', 'D']"
t "and cloning through it ends" refused_text 1 'no cloning domain in common' clone bc ca
e2e_finish
