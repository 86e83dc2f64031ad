#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Keys that return in single writes, because they exceed a transaction. A lowered limit lets small keys do that.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/key_returns.sh
. "$here/tests/lib/key_returns.sh"
cd "$DIR" && umask 077 || exit
# shellcheck source=tests/lib/stopper.sh
. "$here/tests/lib/stopper.sh"
trap 'ha_end; e2e_end' EXIT
t "a cluster is up" returns_up
t "an application is logged in" application_up
t "a key has a retired version" retired_key origin orders
cloning=(key clone origin orders --to demo --target-pin-file "$(pin demo)")
t "a clone exposes no retired version" beside_calls limited 0 slowly "${cloning[@]}"
t "a backup is made" backup "$DIR/all.rkbackup"
t "the key is extracted and destroyed" key extract orders --out blob --destroy --confirm orders
t "an undeletion exposes none" beside_calls limited 0 slowly key undelete demo orders
t "nothing stays deleted" refused_text 0 'no deleted keys' key deleted
t "the key is erased" erase orders
t "a restore exposes none" beside_calls restore "$DIR/all.rkbackup" --key orders

# The name of an unfinished key is refused to everyone, and nobody removes its objects.
stays_unfinished() {
    local before
    before=$(objects_of demo) && refused_text 1 'repeat the command' key create orders && is "$(objects_of demo)" "$before"
}
killed_everywhere() { # UNFINISHED ARGUMENT...: kills the command at each message; UNFINISHED is yes if that can leave a marker
    local n unfinished=no
    for ((n = 1; ; n++)); do
        key purge --all-objects --confirm demo &>/dev/null
        key destroy orders &>/dev/null || return
        traced "signal=KILL:when=$n" "${@:2}"
        case $? in 0) break ;; 137) ;; *) return 1 ;; esac
        if seal demo orders meanwhile; then
            opens demo orders meanwhile orders.{2,3} || return
            [ "$3" != undelete ] || key deleted 2>&1 | grep 'no deleted keys' || as_user "${@:2}" || return
            continue
        fi
        if objects_of demo | grep -qE 'orders|ringkeep/key'; then unfinished=yes && stays_unfinished || return; fi
        as_user "${@:2}" && opens demo orders orders.{2,3} || return
    done
    is $unfinished "$1"
}
t "a killed undeletion can be repeated" limited 0 killed_everywhere yes key undelete demo orders
t "a killed insertion can be repeated" limited 0 killed_everywhere yes key insert demo blob
give_up() { # interrupts an insertion once its objects are stored, and follows the advice
    local writes
    build_stopper && erase orders && writes=$(count_writes key insert demo blob) && erase orders &&
        killed_at_write "$writes" key insert demo blob || return
    key destroy "$(key create orders 2>&1 | grep -oP 'destroying object \K\w+')" && is "$(objects_of demo | grep -c orders)" 6
}
t "giving up an unfinished key destroys no version" limited 0 give_up
t "the key can still be completed" beside_calls limited 0 key insert blob
t "a keyring of the domain forbids cloning" new_keyring closed
t "it joins the domain" add_domain closed "$DIR/europe"
t "it refuses the key" limited 0 refused 1 clone origin closed orders
t "no marker is left there" prints_nothing objects_of closed

# -- a key with a sealed state --
other_up() { share_secrets && second start_cluster && cp europe second && second domain_keyring other; }
t "a second cluster is up" other_up
t "it has a key" second three_versions other kept
t "that key is protected" second as_user key config other kept --deletion protect
t "the key is extracted" second as_user key extract other kept --out kept.blob
t "it shares its masking key" second clone other origin --masking-key --target-config client/ringkeep.conf
t "the first cluster takes the protected key" as_user key insert origin kept.blob

# -- with the real limit --
t "a killed undeletion leaves nothing" killed_everywhere no key undelete demo orders
t "a killed clone leaves nothing" killed_everywhere no "${cloning[@]}"

t "another key has a retired version" retired_key origin large
t "it outgrows one command" "$BUILD/tests/standalone/stored_client" client/ringkeep.conf "$(pin demo)" origin rotate large 300
t "its latest version encrypts" seal origin large large.303
t "an old version is disabled" state origin large disabled --key-version 3
is_complete() { opens demo large large.{2,303} && is_disabled demo large large.3 && is "$(objects_of demo | grep -c ' large')" 606; }
t "it is cloned with the other keys" clone origin demo --all-objects
t "the clone is complete" is_complete
t "it is backed up" backup "$DIR/large.rkbackup"
t "it is destroyed" key destroy large
t "it is undeleted" key undelete large
t "the undeleted key is complete" is_complete
t "it is destroyed again" key destroy large
t "it is restored" restore "$DIR/large.rkbackup" --key large
t "the restored key is complete" is_complete
e2e_finish
