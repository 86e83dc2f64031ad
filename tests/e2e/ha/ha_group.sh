#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# An HA group survives the loss of a cluster, which then catches up.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/application_key.sh
. "$here/tests/lib/application_key.sh"
# shellcheck source=tests/lib/ha.sh
. "$here/tests/lib/ha.sh"
trap 'ha_end; e2e_end' EXIT
t "two clusters start" two_clusters
t "a key is generated before the group exists" make_key old
t "the HA group is created" make_group
[ -e "$HA_CONF.ha" ] || exit 1
t "creating the group copies the existing key" second holds old
t "the real slots are hidden" grouped hagroup only on
t "only the virtual slot is left" is "$(grouped slots | grep -o 'demo[-a-z]*')" demo-ha
t "a key is created through the group" grouped key create demo-ha --label doomed
t "both clusters have the new key immediately" both holds doomed
as_user key list demo --json >"$DIR/before"
t "the recovery mode is set to manual" grouped hagroup recover demo-ha manual
load_begin
t "the serving cluster is killed" kill_cluster
load_end
t "stored and session keys keep signing under the same handles" load_says 'second=[1-9]'
t "a command takes no label during the outage" refused_text 3 'demo@0: .*may already have a key with this label' grouped key create demo-ha --label late
t "--if-absent still finds a key" refused_text 0 'no key was generated' grouped key create demo-ha --label old --if-absent
t "a key with only a CKA_ID is created during the outage" grouped key create demo-ha --id 0a
CONF=$HA_CONF t "an application creates a key during the outage" application_key demo-ha late
t "a key is destroyed during the outage" grouped key destroy demo-ha doomed
tombstones_match() { # computes the tombstones' ids independently
    second as_user key list demo --json | python3 -c '
import hashlib, hmac, re, sys
secret = bytes.fromhex(re.search("secret = (.*)", open(sys.argv[1]).read())[1])
listed, found = sys.stdin.read(), 0
for old in set(re.findall("[0-9a-f]{32}", open(sys.argv[2]).read())):
    name = old + hmac.digest(secret, bytes.fromhex(old), "sha256")[:16].hex()
    found += hashlib.sha256(b"ringkeep/1/named-record\0ha-destroyed\0" + name.encode()).hexdigest()[:32] in listed
sys.exit(found != 2)' "$HA_CONF.ha" "$DIR/before"
}
t "the destroyed key's tombstones have the documented format" tombstones_match
t "synchronize names the absent member" refused_text 8 'warning: demo@0 was not synchronized: ' grouped hagroup synchronize demo-ha --prune
t "the cluster returns" start_cluster
t "hagroup list reports the returned cluster as behind" refused_text 8 'demo@0: behind' grouped hagroup list demo-ha --check
t "the returned cluster still holds the destroyed key" holds doomed
t "the group does not list the destroyed key" is "$(grouped key list demo-ha | grep -owE 'doomed|late' | sort -u)" late
t "hagroup recover applies the missed creations and destruction" refused_text 0 '4 copied, 0 changed, 2 destroyed' grouped hagroup recover demo-ha
t "the destroyed key is gone everywhere" both lacks doomed
t "the new public key is exported" second as_user key export-public demo late --out "$DIR/late.pem"
t "the returned cluster signs with its copy" signs_as demo late "$DIR/late.pem"
t "all group members are up to date" grouped hagroup list demo-ha --check
e2e_finish
