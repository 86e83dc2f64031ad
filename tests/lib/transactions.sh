# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Runs tests/standalone/transaction_client with $CONF on $SLOT. Source after tests/lib/e2e.sh.
transact() { "$BUILD/tests/standalone/transaction_client" "${CONF:-$DIR/client/ringkeep.conf}" "${SLOT:-demo}" "$(pin demo)" "$@"; }
interrupted() { # interrupted NAME COMMAND...: rotates NAME, and runs COMMAND MEMBER between staging and commit
    local member
    rm -f "$DIR/resume" && mkfifo "$DIR/resume" || return
    # shellcheck disable=SC2094 # it is a pipe
    transact "$1" pause <"$DIR/resume" | {
        exec 5>"$DIR/resume"
        read -r member && echo "$member" >"$DIR/staged_at" && "${@:2}" "$member" >&2 5>&- </dev/null && echo >&5
        exec 5>&-
        cat
    }
    return "${PIPESTATUS[0]}"
}
watch_begin() { # watch_begin NAME; do not call inside t
    mkfifo "$DIR/watching" && exec 6<>"$DIR/watching"
    transact "$1" watch <"$DIR/watching" >"$DIR/watched" 6>&- &
    watcher=$!
    wait_for 20 "the watcher" test -s "$DIR/watched"
}
watch_end() { # watch_end VERSION; do not call inside t
    t "a running application reaches version $1" wait_ok 20 "that version" grep -qx "$1" "$DIR/watched"
    echo >&6
    wait "$watcher" || echo failed >>"$DIR/watched"
    t "none of its calls failed, and all its data decrypts" is "$(tail -n 2 "$DIR/watched" | xargs)" "$(($1 - 1)) $1"
}
