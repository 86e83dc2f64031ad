#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Every call on an HA group succeeds at once after its logins have ended, while they are pending, and with a member down.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/ha.sh
. "$here/tests/lib/ha.sh"
trap 'ha_end; e2e_end' EXIT
MEMBERS=1 t "two clusters start" two_clusters
t "the HA group is created" make_group
end_login() {
    client keyring password demo --pin-file "$HA_PIN" --new-pin-file "$(pin po)" --end-sessions &&
        client keyring password demo --pin-file "$(pin po)" --new-pin-file "$HA_PIN"
}
end_logins() { both end_login; }
every_row() {
    local step
    mkfifo "$DIR/answers" || return
    # shellcheck disable=SC2094 # it is a pipe
    "$BUILD/tests/standalone/ha_rows" "$HA_CONF" "$HA_PIN" <"$DIR/answers" 3>&1 >"$DIR/rows" |
        while read -r step; do
            "$step" >&2 </dev/null
            echo $?
        done >"$DIR/answers"
    [ "${PIPESTATUS[0]}" = 0 ] || { grep -v ^passed "$DIR/rows"; return 1; }
}
t "every row of virtual.def outlasts each fault" every_row
e2e_finish
