#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# An HA group survives the loss of a cluster, which then catches up.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
# shellcheck source=tests/lib/ha.sh
. "$here/tests/lib/ha.sh"
trap 'ha_end; e2e_end' EXIT
t "two clusters" two_clusters
t "a key from before the group" make_key old
t "create the group" make_group
[ -e "$HA_CONF.ha" ] || exit 1
t "the key is copied" second holds old
t "hide the real slots" grouped hagroup only on
t "only the virtual slot is left" is "$(grouped slots | grep -o 'demo[-a-z]*')" demo-ha
t "create a key through the group" grouped key generate demo-ha --label doomed
t "both clusters have it at once" both holds doomed
as_user key list demo --json >"$DIR/before"
t "choose manual recovery" grouped hagroup recover demo-ha manual
load_begin
t "kill the serving cluster" kill_cluster
load_end
t "stored and session keys sign on, with the same handle" load_says 'second=[1-9]'
t "create a key during the outage" grouped key generate demo-ha --label late
t "destroy a key during the outage" grouped key destroy demo-ha doomed
tombstones_match() { # an independent computation of their ids
    second as_user key list demo --json | python3 -c '
import hashlib, hmac, re, sys
secret = bytes.fromhex(re.search("secret = (.*)", open(sys.argv[1]).read())[1])
listed, found = sys.stdin.read(), 0
for old in set(re.findall("[0-9a-f]{32}", open(sys.argv[2]).read())):
    name = old + hmac.digest(secret, bytes.fromhex(old), "sha256")[:16].hex()
    found += hashlib.sha256(b"ringkeep/1/named-record\0ha-destroyed\0" + name.encode()).hexdigest()[:32] in listed
sys.exit(found != 2)' "$HA_CONF.ha" "$DIR/before"
}
t "its tombstones have the documented format" tombstones_match
t "synchronize names the absent member" refused_text 8 'warning: demo@0 was not synchronized: ' grouped hagroup synchronize demo-ha --prune
t "the cluster returns" start_cluster
t "it is behind" refused_text 8 'demo@0: behind' grouped hagroup list demo-ha --check
t "it still has the destroyed key" holds doomed
t "which the group does not show" is "$(grouped key list demo-ha | grep -owE 'doomed|late' | sort -u)" late
t "recover" refused_text 0 '2 copied, 0 changed, 2 destroyed' grouped hagroup recover demo-ha
t "the destroyed key is gone everywhere" both lacks doomed
t "export the new public key" second as_user key export-public demo late --out "$DIR/late.pem"
t "the returned cluster signs with its copy" signs_as demo late "$DIR/late.pem"
t "all members are current" grouped hagroup list demo-ha --check
e2e_finish
