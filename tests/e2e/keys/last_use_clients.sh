#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Retiring a version names each of its recent clients, also after a rewrap and a restart.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/last_use.sh
. "$here/tests/lib/last_use.sh"
# shellcheck source=tests/lib/kms_kmip.sh
. "$here/tests/lib/kms_kmip.sh"
# shellcheck source=tests/lib/restore.sh
. "$here/tests/lib/restore.sh"
cd "$DIR" && umask 077 || exit 1
register() { admin m1 client register "$1" --out "$DIR/$1" --po-pin-file "$(pin po)" && admin m1 keyring assign demo "$1" --po-pin-file "$(pin po)"; }
encrypt_as() { echo text >text && CONF=$DIR/$1/ringkeep.conf owner encrypt demo "$2" --in text --out "$1.$2"; } # CLIENT KEY
retire() { keys config "$1" --min-decryption 2 >warnings 2>&1; }
retire_by_transit() { api "transit/keys/$1/config" '{"min_decryption_version": 2}' >warnings; }
names() { is "$(grep -oP "client '\K[^']+" warnings | xargs)" "$1"; }
admits_more() { grep 'version 1 is now disabled, and more than 4 clients have used it' warnings; }

MEMBERS=1 t "a member is up" up
t "a gateway is up, as demo-client" eval 'gateway_configure gateway $((BASE + 1797)) && gateway_up gateway $((BASE + 1797))'
for app in app{1..5}; do t "$app is registered" register "$app"; done
t "keys are created" eval 'keys create orders && keys create busy'
t "an application uses version 1" encrypt_as app1 orders
t "the gateway rewraps it" eval 'api transit/encrypt/orders "{\"plaintext\": \"YQ==\"}" | jq ".data | {ciphertext}" >sealed &&
    keys rotate orders && api transit/rewrap/orders @sealed'
t "retiring it names both" eval 'retire orders && names "app1 demo-client" && ! admits_more'
for app in app{1..5}; do t "$app uses another key" encrypt_as "$app" busy; done
t "that key is rotated" keys rotate busy
# The member knows the last four. The cluster's row also has app1 until the member's next report has arrived.
t "transit names the last four, and says that there are more" eval 'retire_by_transit busy && admits_more &&
    { names "app2 app3 app4 app5" || names "app1 app2 app3 app4 app5"; }'
t "both versions return" eval 'keys config orders --min-decryption 1 && keys config busy --min-decryption 1'

t "the member restarts" restart_only_member
t "the gateway logs in again" restart_gateway
t "transit names the application, and not its own client" eval 'retire_by_transit orders && names app1'
t "the command line still says that there are more" eval 'retire busy && admits_more && is "$(grep -c "client .app" warnings)" 4'
e2e_finish
