# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Helpers for tests/e2e/*/combined_*.sh. Source after tests/lib/e2e.sh. They work in $DIR.
export SEED=${SEED:-1}
# calls COMMAND...: runs tests/standalone/combined_client as the client CONF, with the libraries in LIBRARIES.
calls() {
    LD_LIBRARY_PATH=${LIBRARIES:-$BUILD} RINGKEEP_CONF=${CONF:-$DIR/client/ringkeep.conf} \
        "$BUILD/tests/standalone/combined_client" "${KEYRING:-demo}" "$(pin demo)" "$@" >results
    local code=$?
    echo "seed $SEED: $(<results)"
    return "$code"
}
# results PATTERN: prints how many calls of the last run had such a result.
results() { awk -v name="^($1)$" '$1 ~ name { n += $2 } END { print n + 0 }' results; }
import_keys() {
    openssl genpkey -algorithm EC -pkeyopt group:P-256 -out ec.pem && openssl genpkey -algorithm ED25519 -out ed.pem &&
        openssl genpkey -quiet -algorithm RSA -out rsa.pem && cp rsa.pem oaep.pem && calls import
}
# Stores the keys over which KEYS=mixed spreads the calls.
import_more_keys() {
    local name
    for name in ec2 ec3 marked disabled missing guarded; do openssl genpkey -algorithm EC -pkeyopt group:P-256 -out $name.pem || return; done
    openssl genpkey -algorithm ED25519 -out ed2.pem &&
        openssl genpkey -quiet -algorithm RSA -out rsa2.pem && cp rsa2.pem oaep2.pem && KEYS=guarded calls import &&
        as_user key config demo marked --record-signatures on &&
        as_user key config demo disabled --state disabled && as_user key config demo gcm-disabled --state disabled
}
# secure_copy CLIENT KRSO_PIN: creates CLIENT/stc.conf, with which the same client uses STC.
secure_copy() {
    client stc register "${KEYRING:-demo}" "$1" "$1/client.spki" --pin-file "$(pin "$2")" &&
        sed '/^\[client\]/a stc = yes' "$1/ringkeep.conf" >"$1/stc.conf"
}

monitor() { # monitor MEMBER: enables its metrics
    printf '\n[monitoring]\nlisten = 127.0.0.1:%s\n' $((BASE + 90 + ${1#m})) >>"$DIR/$1/ringkeepd.conf" &&
        kill -HUP "$(member_pid "$1")" && wait_ok 20 "the metrics of $1" metrics "$1"
}
metrics() { curl -sf --noproxy '*' "http://127.0.0.1:$((BASE + 90 + ${1#m}))/metrics"; }
metric() { metrics "$1" | awk -v name="^ringkeep_$2" '$1 ~ name { n += $2 } END { print n + 0 }'; } # sums the matches
operations() { metric "$1" "requests_total.kind=\"(sign|verify|encrypt|decrypt)\".*${2:-}"; }
has_reached() { [ "$("${@:2}")" -ge "$1" ]; }
# The page is cached, so this waits for one that includes all earlier calls.
fresh_metrics() { wait_ok 20 "new metrics" has_reached "$(member_field "$1" core_calls)" metric "$1" core_calls_total; }
# combines MEMBER PERCENT COMMAND...: the member's core calls stay below this share of its key operations. Hedged
# requests add to both.
combines() {
    local core served
    core=$(member_field "$1" core_calls) && fresh_metrics "$1" || return
    served=$(operations "$1")
    "${@:3}" || return
    core=$(($(member_field "$1" core_calls) - core)) && fresh_metrics "$1" || return
    served=$(($(operations "$1") - served))
    echo "$core core calls for $served operations"
    [ $((100 * core)) -lt $(($2 * served)) ]
}

# survives SIGNAL MEMBER: all calls get their results, although the member's daemon gets KILL or STOP among them.
# Its launcher is paused, or a new daemon could answer before any call has had to move.
survives() {
    local pid launcher code
    pid=$(daemon_pid "$2") && launcher=$(member_pid "$2") || return
    expect_death "$1" "$pid"
    LAUNCHER=$launcher calls all "$(kill -l "$1")" "$pid"
    code=$?
    [ "$1" = KILL ] || kill -CONT "$pid"
    kill -CONT "$launcher"
    wait_ok 60 "$2 to return" all_connected && [ "$code" -eq 0 ] && [ "$(results moved)" -gt 0 ]
}
