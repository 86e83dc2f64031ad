#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `make dist-test`: makes signed archives, checks their checksums, and runs the scripts that test them.
# shellcheck source=tests/dist/lib.sh
. "$(dirname "$0")/lib.sh"
make_dist() {
    if [ "$(debian_release)" = 12 ]; then
        make -s -C "$here" dist "$@"
    else
        root_begin && root_install make && in_release 12 make -s -C "$here" dist "$@" && rm -rf "$dist" && cp -r "$root/build/dist" "$dist"
    fi
}
verify() { ssh-keygen -Y verify -n ringkeep-release -f signers -I release -s "$dist/SHA256SUMS.sig" <"$1"; }
ssh-keygen -q -N '' -t ed25519 -f key && echo "release $(<key.pub)" >signers

t "a missing signing key is refused" refused_text 2 "SIGNING_KEY must name" make_dist SIGNING_KEY="$DIR/none"
t "make dist succeeds" make_dist SIGNING_KEY="$DIR/key"
[ "$e2e_failed" -eq 0 ] || root_finish
t "the checksums cover four archives and the library list" is "$(cd "$dist" && sha256sum -c SHA256SUMS | grep -c ': OK$')" 5
t "the signature of the checksums is valid" verify "$dist/SHA256SUMS"
rm "$dist/SHA256SUMS.sig" # nobody should publish a signature by the test's key
for row in 'ringkeepd static libraft.a raft' 'ringkeep-gateway static libllhttp.a libllhttp-dev' \
    'libringkeep-pkcs11.so static libprotobuf-c.a libprotobuf-c-dev' 'ringkeep-hsm system libcrypto.so.3 libssl3'; do
    t "the library list has a version for: $row" grep -E "^${row// / +} +[0-9]" "$dist/LIBRARIES.txt"
done
for script in mirror binaries musl source apt; do
    "$here/tests/dist/$script.sh" || e2e_failed=1
done
root_finish
