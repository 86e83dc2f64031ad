#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A running application outlasts members that lose their network, the end of its login, and its certificate.
if [ -z "${OWN_NETWORK:-}" ]; then
    unshare -n true 2>/dev/null || { echo "skip unattended clients: it needs root and namespaces" && exit 0; }
    # Wine's server opens the sockets and must see the shifted clock, so this script needs its own.
    OWN_NETWORK=1 RINGKEEP_TEST_WINEPREFIX='' exec unshare -n bash "$0"
fi
ip link set lo up
# shellcheck source=tests/lib/clock_shift.sh
. "$(dirname "$0")/../lib/clock_shift.sh"
# shellcheck source=tests/windows/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/lib/unattended.sh
. "$here/tests/lib/unattended.sh"
wine_begin
t "a cluster of three is up" up
t "a key is created" make_key signer
set_relogin client/ringkeep.conf
use_config "$DIR/client/ringkeep.conf"
unplugged() {
    local code
    nft "table inet unplugged { chain input { type filter hook input priority 0; tcp dport $((BASE + 1782 + 10 * $1)) drop; }; }" && threads_sign
    code=$?
    nft delete table inet unplugged && return $code
}
signs_after() { pass "$1" && threads_sign; }
threads_begin demo
t "16 threads sign" threads_sign
for n in 1 2 3; do
    t "they continue when every packet to m$n is lost" unplugged $n
done
t "they log in again after their login has expired" signs_after 64
t "they sign two years later" signs_after 17520
t "the DLL has renewed its certificate" wait_ok 20 "the renewal" openssl x509 -in client/client.crt -checkend $((820 * 86400))
threads_end
e2e_finish
