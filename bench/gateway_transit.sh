#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Measures the transit API with wrk, beside an OpenBao or Vault server if there is one. Part of `make bench-gateway`; it
# starts a cluster and a gateway of its own.
#
#   bench/gateway_transit.sh [BUILD_DIRECTORY]
#
# `ops` counts requests, so a batch counts once. `ratio` is the rate over the peer's in the same round; in the rows named
# X_to_Y, it is over the gateway's own rate for `aes_1k`. Each field is the median of ROUNDS (3). A failed request fails
# the script. The argument selects another build to measure, such as a release's, and ROWS selects rows of `row_table`.
#
# The peer must already be running at PEER_ADDR (https://HOST:PORT). PEER_TOKEN_FILE holds a token that may create, use and
# remove a transit mount. PEER_CACERT is the peer's CA, unless the system trusts it. curl checks the peer's certificate
# first, but wrk cannot, so use a test server on a network that you trust.
[ "${ROWS:-}" != locate ] || exit 0 # that row of `make bench-gateway` is in gateway.sh
[ $# -eq 0 ] || BUILD=$(realpath -e "$1") || exit
# shellcheck source=bench/lib.sh
. "$(dirname "$0")/lib.sh"
command -v wrk >/dev/null || fail "wrk is missing; run deploy/install.sh bench gateway"
ROUNDS=${ROUNDS:-3} contexts=1000
declare -A address=() token_file=() ca=() mount=() # of the servers `ours` and `peer`

# A row's name, route, key, connections, request bodies, and baseline: the peer, or another row.
row_table() {
    cat <<'END'
aes_1k                encrypt           aes256-gcm96 32 kib         peer
aes_1k_one_connection encrypt           aes256-gcm96 1  kib         peer
aes_1k_batch_100      encrypt           aes256-gcm96 8  kib_batch   peer
aes_256k              encrypt           aes256-gcm96 8  large       peer
datakey               datakey/plaintext aes256-gcm96 32 empty       peer
hmac                  hmac              aes256-gcm96 32 input       peer
p256                  sign              ecdsa-p256   32 input       peer
p256_one_connection   sign              ecdsa-p256   1  input       peer
ed25519               sign              ed25519      32 input       peer
ed25519_batch_100     sign              ed25519      8  input_batch peer
rsa2048               sign              rsa-2048     32 input       peer
datakey_to_encrypt    datakey/plaintext aes256-gcm96 32 empty       aes_1k
derived_to_plain      encrypt           derived      32 contexts    aes_1k
END
}
select_row() { # ROW: sets route, key, connections, bodies and baseline
    read -r _ route key connections bodies baseline < <(row_table | awk -v row="$1" '$1 == row') ||
        fail "ROWS has the unknown row '$1'; choose from: $(row_table | cut -d' ' -f1 | xargs)"
    bodies=$DIR/bodies/$bodies
}
random_field() { printf '{"%s":"%s"}\n' "$1" "$(head -c "$2" /dev/urandom | base64 -w0)"; } # NAME BYTES
write_bodies() ( # one request on each line
    mkdir "$DIR/bodies" && cd "$DIR/bodies"
    echo '{}' >empty
    random_field plaintext 1024 >kib
    random_field plaintext 262144 >large
    random_field input 32 >input
    for name in kib input; do jq -c '{batch_input: [range(100) as $_ | .]}' "$name" >"${name}_batch"; done
    jq -c --argjson n "$contexts" '.context = ("tenant-\(range($n))" | @base64)' kib >contexts
)

call() { # SERVER METHOD PATH: sends its input, and prints the answer
    local status
    status=$(curl -sS --noproxy '*' --max-time 60 ${ca[$1]:+--cacert "${ca[$1]}"} -X "$2" --data-binary @- -o "$DIR/answer" \
        -H @<(printf 'X-Vault-Token: %s\n' "$(<"${token_file[$1]}")") -w '%{http_code}' "${address[$1]}/v1/$3") || return
    [[ $status == 2* ]] || { echo "$2 ${address[$1]}/v1/$3: status $status: $(head -c 300 "$DIR/answer")" >&2; return 1; }
    cat "$DIR/answer"
}
transit() { call "$1" POST "${mount[$1]}/$2/$key"; } # SERVER ROUTE
unmount_peer() {
    call peer DELETE "sys/mounts/${mount[peer]}" </dev/null >/dev/null ||
        { echo "error: cannot remove the mount ${mount[peer]} from $PEER_ADDR" >&2; return 1; }
}
mount_peer() {
    [ -s "${PEER_TOKEN_FILE:-}" ] || fail "PEER_ADDR needs PEER_TOKEN_FILE, a file with a token"
    address[peer]=${PEER_ADDR%/} token_file[peer]=$PEER_TOKEN_FILE ca[peer]=${PEER_CACERT:-}
    mount[peer]=ringkeep-bench-$(openssl rand -hex 8)
    call peer POST "sys/mounts/${mount[peer]}" <<<'{"type":"transit"}' >/dev/null || fail "cannot create a transit mount at $PEER_ADDR"
    bench_undo=unmount_peer
}

# Sends the row's first request, and has the server decrypt or verify every result in the answer.
is_correct() { # SERVER
    local inverse=decrypt expected='.plaintext != null and .plaintext == $item.plaintext'
    case $route in sign | hmac) inverse=verify expected=.valid ;; esac
    head -n 1 "$bodies" | tee "$DIR/request" | transit "$1" "$route" >"$DIR/result" || return
    # A request's fields, with its result's. Only a data key has its plaintext in the result.
    jq -s '[(.[0] | .batch_input // [.]), (.[1].data | .batch_results // [.])] | transpose | map(add)' \
        "$DIR/request" "$DIR/result" >"$DIR/items" || return
    jq '{batch_input: map({ciphertext, context, input, signature, hmac} | del(.[] | nulls))}' "$DIR/items" |
        transit "$1" "$inverse" | jq -e --slurpfile items "$DIR/items" \
        "[.data.batch_results, \$items[0]] | transpose | all(.[1] as \$item | .[0] | $expected)" >/dev/null
}
prepare() { # SERVER ROW
    select_row "$2"
    jq -n --arg name "$key" 'if $name == "derived" then {type: "aes256-gcm96", derived: true} else {type: $name} end' |
        transit "$1" keys >/dev/null || fail "cannot create the key $key at ${address[$1]}"
    is_correct "$1" || fail "$2 has no correct result at ${address[$1]}"
}
measure() { # SERVER ROW: prints the rate, p50 and p99
    select_row "$2"
    wrk -t1 -c"$connections" -d"${SECONDS_EACH}s" --timeout 10s -s "$here/bench/gateway_transit.lua" \
        "${address[$1]}/v1/${mount[$1]}/$route/$key" "${token_file[$1]}" "$bodies" | grep '^figure ' | cut -d' ' -f2- ||
        fail "$2 was not measured at ${address[$1]}"
}
measure_row() { # ROW
    local against=() ours base=
    select_row "$1"
    if [ "$baseline" != peer ]; then against=(ours "$baseline"); elif [ -n "${PEER_ADDR:-}" ]; then against=(peer "$1"); fi
    prepare ours "$1"
    [ "${#against[@]}" = 0 ] || prepare "${against[@]}"
    for _ in $(seq "$ROUNDS"); do
        ours=$(measure ours "$1")
        [ "${#against[@]}" = 0 ] || base=$(measure "${against[@]}")
        awk -v name="$1" '{
            printf "bench transit_%s%s ops=%.0f p50_us=%d p99_us=%d errors=0", name, (NF > 3 ? sprintf(" ratio=%.3f", $1 / $4) : ""), $1, $2, $3
            print (NF > 3 ? sprintf(" base=%.0f base_p50_us=%d base_p99_us=%d", $4, $5, $6) : "") }' <<<"$ours $base"
    done >"$DIR/rounds"
    medians <"$DIR/rounds"
}

rows=${ROWS:-$(row_table | cut -d' ' -f1)}
for row in $rows; do select_row "$row"; done
if [ -n "${PEER_ADDR:-}" ]; then
    mount_peer
else
    echo "skip transit_peer: PEER_ADDR names no OpenBao or Vault server, so the rows that compare with one have no ratio"
fi
cluster_up
"$here/deploy/gateway.sh" >/dev/null
# shellcheck source=/dev/null
. "$DIR/gateway/env"
address[ours]=$VAULT_ADDR token_file[ours]=$VAULT_TOKEN_FILE ca[ours]=$VAULT_CACERT mount[ours]=transit
write_bodies
echo "machine: $(machine); $(date -u +%F); $SECONDS_EACH s each, $ROUNDS rounds"
for row in $rows; do measure_row "$row"; done
