# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Helpers for the tests of CA rotation; source after e2e.sh. They work in $DIR.
# shellcheck source=tests/lib/rollover.sh
. "${here:?}/tests/lib/rollover.sh"
cd "$DIR" && echo data >data || exit 1

ca() { admin "${AT:-m1}" ca rotate "$@"; }
rotate() { ca "$@" "${po[@]}"; }
ca_field() { [[ $(ca status --json) =~ \"$1\":\ \"?([^\",}]*) ]] && echo "${BASH_REMATCH[1]}"; }
ca_is() { is "$(ca_field "$1")" "$2"; }
ca_reaches() { wait_ok 15 "$1 to be $2" ca_is "$1" "$2" || { ca status; return 1; }; }
lists() { ca status | tee /dev/stderr | grep -E "^ *$1"; }
omits() { ca status >listed && ! grep -E "^ *$1" listed; }
as() { "$BUILD/ringkeep" --config "$DIR/$1/ringkeep.conf" "${@:2}"; }
register() { admin m1 client register "$1" --out "$DIR/$1" "${po[@]}" && admin m1 keyring assign demo "$1" "${po[@]}"; }
signs() { as "$1" sign demo 01 --mechanism ECDSA_SHA256 --in data --out signature "${krco[@]}"; }
new_key() { client key create demo --type ec:P-256 --label key --id 01 "${krco[@]}"; }
holds() { is "$(grep -c BEGIN "$1")" "$2"; }
fingerprint() { openssl x509 -noout -fingerprint -sha256 -in "$1" | cut -d = -f 2; }
has_new_ca() { is "$(fingerprint "$1/ca.crt" | tr -d : | tr A-F a-f)" "$(ca_field ca_fingerprint)"; }
# is_renewed DIRECTORY FILE: DIRECTORY/ca.crt begins with the cluster's current CA, which issued DIRECTORY/FILE.
is_renewed() { has_new_ca "$1" && openssl verify -trusted <(openssl x509 -in "$1/ca.crt") "$1/$2"; }
# Waits over a minute, because a renewal request whose worker is killed is blocked for that long.
members_renew() { for m; do wait_ok 70 "the certificate of $m" is_renewed "$m/tls" server.crt || return 1; done; }
restart_daemon() {
    local old
    old=$(daemon_pid "$1") && kill -KILL "$old" && wait_ok 20 "its end" test ! -e "/proc/$old" &&
        wait_ok 30 "$1" member_is "$1" authorized
}
