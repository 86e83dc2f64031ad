#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Reaches the limits that take many commands. Each must be named in an error, in the log and in a finding.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/capacity.sh
. "$here/tests/lib/capacity.sh"
MEMBERS=1 t "a member is up" up
cd "$DIR" || exit 1

t "64 invites are open" times_of 64 po member invite
t "the 65th is refused by name" is_named 'limit of 64 open invites' '64 open invites' po member invite
t "256 accounts are created" times_of 256 po account create user@ monitor
t "the 257th is refused by name" is_named 'limit of 256 accounts' '256 of at most 256 accounts' po account create last monitor
t "64 custom roles are defined" times_of 64 po account define-role role@ status
t "the 65th is refused by name" is_named 'limit of 64 custom account roles' '64 of at most 64 custom' po account define-role last status
stc_register() { client stc register demo "host$1" "$(printf %064x "$1")" --pin-file "$(pin demo)"; }
t "80 STC identities are registered" times_of 80 stc_register @
t "the 81st is refused by name" is_named '80' 'keyring demo has reached its limit of 80 STC identities' stc_register 81

t "a gateway serves KMIP" kmip_gateway
t "256 applications are added" times_of 256 app add app@ --fetch-keys
t "the 257th is refused by name" refused_text 1 '256 KMIP applications' app add last --fetch-keys
t "check names that limit" refused_text 0 'has 256 of at most 256 KMIP applications' gateway gateway check
# Each connection announces a large request, and does not send it.
lines app1.py add app1 --fetch-keys
t "unfinished large KMIP requests are limited" pykmip app1.py '
nodes = [connect() for _ in range(257)]
for node in nodes:
    node.proxy.socket.sendall(bytes.fromhex("4200780100080000"))
import select
answered = select.select([node.proxy.socket for node in nodes], [], [], 8)[0]
assert b"limit of 256 large requests" in answered[0].recv(4096)'
t "the log and check name that limit" gateway_names 'limit of 256 large requests'

transit() { # PATH_WITH_RANGES
    curl -sS -X POST --cacert gateway/ca.crt -H "X-Vault-Token: $(<gateway/token)" "https://127.0.0.1:$((BASE + 1797))/v1/transit/keys/$1" -o answer
}
many_versions() { gateway_write_token gateway && transit often && transit 'often/rotate?n=[1-4096]' && grep 'reached 4096 versions' answer; }
t "a key's 4,097th version is refused by name" many_versions
t "check names that limit" refused_text 0 "key 'often' has 4096 of at most 4096 versions" gateway gateway check

many_clients() {
    local present
    present=$(admin m1 --json client list | json 'len(d["rows"])')
    po po delegate root --for 1h --out po.token &&
        /usr/bin/python3 -B "$here/tests/lib/register_clients.py" m1/ctl/admin.sock po.token $((10000 - present))
}
t "10,000 clients are registered" many_clients
t "the next is refused by name" is_named 'limit of 10000 clients' '10000 of at most 10000 clients' po client register last --out last
t "a client is revoked" po client revoke host-1
t "that makes room" po client register again --out again
e2e_finish
