#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Threads and queues mix valid and invalid inputs for the same and for different keys, while members are killed and
# paused. Each call must get its own result. SEED selects other inputs, and FULL tries every fault on every path
# with several seeds.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/ha.sh
. "$here/tests/lib/ha.sh"
# shellcheck source=tests/lib/combined.sh
. "$here/tests/lib/combined.sh"
trap 'ha_end; e2e_end' EXIT
cd "$DIR" || exit 1
# The group's first cluster has one member, so only the group can replace it.
start() { MEMBERS=1 start_cluster && share_secrets && MEMBERS=3 second start_cluster && both allow_cloning && write_group_conf; }
plain() { CONF=$DIR/second/at-m2/ringkeep.conf second "$@"; }
stc() { CONF=$DIR/second/at-m2/stc.conf second "$@"; }
group() { CONF=$HA_CONF KEYRING=demo-ha "$@"; }
prepare() { monitor m1 && cd second && second monitor m2 && second client_at m2 && second secure_copy at-m2 demo; }
next() { SEED=$((SEED + 1)) && t "$@"; }

t "two clusters start" start
t "OpenSSL's keys are imported" import_keys
t "an HA group copies them" make_group
t "the group prefers its first cluster" grouped hagroup standby demo-ha demo@1 on
t "a client with affinity to m2 is registered, with and without STC" prepare
[ "$e2e_failed" -eq 0 ] || e2e_finish
t "calls of threads are combined" plain combines m2 100 calls threads
for path in plain stc; do next "$path: calls of queues are combined" $path combines m2 75 calls queues; done
next "group: calls of queues are combined" group combines m1 75 calls queues

faults=("plain STOP m2" "stc KILL m2" "group KILL m1")
[ -z "${FULL:-}" ] || faults=({plain,stc}\ {STOP,KILL}\ m2{,,,} group\ {STOP,KILL}\ m1{,,,})
for fault in "${faults[@]}"; do
    read -r path signal member <<<"$fault"
    next "$path: every call gets its own result despite a $signal, with seed $((SEED + 1))" "$path" survives "$signal" "$member"
done

mixed() { KEYS=mixed "$@"; }
signature_records() { cat "$DIR"/m*/core/audit | grep -aF '"class":"signature"' | grep -acF 'signature made'; }
signs_with_rare_keys() { # hedged requests can add records
    local before
    before=$(signature_records)
    "$@" && [ "$(results marked)" -gt 0 ] && [ "$(results NOTFOUND)" -gt 0 ] && [ "$(results KEY_DISABLED)" -gt 0 ] &&
        [ $(($(signature_records) - before)) -ge "$(results marked)" ]
}
guard_key() {
    local id
    ssh-keygen -q -N '' -t ed25519 -f alice && id=$(as_user --json key show demo guarded | json 'd["object"]') &&
        admin m1 approval rule key 1 "$PWD/alice.pub" demo "$id" --po-pin-file "$(pin po)"
}
refuses_guarded_key() { KEYS=guarded signs_with_rare_keys calls queues && [ "$(results APPROVAL)" -gt 0 ]; }
t "more keys are imported, among them a marked and two disabled ones" plain import_more_keys
next "calls for different keys are combined" mixed plain signs_with_rare_keys combines m2 75 calls queues
next "each of them gets its own result despite a KILL, with seed $((SEED + 1))" mixed plain survives KILL m2
next "under STC, they get their own results too" mixed stc signs_with_rare_keys calls queues

destroyed_key_fails() { # destroyed_key_fails STRICT: m1 destroys the key between two bursts at m2
    krso --policy "strict=$1" && as_user key import demo ec.pem --label "doomed-$1" --id "0$1" &&
        combines m2 75 calls destroy "doomed-$1" "$(at m1)" && is "$(results OK) $(results NOTFOUND)" "1024 1024"
}
if [ -n "${FULL:-}" ]; then
    second clients_at m1
    for strict in 1 2; do t "with strict=$strict, no input uses a destroyed key" plain destroyed_key_fails $strict; done
fi
t "one key gets an approval rule" plain guard_key
next "it alone is refused among the others" plain refuses_guarded_key
e2e_finish
