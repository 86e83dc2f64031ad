#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# OpenStack Barbican stores secrets through its REST API, under project keys that a master key in the token wraps.
# debian: 13
# shellcheck source=tests/clients/client.sh
. "$HERE/client.sh"
export HOME=$WORK # Barbican reads ~/barbican.conf
start() {         # MASTER_KEY
    client_end
    configure "$1"
    /usr/bin/python3 - "$PORT" >"$1.log" 2>&1 <<'END' &
import sys
from wsgiref.simple_server import make_server
from barbican.api import app
from barbican.api.middleware.context import UnauthenticatedContextMiddleware
from barbican.api.middleware.microversion import MicroversionMiddleware
api = UnauthenticatedContextMiddleware(MicroversionMiddleware(app.create_main_app({})))
make_server("127.0.0.1", int(sys.argv[1]), api).serve_forever()
END
    pids=($!)
    until_true listens "$PORT" || cat "$1.log"
}
configure() { # MASTER_KEY
    cat >barbican.conf <<END
[DEFAULT]
host_href = http://127.0.0.1:$PORT
db_auto_create = true
[database]
connection = sqlite:///$WORK/barbican.sqlite
[crypto]
enabled_crypto_plugins = p11_crypto
[p11_crypto_plugin]
library_path = $MODULE
token_labels = $TOKEN
login = $PIN
mkek_label = $1
hmac_label = hmac
hmac_key_type = CKK_GENERIC_SECRET
hmac_keygen_mechanism = CKM_GENERIC_SECRET_KEY_GEN
key_wrap_mechanism = CKM_AES_KEY_WRAP_PAD
key_wrap_generate_iv = false
END
}
manage() { within /usr/bin/python3 -m barbican.cmd.barbican_manage hsm "$@"; }
ringkeep_key() { "$BUILD/ringkeep" key "$1" "$TOKEN" "${@:2}" --pin-file "$PIN_FILE"; }
master_key() {
    if [[ $MODULE == *softhsm* ]]; then manage gen_mkek --label mkek; else ringkeep_key create --type aes:256 --usage wrap --label mkek; fi
}
api() { within curl -fsS --noproxy '*' -H "X-Project-Id: $1" "http://127.0.0.1:$PORT/$2" "${@:3}"; } # PROJECT PATH [OPTIONS]
id_in() { jq -er ".$1"' | split("/")[-1]'; }
stores() { api "$1" secrets --json "{\"payload\": \"secret of $1\", \"payload_content_type\": \"text/plain\"}" | id_in secret_ref >"$1.id"; }
returns() { [ "$(api "$1" "secrets/$(cat "$1.id")/payload" -H 'Accept: text/plain')" = "secret of $1" ]; }
orders() {
    local order key
    order=$(api one orders --json '{"type": "key", "meta": {"algorithm": "aes", "bit_length": 256, "payload_content_type": "application/octet-stream"}}' | id_in order_ref) &&
        key=$(api one "orders/$order" | id_in secret_ref) &&
        api one "secrets/$key/payload" -H 'Accept: application/octet-stream' | wc -c | grep -x 32
}
configure mkek
t "the master key is created" master_key
t "gen_hmac creates the HMAC key" manage gen_hmac
start mkek
for project in one two; do
    t "project $project stores a secret" stores "$project"
    t "project $project reads its secret" returns "$project"
done
t "an order generates a key" orders
t "the log has no message about a template" no_match narrowed mkek.log

# gen_mkek asks for a key that both encrypts and wraps.
generates() { manage gen_mkek --label mixed 2>gen_mkek.log; }
t "gen_mkek creates a key" generates
start mixed
t "a restarted Barbican reads a secret under the previous master key" returns one
t "the key of gen_mkek protects a new project" stores three
explained() {
    grep "^ringkeep: created key 'mixed'.*CKA_WRAP=false" gen_mkek.log && grep "^ringkeep: refused .*'mixed'.*--usage wrap" mixed.log &&
        ringkeep_key show mixed | grep -E '^narrowed +wrap unwrap$'
}
works_or_explained() { [ -s three.id ] || explained; }
t "otherwise gen_mkek, Barbican's log and key show say why" works_or_explained
e2e_finish
