#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs every operation on every kind in proto/table/stored.def, and checks the outcome that the table declares.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/stored_samples.sh
. "$here/tests/lib/stored_samples.sh"

kinds=() columns=(noun space owner backup restore clone archive synchronize rollover deletion audit grace)
declare -A cell
while IFS=, read -ra row; do
    kinds+=("${row[0]}")
    for i in "${!columns[@]}"; do cell[${row[0]}.${columns[i]}]=${row[i + 1]}; done
done < <(gcc -E -P -x c '-DSTORED(...)=__VA_ARGS__' "$here/proto/table/stored.def" | sed 's/, */,/g; s/"//g; /^ *$/d')
t "every row of stored.def is parsed" is "${#kinds[@]}" "$(grep -c '^STORED(' "$here/proto/table/stored.def")"
for kind in "${kinds[@]}"; do t "$kind has a sample" declare -F "make_$kind" "use_$kind"; done
[ "$e2e_failed" -eq 0 ] || e2e_finish

unusable() { ! "use_$1"; }
wrap() { WRAP_TTL=1h api sys/wrapping/wrap '{"a": 1}' | jq -er .wrap_info.token >"$1"; }
unwrap() { TOKEN=$1 api sys/wrapping/unwrap '{}'; }
# reporting CODE COMMAND...: keeps the output for `expect`.
reporting() {
    refused_text "$1" . "${@:2}" >report || { cat report && return 1; }
}
is_named() { # KIND COLUMN
    local words=${cell[$1.noun]/module-bound key/bound to a module}
    [ "$2/${cell[$1.owner]}" != restore/GATEWAY ] || words='tokens, secret ids, roles and policies that were left out'
    cat report && grep -F "$words" report
}
# expect OPERATION COLUMN VALUES: exactly the kinds with one of these values work in the keyring $R.
expect() {
    local kind value
    t "$1: a gateway serves the keyring" serve
    if [ -e wrapping.token ]; then t "$1: the wrapping token is invalid" refused_text 22 'not valid' unwrap wrapping.token; fi
    for kind in "${kinds[@]}"; do
        value=${cell[$kind.$2]}
        if [[ $value =~ ^($3)$ ]] || [[ $2 =~ deletion|grace && ${cell[$kind.owner]} == KEYRING ]]; then
            t "$1: $kind works" "use_$kind"
        else
            t "$1: $kind is left out" unusable "$kind"
            [[ ! $value =~ REPORT|SEED ]] || t "$1: the report names $kind as left out" is_named "$kind" "$2"
        fi
    done
}

MEMBERS=1 t "a cluster is up" up
cd "$DIR" && umask 077 && mkdir vault || exit
as_co=(--co-pin-file "$(pin co)")
delete_keyring() { erase_keyring demo admin m1 "${as_co[@]}"; }
t "the default keyring is deleted to free its label" delete_keyring
for k in demo cloned used archived inserted mirror single; do t "keyring $k joins a domain" domain_keyring $k key_grace_days=0; done
t "keyrings demo and mirror form an HA group" as_user hagroup create group demo mirror
t "a gateway is up" both_up gateway $((BASE + 1797))
for kind in "${kinds[@]}"; do t "$kind is created" "make_$kind"; done
[ "$e2e_failed" -eq 0 ] || e2e_finish

