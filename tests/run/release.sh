#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `make test-release RELEASE=13`: runs `make test` in that Debian release (release_root.sh), with its own packages
# and build directory. ONLY and JOBS work as in run.sh.
# shellcheck source=deploy/lib.sh
. "$(dirname "$0")/../../deploy/lib.sh"
"$repo/deploy/install.sh" container
# shellcheck source=tests/lib/release_root.sh
. "$repo/tests/lib/release_root.sh"
why=$(release_hindrance)
[ -z "$why" ] || fail "no Debian ${1:-} can be made here: $why"
release_make "${1:?RELEASE=12 or 13}"
in_release "$1" sh -c 'apt-get update -qq && apt-get install -y -qq --no-install-recommends make >/dev/null'
in_release "$1" env ONLY="${ONLY:-}" ${JOBS:+"JOBS=$JOBS"} make -C "$repo" --no-print-directory test
