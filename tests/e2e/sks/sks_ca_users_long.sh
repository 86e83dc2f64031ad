#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# An idle client, REST, the gateway and backups through a routine rotation of the CA.
# shellcheck source=tests/lib/clock_shift.sh
. "$(dirname "$0")/../../lib/clock_shift.sh"
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/ca.sh
. "$here/tests/lib/ca.sh"
# shellcheck source=tests/lib/gateway.sh
. "$here/tests/lib/gateway.sh"
clock_shift_begin && shifts=yes
MEMBERS=1 t "a cluster of one is up" up
t "a key is generated" new_key
t "a second client is registered" register old
t "a recovery key is created" admin m1 backup key 1 alice --out shares "${po[@]}"
t "a gateway starts" "$here/deploy/gateway.sh"
# shellcheck source=/dev/null
. gateway/env
transit() { curl -fsS -m 30 --cacert "$VAULT_CACERT" -H "X-Vault-Token: $VAULT_TOKEN" -d "$2" "$VAULT_ADDR/v1/transit/$1"; }
encrypts() { transit encrypt/rotation '{"plaintext": "AA=="}'; }
t "a transit key is created through the gateway" transit keys/rotation '{}'
cp old/ca.crt first.crt
printf '[rest]\nlisten = 127.0.0.1:%d\n' $((BASE + 1807)) >>m1/ringkeepd.conf && kill -HUP "$(daemon_pid m1)"
rest() { curl -sS -m 10 -o /dev/null --cacert "$1" "https://127.0.0.1:$((BASE + 1807))/api/v1/status"; }
t "REST answers" wait_ok 20 "its listener" rest first.crt

t "a rotation starts" rotate start
for file in first.crt m1/tls/ca.crt; do t "REST is trusted with $file" rest $file; done
t "the idle client is listed as lacking the new CA" lists 'old +client certificate'
for c in old client; do t "client $c renews its certificate" as $c client renew; done
t "the gateway adopts the new CA automatically" repeat_until 20 "its report" 'ca_is clients_waiting 0' encrypts
t "the rotation cannot end while older tickets are valid" refused_text 1 'previous ticket key for another 7[0-9]{2} minutes' rotate end
t "the SMK is replaced during the CA rotation" roll
t "a backup is created during the CA rotation" admin m1 backup create --out during
t "the rotation ends" rotate end --force --confirm "$(cluster_label)"
t "the REST certificate no longer chains to the old CA" refused 60 rest first.crt
t "the REST certificate chains to the new CA" rest client/ca.crt
t "the daemon restarts" restart_daemon m1
t "the gateway reconnects" retry_ok 20 "a ciphertext" encrypts
t "the renewed client signs" signs old

stop_member m1 && rm -rf m1/{store,raft,core,tls,audit,backup,ctl,run.pid} secrets/cores
start_member m1
t "an empty member is initialized" init_core m1
t "the backup made during the rotation is restored" admin m1 backup restore during --share shares/share-1.txt --so-pin-file "$(pin so-m1)" "${co[@]}"
t "the restored cluster is in the overlap phase" ca_is phase overlap
t "a client signs" retry_ok 20 "a signature" signs old
if [ -n "${shifts:-}" ]; then
    clock_shift $((12 * 3600))
    t "after 12 hours the rotation ends without force" rotate end
else
    skip "the end after 12 hours" "the clock cannot be shifted here"
fi
e2e_finish
