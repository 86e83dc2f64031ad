#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Blobs, clones, archives, backups, undeletions and HA groups carry the sealed state of a key.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/key_returns.sh
. "$here/tests/lib/key_returns.sh"
cd "$DIR" && umask 077 || exit
t "a cluster is up" returns_up
t "a key has three versions" three_versions demo orders
t "it may be deleted" key config orders --deletion allow
t "it is cloned" clone demo origin orders
t "a blob has it enabled" key extract orders --out enabled.blob
t "a backup has it enabled" backup "$DIR/enabled.rkbackup"
mkdir archives
t "an archive has it enabled" as_user partition archive backup demo archives/enabled
undelete() { key undelete "$1"; }
insert() { key insert enabled.blob; }
from_backup() { restore "$DIR/enabled.rkbackup" --key orders; }
from_archive() { as_user partition archive restore demo archives/enabled --with-purged; }
from_origin() { clone origin demo orders; }

for way in undelete insert from_backup from_archive from_origin; do
    t "$way: the first version is trimmed" trim_key orders 2
    t "$way: the key is disabled" state demo orders disabled
    t "$way: the version returns" $way orders@
    t "$way: it is no longer retired" key config orders --min-decryption 1
    t "$way: it is disabled like its key" is_disabled demo orders orders.{1,3}
    t "$way: the disabled key is destroyed" key destroy orders
    t "$way: the key returns" $way orders
    t "$way: it is still disabled" is_disabled demo orders orders.{1,3}
    t "$way: it is enabled" state demo orders enabled
    t "$way: old data decrypts" opens demo orders orders.{1,2,3}
    key purge --all-objects --confirm demo &>/dev/null
done
t "the enabled key is erased" erase orders
t "it is restored" from_backup
t "it returns enabled" opens demo orders orders.1

t "one version is disabled" state demo orders disabled --key-version 2
t "the backup is restored as a second keyring" restore "$DIR/enabled.rkbackup" --label second --with-destroyed
t "that keyring is assigned" back second
t "it has the newer state" is_disabled second orders orders.2
t "its other versions work" opens second orders orders.{1,3}
t "the keyring is destroyed" destroy_keyring
t "its restore leaves the version out" refused_text 1 'disabled after the backup' restore "$DIR/enabled.rkbackup" --with-destroyed
t "the KRCO adds it" refused_text 0 "orders@2' stays disabled" from_backup
t "it is still disabled" is_disabled demo orders orders.2
t "the others work" opens demo orders orders.{1,3}

t "the key is protected" key config orders --deletion protect
t "a backup has it protected" backup "$DIR/protected.rkbackup"
t "the protection is lifted, and the key destroyed" delete_key orders
t "the older backup is restored" from_backup
t "the newer one is restored over it" restore "$DIR/protected.rkbackup" --with-destroyed
is_protected() { # KEYRING KEY: the core refuses PKCS#11, which knows nothing of the key's settings
    as_user key show "$1" "$2" | grep -w protected &&
        RINGKEEP_CONF=$DIR/client/ringkeep.conf PIN=$(<"$(pin demo)") refused_text 1 '0x1b' foreign pkcs11-tool --module "$BUILD/libringkeep-pkcs11.so" \
            --token-label "$1" --login --pin env:PIN --delete-object --type secrkey --label "$2"
}
t "the key is protected again" is_protected demo orders

t "the original gets a fourth version" rotate_and_seal origin orders orders.4
t "the copy is disabled" state demo orders disabled
t "the original is cloned" from_origin
t "the new version does not enable the key" is_disabled demo orders orders.4

# -- HA groups --
for k in east west; do t "keyring $k joins the domain" domain_keyring $k; done
t "one has a named key" three_versions east shared
t "that key is protected" as_user key config east shared --deletion protect
t "it has an ordinary key" as_user key create east --type aes:256 --label plain
t "that key encrypts" seal east plain plain.1
t "they form a group" as_user hagroup create group east west
t "the new member has the protection" is_protected west shared
t "the group recovers only when told to" as_user hagroup recover group manual
for k in shared plain; do
    t "$k: the second member disables the key" state west $k disabled
    t "$k: the group refuses it at once" is_disabled group $k $k.1{,,}
    t "$k: the first member has missed the change" opens east $k $k.1
    t "$k: the group is synchronized" as_user hagroup synchronize group
    t "$k: the first member has the change" is_disabled east $k $k.1
    t "$k: the second member enables the key" state west $k enabled
    t "$k: the group uses it at once" opens group $k $k.1{,,}
    t "$k: the group is synchronized again" as_user hagroup synchronize group
    t "$k: the first member uses it too" opens east $k $k.1
done
t "one member disables the key" state west shared disabled
t "the other rotates it" rotate_and_seal east shared shared.4
t "the group merges both changes" as_user hagroup synchronize group
for k in east west; do t "the new version is disabled in $k" is_disabled $k shared shared.4; done
t "the members agree" as_user hagroup list group --check
e2e_finish
