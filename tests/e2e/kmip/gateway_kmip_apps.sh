#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `ringkeep-gateway setup --kmip` and the `app` commands with --kmip. gateway_kmip_apps_long.sh has two gateways and bad input.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/kmip_apps.sh
. "$here/tests/lib/kmip_apps.sh"
MEMBERS=1 t "a member is up" up
cd "$DIR" || exit 1
t "setup creates no keyring whose password only this machine has" refused_text 2 'must outlast this machine' kmip_setup gateway 1
t "that holds for KMIP's keyring too" refused_text 2 'give --kmip-pin-file' kmip_setup gateway 1 --pin-file "$(pin demo)"
t "setup turns on KMIP" refused_text 0 "serves KMIP at 127.0.0.1:$KMIP_PORT" kmip_setup gateway 1 --pin-file "$(pin demo)" --kmip-pin-file "$(pin demo)"
t "an application is added" lines db.py add db --fetch-keys
t "PyKMIP creates and fetches a key with the printed lines" pykmip db.py 'assert len(kmip.get(create(kmip, "master")).value) == 32'
t "an application must say whether it fetches keys" refused_text 2 'add --fetch-keys if the client ever reads' app add web
t "it cannot say both" refused_text 2 'give either --fetch-keys or' app add web --fetch-keys --no-fetch-keys
t "those refusals have written nothing" test ! -e web
t "a program can imply the answer" refused_text 0 'fetch keys +yes' app add orders --program mysql
t "a repeated add keeps it" refused_text 0 'fetch keys +yes' app add orders
settings() { app add "${@:2}" --program "$1" --json | json '"\n".join(d["lines"])'; }
mysql_verifies() { settings mysql orders | json 'd["tls_peer_verification"] is True and d["tls_hostname_verification"] is True'; }
t "MySQL's lines are JSON, and make it verify the gateway" is "$(mysql_verifies)" True
t "their file is named outside them" refused_text 0 '^For Percona Server for MySQL' app add orders
openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout own.key -subj /CN=own -out own.csr 2>/dev/null
t "pg_tde's remarks are SQL comments" is "$(settings pg_tde own own.csr | cut -d' ' -f1 | xargs)" "-- -- SELECT"
suite() { openssl s_client -connect "127.0.0.1:$KMIP_PORT" -tls1_2 -cipher "$1" -cert db/client.crt -key db/client.key </dev/null 2>&1 | sed -n 's/^New.*Cipher is //p'; }
for name in AES128-GCM-SHA256 AES256-GCM-SHA384 CHACHA20-POLY1305; do
    t "TLS 1.2 has the manual's suite with $name" is "$(suite "ECDHE-ECDSA-$name")" "ECDHE-ECDSA-$name"
done
t "it has no other" is "$(suite 'ALL:!ECDHE+AESGCM:!ECDHE+CHACHA20')" "(NONE)"
t "a second application is added" lines web.py add web --no-fetch-keys
t "the second application finds no key of the first" pykmip web.py 'assert kmip.locate() == []'
t "a refused Get names the option" refused_text 1 'app add web --kmip --fetch-keys' pykmip web.py 'kmip.get(create(kmip))'
t "a removal ends an open connection" pykmip db.py "refused_after('$BUILD/ringkeep app remove db --kmip --gateway gateway/gateway.conf', kmip)"
t "a new application does not silently get a removed one's keys" refused_text 2 'add --adopt-keys' app add db --out db2
gateway_stop gateway
retired() { gateway gateway kmip-retire "127.0.0.1:$KMIP_PORT" && refused_text 1 'no gateway has the address' gateway gateway kmip-retire 127.0.0.1; }
t "a retired gateway is omitted" retired
e2e_finish
