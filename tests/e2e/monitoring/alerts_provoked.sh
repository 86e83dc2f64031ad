#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Triggers alerts on running members, one fault at a time. Prometheus scrapes the members and evaluates the shipped
# rules with their delays removed. alert_rules tests every rule on synthetic values. Alerts that are not triggered
# here include these:
# - `RingkeepStale` needs an hour, `RingkeepBehind` a lag of 10,000 entries, and `RingkeepClientCertificateEnds` a
#   shorter certificate than the CA issues.
# - `sks_tamper_long` provokes the metric of `RingkeepTampered`.
# - `stale_passwords` provokes the metric of the alert about zeroization.
# - `certificates_long` provokes the metric of `RingkeepStoredCertificateEnds`.
# - `process_deaths` provokes the metrics of `RingkeepRestarting` and `RingkeepMemberRestarting`.
# - `RingkeepClockWrong` needs separate clocks (`chaos_short`).
# - `RingkeepInDoubt` and `RingkeepStateDamaged` need a damaged store (`tampered_store`).
# - `backup_schedule` provokes the metrics of `RingkeepBackupMissing` and `RingkeepBackupScheduleFailing`.
# - `backup_cluster` provokes the metric of `RingkeepBackupsStopped`.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/paths.sh
. "$here/tests/lib/paths.sh"
export RINGKEEP_CONF=$DIR/client/ringkeep.conf
command -v prometheus >/dev/null || { skip "alerts on living members" "there is no prometheus: deploy/install.sh test"; e2e_finish; }
mkdir "$DIR/watch"
pids=()
end() {
    [ ${#pids[@]} -eq 0 ] || kill "${pids[@]}" 2>/dev/null
    e2e_end
}
trap end EXIT
port() { echo $((9400 + BASE + 10 * ${1#m})); }
enable_monitoring() { printf '\n[monitoring]\nlisten = 127.0.0.1:%s\n' "$(port "$1")" >>"$DIR/$1/ringkeepd.conf"; }

t "a cluster of three is up" up
t "m3 is copied" copy_member m3 m4
t "all are healthy" become_healthy m1 m2 m3
for m in m1 m2 m3; do enable_monitoring $m && kill -HUP "$(member_pid $m)"; done
sed 's/for: .*/for: 0s/' "$here/deploy/monitoring/alerts.yml" >"$DIR/watch/rules.yml"
cat >"$DIR/watch/prometheus.yml" <<EOF
global: { scrape_interval: 500ms, scrape_timeout: 500ms, evaluation_interval: 500ms }
rule_files: [rules.yml]
scrape_configs:
  - job_name: ringkeep
    static_configs: [{ targets: ["127.0.0.1:$(port m1)", "127.0.0.1:$(port m2)", "127.0.0.1:$(port m3)"] }]
EOF
api=127.0.0.1:$((9401 + BASE))
prometheus --config.file="$DIR/watch/prometheus.yml" --storage.tsdb.path="$DIR/watch/data" --web.listen-address="$api" >"$DIR/watch/log" 2>&1 &
pids+=($!)

query() { curl -fs --noproxy '*' --get --data-urlencode "query=$1" "http://$api/api/v1/query"; }
ask() { query "$1" | tr '{' '\n'; }
fires() { ask ALERTS | grep -F "\"alertname\":\"Ringkeep$1\"" | grep -F "127.0.0.1:$(port "$2")\""; } # fires NAME MEMBER
raised() { t "$1 is raised for $2" wait_ok "${3:-30}" "$1" fires "$1" "$2"; }
seen() { [ "$(ask 'ringkeep_ready == 1' | grep -c instance)" -eq 3 ]; }
t "Prometheus sees three members that serve" wait_ok 30 "them" seen
quiet() { prints_no alertname query ALERTS; }
t "a healthy cluster raises no alert" wait_ok 10 "quiet" quiet

# -- a copied member and a blocked port --
names() { fires "$1" m1 | grep -F "\"member\":\"$2\""; } # names NAME MEMBER
start_member m4
raised MemberDuplicate m1
t "the alert names the copied member" names MemberDuplicate m3
t "the copy stops" stop_member m4
if can_block; then
    t "the transfer port of m2 is blocked" block "$(transfer_port m2)"
    raised MemberBlocked m1
    t "the alert names the blocked member" names MemberBlocked m2
    t "the port is opened" unblock
else
    skip "MemberBlocked" "it needs nft and a network namespace"
fi
t "the alerts end with their causes" wait_ok 30 "quiet" quiet

# -- a dead worker, password guessing, a full disk, and a core that cannot start --
near_m1() { # sends the demo client's requests to m1
    admin m1 affinity create near --po-pin-file "$(pin po)" && admin m1 affinity add near m1 --po-pin-file "$(pin po)" &&
        admin m1 client affinity demo-client near --po-pin-file "$(pin po)"
}
t "clients prefer m1" near_m1
(umask 077 && echo not-the-password >"$DIR/wrong")
guess() { while sleep 0.1; do client key list demo --pin-file "$DIR/wrong" >/dev/null 2>&1; done; }
guess &
pids+=($!)
kill_worker() { kill -KILL "$(pgrep -P "$(member_pid m1)" -f 'ringkeep-hsm worker' | head -n 1)"; }
t "a worker of m1 is killed" kill_worker
printf '\n[raft]\ndisk_floor = 1000000000000000000\n' >>"$DIR/m2/ringkeepd.conf" # exceeds any disk's free space
again() { stop_member "$1" && start_member "$@"; }
t "m2 restarts with less free space than its disk floor" again m2
without_key() { stop_member m3 && mv "$DIR/m3/core/mtk" "$DIR/mtk" && start_member m3; }
t "m3 restarts without its master tamper key" without_key
raised WorkerDied m1
raised DiskFull m2
raised DiskLow m2
raised CoreSilent m3
raised LoginsRefused m1
raised KeyringLocked m1
kill "${pids[-1]}" && unset 'pids[-1]'

# -- a member stops, then returns with a core that fails its self-test --
t "m3 stops" stop_member m3
raised Down m3
raised MemberSilent m1
raised NoSpare m1
mv "$DIR/mtk" "$DIR/m3/core/mtk"
mkdir "$DIR/unfit" && cp "$BUILD/ringkeepd" "$DIR/unfit" && cp "$BUILD/ringkeep-hsm-hooks" "$DIR/unfit/ringkeep-hsm" && : >"$DIR/m3/core/spoil-selftest"
BIN=$DIR/unfit start_member m3
raised CoreUnfit m3

# -- a member without a majority, and expiring certificates --
t "m3 stops again" stop_member m3
t "m2 stops, leaving m1 without a majority" stop_member m2
raised NoMajority m1
raised NoLeader m1
t "m1 restarts with no peer to unseal it" again m1
raised Sealed m1
raised NotReady m1
ending() { # replaces m1's server and CA certificates
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 1 -subj /CN=m1 -keyout "$DIR/key" -out "$DIR/ending" 2>/dev/null &&
        cat "$DIR/ending" >"$DIR/m1/tls/server.crt" && cat "$DIR/ending" >"$DIR/m1/tls/ca.crt"
}
t "m1 gets certificates that expire tomorrow" ending
raised CertificateEnds m1
raised CaEnds m1
e2e_finish
