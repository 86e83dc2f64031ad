#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Times a new process's first signature, as an application of `app add`, beside the same with an earlier commit, by default
# the last release. Each has three members, and they take turns. Part of `make bench-servers`.
#   bench/app_signature.sh [COMMIT | DIRECTORY OF BUILT SOURCES]
# shellcheck source=bench/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/lib/release_build.sh
. "$here/tests/lib/release_build.sh"
PROOF_S=10.5 # a core skips the slow hash for LIMIT_PROOF_MS after a correct login
if [ -d "${1:-}" ]; then tree=$(realpath "$1"); else tree=$(release_build "${1:-$LAST_RELEASE}" programs); fi
earlier() { DIR=$DIR/earlier BASE=$((BASE + 50)) BUILD=$tree/build/dev BIN=$tree/build/dev here=$tree "$@"; }
stop_earlier() {
    local code=$?
    earlier "$tree/deploy/down.sh" >/dev/null 2>&1 || true
    return "$code"
}
trap 'set +e; stop_earlier; bench_end' EXIT

prepare() { mkdir -p "$DIR" && cluster_up && add_application web --key tls; }
first_signature_us() {
    local began=${EPOCHREALTIME/[.,]/}
    "$BUILD/ringkeep" --config "$DIR/web/ringkeep.conf" --pin-file "$DIR/web/pin" sign web tls --in "$here/VERSION" --out "$DIR/once.sig" \
        >/dev/null || fail "the application did not sign"
    echo $((${EPOCHREALTIME/[.,]/} - began))
}

chmod 711 "$DIR"
prepare
earlier prepare
for _ in $(seq "${ROUNDS:-3}"); do
    sleep "$PROOF_S"
    now=$(first_signature_us)
    sleep 1 # the members finish that login's writes
    before=$(earlier first_signature_us)
    awk -v now="$now" -v before="$before" 'BEGIN { printf "bench app_first_signature ratio=%.3f ms=%.1f earlier_ms=%.1f\n", now / before, now / 1000, before / 1000 }'
done >"$DIR/rounds"
medians <"$DIR/rounds"
