# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Helpers that set and read a key's enforced state. Source after key_copies.sh.
config() { as_user key config demo "$@"; }
disabled() { refused_text 1 'key is disabled' "$@"; }
guards() { as_user --json key list "$1" --keys | json "', '.join(*[r['guards'] for r in d['rows'] if r['label'] == '$2'])"; }
states() { as_user --json key show "$1" "$2" | json '" ".join(v["state"] for v in d["versions"])'; }
tool() { RINGKEEP_CONF=$DIR/client/ringkeep.conf foreign pkcs11-tool --module "$BUILD/libringkeep-pkcs11.so" "$@"; }
undeletable() { # TYPE LABEL; 0x1b is CKR_ACTION_PROHIBITED
    refused_text 1 '0x1b' tool --token-label demo --login --pin "$(cat "$(pin demo)")" --delete-object --type "$1" --label "$2"
}
keeps_record() { # NAME
    refused_text 1 '0x1b' tool --token-label demo --login --pin "$(cat "$(pin demo)")" --delete-object --type data --application-label "$1"
}
changes_nothing() { # KEY COMMAND...
    local before fields='{k: v for k, v in d.items() if not k.startswith("last_")}'
    before=$(as_user --json key show demo "$1" | json "$fields") && "${@:2}" &&
        is "$(as_user --json key show demo "$1" | json "$fields")" "$before"
}
pkcs11_sees() { # LABEL protected|unprotected
    RINGKEEP_CONF=$DIR/client/ringkeep.conf foreign python3 -B "${here:?}/tests/states/protected.py" "$BUILD/libringkeep-pkcs11.so" "$(pin demo)" "$@"
}
can() { # WORDS LABEL...: what PKCS#11 can do with these secret keys of demo, or of KEYRING (tests/states/abilities.py)
    is "$(RINGKEEP_CONF=${CONF:-$DIR/client/ringkeep.conf} foreign python3 -B "$here/tests/states/abilities.py" \
        "$BUILD/libringkeep-pkcs11.so" "$(pin demo)" "${KEYRING:-demo}" "${@:2}")" "$1"
}
