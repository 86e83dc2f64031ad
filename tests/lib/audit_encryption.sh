# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Helpers for the tests of encrypted audit records. Source it after e2e.sh. They work in $DIR.
new_pin() { (umask 077 && echo "the-password-of-$1" >"$(pin "$1")"); }
auditor() { admin "$@" --auditor-pin-file "$(pin "${PIN:-auditor}")"; }
encryption() { auditor "$1" audit encryption "${@:2}"; }
mode_is() { admin "$1" --json audit status | grep -q "\"encryption\": *\"$2\""; }
offline() { "$BUILD/ringkeep" --socket "$DIR/no-member" "$@"; }
# hides MEMBER TEXT [KEY]: a new note can be read with the key, and is in none of the member's files.
hides() {
    admin "$1" audit note "$2" &&
        wait_ok 10 "the record" refused_text 0 "\"note\":\"$2\"" admin "$1" audit search "$2" --decrypt-key first.key ${3:+--decrypt-key "$3"} &&
        no_match -r -l -- "$2" "$1/audit" "$1/core/audit" "$1/log"
}
shows() { admin "$1" audit note "$2" && refused_text 0 "\"note\":\"$2\"" admin "$1" audit export; }
decrypts_independently() {
    /usr/bin/python3 "${here:?}/tests/e2e/audit/audit_decrypt.py" first.key "$1" >plain && test -s plain &&
        offline audit search --in "$1" --decrypt-key first.key | cmp - plain
}
new_member() { # new_member NUMBER
    mkdir "m$1" && cp "$(pin so-m1)" "$(pin "so-m$1")" || return
    printf '[member]\nname = m%s\nclient = 127.0.0.1:%s\npeer = 127.0.0.1:%s\nadmin = 127.0.0.1:%s\n[paths]\nsocket = ctl/admin.sock\n' \
        "$1" $((BASE + 1782 + 10 * $1)) $((BASE + 1783 + 10 * $1)) $((BASE + 1785 + 10 * $1)) >"m$1/ringkeepd.conf"
    start_member "m$1" && init_core "m$1"
}
