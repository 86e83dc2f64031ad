#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Compares one thread's ECDSA P-256 rate under Wine with the Linux module's, as the median of alternating runs. Wine's
# socket calls alone take longer than a whole signature on Linux, so the check compares with those.
# shellcheck source=tests/windows/lib.sh
. "$(dirname "$0")/lib.sh"
ROUNDS=7 LEAST_PERCENT=50
wine_begin
t "a cluster of three is up" up
t "a key is created" make_key signer
use_config "$DIR/client/ringkeep.conf"
exec 7< <(timeout $WINE_TIMEOUT_S python3 -uc "
import socket
server = socket.create_server(('127.0.0.1', 0))
print(server.getsockname()[1])
for _ in range($ROUNDS):
    with server.accept()[0] as client:
        while byte := client.recv(1):
            client.send(byte)")
read -r port <&7
for _ in $(seq $ROUNDS); do
    linux=$(RINGKEEP_CONF=client/ringkeep.conf "$WINDOWS/signer-linux" "$BUILD/libringkeep-pkcs11.so" demo "$(pin demo)" rate) &&
        windows=$(signer demo rate) || fail "the signer failed"
    echoes=$(win "$WINDOWS/round_trips.exe" "$port") || fail "the echo client failed"
    echo "$((100 * windows / echoes)) $windows $linux $echoes"
done >rates
read -r percent windows linux echoes < <(sort -n rates | sed -n "$((ROUNDS / 2 + 1))p")
echo "# signatures per second: $windows under Wine and $linux on Linux, or $((100 * windows / linux)) %"
echo "# round trips per second under Wine, without TLS or a signature: $echoes"
t "one thread reaches $LEAST_PERCENT % of the rate of Wine's sockets" test "$percent" -ge $LEAST_PERCENT
e2e_finish
