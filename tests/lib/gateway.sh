# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# For tests of the transit API: a cluster with the gateways `gateway` and `gateway2`. Source it after e2e.sh.
# shellcheck source=deploy/gateway_lib.sh
. "${here:?}/deploy/gateway_lib.sh"
unset "${!VAULT_@}" "${!BAO_@}" REQUESTS_CA_BUNDLE CURL_CA_BUNDLE
export NO_PROXY=127.0.0.1 no_proxy=127.0.0.1 AWS_EC2_METADATA_DISABLED=true SOPS_DISABLE_VERSION_CHECK=1
export SECOND_ADDR=https://127.0.0.1:$((BASE + 1807))

# sibling NAME PORT: configures a gateway with the first one's certificate, as behind a load balancer.
sibling() { mkdir "$DIR/$1" && cp "$DIR"/gateway/{ca.crt,tls.crt,tls.key} "$DIR/$1" && gateway_configure "$@"; }
both_gateways() { "$here/deploy/gateway.sh" && sibling gateway2 $((BASE + 1807)) && gateway_start gateway2; }
gateways_up() { # do not call inside t
    t "a cluster is up" up
    t "two gateways are up" both_gateways
    # shellcheck source=/dev/null
    . "$DIR/gateway/env" || e2e_finish
}

# checks FILE [NAME...]: runs Python checks, which report their own results. Do not call inside t.
# shellcheck disable=SC2034
checks() { timeout 900 /usr/bin/python3 -B "$here/tests/clients/transit/$1" "${@:2}" || e2e_failed=1; }
# recipe FIRST_LINE: runs a block of the documentation.
recipe() {
    local block
    block=$("$here/tests/lib/docs_block.py" "$1") && (cd "$DIR" && bash -eo pipefail -c "$block")
}
