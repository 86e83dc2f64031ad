#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# An older copy of a key gives it neither a second name nor more use.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/key_returns.sh
. "$here/tests/lib/key_returns.sh"
# shellcheck source=tests/lib/stc.sh
. "$here/tests/lib/stc.sh"
cd "$DIR" && umask 077 || exit
t "a cluster is up" returns_up
t "a client has a Secure Trusted Channel" register_secure
mkdir archives
saved() { # KEY: creates it, and copies it in every way
    three_versions demo "$1" && key config "$1" --deletion allow && clone demo origin "$1" && key extract "$1" --out "$1.blob" &&
        backup "$DIR/$1.rkbackup" && as_user partition archive backup demo "archives/$1"
}
from_blob() { as_user key insert demo "$1.blob"; }
from_backup() { restore "$DIR/$1.rkbackup" --key "$1"; }
from_archive() { as_user partition archive restore demo "archives/$1" --with-purged; }
from_clone() { clone origin demo "$1"; }
rename() { key destroy "$1" && key undelete "$1" --label "$2"; }
outgrow() { key rotate "$1" && seal demo "$1" latest && trim_key "$1" 4; } # leaves none of the saved versions

for way in from_{archive,backup,blob,clone}; do
    k=k_$way code=8
    [ $way != from_backup ] || code=1
    t "$way: a key is saved" saved $k
    t "$way: an undeletion renames it" rename $k other
    t "$way: its copy is left out" unchanged_by demo other refused_text $code "has the name 'other'" $way $k
    t "$way: the former name destroys nothing" refused 5 key destroy $k
    t "$way: the key decrypts" opens demo other $k.{1,3}
    t "$way: its versions are replaced" outgrow other
    t "$way: it is disabled and protected" state demo other disabled --deletion protect
    t "$way: the old versions return separately" refused_text $code "has the name 'other'.*$k.conflict" $way $k
    copy=$(conflict_copy demo $k)
    t "$way: they are disabled" is_disabled demo "$copy" $k.{1,3}
    t "$way: they are protected" refused_text 1 'is protected, so' key destroy "$copy"
    for name in other "$copy"; do t "$way: the restrictions are lifted" state demo "$name" enabled --deletion allow; done
    t "$way: the old versions decrypt" opens demo "$copy" $k.{1,3}
    t "$way: they are destroyed" erase "$copy"
    t "$way: the renamed key remains" opens demo other latest
    t "$way: the renamed key is destroyed" key destroy other
    t "$way: the copy returns under its own name" $way $k
    t "$way: the deleted key gives it no second name" refused_text 6 "already back as '$k'" key undelete other
    t "$way: it is erased" erase $k
    rm -f latest
done

t "a key is saved" saved orders
for way in from_{archive,backup,blob,clone}; do
    t "$way: the saved versions are trimmed while enabled" outgrow orders
    t "$way: the key is disabled and erased" eval 'state demo orders disabled && erase orders'
    t "$way: a namesake is enabled and erased" eval 'key create orders && state demo orders enabled --deletion allow && erase orders'
    t "$way: the key returns" $way orders
    t "$way: its versions are disabled" is_disabled demo orders orders.{1,3}
    t "$way: it rotates" key rotate orders
    t "$way: the new version is disabled" refused_text 1 disabled seal demo orders never
    t "$way: once enabled, it decrypts" eval 'state demo orders enabled && opens demo orders orders.{1,3}'
done

t "the key is disabled and renamed" eval 'state demo orders disabled && rename orders former'
t "an enabled key takes its name" eval 'key create orders && state demo orders enabled'
CONF=$DIR/secure/ringkeep.conf t "a conflict copy is stored" refused 8 from_blob orders
t "that copy is disabled" is_disabled demo "$(conflict_copy demo orders)" orders.{1,3}
t "the backup is restored as a second keyring" restore "$DIR/orders.rkbackup" --label second --with-destroyed
t "that keyring is assigned" back second
t "its key does not have the namesake's state" refused_text 0 '^state +disabled' as_user key show second orders

unlocks() { # CLIENT
    RINGKEEP_CONF=$DIR/$1/ringkeep.conf PYTHONPATH=$here/tests/e2e/gateway foreign /usr/bin/python3 -B "$here/tests/states/copies.py" \
        "$BUILD/libringkeep-pkcs11.so" demo unlocked
}
for c in client secure; do t "an unlocked blob ($c) has the stored key's state" unlocks $c; done
e2e_finish
