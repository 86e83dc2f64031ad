#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Each input of a combined request is counted, limited and refused like a single call.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/partition.sh
. "$here/tests/lib/partition.sh"
# shellcheck source=tests/lib/module.sh
. "$here/tests/lib/module.sh"
# shellcheck source=tests/lib/audit_encryption.sh
. "$here/tests/lib/audit_encryption.sh"
# shellcheck source=tests/lib/combined.sh
. "$here/tests/lib/combined.sh"
cd "$DIR" || exit 1
BURST=1024 RATE=200 ANY='[A-Z_]+'
shop() { KEYRING=shop CONF=$DIR/shop/$1.conf "${@:2}"; }
demo() { CONF=$DIR/client/$1.conf "${@:2}"; }
all_give() { calls "${@:2}" && is "$(results "$1")" $BURST; }
start_audit() { new_pin auditor && auditor m1 auditor init && auditor m1 audit classes usage,failure,success; }
start_shop() {
    new_partition shop --size 1M --policy count_uses=1 && po client register shop --out "$DIR/shop" &&
        po keyring assign shop shop && shop ringkeep secure_copy shop tenant && shop ringkeep calls import
}
# With one member, no hedged request counts twice.
MEMBERS=1 WORKERS=1 t "a member is up" start
t "it audits every key use" start_audit
t "it serves metrics" monitor m1
t "OpenSSL's keys are imported" import_keys
t "the client can use STC" secure_copy client demo
t "a partition has the same keys" start_shop
[ "$e2e_failed" -eq 0 ] || e2e_finish

# -- counters --
audited() { # audited RESULT: prints the number of key uses whose result matches
    admin m1 audit search class=usage | python3 -c '
import json, re, sys
print(sum(r.get("times", 1) for r in map(json.loads, sys.stdin) if re.fullmatch(sys.argv[1], r["result"])))' "$1"
}
reaches() { wait_ok 5 "a count of $1" has_reached "$@"; is "$("${@:2}")" "$1"; }
total=0 succeeded=0 mismatched=0
for conf in ringkeep stc; do
    fresh_metrics m1 && before=$(metric m1 partition_operations_total)
    t "$conf.conf: mixed inputs are combined" shop $conf combines m1 75 calls queues
    total=$((total + $(results "$ANY"))) succeeded=$((succeeded + $(results OK)))
    mismatched=$((mismatched + $(results SIGNATURE_INVALID)))
    t "$conf.conf: the metrics count each input" reaches $total operations m1
    t "$conf.conf: the metrics count each success" reaches $succeeded operations m1 'result="ok"'
    t "$conf.conf: the audit log counts each input, except wrong signatures" reaches $((total - mismatched)) audited "$ANY"
    t "$conf.conf: the audit log counts each success" reaches $succeeded audited OK
    t "$conf.conf: the partition counts each input, and the session key's import" \
        reaches $((before + $(results "$ANY") + 1)) metric m1 partition_operations_total
done
key_uses() { user key list shop --verbose | grep -o 'uses=[0-9]*' | awk -F= '{ n += $2 } END { print n }'; }
counts_uses() {
    local before
    before=$(key_uses) && combines m1 75 calls verify ec && is $(($(key_uses) - before)) "$(results OK)"
}
for conf in ringkeep stc; do t "$conf.conf: count_uses counts each input that succeeds" shop $conf counts_uses; done

# -- limits --
keeps_rate() { # a slow machine only lowers the rate
    local began=${EPOCHREALTIME/./}
    calls sign ec && is "$(results 'OK|BUSY')" $BURST && [ "$(results OK)" -gt 0 ] &&
        [ "$(results OK)" -le $((RATE * (${EPOCHREALTIME/./} - began) / 1000000 + 1)) ]
}
delays_padding() { calls padding && is "$(results DATA_INVALID) $(results THROTTLED)" "16 48"; }
t "the partition gets a rate limit" partition resize shop --rate $RATE
for conf in ringkeep stc; do
    t "$conf.conf: the rate limit applies to each input" shop $conf keeps_rate
    t "$conf.conf: the delay after 16 padding errors applies between inputs" demo $conf delays_padding
done

# -- keys that need something for each use --
copy_key() { user key import demo ec.pem --label "$1" --id "$(printf %s "$1" | hex)"; }
own_key() { (umask 077 && printf the-key-secret >owner) && copy_key owned && user key assign demo owned --new-key-secret-file owner; }
bind_key() { set_policy_50 1 && build_modules probe && install_module probe; }
t "a key has authorization data" own_key
t "a key is bound to a module" bind_key
for conf in ringkeep stc; do
    t "$conf.conf: no call shares another's authorization" demo $conf calls authorized owned
    t "$conf.conf: a module's key refuses every direct call" demo $conf all_give KEY_BOUND sign probe
done
t "the audit log counts each input of a refused request" reaches $((2 * BURST)) audited KEY_BOUND

# -- a worker's crash --
# A crash is blamed on a request only if it was running. If that was a single call, it alone fails. Each attempt has
# a new client, because a client that causes several crashes is refused.
crash_worker() {
    local pid blamed name=crash-$BASHPID
    local CONF=$DIR/$name/$1.conf
    { add_client $name && secure_copy $name demo; } >/dev/null 2>&1 || return
    pid=$(pgrep -P "$(member_pid m1)" -f 'ringkeep-hsm worker') || return
    blamed=$(member_field m1 quarantined)
    expect_death ABRT "$pid"
    SEED=$RANDOM calls busy "$(kill -l ABRT)" "$pid" && [ "$(results OK)" -ge $((BURST - 1)) ] || return
    if [ "$(results OK)" -eq $BURST ] && [ "$(member_field m1 quarantined)" -gt "$blamed" ]; then
        echo "a combined request was blamed"
    fi
}
for conf in ringkeep stc; do
    t "$conf.conf: the inputs of a request that ends a worker all succeed" \
        repeat_until 40 "a crash in a combined request" "grep blamed" crash_worker $conf
done

# -- approvals; they come last, because a rule affects how the other keys are used --
guard_key() {
    ssh-keygen -q -N '' -t ed25519 -f alice && copy_key guarded && po approval rule key 1 alice.pub demo "$(key_id guarded)"
}
approval_serves_once() {
    local request
    calls repeat guarded && is "$(results APPROVAL)" 16 &&
        request=$(admin m1 approval list | grep -w pending | grep -oE '^[0-9a-f]{32}') &&
        admin m1 approval approve "$request" --ssh-key alice &&
        calls repeat guarded && is "$(results OK) $(results APPROVAL)" "1 15"
}
t "a key has an approval rule" guard_key
for conf in ringkeep stc; do
    t "$conf.conf: one approval serves one of 16 equal calls" demo $conf approval_serves_once
done
t "the audit log has the refusals" wait_ok 10 "the records" has_reached 62 audited APPROVAL
fresh_metrics m1
t "the audit log omits requests whose inputs returned singly" is "$(audited TOO_LARGE)" 0
t "the metrics omit them too" is "$(operations m1 too_large)" 0
e2e_finish
