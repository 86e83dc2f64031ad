#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs the PKCS#11 and multi-part test applications through STC, with policy 37 on. Then lets a channel expire.
# shellcheck source=tests/lib/clock_shift.sh
. "$(dirname "$0")/../../lib/clock_shift.sh"
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/stc.sh
. "$here/tests/lib/stc.sh"
export RINGKEEP_CONF=$DIR/secure/ringkeep.conf
module=$BUILD/libringkeep-pkcs11.so programs=$BUILD/tests/standalone
shifts=$(clock_shift_begin && echo yes)
daemon=$BUILD/tests/stc/bin/ringkeepd # the test daemon, used here only to observe handshakes
BIN=${daemon%/*} MEMBERS=1 t "one member is up" up
t "an STC client is registered" register_secure
t "policy 37 makes STC mandatory" secure policy set --keyring demo --policy 37=1
"$programs/p11_ops" "$module" "$(pin demo)" || e2e_failed=1
"$programs/p11_keys" "$module" "$(pin demo)" "$RINGKEEP_CONF" || e2e_failed=1
"$programs/named_client" "$RINGKEEP_CONF" "$(pin demo)" api || e2e_failed=1
"$BUILD/tests/conformance/conformance" "$module" demo "$(pin demo)" objects changes operations programs three fork || e2e_failed=1

(umask 077 && echo first-password >"$(pin first)")
keyring() { # keyring NAME ROLE OPTION...: creates an STC-only keyring with demo's password
    admin m1 keyring create "$1" --co-pin-file "$(pin co)" --password-pin-file "$(pin first)" --policy 37=1 "${@:3}" &&
        admin m1 keyring assign "$1" secure --po-pin-file "$(pin po)" &&
        "$BUILD/ringkeep" keyring password "$1" --role "$2" --pin-file "$(pin first)" --new-pin-file "$(pin demo)" &&
        secure stc register "$1" secure
}
t "a keyring is created with policy 37 on" keyring parts krco --policy 9=1
in_parts() { is "$(printf '%s\n' "$@" | "$programs/parts_client" "$RINGKEEP_CONF" parts "$(pin demo)" | tee /dev/stderr | grep -c '^ok')" $#; }
t "multi-part signatures and digests work through STC" in_parts 'key ec' begin more tamper more end
t "background RSA key generation works through STC" in_parts 'long 4096'
t "a dual-identity keyring is created with policy 37 on" keyring two krso --identity dual
"$programs/p11_roles" "$module" two "$(cat "$(pin demo)")" || e2e_failed=1
t "keyring policy 51 is turned on" secure policy set --keyring two --policy 51=1
"$programs/p11_roles" "$module" two "$(cat "$(pin demo)")" anew || e2e_failed=1
if openssl_has_ml_kem; then
    t "an ML-KEM key is generated through STC" secure key create demo --type ml-kem:768 --label kem
    t "ML-KEM encapsulation works through STC" secure key encapsulate demo kem --type aes:256 --label sent --out "$DIR/capsule"
    t "ML-KEM decapsulation works through STC" secure key decapsulate demo kem --type aes:256 --label received --in "$DIR/capsule"
fi

if [ -n "$shifts" ]; then
    application secure marker
    t "an application opens an STC channel and signs" gives OK key label sign
    hours=0
    for command in sign list secret; do
        : >"$DIR/m1/ctl/results"
        clock_shift $((++hours * 3601))
        t "an hour later, $command needs no password" gives OK "$command"
        t "the expired channel was replaced by a new handshake" grep '^OPEN OK' "$DIR/m1/ctl/results"
    done
else
    skip "a channel gets new keys every hour" "needs root and a mount namespace"
fi
e2e_finish
