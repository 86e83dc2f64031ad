#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Under RINGKEEP_DEBUG, the PKCS#11 module names the policy that forbids a call, whether the module or the core refuses it.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/blobs.sh
. "$here/tests/lib/blobs.sh"
export MEMBERS=1 RINGKEEP_CONF=$DIR/client/ringkeep.conf
named() { # named KEYRING GROUP
    RINGKEEP_DEBUG=1 foreign python3 "$here/tests/lib/policy_refusals.py" "$BUILD/libringkeep-pkcs11.so" "$1" "$(pin demo)" "$2"
}
t "a cluster is up" up
t "the default policies are named" named demo defaults
t "the policies that restrain the KRSO are named" named demo officer
t "a keyring is in FIPS mode" new_keyring fips non_fips=0
t "FIPS mode is named for mechanisms, curves and parameters" named fips fips
t "a keyring has tight policies" new_keyring tight core_gcm_iv=1 \
    {rsa_pkcs,sign_unconfirmed,secret_wrap,secret_unwrap,private_unwrap,multipurpose,change_attributes,non_local_sign}=0
t "each tight policy is named" named tight tight
t "key management is turned off" as_user policy set --keyring tight --policy key_management --value 0 --yes
t "the policy key_management is named" named tight frozen
t "the client is registered for STC" as_user stc register demo own "$DIR/client/client.spki"
sed -i '/^\[client\]/a stc = yes' "$RINGKEEP_CONF"
t "the policies are also named over STC" named demo defaults
e2e_finish
