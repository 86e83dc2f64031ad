#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# An application uses an HA group of two clusters as the Crypto User.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/app.sh
. "$here/tests/lib/app.sh"
# shellcheck source=tests/lib/ha.sh
. "$here/tests/lib/ha.sh"
trap 'ha_end; e2e_end' EXIT
t "two clusters are up" two_clusters
t "the first has a CU and a key" add web --keyring demo --officer-file "$HA_PIN" --key tls
t "the second has a CU with the same password" second app add web --keyring demo --officer-file "$HA_PIN" \
    --pin-file "$DIR/web/pin" --po-pin-file "$(second pin po)"
t "they form a group" make_group
t "the officer wraps a key" wrap_data grouped demo-ha
t "both let the CU unwrap" both krso --policy cu_unwrap=1
sed -i '/^\[client/a role = CU' "$HA_CONF"
t "CKU_USER is the CU on the group's slot" as_crypto_user "$HA_CONF" demo-ha web/pin "$HA_PIN"
t "no role has lost an attempt" both unspent demo
t "the CU has session keys on the group's slot" session_keys "$HA_CONF" demo-ha web/pin
t "imported and unwrapped ones outlive the first cluster" session_keys "$HA_CONF" demo-ha web/pin kill -STOP "$(daemon_pid m1)"
e2e_finish
