# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Helpers for the tests of keys' last uses. They work in $DIR, on the keyring demo or KEYRING, as the client in CONF.
owner() { "$BUILD/ringkeep" --config "${CONF:-$DIR/client/ringkeep.conf}" --pin-file "$(pin demo)" "$@"; }
keys() { owner key "$1" "${KEYRING:-demo}" "${@:2}"; }
sign_by() { echo text >text && rm -f signature && owner sign "${KEYRING:-demo}" "$1" --in text --out signature; }
use_field() { keys list --keys --json | json "next(r for r in d['rows'] if r['label'] == '$1')['$2']"; } # LABEL FIELD
use_is() { is "$(use_field "$1" use_state)" "$2"; }
used_by() { is "$(use_field "$1" last_client)" "$2"; }
unused_are() { # unused_are "LABEL..." PERIOD [OPTION...]
    local found
    found=$(keys list --json --unused "${@:2}" | json '" ".join(r["label"] for r in d["rows"])') && is "$found" "$1"
}
left_out() { # left_out REASON COUNT PERIOD: no key is listed, and the answer says that it is incomplete
    keys list --json --unused "$3" >unused.json
    is "$? $(json '[d["rows"], d["complete"], d["unknown_reasons"]]' <unused.json)" "8 [[], False, {'$1': $2}]"
}
with_errors() { "$@" 2>&1; }
restart_only_member() {
    stop_member m1 && start_member m1 && wait_ok 60 m1 member_is m1 sealed &&
        admin m1 cluster unseal --co-pin-file "$(pin co)" && wait_ok 60 "a healthy member" admin m1 status --check
}
# A use counts until the end of its hour, so `--unused 0s` omits a used key only within that hour. Waits for the next
# hour if this one has at most SECONDS left.
stay_within_hour() { # SECONDS
    local left=$((3600 - EPOCHSECONDS % 3600))
    [ "$left" -gt "$1" ] || sleep $((left + 1))
}
