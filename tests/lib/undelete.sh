# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Helpers for the deleted keys of the keyring $R. Source after blobs.sh, and run in $DIR.
R=demo
key() { as_user key "$1" "$R" "${@:2}"; }
deleted() { key deleted --json | jq -r ".rows[] | $1" | paste -sd ' '; }
deleted_are() { is "$(deleted .label)" "$*"; }
contents() { key list --linearizable --json | jq -c '[.rows[] | del(.handle)] | sort'; }
contents_are() { is "$(contents)" "$(<"$1")"; }
grant_grace() { as_user policy set --keyring "$R" --policy key_grace_days --value 7; }
keeps_handles() {
    RINGKEEP_CONF=$DIR/client/ringkeep.conf foreign python3 -B "${here:?}/tests/lib/undeleted_handles.py" "$BUILD/libringkeep-pkcs11.so" "$R" "$(pin demo)"
}
advised() { # VERB COMMAND...: runs COMMAND, and then the `key VERB` that it prints
    local words
    read -ra words < <("${@:2}" 2>&1 | sed -n "s/.*run: ringkeep key $1 //p") && as_user key "$1" "${words[@]}"
}
import_with_certificate() { # LABEL [OPTION...]: writes LABEL.key and LABEL.pub
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "/CN=$1" -keyout "$1.key" -out "$1.crt" &&
        openssl pkey -in "$1.key" -pubout -out "$1.pub" && cat "$1.crt" "$1.key" >"$1.pem" && key import "$1.pem" --label "$@"
}
