#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `make test-changed`: runs the short and long tests for what differs from the commit SINCE. With LIST=1, it only names
# them, each with a file that selects it. ONLY=a,b narrows the selection. The arguments are the purposes of
# deploy/toolchain/packages.txt that long tests need.
set -euo pipefail
cd "$(dirname "$0")/../.."
# shellcheck source=tests/run/suites.sh
. tests/run/suites.sh
command -v python3 >/dev/null && command -v git >/dev/null || deploy/install.sh run lint/style
selection=$(tests/run/changed.py since "${SINCE:-}")
[ -n "$selection" ] || exit 0
case ${LIST:-0} in 0 | no) ;; *) echo "$selection" && exit 0 ;; esac
mapfile -t names < <(cut -d' ' -f1 <<<"$selection")

deploy/install.sh build run
for name in "${names[@]}"; do
    if in_long_suite "$name" || is_long "$name"; then
        deploy/install.sh "$@"
        break
    fi
done
only=$(printf '^%s$,' "${names[@]}")
# The variables of make's command line would otherwise reach the tests, and override ONLY in their calls of make.
exec env -u SINCE -u LIST -u MAKEFLAGS FULL=1 ONLY="$only" tests/run/run.sh
