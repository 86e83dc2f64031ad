# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Helpers for the keys of base_keys.py. Source it after e2e.sh.
export MEMBERS=1 RINGKEEP_CONF=$DIR/client/ringkeep.conf
keys() { foreign python3 "${here:?}/tests/lib/base_keys.py" "$BUILD/libringkeep-pkcs11.so" demo "$(pin demo)" "$@"; }
show() { client key show demo "$@" --pin-file "$(pin demo)"; }
shown() { # shown FIELD VALUE LABEL...
    local label
    for label in "${@:3}"; do is "$label $(show "$label" --json | jq -r "select(.ok).$1")" "$label $2" || return; done
}
sign_everything() { keys signs "$@" && shown refuses_messages null "$@"; }
refuse_and_say_so() { keys refuses "$@" && shown refuses_messages true "$@"; }
