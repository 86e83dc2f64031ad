#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Compares one thread's ECDSA P-256 rate under Wine with the Linux module's, as the median of alternating runs. A
# signature may take two round trips through Wine's sockets. That includes half of one for the signature itself, and a
# machine on which the Linux module needs longer gets the difference too.
# shellcheck source=tests/windows/lib.sh
. "$(dirname "$0")/lib.sh"
ROUNDS=7 NS=1000000000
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
    trip=$((NS / echoes)) own=$((NS / linux))
    allowed=$((3 * trip / 2 + (own > trip / 2 ? own : trip / 2)))
    echo "$((100 * NS / windows / allowed)) $windows $linux $echoes"
done >rates
read -r percent windows linux echoes < <(sort -n rates | sed -n "$((ROUNDS / 2 + 1))p")
echo "# signatures per second: $windows under Wine and $linux on Linux, or $((100 * windows / linux)) %"
echo "# round trips per second under Wine, without TLS or a signature: $echoes"
t "a signature under Wine takes at most the allowed time" test "$percent" -le 100
e2e_finish