# -- audit ----------------------------------------------------------------------------------------
stored kinds >objects
expect "before" backup COPY
exported() { is "$(admin m1 --json audit status | jq .kept_bytes)" 0; }
logged() { cat m1/audit/*.log | grep -E -- "$1"; }
audited_as_declared() {
    local ids
    ids=$(awk -v kind="$1" '$1 == kind { print $2 }' objects | paste -sd '|')
    case ${cell[$1.audit]}/${cell[$1.owner]} in
    CHANGES/*) logged "\"what\":\"${cell[$1.noun]} " && no_match -E "\"value read\".*($ids)" m1/audit/*.log ;;
    OBJECT/APPLICATION) logged "\"value read\".*(${ids:?})" ;;
    OBJECT/KEYRING) logged "\"what\":\"[^\"]*${cell[$1.noun]%% *}" ;;
    *) logged "${ids:?}" ;;
    esac
}
t "the last read is recorded" wait_ok 20 "its record, which the core writes within a second" audited_as_declared RECORD
t "the audit log is on disk" wait_ok 20 "the export" exported
for kind in "${kinds[@]}"; do t "$kind is audited as stored.def declares" audited_as_declared "$kind"; done

# -- copies, which exit with 8 because of the bound key -------------------------------------------
t "the keyring is cloned" reporting 8 clone demo cloned --all-objects --masking-key
R=cloned expect "clone" clone 'COPY|MERGE|SEED'
t "another target has a key" as_user key create used --label own
t "the keyring is cloned into a non-empty target" reporting 8 clone demo used --all-objects --masking-key
R=used expect "clone into a used keyring" clone 'COPY|MERGE'
t "the keyring is archived" reporting 8 as_user partition archive backup demo vault/all
t "the archive is restored" as_user partition archive restore archived vault/all
R=archived expect "archive" archive 'COPY|MERGE|SEED'
t "the keyring is extracted" reporting 8 as_user key extract demo --all-objects --out all.blob
t "the target gets the masking key" clone demo inserted --masking-key
t "the blob is inserted" as_user key insert inserted all.blob
R=inserted expect "blob" archive 'COPY|MERGE|SEED'
t "the group is synchronized" reporting 8 as_user hagroup synchronize group
R=mirror expect "synchronize" synchronize 'COPY|MERGE'

R=single
unnamed=$(jq -r '.[0]' kmip.json)
for key in etcd signer ca retiring private-half "$unnamed"; do t "key ${key/$unnamed/without a name} is cloned alone" clone demo single "$key"; done
t "a gateway serves the individually cloned keys" serve
for kind in "${kinds[@]}"; do
    [[ ${cell[$kind.owner]} != KEY || ${cell[$kind.clone]} == REPORT ]] || t "clone by name: $kind works" "use_$kind"
done
t "KMIP revokes the copy of a key" protocol kmip revoke
t "a repeated clone leaves the target's KMIP state alone" refused_text 0 'left out KMIP state' clone demo single "$unnamed"
t "the key stays revoked" protocol kmip revoked
t "the revoked key is cloned onward" clone single used "$unnamed"
t "the source keyring rotates the key to version 4" api transit/keys/etcd/rotate '{}'
t "transit encrypts with version 4" transit_seal etcd conflict.transit
t "KMS encrypts with version 4" protocol kms_encrypt conflict.kms
R=used
t "the target keyring creates a different version 4" as_user key rotate used etcd
t "cloning reports the version conflict" refused_text 8 conflict clone single used etcd
t "a gateway serves the target" serve
t "the KMIP revocation was cloned to the target" protocol kmip revoked
t "transit points to the conflict copy" refused_text 22 'conflict copy' api transit/decrypt/etcd @conflict.transit
t "transit decrypts with the conflict copy" transit_opens "$(conflict_copy used etcd)" conflict.transit
t "KMS decrypts with the conflict copy" protocol kms_decrypt conflict.kms
R=demo

# -- rollover, backups and deletion ---------------------------------------------------------------
t "a recovery key is created" po backup key 1 alice --out shares
t "a gateway is logged in to the source" serve
roll_over() (
    # shellcheck source=tests/lib/rollover.sh
    . "$here/tests/lib/rollover.sh"
    roll "$@"
)
t "the SMK is replaced" roll_over
expect "rollover" rollover 'OBJECT|ANNEX'

restore() { admin m1 backup restore "$DIR/all.rkbackup" --share shares/share-1.txt --so-pin-file "$(pin so-m1)" "$@"; }
restore_keyring() { restore --keyring demo "${as_co[@]}" --pin-file "$(pin demo)" "$@"; }
t "a response is wrapped" wrap wrapping.token
t "a backup is created" admin m1 backup create --out "$DIR/all.rkbackup"
t "the response is unwrapped after the backup" unwrap wrapping.token
t "the keyring gets a grace period" krso --policy key_grace_days --value 7
t "every object is destroyed by mistake" stored wipe
undelete_all() {
    local id
    for id in $(as_user --json key deleted demo | jq -r '.rows[].object'); do as_user key undelete demo "$id" || return; done
}
t "every listed key is undeleted" undelete_all
expect "grace period" grace KEPT
t "every object is destroyed" stored wipe
t "the destroyed keys are restored" reporting 0 restore_keyring --with-destroyed
expect "restore" restore 'COPY|MERGE'

# Clients cannot destroy data that the keyring itself owns, so restoring the keyring brings that data back.
t "every object is destroyed again" stored wipe
t "the keyring is deleted" delete_keyring
t "the keyring is restored" restore_keyring
t "the restored keyring is assigned to the client" po keyring assign demo demo-client
expect "deletion" deletion FORGET

gateway_stop gateway
t "the member is stopped" stop_member m1
rm -rf "$DIR"/m1/{store,raft,core,tls,backup,log,ctl,run.pid} "$DIR/secrets/cores"
start_member m1
t "the member starts empty" wait_ok 20 "the admin socket of m1" admin m1 --json status
t "the new core is initialized" admin m1 init m1 --so-pin-file "$(pin so-m1)"
t "the backup is restored into the empty member" restore
t "the member is authorized" wait_ok 20 "m1 authorized" member_is m1 authorized
t "modules are enabled on the restored member" set_policy_50 1
expect "backup" backup COPY
t "the restored cluster wraps a response" wrap wrapping.token
t "all credentials are revoked" gateway gateway revoke-tokens
t "the wrapping token is revoked too" refused_text 22 'not valid' unwrap wrapping.token
e2e_finish
