#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Follows the checklist's advice until a real Prometheus scrapes three members over HTTPS, and then withdraws its access.
# FULL=1 also waits until a stopped Prometheus is missed.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/checklist.sh
. "$here/tests/lib/checklist.sh"
command -v prometheus >/dev/null || { skip "monitoring" "there is no prometheus: deploy/install.sh test"; e2e_finish; }
cd "$DIR" || exit
stop_prometheus() { [ ! -s prometheus.pid ] || { kill -KILL "$(<prometheus.pid)" && rm prometheus.pid && wait_ok 20 "its end" refused 7 api; }; }
trap 'stop_prometheus; e2e_end' EXIT
export WITHIN=60
as_po=(--po-pin-file "$(pin po)")
port() { echo $((BASE + 90 + ${1#m})); }
api() { curl -fsS --noproxy '*' "http://127.0.0.1:$((BASE + 99))/api/v1/query?query=ringkeep_ready"; }
start_prometheus() {
    stop_prometheus && rm -rf data && sed -i 's/15s/1s/' prometheus/ringkeep.yml || return
    prometheus --config.file prometheus/ringkeep.yml --storage.tsdb.path data --web.listen-address "127.0.0.1:$((BASE + 99))" >prometheus.log 2>&1 &
    echo $! >prometheus.pid
}
sees_all() { is "$(api | json 'len(d["data"]["result"])')" 3; }
status() { curl -sS --noproxy '*' --cacert client/ca.crt -o /dev/null -w '%{http_code}' "${@:3}" "https://127.0.0.1:$(port "$1")/$2"; }
answers() { is "$(status "${@:2}")" "$1"; }
bearer() { echo "Authorization: Bearer $(<"$1")"; }
serve() { # without systemd, setup saves the settings and leaves the reload to its caller
    refused_text 1 "the new settings are saved" "$BUILD/ringkeep" setup --dir "$DIR/$1" --monitoring "0.0.0.0:$(port "$1")" &&
        kill -HUP "$(member_pid "$1")" && wait_ok 20 "the listener" answers 200 "$1" ready
}
files() { po m1 account add-token prometheus --prometheus "${1:-prometheus}"; }

t "three members are up" checklist_up
t "without a listener, no files are written" refused_text 1 "no member offers its metrics" files
t "setup opens the listener of m1 to other hosts" serve m1
t "the first token comes with a new account" refused_text 0 "created the account prometheus" files first
t "members without a listener are named" refused_text 0 "warning: ringkeep.yml omits m2.*setup --monitoring" files partial
t "an operator's account is created" po m1 account create olga operator
t "a token with more rights is refused" refused_text 2 "Prometheus would get the rights of the role operator" \
    po m1 account add-token olga --prometheus olga
t "the account is a monitor" refused_text 0 "prometheus +monitor" admin m1 account list
t "setup opens the listener of m2" serve m2
t "setup opens the listener of m3" serve m3
t "a path that cannot be written is refused" refused 70 files client/ca.crt/below
t "the refused command has added no token" is "$(admin m1 --json account keys prometheus | json 'len(d["rows"])')" 2
t "seal refuses the option" refused_text 2 "writes files from the member's reply" po m1 seal account add-token prometheus --prometheus x
t "the metrics need a token" answers 401 m1 metrics
t "a HEAD request is answered" answers 200 m1 metrics -I -H "$(bearer partial/ringkeep.token)"
t "probes, HEAD and refused requests do not count as scrapes" says monitoring "^nothing has fetched the metrics since the daemon started on m1, m2, m3"
t "one member is scraped" answers 200 m1 metrics -H "$(bearer partial/ringkeep.token)"
t "members that were not scraped remain a finding" finds monitoring "m2 m3"
t "plain status does not report members that have just started" prints_no "fetched the metrics" admin m1 status

t "the printed fix writes Prometheus's files" paste_fix monitoring "${as_po[@]}"
t "only their owner reads the token" is "$(stat -c %a prometheus/ringkeep.token)" 600
t "promtool accepts the configuration" promtool check config prometheus/ringkeep.yml
t "Prometheus starts with it" start_prometheus
t "it has the metrics of all members" wait_ok 60 "three series" sees_all
t "the check passes" wait_ok 20 "the scrapes" result_is monitoring passed
t "its line names the scraper" is "$(check_field monitoring examined)" "127.0.0.1 fetched the metrics within the last 5 minutes"
cp prometheus/ringkeep.token old.token
THEN=start_prometheus t "the check notices that Prometheus's account was deleted" \
    breaks monitoring "scraper at 127.0.0.1 is refused on m1, m2, m3" po m1 account delete prometheus -- "${as_po[@]}"
t "the deleted account's token stays refused" answers 401 m2 metrics -H "$(bearer old.token)"
sealed_is_scraped() { stop_member m3 && start_member m3 && wait_ok 60 "the scrapes" result_is monitoring passed; }
t "a restarted member passes after its next scrape" sealed_is_scraped
if [ -n "${FULL:-}" ]; then
    systemctl() { start_prometheus; }
    WITHIN=330 t "the check notices a stopped Prometheus" breaks monitoring "has not come for 5 minutes" stop_prometheus
fi
t "Prometheus stops" stop_prometheus

# -- client certificates of the cluster's CA --
sed -i 's|^token = .*|clients = tls/ca.crt|' m1/ringkeepd.conf && kill -HUP "$(member_pid m1)"
certificate=(--cert watcher/client.crt --key watcher/client.key)
t "a client is registered" po m1 client register watcher --out watcher
t "it reads the metrics" wait_ok 20 "the reload" answers 200 m1 metrics "${certificate[@]}"
t "it is revoked" po m1 client revoke watcher
t "it is refused from then on" answers 403 m1 metrics "${certificate[@]}"
e2e_finish
