#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A copy of an ordinary key returns after the key was rotated, and its first version was trimmed.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/key_returns.sh
. "$here/tests/lib/key_returns.sh"
cd "$DIR" && umask 077 || exit
ordinary_key() { key create --label orders --type aes:256 && key extract orders --out blob; }
t "a cluster is up" returns_up
t "an ordinary key is extracted" ordinary_key
t "it is rotated, and version 1 is trimmed" eval 'key rotate orders && trim_key orders 2'
t "the key is protected" key config orders --deletion protect
t "the blob is inserted" key insert blob
t "version 1 has returned" refused_text 0 'secret key.* orders( |$)' objects_of demo
first=$(objects_of demo | grep -E 'secret key.* orders( |$)' | grep -oE '[0-9a-f]{32}' | head -1)
t "it is protected" refused_text 1 'protected' key destroy "$first"
e2e_finish
