#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `make windows-test [ONLY=a,b]`: runs the other scripts of this directory in turn, with one Wine prefix.
# shellcheck source=tests/windows/lib.sh
. "$(dirname "$0")/lib.sh"
mapfile -t scripts < <(basename -s .sh "$here"/tests/windows/*.sh | grep -vxE 'lib|run' | grep -E "$(tr , '|' <<<"${ONLY:-.}")")
[ ${#scripts[@]} -gt 0 ] || fail "no script of tests/windows matches '$ONLY'"
for script in "${scripts[@]}"; do
    echo "# $script"
    env -u BIN RINGKEEP_TEST_WINEPREFIX="$WINEPREFIX" "$here/tests/windows/$script.sh" || { echo "not ok $script"; e2e_failed=1; }
done
e2e_finish
