#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `make test-release [RELEASE=13]`: runs CI's tests in a root of that Debian release, by default the one that this
# machine does not run, with its own packages and build directory. ONLY and JOBS work as in run.sh.
# shellcheck source=deploy/lib.sh
. "$(dirname "$0")/../../deploy/lib.sh"
"$repo/deploy/install.sh" container
# shellcheck source=tests/lib/release_root.sh
. "$repo/tests/lib/release_root.sh"
release=${1:-$(other_release)}
why=$(release_unavailable_reason)
[ -z "$why" ] || fail "no Debian $release can be made here: $why"
release_make "$release"
in_release "$release" sh -c 'apt-get update -qq && apt-get install -y -qq --no-install-recommends make >/dev/null'
in_release "$release" env SUITE=ci ONLY="${ONLY:-}" ${JOBS:+"JOBS=$JOBS"} make -C "$repo" --no-print-directory test
