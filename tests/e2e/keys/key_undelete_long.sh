#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Deleted keys with reused labels, interruptions, guards, every protocol, HA groups, quotas, rollover and backups.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/stored_samples.sh
. "$here/tests/lib/stored_samples.sh"
# shellcheck source=tests/lib/approval.sh
. "$here/tests/lib/approval.sh"
# shellcheck source=tests/lib/stc.sh
. "$here/tests/lib/stc.sh"
# shellcheck source=tests/lib/undelete.sh
. "$here/tests/lib/undelete.sh"
MEMBERS=1 t "a cluster is up" up
cd "$DIR" && umask 077 || exit
t "the keyring gets a grace period" grant_grace
t "a recovery key is created" po m1 backup key 1 alice --out shares
destroy_named() { key config "$1" --deletion allow && key destroy "$1"; }

# -- labels and ids -------------------------------------------------------------------------------
t "a key is imported with its certificate" import_with_certificate tls --id 71
renew() {
    key destroy "$(object_id tls certificate)" && openssl req -x509 -key tls.key -subj /CN=renewed -out renewed.crt &&
        as_user cert import demo renewed.crt --label tls
}
t "its certificate is replaced" renew
contents >before
t "the key is destroyed" key destroy tls
t "the earlier certificate is listed apart" is "$(deleted .kind)" "certificate key"
t "a dry run of a purge succeeds" key purge tls --dry-run
t "the key is undeleted by its CKA_ID" key undelete 71
t "it returns with only its last certificate" contents_are before
t "the earlier certificate is purged" key purge tls --confirm tls
for type in cert privkey; do t "PKCS#11 destroys the $type" p11 --delete-object --type $type --id 71; done
t "the key is undeleted" key undelete tls
t "its certificate returns too" contents_are before
t "the key is destroyed again" key destroy tls
old=$(deleted .object)
t "its label and id are free" key create --label tls --id 71
t "a taken label is refused" refused_text 6 'give a free one with --label' key undelete tls
t "a taken id is refused" refused_text 6 'give a free one with --id' key undelete tls --label old
t "the printed command undoes a destruction although the label is ambiguous" advised undelete key destroy tls
t "the older key stays deleted" is "$(deleted .object)" "$old"
t "the new key is destroyed too" key destroy tls
for verb in undelete purge; do t "key $verb refuses an ambiguous label" refused_text 2 "several.*$old" key $verb tls; done
newer=$(deleted "select(.object != \"$old\") | .object")
t "the old key returns" key undelete "$old"
t "its id counts as taken, despite its older handle" refused_text 6 'give a free one with --id' key undelete "$newer" --label new
for type in cert privkey; do t "PKCS#11 destroys its $type" p11 --delete-object --type $type --id 71; done
t "the old key returns under other names" key undelete "$old" --label old --id 72
t "it signs as before" signs_as demo old tls.pub
t "its certificate has not gone to the newer key" object_id old certificate
t "the new key returns beside it" key undelete tls

