# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Helpers for the tests of `status --production`. They ask m1, or the member in AT.
po() { admin "$@" --po-pin-file "$(pin po)"; }
check_field() { # check_field CHECK FIELD...
    admin "${AT:-m1}" --json status --production |
        json "' '.join(str(r.get(f, '')) for r in d['rows'] if r['check'] == '$1' for f in '${*:2}'.split()).strip()"
}
result_is() { is "$(check_field "$1" result)" "$2"; }
finds() { is "$(check_field "$1" result members | tr -d ,)" "finding${2:+ $2}"; } # CHECK ["m1 m2"]
# paste_fix CHECK [OPTION...]: runs the finding's command where it says. The options stand for what a user would type at
# the prompts, and the sed script in FILL replaces the placeholders.
paste_fix() {
    local fix places place typed=("${@:2}")
    fix=$(check_field "$1" fix | sed "${FILL:-}") && places=$(check_field "$1" fix_on | tr -d ,) && [ -n "$fix" ] || return
    # shellcheck disable=SC2317 # the fix calls it
    ringkeep() { admin "$place" "$@" "${typed[@]}"; }
    for place in ${places:-m1}; do eval "$fix" || return; done
}
fixes() { result_is "$1" finding && paste_fix "$@" && wait_ok 10 "the check $1" result_is "$1" passed; }
says() { check_field "$1" problem | grep -E -- "$2" || { check_field "$1" result problem; return 1; }; } # CHECK PATTERN
# breaks CHECK PATTERN COMMAND... [-- OPTION...]: the check passes, COMMAND breaks the protection but leaves its
# configuration in place, the check finds a problem that matches PATTERN, and it passes again after its printed fix.
# OPTION and FILL are those of paste_fix. Define a function for each other program in the fix, such as systemctl. THEN names
# a function for what the finding's text asks for beside the command. Each wait takes at most WITHIN seconds.
breaks() {
    local check=$1 pattern=$2 damage=() within=${WITHIN:-20}
    shift 2
    while [ $# -gt 0 ] && [ "$1" != -- ]; do damage+=("$1") && shift; done
    wait_ok "$within" "a pass of $check before the damage" result_is "$check" passed && "${damage[@]}" &&
        wait_ok "$within" "the finding of $check" says "$check" "$pattern" && result_is "$check" finding &&
        paste_fix "$check" "${@:2}" && "${THEN:-true}" && wait_ok "$within" "a pass of $check after its fix" result_is "$check" passed
}
open_findings() { admin m1 --json status --production | json '",".join(r["check"] for r in d["rows"] if r["result"] == "finding")'; }
reports() { wait_ok 20 "the status of $1: $2" status_has "$@"; }
checklist_up() {
    up && (umask 077 && echo the-auditors-password >"$(pin auditor)") &&
        wait_ok 30 "all answers" result_is unchecked passed && wait_ok 30 "health" result_is health passed
}
# run_gateway CLIENT PORT: starts a gateway in CLIENT.run with that client of `app add`. It needs deploy/gateway_lib.sh.
run_gateway() (
    mkdir -m 700 "$DIR/$1.run" && cd "$DIR/$1.run" &&
        "$BUILD/ringkeep-gateway" --config gateway.conf setup --no-start --address "127.0.0.1:$((BASE + $2))" --keyring demo \
            --client "../$1/ringkeep.conf" --pin-file "$(pin demo)" && gateway_start "$1.run"
)
# on_client DIRECTORY COMMAND...: while the command runs, fixes are pasted on that client.
on_client() (
    directory=$1
    # shellcheck disable=SC2317 # the command calls it
    paste_fix() { RINGKEEP_CONF=$DIR/$directory/ringkeep.conf PATH=$BUILD:$PATH bash -c "$(check_field "$1" fix) ${*:2}"; }
    "${@:2}"
)
