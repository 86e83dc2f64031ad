#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Makes the README's docs/console.png from a real cluster, after MINUTES of signing (60 fill the graphs).
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
# shellcheck source=tests/lib/browser.sh
. "$here/tests/lib/browser.sh"

work() {
    local end=$((SECONDS + 60 * ${MINUTES:-60}))
    make_key first || return
    while [ "$SECONDS" -lt "$end" ]; do
        client sign demo first --in "$here/README.md" --out "$DIR/signature" --pin-file "$(pin demo)" && rm "$DIR/signature" || return
        sleep "$((RANDOM % 3)).3"
    done
}
t "a cluster with a console starts" up
t "an administrator account is created" admin m1 account create alice admin --po-pin-file "$(pin po)"
t "an application signs" work
t "the screenshot is saved" in_browser screenshot "$here/docs/console.png"
e2e_finish
