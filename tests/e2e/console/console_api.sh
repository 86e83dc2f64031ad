#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests the web console's server on one member, without a browser: sessions, sign-in, guards, keys and bundles.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/console.sh
. "$here/tests/lib/console.sh"
prints_link() { CONSOLE=1 MEMBERS=1 up | grep "http://127.0.0.1:$((BASE + 1790))/#link="; }
t "make up prints a link to the console" prints_link
t "a monitor account is created" admin m1 account create mia monitor --po-pin-file "$(pin po)"
t "an OpenID provider is configured" console_oidc m1 mia
t "scheduled backups are off" admin m1 backup schedule 0
t "a recovery key is created" admin m1 backup key 1 ann --out shares --po-pin-file "$(pin po)"
/usr/bin/python3 "$here/tests/e2e/console/console_api.py" sessions guards oidc keys bundle backup audit passwords || e2e_failed=1
e2e_finish