# -- named keys -----------------------------------------------------------------------------------
t "a gateway is up" both_up gateway $((BASE + 1797))
t "a named key has three versions" three_versions demo orders
t "transit encrypts" transit_seal orders orders.transit
t "the key may be deleted" key config orders --deletion allow
transit_delete() {
    curl -sSf --noproxy '*' --cacert gateway/ca.crt -H "X-Vault-Token: $(<gateway/token)" -X DELETE "https://127.0.0.1:$((BASE + 1797))/v1/transit/keys/$1"
}
t "transit deletes the key" transit_delete orders
t "transit no longer decrypts" refused 22 api transit/decrypt/orders @orders.transit
t "it is listed as one named key" is "$(deleted '.kind, .objects')" "named key 7"
t "the key is undeleted" key undelete orders
t "the running gateway decrypts again" transit_opens orders orders.transit
t "old versions are retired" key config orders --min-decryption 3 --min-encryption 3
t "key trim says how to undo it" refused_text 0 'key undelete demo orders' key trim orders 3
t "the trimmed key is destroyed" key destroy orders
t "the key is undeleted again" key undelete orders
t "its trimmed versions stay deleted" is "$(key deleted --json | jq -c '[.rows[].label] | sort')" '["orders","orders@2"]'
t "they are undeleted, but stay retired" refused_text 0 'ringkeep: warning: .*min-decryption' key undelete orders
t "they are allowed again" key config orders --min-decryption 1
t "all versions decrypt" opens demo orders orders.{1,2,3}
t "the key is destroyed once more" key destroy orders
t "a new key takes its name" key create orders
t "the new key rotates" key rotate orders
t "its first version is retired" key config orders --min-decryption 2 --min-encryption 2
t "the printed command undoes its destruction" advised undelete destroy_named orders
for verb in undelete purge; do t "the printed key $verb works after a trim" advised $verb key trim orders 2; done
t "only the older key stays deleted" is "$(deleted '.kind, .objects')" "named key 7"
t "the taken name is refused" refused_text 6 'another key has this label' key undelete orders
t "the key returns under another name" key undelete orders --label former
t "transit decrypts under that name" transit_opens former orders.transit
t "the renamed key rotates" key rotate former
t "a key gets 520 more versions, which exceed one command" stored rotate former 520
contents >before
traced() { # STRACE_EXPRESSION VERB [OPTION...]
    ASAN_OPTIONS=${ASAN_OPTIONS:-}:detect_leaks=0 strace -o writes -e trace=sendto,write -e "$1" \
        "$BUILD/ringkeep" --config client/ringkeep.conf --pin-file "$(pin demo)" key "$2" demo former "${@:3}"
}
killed_at() { traced "inject=sendto,write:signal=KILL:when=$1" "${@:2}"; is $? 137; }
t "that key is destroyed" traced signal=none destroy
halfway=$(($(cut -d '(' -f 1 writes | sort | uniq -c | sort -rn | awk '{ print $1; exit }') - 70))
is_partial() { local left; left=$(deleted .objects) && echo "$left" && ((left > 1 && left < 1049)); }
t "an undeletion is killed" killed_at 1500 undelete
t "a part of the key is still deleted" is_partial
t "repeating the command completes it" key undelete former
t "the key is complete" contents_are before
t "a destruction is killed" killed_at $halfway destroy
t "the half-destroyed key is undeleted" key undelete former
t "the key is complete again" contents_are before
t "another destruction is killed" killed_at $halfway destroy
t "repeating the destruction completes it" key destroy former
t "a purge is killed" killed_at 60 purge --confirm former
t "a part of the key is not purged yet" is_partial
t "repeating the purge completes it" key purge former --confirm former
t "nothing is left" deleted_are

# -- KMIP -----------------------------------------------------------------------------------------
t "KMIP creates keys" protocol kmip make
unnamed=$(jq -r '.[0]' kmip.json)
t "KMIP revokes a key" protocol kmip revoke
t "KMIP destroys it" protocol kmip destroy
t "KMIP no longer finds it" refused_text 1 ITEM_NOT_FOUND protocol kmip revoked
t "only the key is listed" is "$(deleted .object)" "$unnamed"
t "it is undeleted by its Unique Identifier" key undelete "$unnamed"
t "it is still revoked" protocol kmip revoked
t "a KMIP key with a name is destroyed" key destroy private-half
t "that key is undeleted" key undelete private-half
t "KMIP locates it by its name" protocol kmip private-half
gateway_stop gateway

# -- guards ---------------------------------------------------------------------------------------
new_approver alice && new_approver bob && echo the-first-password >first
t "a CU is created" user role set demo cu --new-pin-file first
t "the CU changes its password" client keyring password demo --role cu --pin-file first --new-pin-file "$(pin demo)"
t "a CU cannot undelete" refused_text 1 '[-]-role krco' key undelete tls --role cu
t "an STC client is registered" register_secure
t "a key is created" three_versions demo guarded
t "it may be deleted" key config guarded --deletion allow
t "it gets an approval rule" po m1 approval rule key 2 alice.pub,bob.pub demo guarded
t "its destruction needs approval" approved key destroy guarded
t "a new label cannot take it out of its rule" refused_text 1 'own label' key undelete guarded --label free
t "undeleting it over STC needs one approval" approved secure key undelete demo guarded
t "its use still needs approval" asks opens demo guarded guarded.1
t "it is destroyed again" approved key destroy guarded
t "purging everything needs approval" asks key purge --all-objects --confirm demo
t "approvers see what is asked" shows 'purge the deleted keys'
t "one approval purges it over STC" approved secure key purge demo guarded --confirm guarded
for event in undeleted purged; do t "the audit log has 'object $event'" wait_ok 20 "the export" grep -rq "object $event" m1/audit; done

