#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `key import`, the transit API's import and KMIP's Register take the same forms of PKCS#8.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/kms_kmip.sh
. "$here/tests/lib/kms_kmip.sh"
MEMBERS=1 t "a member is up" up
t "a gateway starts" both_up gateway $((8200 + BASE)) "accept_unreadable = yes"
rules pkcs8 "$BUILD/ringkeep" gateway gateway
e2e_finish
