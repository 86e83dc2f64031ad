# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Runs all kinds of opening and closing in tests/standalone/open_cycles.c side by side. Source it after e2e.sh.
export RINGKEEP_CONF=$DIR/client/ringkeep.conf

# glibc counts the chunks in a thread's cache as allocated. ASan has its own allocator, and finds leaks by itself.
cycles_of() { # KIND COUNT
    local library=libringkeep.so.0
    [[ $1 == library-* ]] || library=libringkeep-pkcs11.so
    GLIBC_TUNABLES=glibc.malloc.tcache_count=0 ASAN_OPTIONS=${ASAN_OPTIONS:-}:quarantine_size_mb=0 \
        "$BUILD/tests/standalone/open_cycles" "$1" "$2" "$BUILD/$library" "$(pin demo)" | tee -a "$DIR/growth"
    return "${PIPESTATUS[0]}"
}
# The states are ESTABLISHED and CLOSE_WAIT.
member_has_no_client() { no_match -E "^ *[0-9]+: [0-9A-F]+:$(printf %04X $((BASE + 1792))) [0-9A-F:]+ 0[18] " /proc/net/tcp; }

all_cycles() { # COUNT; do not call inside t
    local kind
    MEMBERS=1 t "a member is up" up
    t "the keyring has a key" make_key first
    for kind in $("$BUILD/tests/standalone/open_cycles"); do
        t "$1 cycles of $kind leave memory, descriptors and thread keys level" cycles_of "$kind" "$1" >"$DIR/$kind.result" &
    done
    wait
    cat "$DIR"/*.result
    t "every kind has passed" no_match '^not ok' "$DIR"/*.result
    t "the member has closed all of those connections" wait_ok 10 "the member's sockets" member_has_no_client
    sed 's/^/# /' "$DIR/growth"
}
