# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Runs a long-lived client that logs in once (tests/standalone/long_client) as a coprocess on file descriptors 7 and
# 8. Source after e2e.sh.
program() { # program CONF: starts the client; do not call inside t
    coproc program { "$BUILD/tests/standalone/long_client" "$1" demo "$(pin demo)" 2>&1; }
    # shellcheck disable=SC2154
    exec 7<&"${program[0]}" 8>&"${program[1]}"
}
next_line_matches() { # next_line_matches PATTERN: matches the client's next line
    local line=
    read -r -t 90 line <&7
    echo "it said: $line"
    [[ $line =~ $1 ]]
}
ready() { next_line_matches '^ready$'; }
asked() { # asked COMMAND PATTERN: sends COMMAND and matches the reply
    echo "$1" >&8
    next_line_matches "$2"
}
