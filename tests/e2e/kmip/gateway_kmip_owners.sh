#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `ringkeep-gateway kmip-import` and `kmip-assign`. gateway_kmip_long.sh repeats these checks on three members.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/kms_kmip.sh
. "$here/tests/lib/kms_kmip.sh"
# shellcheck source=tests/lib/blobs.sh
. "$here/tests/lib/blobs.sh"
MEMBERS=1 t "a member is up" up
t "the default keyring is deleted to free its label" erase_keyring demo
t "a keyring allows readable keys" new_keyring demo readable_derived=1
t "a gateway starts" both_up gateway $((8200 + BASE)) "export_keys = yes"
t "an isolating gateway starts" both_up gateway2 $((8210 + BASE)) {export_keys,export_private_keys,isolate_clients,all_attributes}" = yes"
allow_all() { gateway_stop gateway2 && sed -i '/^allow/d' "$DIR/gateway2/gateway.conf" && gateway_start gateway2; }
t "it accepts a second client" allow_all
by_default() { gateway_stop gateway2 && sed -i 's/^isolate_clients/# &/' "$DIR/gateway2/gateway.conf" && gateway_start gateway2; }
as_stated() { gateway_stop gateway2 && sed -i 's/^# isolate_clients/isolate_clients/' "$DIR/gateway2/gateway.conf" && gateway_start gateway2; }
t "it starts without isolate_clients" by_default
rules kmip_moving unstated gateway gateway2
rules kmip_moving nameless gateway gateway2
t "it starts with the setting again" as_stated
rules kmip_moving nameless gateway gateway2
rules kmip_moving importing gateway gateway2
rules kmip_moving owners gateway gateway2
t "it starts without the setting, although keys may be shared" by_default
rules kmip_moving undecided gateway gateway2
e2e_finish
