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
        [[ "${*:3}" == *isolate_clients* ]] || echo 'isolate_clients = no'
        kmip_certify "$1" && printf '%s\n' "${@:3}"
    } >>"$DIR/$1/gateway.conf" && gateway_up "$1" "$2"
}
# These two need the library current.sh. Do not call them inside t.
gateway_worker() { # gateway_worker NAME GATEWAY
    answering "$1" /usr/bin/python3 -B -W ignore "$here/tests/e2e/gateway/gateway_worker.py" - "$2" "$2"
    t "the gateway's client $1 connects" says "$1" 403 unknown_token
}
misses_do_not_wait() { # misses_do_not_wait NAME: for a gateway without a majority
    t "an unknown named key fails at once" says "$1" 503 promptly status transit/keys/absent
    t "an unknown token fails at once" says "$1" 503 promptly unknown_token
    t "an empty Locate by name fails at once" says "$1" GENERAL_FAILURE promptly locate name absent
    t "an empty Locate by group fails at once" says "$1" GENERAL_FAILURE promptly locate group absent
    t "an unknown KMIP identifier fails at once" says "$1" GENERAL_FAILURE promptly exists absent
}
rules() { /usr/bin/python3 -B -W ignore "$here/tests/e2e/gateway/$1_rules.py" "${@:2}" || e2e_failed=1; }
