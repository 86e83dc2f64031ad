# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# For scripts after e2e.sh: a program that logs in once and goes on (tests/standalone/long_client), as
# a coprocess on 7 and 8.
program() { # program CONF; not within t
    coproc program { "$BUILD/tests/standalone/long_client" "$1" demo "$(pin demo)" 2>&1; }
    # shellcheck disable=SC2154
    exec 7<&"${program[0]}" 8>&"${program[1]}"
}
says() { # says PATTERN: its next line
    local line=
    read -r -t 90 line <&7
    echo "it said: $line"
    [[ $line =~ $1 ]]
}
ready() { says '^ready$'; }
asked() { # asked COMMAND PATTERN
    echo "$1" >&8
    says "$2"
}