# -- HA groups ------------------------------------------------------------------------------------
for k in east west; do t "keyring $k has a grace period" domain_keyring $k key_grace_days=7; done
t "keyring north has none" domain_keyring north key_grace_days=0
t "two keyrings form a group" as_user hagroup create group east west
R=group
t "an application of the group keeps its handles" keeps_handles
t "the group gets a named key" three_versions group shared
for round in "with a grace period everywhere" "with a member without one"; do
    t "$round: the key is destroyed" destroy_named shared
    t "$round: two members list it" is "$(deleted .member)" "east@0 west@0"
    t "$round: it is undeleted" key undelete shared
    t "$round: the members agree" refused_text 0 '' as_user hagroup synchronize group
    t "$round: the group decrypts" opens group shared shared.{1,3}
    [[ $round == *without* ]] || t "the third keyring joins" as_user hagroup add group north
done
t "the third keyring has the key too" opens north shared shared.2
t "the key is destroyed again" key destroy shared
t "it is purged through the group" key purge shared --confirm shared
t "no member has it" deleted_are
t "the group gets an ordinary key" key create --type aes:256 --label single
t "that key is destroyed through the group" key destroy single
t "one member undeletes it" as_user key undelete west single
t "a synchronization spreads it, despite its older handle" refused_text 0 ': 2 copied, 0 changed, 0 destroyed' as_user hagroup synchronize group

# -- quotas --
R=small
t "a partition is created" admin m1 partition create small --size 4K --co-pin-file "$(pin co)" --password-pin-file first
t "it is assigned" po m1 keyring assign small demo-client
t "its KRSO changes the password" client keyring password small --role krso --pin-file first --new-pin-file "$(pin demo)"
t "it gets a KRCO" user role set small krco --new-pin-file first
t "its KRCO changes the password" client keyring password small --pin-file first --new-pin-file "$(pin demo)"
t "it gets a grace period" grant_grace
for n in {10..40}; do key create --type aes:256 --label "k$n" &>/dev/null || break; done
t "a full partition allows a destruction" key destroy k10
t "that frees its space" key create --type aes:256 --label k99
t "a full partition refuses an undeletion" refused_text 1 'partition is full' key undelete k10
t "another key is destroyed" key destroy k11
t "the first one returns" key undelete k10

# -- password change, rollover and backup ---------------------------------------------------------
R=lone
t "a keyring is created" new_keyring lone key_grace_days=7
t "it gets its only key" import_with_certificate ca
t "that key is destroyed" key destroy ca
t "the password of the empty keyring changes" client keyring password lone --pin-file "$(pin demo)" --new-pin-file first
t "the password changes back" client keyring password lone --pin-file first --new-pin-file "$(pin demo)"
lone_waits() { admin m1 --json smk rollover status | jq -e 'any(.rows[]?; .label == "lone" and .objects_left > 0)'; }
log_in_and_ask() { key deleted &>/dev/null && admin m1 --json smk rollover status; }
is_ready() { admin m1 --json smk rollover status | jq -e '.records_left == 0'; }
t "a rollover starts" po m1 smk rollover start --co-pin-file "$(pin co)"
t "the deleted key waits for a login" wait_ok 20 "the census" lone_waits
t "a login reseals it" repeat_until 30 "the resealing" "jq -e 'all(.rows[]?; .label != \"lone\")'" log_in_and_ask
t "all records are resealed" wait_ok 30 "the records" is_ready
t "the rollover ends" po m1 smk rollover end
t "a backup is created" admin m1 backup create --out "$DIR/all.rkbackup"
restore() { admin m1 backup restore "$DIR/all.rkbackup" --share shares/share-1.txt --so-pin-file "$(pin so-m1)" "$@"; }
t "the keyring is destroyed" erase_keyring lone
t "a restore of the keyring reports the deleted objects" refused_text 0 'in their grace period' restore --keyring lone --co-pin-file "$(pin co)"
t "it leaves them out" deleted_are
t "the member is stopped" stop_member m1
rm -rf "$DIR"/m1/{store,raft,core,tls,backup,log,ctl,run.pid} "$DIR/secrets/cores"
start_member m1
t "an empty core is initialized" init_core m1
t "the cluster is restored" restore
t "the key is undeleted there" key undelete ca
t "it signs as before" signs_as lone ca ca.pub
e2e_finish
