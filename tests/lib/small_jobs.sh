# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# What bench/small_jobs.py works on: a cluster with a console, and a gateway for transit and KMIP. Work in $DIR.
# shellcheck source=tests/lib/kmip_apps.sh
. "${here:?}/tests/lib/kmip_apps.sh"

jobs_gateway() {
    kmip_setup gateway 1 --keyring demo --pin-file "$(pin demo)" --kmip-pin-file "$(pin demo)" &&
        app add store --fetch-keys && gateway_write_env gateway
}
small_jobs() { FILLER=${FILLER:-$BUILD/tests/standalone/index_client} /usr/bin/python3 -B "$here/bench/small_jobs.py" "$@"; }
