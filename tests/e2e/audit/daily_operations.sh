#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests routine administration. An operation can be traced by its number through client, daemon and core. Every key
# creation, change and destruction has a line in the security log or is counted in a later line. Key uses are
# counted, the configuration can be reloaded, and an accidentally deleted keyring can be recovered.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
export RINGKEEP_CONF=$DIR/client/ringkeep.conf
MEMBERS=1
t "a cluster of one is up" up
log=$DIR/m1/log
# op REQUEST FILE: prints the operation id of that request from the client's debug output.
op() { sed -n "s/.*op=\([0-9a-f]\{16\}\)[^:]* $1 at .*/\1/p" "$2" | tail -n 1; }
key() { client key "$@" --pin-file "$(pin demo)"; }

RINGKEEP_DEBUG=1 key create demo --type ec:P-256 --label first >"$DIR/out" 2>"$DIR/told"
made=$(op GENERATE "$DIR/told") login=$(op LOGIN "$DIR/told")
t "the client's debug output has an operation id for each request" test -n "$made" -a -n "$login"
op_logged() { # LOG_NAME OPERATION_ID PATTERN
    wait_ok 2 "the line" grep -q "op=$2 .*$3" "$log/$1.log"
}
t "the daemon logs a key generation with operation id, client and keyring" \
    op_logged ringkeepd "$made" 'class="key" who="[0-9a-f]\{64\}" client="[^"]*" keyring="demo" key="[0-9a-f]\{32\} [0-9a-f]\{32\}" code="OK" what="GENERATE"'
t "the daemon logs a login under the client's operation id" op_logged ringkeepd "$login" 'class="login".* what="LOGIN"'
t "the core logs a login under the client's operation id" op_logged keeper "$login" 'class="login"'

id=$(sed -n "s/.*op=$made .* key=\"\([0-9a-f]*\) .*/\1/p" "$log/ringkeepd.log")
RINGKEEP_DEBUG=1 key destroy demo "$id" >>"$DIR/out" 2>"$DIR/told"
t "the daemon logs a key's destruction under the client's operation id" op_logged ringkeepd "$(op DESTROY "$DIR/told")" "key=\"$id\" code=\"OK\" what=\"DESTROY\""

RINGKEEP_DEBUG=1 admin m1 status >"$DIR/out" 2>"$DIR/told"
t "an administrator's request has an operation id" grep -q 'op=[0-9a-f]\{16\} status: done' "$DIR/told"

# The security log is rate-limited, so later lines must count the events that it suppressed.
t "many keys are made" while_making true
counted() {
    python3 - "$log/ringkeepd.log" "$(grep -c '^acked' "$DIR/made")" <<'END'
import re, sys
lines = [l for l in open(sys.argv[1]) if ' security ' in l]
unsaid = sum(int(n) for l in lines for n in re.findall(r' unsaid="(\d+)"', l))
keys = sum('class="key"' in l and 'code="OK"' in l for l in lines)
made = int(sys.argv[2])
print(f'{made} keys made, {keys} lines, {unsaid} left out')
sys.exit(keys + unsaid < made)
END
}
t "every key creation is logged or counted as suppressed" wait_ok 10 "the count" counted
# -- settings, use counts ------------------------------------------------------------------------
port=$((BASE + 410))
printf '\n[log]\nlevel = debug\n[monitoring]\nlisten = 127.0.0.1:%s\n[raft]\ntransfer_rate = 1048576\n' "$port" >>"$DIR/m1/ringkeepd.conf"
before=$(daemon_pid m1)
page() { curl -sf "http://127.0.0.1:$port/metrics"; }
kill -HUP "$(member_pid m1)"
t "SIGHUP opens a newly configured metrics listener" wait_ok 10 "the page" page
t "a reload names the setting that requires a restart" logs m1 '\[raft\] transfer_rate has changed, which requires a restart'
echo 'no setting' >>"$DIR/m1/ringkeepd.conf"
kill -HUP "$(member_pid m1)"
t "a reload of an invalid configuration keeps the previous settings" wait_ok 10 "the error" grep 'keeping the previous settings' "$log/ringkeepd.log"
sed -i '$d' "$DIR/m1/ringkeepd.conf"
the_same() { page >/dev/null && is "$(daemon_pid m1)" "$before"; }
t "reloads keep the daemon process and its metrics listener" the_same

key create demo --type ec:P-256 --label counted >"$DIR/out"
id=$(awk '/private key/ { print $1 }' "$DIR/out")
use() { client sign demo counted --mechanism ECDSA_SHA256 --in "$0" --out "$DIR/signature" --pin-file "$(pin demo)"; }
uses() { client key list demo --verbose --pin-file "$(pin demo)" 2>&1 | grep "$1"; }
use
t "key uses are not counted by default" uses 'does not count key uses'
t "keyring policy 63 enables use counts" krso --policy 63=1
use && use && use
t "key list shows a key's use count" uses "^$id .* uses=3 last=20"
in_page() { page | grep "^ringkeep_key_uses_total{keyring=\"demo\",key=\"$id\"} 3$"; }
t "the metrics show a key's use count" wait_ok 5 "the metric" in_page

# -- a keyring deleted by mistake --------------------------------------------------------------------
officer() { admin m1 keyring "$@" --co-pin-file "$(pin co)"; }
t "a keyring is soft-deleted" officer delete demo delete
no_use() { ! use; }
t "a soft-deleted keyring's key cannot sign" no_use
listed() { admin m1 keyring list | grep -E 'demo .*can be taken back for 7 days' && admin m1 status --verbose | grep -E '^deleted_keyrings +demo \(7 days left\)'; }
t "keyring list and status show the remaining grace period" listed
t "the keyring is undeleted" officer undelete demo
t "the client signs again after the undelete" retry_ok 10 "a signature" use
t "the keyring is destroyed permanently" erase_keyring demo
t "a destroyed keyring cannot be undeleted" refused_text 5 'no such deleted keyring' officer undelete demo

e2e_finish
