# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154,SC2034
# Gateways with KMS and KMIP, configured from their pages in docs/integrations. Source it after e2e.sh.
# shellcheck source=deploy/gateway_lib.sh
. "$here/deploy/gateway_lib.sh"
recipe() { sed -n "/^ *\`\`\`$2\$/,/\`\`\`\$/{/\`\`\`/d;p}" "$here/docs/integrations/$1.md"; } # recipe PAGE LANGUAGE

kmip_certify() (
    local name new=(openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-384 -nodes)
    cd "$DIR/$1" && "${new[@]}" -subj /CN=clients -keyout kmip-ca.key -out kmip-ca.crt || return
    for name in client unlisted; do
        "${new[@]}" -subj "/CN=$name" -CA kmip-ca.crt -CAkey kmip-ca.key -keyout "$name.key" -out "$name.crt" || return
    done
    echo "allow = $(eval "$(recipe kmip sh | grep ^openssl)")"
)

both_up() { # both_up NAME PORT [LINE...]: starts a gateway with KMS, and shared KMIP at PORT + 2; LINEs go in [kmip]
    gateway_configure "$1" "$2" && {
        recipe kubernetes ini | sed 's|/run/ringkeep-gateway/||'
        recipe kmip ini | sed "s/0.0.0.0:5696/127.0.0.1:$(($2 + 2))/; /^isolate_clients/d"
        kmip_certify "$1" && printf '%s\n' "${@:3}"
    } >>"$DIR/$1/gateway.conf" && gateway_up "$1" "$2"
}
rules() { /usr/bin/python3 -B -W ignore "$here/tests/e2e/$1_rules.py" "${@:2}" || e2e_failed=1; }
