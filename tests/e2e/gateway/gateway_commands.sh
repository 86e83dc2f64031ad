#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `ringkeep-gateway vault-copy`, and the `app` commands with --transit. gateway_copy_long.sh and gateway_setup_long.sh
# cover them in full.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/gateway.sh
. "$here/tests/lib/gateway.sh"
MEMBERS=1 gateways_up
# The recorded answers are replayed in order, so none of these can be left out.
t "vault-copy brings keys that give OpenBao's answers" /usr/bin/python3 -B "$here/tests/clients/transit/vault_copy.py" bad_input \
    dry_run_changes_nothing exportable_needs_the_option_and_all_rights a_key_that_cannot_be_stored_stays_in_vault an_interrupted_copy_resumes

cd "$DIR" || exit 1
app() { "$BUILD/ringkeep" app "$@" --transit --gateway gateway/gateway.conf; }
encrypt() { # encrypt DIRECTORY
    curl -sS -m 60 --fail-with-body --cacert gateway/ca.crt -H "@$1/header" -d '{"plaintext": "aGk="}' "$VAULT_ADDR/v1/transit/encrypt/till"
}
t "a transit application is added" app add till
t "its token encrypts" refused_text 0 vault:v1: encrypt till
t "it is listed" refused_text 0 '^till ' app list
t "it is shown with its token" refused_text 0 '^tokens +1$' app show till
t "it is removed" app remove till
t "its token is refused" wait_ok 20 "the revocation" refused_text 22 'permission denied' encrypt till
e2e_finish
