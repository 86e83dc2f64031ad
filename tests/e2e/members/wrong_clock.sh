#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Creates a cluster, and later runs one, with a wrong clock. After the clock is corrected and the commands in
# docs/operations/troubleshooting.md are run, clients work and nothing is lost. Until then, `status --check` fails.
# shellcheck source=tests/lib/clock_shift.sh
. "$(dirname "$0")/../../lib/clock_shift.sh"
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
clock_shift_begin || { skip wrong_clock "it needs root, mount namespaces and a build without ASan"; e2e_finish; }
chmod 711 "$DIR"
days() { clock_shift $(($1 * 86400)); }
signs() { client sign demo k --in "$0" --out "$DIR/signature" --pin-file "$(pin demo)"; }
officer() { admin m1 "$@" --co-pin-file "$(pin co)"; }
remedy() { admin m1 hsm clock --so-pin-file "$(pin so-m1)" && officer cluster clock; }
# Verifies the chain including all validity dates, as curl would.
chain_holds() { openssl verify -CAfile "$DIR/m1/tls/ca.crt" "$DIR/m1/tls/server.crt" "$@"; }
healthy() { admin m1 status --check; }

# -- made while the clock was ahead ---------------------------------------------------------------
days 30
MEMBERS=1 WORKERS=1 t "a cluster is created with the clock 30 days ahead" up
t "a key is generated" make_key k
stop_member m1 && days 0 && start_member m1
wait_ok 30 "m1" member_is m1 sealed
t "status --check reports that the server certificate is not valid yet" refused_text 8 'clients cannot connect: the server certificate is not valid yet' healthy
t "the CO unseals the member" officer cluster unseal
t "the server certificate is issued again, and the CA is valid" wait_ok 20 "a valid chain" chain_holds
t "status --check still fails because the core's time is ahead" refused_text 8 'clients cannot log in: .*ringkeep hsm clock' healthy
t "hsm clock and cluster clock accept the corrected time" remedy
t "a client with a certificate from the future signs" retry_ok 20 "a signature" signs
t "status --check passes" wait_ok 20 "health" healthy
advised() { client client doctor | grep -A1 'client.crt is dated .* Ringkeep accepts that' | grep 'client renew'; }
t "doctor advises a renewal" advised
t "the client renews its certificate" client client renew
t "openssl accepts the renewed client certificate" chain_holds "$DIR/client/client.crt"

# -- the clock jumps while the member runs --
t "the keyring is soft-deleted" officer keyring delete demo delete
days 400
t "the server certificate is valid after the clock jumps 400 days ahead" wait_ok 20 "a valid chain" chain_holds
sleep 4 # the purge task checks deleted keyrings every three seconds
days 0
t "the server certificate is valid after the clock is corrected" wait_ok 20 "a valid chain" chain_holds
t "hsm clock and cluster clock succeed after the jump" remedy
t "the clock jump did not purge the soft-deleted keyring" officer keyring undelete demo
t "the undeleted keyring's key signs" signs

# -- restored while the clock was ahead -----------------------------------------------------------
t "scheduled backups are off" admin m1 backup schedule 0
t "a recovery key is made" admin m1 backup key 1 alice --out "$DIR/shares" --po-pin-file "$(pin po)"
t "the client pins the recovery key" repeat_until 20 "the client to pin the recovery key" has_pinned_recovery_key signs
t "a backup is made" admin m1 backup create --out "$DIR/one.rkbackup"
stop_member m1 && rm -rf "$DIR"/m1/{store,raft,core,tls,backup,log,ctl,run.pid} "$DIR/secrets/cores"
days 30 && start_member m1
wait_ok 30 "m1" admin m1 --json status
t "an empty member is initialized" admin m1 init m1 --so-pin-file "$(pin so-m1)"
t "the backup is restored with the clock 30 days ahead" admin m1 backup restore "$DIR/one.rkbackup" --share "$DIR/shares/share-1.txt" --so-pin-file "$(pin so-m1)"
wait_ok 30 "m1" member_is m1 authorized
days 0
t "hsm clock and cluster clock succeed after the restore" remedy
t "the existing client accepts the login key from the future" retry_ok 30 "a signature" signs

# -- made while the clock was far behind ----------------------------------------------------------
if [ -n "${FULL:-}" ]; then
    stop_member m1 && rm -rf "$DIR"/{m1,client,made,secrets}
    days -7300
    MEMBERS=1 WORKERS=1 t "a cluster is created with the clock 20 years behind" up
    t "a key is generated with the clock behind" make_key k
    days 0
    t "the CA and client certificates are valid after the clock is corrected" wait_ok 20 "a valid chain" chain_holds "$DIR/client/client.crt"
    t "the client signs" retry_ok 20 "a signature" signs
fi

# -- a released cluster whose CA is not valid yet -------------------------------------------------
stop_member m1 && rm -rf "$DIR"/{m1,client,made,secrets}
tar -C "$DIR" -xJf "$here/tests/vectors/release-29fdcc0/data.tar.xz" && chmod 711 "$DIR"
chown -R ringkeep: "$DIR"/m1/{store,raft,tls} && chown -R ringkeep-core: "$DIR/m1/core"
made_s=$(date -d "$(openssl x509 -noout -startdate -in "$DIR/client/ca.crt" | cut -d= -f2)" +%s)
days 0 && days $(((made_s - $(date +%s)) / 86400 - 10))
BIN=$BUILD start_member m1
wait_ok 30 "m1" member_is m1 sealed
t "status --check reports that the CA certificate is not valid yet" refused_text 8 'the CA certificate is not valid yet' healthy
t "the CO unseals the released cluster" officer cluster unseal
t "the CA certificate is reissued with valid dates" wait_ok 20 "a valid chain" chain_holds
t "hsm clock and cluster clock succeed on the released cluster" remedy
t "the released cluster's client works with its old files" retry_ok 20 "a login" client key list demo --pin-file "$(pin demo)"
t "a client is registered" admin m1 client register later --out "$DIR/later" --po-pin-file "$(pin po)"
t "the new client gets a valid CA certificate" openssl verify -CAfile "$DIR/later/ca.crt" "$DIR/later/client.crt"
e2e_finish
