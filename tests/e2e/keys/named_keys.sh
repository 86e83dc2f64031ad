#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests records and named keys through the C API, and a file's round trip through the command line.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
MEMBERS=1 t "a cluster of one is up" up
"$BUILD/tests/standalone/named_client" "$DIR/client/ringkeep.conf" "$(pin demo)" api || e2e_failed=1

cd "$DIR" || exit 1
user() { client "$@" --pin-file "$(pin demo)"; }
(umask 077 && printf '%02x' {0..31} >key.hex)
grep -v '^#' "$here/tests/vectors/encrypted-file.txt" | unhex >known
head -c 200000 /dev/urandom >plain
t "a key is imported" user key import demo key.hex --type aes:256 --label files
t "the key is rotated by its label" refused_text 0 'latest_version +2' user key rotate demo files
t "key version 1 decrypts the known-answer file" is "$(user decrypt demo files --in known)" "known answer"
t "a file is encrypted" user encrypt demo files --in plain --out sealed
t "the file decrypts to its plaintext" cmp plain <(user decrypt demo <sealed)
truncate -s -1 sealed
t "a truncated file is refused" refused_text 1 'truncated or modified' user decrypt demo --in sealed --out opened
t "a failed decryption leaves no output file" test ! -e opened

t "an HMAC key is imported" user key import demo key.hex --type hmac:256 --label mac
t "its HMAC matches OpenSSL's" is "$(user hmac demo mac --in plain)" "$(openssl dgst -sha256 -mac HMAC -macopt "hexkey:$(<key.hex)" -binary plain | hex)"
t "random gives new bytes of the requested size" is "$({ client random 20 && client random 20; } | sort -u | grep -cxE '[0-9a-f]{40}')" 2
e2e_finish
