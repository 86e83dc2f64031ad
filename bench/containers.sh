#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `make bench-containers`: compares P-256 signing on a member in two unprivileged containers, limited to 256 MiB, with
# a member in one container. Both have two workers. They take turns for ROUNDS (4) rounds of SECONDS_EACH (3) seconds,
# with DEPTH (64) calls in flight. It needs root.
repo=$(cd "$(dirname "$0")/.." && pwd)
top=$(mktemp -d "${TMPDIR:-/tmp}/ringkeep-bench.XXXXXX")
DIR=$top
trap 'rm -rf "$top"' EXIT
# shellcheck source=deploy/compose/lib.sh
. "$repo/deploy/compose/lib.sh"
# shellcheck source=deploy/trial/steps.sh
. "$repo/deploy/trial/steps.sh"
# shellcheck source=tests/lib/containers.sh
. "$repo/tests/lib/containers.sh"
need_engine
[ "$EUID" -eq 0 ] || fail "run this benchmark as root, which prepares the volumes"
trap 'containers_end; rm -rf "$top"' EXIT
trap 'exit 130' INT TERM
containers_begin

DIR=$top/two
apply_fs_group m1
run_core m1
run_daemon m1
make_secrets 1
serve >/dev/null

DIR=$top/one
mkdir -p "$DIR/m1/data"
ln -s data/ctl "$DIR/m1/socket"
docker run -d "${confined[@]}" --cap-add={CHOWN,IPC_LOCK,KILL,SETGID,SETUID} --network "$(network)" --ip "$(address m2)" \
    -v "$DIR/m1/data:/var/lib/ringkeep" "$RINGKEEP_IMAGE" m1 "$(address m2)" >/dev/null
make_secrets 1
serve >/dev/null

order=(one two)
for _ in $(seq "${ROUNDS:-4}"); do
    for side in "${order[@]}"; do
        printf '%s ' "$side"
        "$BUILD/ringkeep-bench" p256_sign "$top/$side/client/ringkeep.conf" demo "$top/$side/secrets/demo.pin" \
            "${SECONDS_EACH:-3}" "${DEPTH:-64}" 0 "" ""
    done
    order=("${order[1]}" "${order[0]}")
done >"$top/figures"
awk '{ ops[$1] += $4; errors += $7 }
    END { printf "bench two_containers ratio=%.3f ops=%.0f errors=%d base=%.0f\n", ops["two"] / ops["one"], 2 * ops["two"] / NR, errors, 2 * ops["one"] / NR }' "$top/figures"
