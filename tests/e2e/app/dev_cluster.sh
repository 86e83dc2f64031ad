#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `ringkeep dev` gives a command a keyring, and then removes it. dev_long.sh covers signals, options and other users.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
mkdir "$DIR/tmp" && cd "$DIR" && chmod 755 . || exit 1
export TMPDIR=$DIR/tmp PATH=$BUILD:$PATH
cat >application <<'END'
ringkeep key create "$RINGKEEP_KEYRING" --label first --pin-file "$RINGKEEP_PIN_FILE"
ringkeep key export-public "$RINGKEEP_KEYRING" first --out public.pem --pin-file "$RINGKEEP_PIN_FILE"
ringkeep sign "$RINGKEEP_KEYRING" first --in application --out signature --pin-file "$RINGKEEP_PIN_FILE"
END
t "a command signs in a temporary cluster" ringkeep dev -- sh -e application
t "its signature verifies" openssl dgst -sha256 -verify public.pem -signature signature application
t "the cluster's files are gone" prints_nothing ls -A tmp
e2e_finish
