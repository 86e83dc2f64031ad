#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Trimmed versions return with the state that their key has got since, and without their dates.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/key_returns.sh
. "$here/tests/lib/key_returns.sh"
# shellcheck source=deploy/gateway_lib.sh
. "$here/deploy/gateway_lib.sh"
cd "$DIR" && umask 077 || exit
t "a cluster is up" returns_up
rotate() { "$BUILD/tests/standalone/stored_client" client/ringkeep.conf "$(pin demo)" demo rotate "$@"; } # KEY TIMES

t "a gateway is up" "$here/deploy/gateway.sh"
t "40 versions are trimmed and undeleted" eval 'key create many && rotate many 40 && trim_key many 41 && key undelete many'
t "they are readmitted" key config many --min-decryption 1
read_is_bounded() {
    local pid
    strace -f -o sent -e trace=sendto -p "$(gateway_pid gateway)" 2>attached &
    pid=$!
    wait_ok 10 strace grep attached attached && api transit/keys/many >described
    kill "$pid"
    wait "$pid"
    is "$(jq '.data.keys | length' described)" 41 && grep -c 'sendto(' sent && [ "$(grep -c 'sendto(' sent)" -lt 25 ]
}
t "transit reads the key without a request for each version" read_is_bounded

t "an ordinary key encrypts" eval 'key create --label orders --type aes:256 && seal demo orders orders.1'
t "its second version is saved" eval 'rotate_and_seal demo orders orders.2 && key extract orders@2 --out second.blob && key rotate orders'
t "the keyring is backed up" backup "$DIR/all.rkbackup"
t "both versions are trimmed while they are enabled" trim_key orders 3
t "one is inserted" key insert second.blob
t "it decrypts" opens demo orders orders.2
t "the key is trimmed and disabled" eval 'trim_key orders 3 && state demo orders disabled'
t "the backup is restored as a second keyring" restore "$DIR/all.rkbackup" --label second --with-destroyed
t "that keyring is assigned" back second
t "its old versions are disabled" is_disabled second orders orders.{1,2}
t "the keyring is destroyed" destroy_keyring
t "its restore reports disabled keys" refused_text 1 disabled restore "$DIR/all.rkbackup" --with-destroyed
t "no version has returned" prints_no ' orders' objects_of demo
t "the key is restored" restore "$DIR/all.rkbackup" --key orders
t "its old versions are disabled too" is_disabled demo orders orders.{1,2}
t "once enabled, they decrypt" eval 'state demo orders enabled && opens demo orders orders.{1,2}'
e2e_finish
