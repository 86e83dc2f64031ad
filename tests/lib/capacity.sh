# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# For tests that reach limits. Source it after e2e.sh, and work in $DIR.
# shellcheck source=tests/lib/kmip_apps.sh
. "${here:?}/tests/lib/kmip_apps.sh"
export RINGKEEP_CONF=$DIR/client/ringkeep.conf

po() { admin m1 "$@" --po-pin-file "$(pin po)"; }
# times_of COUNT COMMAND...: runs the command with each number in place of an @.
times_of() {
    local n words=("${@:2}")
    for n in $(seq "$1"); do "${words[@]//@/$n}" >/dev/null || return; done
}
member_logs() { grep -E " warn .*$1" "$DIR/m1/log/ringkeepd.log"; }
status_says() { admin m1 --json status | grep -E -- "$1"; }
# is_named LIMIT FINDING COMMAND...: the command fails, and its error, the log and `status` name the limit.
is_named() { refused_text 1 "$1" "${@:3}" && member_logs "$1" && status_says "$2"; }
gateway_names() { grep -E " warn .*$1" gateway/gateway.log && refused_text 0 "warn .*$1" gateway gateway check; }
kmip_gateway() { kmip_setup gateway 1 --pin-file "$(pin demo)" --kmip-pin-file "$(pin demo)"; }
