# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2034,SC2154 # the page's commands set and read variables
# Runs docs/operations/tenants.md for many tenants through two gateways, of which one is killed. Source it after e2e.sh.
# shellcheck source=tests/lib/gateway.sh
. "${here:?}/tests/lib/gateway.sh"
SHARES=4
mapfile -d '' -t blocks < <(awk '/^```sh$/ { inside = 1; next } inside && /^```$/ { inside = 0; printf "%c", 0 } inside' \
    "$here/docs/operations/tenants.md" | sed 's/--keyring transit/--keyring demo/')
DEFINE=0 ONBOARD=1 ENCRYPT=2 SEARCH=3 SUSPEND=4 RESUME=5 ERASE=6 PROVE=7
# Runs a block, and fails if one of its commands does. Variables that it sets remain.
page() {
    local code=0
    trap 'code=1' ERR
    eval "${blocks[$1]}"
    trap - ERR
    return "$code"
}
ringkeep() { admin m1 "$@"; }
decrypts() { VAULT_TOKEN=$token api PUT "transit/decrypt/${1:-$tenant}" "{\"ciphertext\": \"$ciphertext\"}"; }

# Starting curl and jq for each request would take most of the time.
use_relay() { # SHARE
    coproc RELAY { /usr/bin/python3 -B "$here/tests/lib/tenants.py" relay "journal.$1"; }
    exec {requests}>&"${RELAY[1]}" {responses}<&"${RELAY[0]}"
    api() {
        local status body
        echo "$gateway $VAULT_TOKEN $1 $2 ${3:-}" >&"$requests" && read -r status body <&"$responses" && echo "$body" &&
            [ "$status" -lt 300 ]
    }
    jq() {
        local body
        read -r body && [[ $body =~ \"${2##*.}\":\"([^\"]*)\" ]] && echo "${BASH_REMATCH[1]}"
    }
}
onboards() { gateway=$(($1 % 2)) && page $ONBOARD && echo "$role_id $secret_id" >"credentials/$1"; }
# The other gateway serves the tenant, who also tries a neighbor's key.
works() {
    gateway=$((1 - $1 % 2))
    [ "$1" -ne $((count / 2)) ] || { : >killed && kill -KILL "$second"; }
    read -r role_id secret_id <"credentials/$1" && page $ENCRYPT && [[ $(decrypts) == *'"aGVsbG8="'* ]] &&
        [[ $(decrypts "tenant-$((100 + ($1 + 1) % count))") == *'permission denied'* ]]
}
each_tenant() { # FUNCTION
    local share n pids=()
    for share in $(seq 0 $((SHARES - 1))); do
        (
            use_relay "$share"
            for n in $(seq 0 $((count - 1))); do
                [ $((n / 2 % SHARES)) -eq "$share" ] || continue
                tenant=tenant-$((100 + n))
                "$1" "$n" >"said.$share" || { echo "$tenant: $(<"said.$share")" && exit 1; }
            done
        ) &
        pids+=($!)
    done
    for n in "${pids[@]}"; do wait "$n" || return; done
}
log_agrees() { admin m1 audit search caller= >stated && /usr/bin/python3 -B "$here/tests/lib/tenants.py" check >>figures; }
story() { page $SEARCH | jq -r '"\(.operation) by \(.caller_role // .caller)"' | paste -sd,; }
# t runs its command in a condition, where the shell ignores the ERR trap.
follows() { page "$1" >said 2>&1; t "$2" is "$? $(grep errors said)" "0 "; }

serve_tenants() { # COUNT; do not call inside t
    count=$1
    gateways_up
    cd "$DIR" && mkdir credentials || exit 1
    second=$(gateway_pid gateway2)
    t "the page has eight blocks" is "${#blocks[@]}" 8
    t "$count tenants are onboarded" each_tenant onboards
    t "each uses only its own key, while a gateway is killed" each_tenant works
    t "the audit log has what they did, and nothing else" log_agrees
    cat figures

    page $DEFINE
    follows $ONBOARD "one more tenant is onboarded with curl"
    follows $ENCRYPT "it encrypts"
    t "the search names who made and who used its key" is "$(story)" "key-create by root,encrypt by approle/tenant-17"
    follows $SUSPEND "it is suspended"
    t "its key does not decrypt" refused_text 22 disabled decrypts
    follows $RESUME "it is resumed"
    t "its key decrypts" refused_text 0 'aGVsbG8=' decrypts
    follows $ERASE "it is erased"
    t "no backup holds its key" grep '"in_backups":false' said
    t "its token opens nothing" refused_text 22 'permission denied' decrypts
    t "its key cannot be undeleted" refused 22 api PUT "transit/keys/$tenant/undelete"
    follows $PROVE "the receipt is written"
    t "the receipt names the key" grep "name=$tenant" "$tenant.receipt"
    t "the log names who purged it" refused_text 0 'purge by root' story
}
