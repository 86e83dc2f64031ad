#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `make compose-up CLUSTERS=2`: starts a second cluster in DIR/second, and joins both in an HA group.
# shellcheck source=deploy/compose/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=deploy/trial/ha_steps.sh
. "$repo/deploy/trial/ha_steps.sh"
echo "the second cluster:"
share_secrets
DIR=$DIR/second CLUSTERS=1 "$repo/deploy/compose/up.sh" --no-summary
if [ ! -e "$HA_CONF.ha" ]; then
    echo "creating the HA group demo-ha"
    allow_cloning
    (
        DIR=$DIR/second
        # shellcheck source=/dev/null
        . "$repo/deploy/compose/lib.sh"
        allow_cloning
    )
    write_group_conf
    make_group
    grouped hagroup only on >/dev/null
fi
grouped hagroup list
cat <<END

Two clusters are up with the HA group 'demo-ha'.
  module         $BUILD/libringkeep-pkcs11.so
  configuration  export RINGKEEP_CONF=$HA_CONF
  PIN file       $HA_PIN
  next           make compose-demo · make compose-status · make compose-down
END
