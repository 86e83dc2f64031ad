#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests STC on three real members: identities, the daemons' memory, hedging and failover.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/stc.sh
. "$here/tests/lib/stc.sh"
t "a cluster of three is up" up
reports() { "${@:2}" 2>"$DIR/reported" && grep -q "$1" "$DIR/reported"; }
t "client register --stc sets up and verifies an STC client" reports 'is ready, and reaches keyring demo through STC' register_secure
t "client register --stc without a keyring names the next step" reports 'once a keyring is assigned to it' admin m1 client register later --out "$DIR/later" --stc --po-pin-file "$(pin po)"
hash=$(sha256sum <"$DIR/secure/client.spki" | cut -c1-64)
listed() { is "$(plain --json stc list demo | json "' '.join(r['$1'] for r in d['rows'])")" "$2"; }
t "stc list shows the client's key" listed spki_sha256 "$hash"
t "stc register refuses a name that is in use" refused_text 6 'another key is registered as' plain stc register demo secure
t "stc register refuses an empty name" refused_text 2 'bytes of printable UTF-8' plain stc register demo ''
t "stc register refuses a file without a key" refused_text 2 'is neither a DER public key nor a PEM certificate' plain stc register demo x "$0"
t "stc revoke refuses an unknown identity" refused_text 5 'has no STC identity' plain stc revoke demo nobody
t "an STC identity is registered by certificate" plain stc register demo first "$DIR/client/client.crt"
t "registering the same public key again renames the identity" plain stc register demo 'zweiter Schlüssel' "$DIR/client/client.spki"
t "an STC identity is registered by key hash" plain stc register demo third "${hash//?/a}"
t "stc revoke --dry-run names the identity" refused_text 0 "would revoke STC identity third" plain stc revoke demo third --dry-run
t "stc list shows all three identities" listed name 'secure zweiter Schlüssel third'
t "an STC identity is revoked by key hash" plain stc revoke demo "${hash//?/a}"
t "the audit log names the revoked key" wait_ok 20 "the record" grep -rq "revoke ${hash//?/a}" "$DIR"/m?/audit
mkdir "$DIR/old" && cp "$DIR/client/ringkeep.conf" "$DIR/old"
t "client register --stc keeps an existing configuration and says to set stc" refused_text 2 'existed already: set stc = yes' admin m1 client register old --out "$DIR/old" --stc --po-pin-file "$(pin po)"

# A daemon wipes a request once it is answered, so the workers are stopped, and the search covers the whole call until
# it times out. A daemon caches labels only while it has a login, so the running application must look its key up.
workers() { for m in $(members); do pgrep -P "$(member_pid "$m")" -f 'ringkeep-hsm worker'; done; }
scan_daemons() {
    for m in $(members); do
        RINGKEEP_TEST_BUILD=$BUILD python3 "$here/tests/e2e/core/canary.py" memory "$DIR/needles" "$(daemon_pid "$m")" 2>&1
    done
}
scan_during_call() {
    local result="" end=$((SECONDS + 90))
    echo sign >&8
    scan_daemons
    while [ -z "$result" ] && [ "$SECONDS" -lt "$end" ]; do
        read -r -t 7 result <&7
        scan_daemons
    done
    [ "$result" = TIMEOUT ] || echo "unexpected-result-$result"
}
search() { # search MARKER: prints which of its data and label markers are in the daemons' memory
    local stopped
    mapfile -t stopped < <(workers)
    printf '{"data": "%s", "label": "%s"}' "$(printf %s "$1-data" | hex)" "$(printf %s "$1-label" | hex)" >"$DIR/needles"
    scan_daemons >"$DIR/before" # the call's failover may end the login, and with it the cached labels
    kill -STOP "${stopped[@]}"
    scan_during_call | cat - "$DIR/before" | cut -d' ' -f1 | sort -u | xargs
    kill -CONT "${stopped[@]}"
}
application client open-marker
t "a client without STC labels a key and signs" gives OK key label sign list find
t "a client without STC finds a key by label" plain sign demo open-marker-label --in "$here/VERSION" --out "$DIR/signature"
[ "$(id -u)" -ne 0 ] || t "control: without STC, the daemons' memory contains the data and the label" is "$(search open-marker)" "data label"
t "policy 37 makes STC mandatory" secure policy set --keyring demo --policy 37=1
application secure hidden-marker
t "an STC client labels a key and signs" gives OK key label sign list find
t "an STC client finds a key by label" secure sign demo hidden-marker-label --in "$here/VERSION" --out "$DIR/signature2"
if [ "$(id -u)" -eq 0 ]; then
    t "with STC, the daemons' memory contains neither the data nor the label" is "$(search hidden-marker)" ""
else
    skip "the daemons' memory has no marker" "needs root"
fi

t "policy 37 refuses a client that lacks STC" refused_text 1 'policy 37|ACTION_PROHIBITED|0x1b' foreign env RINGKEEP_DEBUG=1 \
    RINGKEEP_CONF="$DIR/client/ringkeep.conf" pkcs11-tool --module "$BUILD/libringkeep-pkcs11.so" --login --pin "$(cat "$(pin demo)")" -O
t "turning policy 37 off is destructive" refused_text 1 'needs an empty keyring' secure policy set --keyring demo --policy 37=0 --dry-run

application secure failover
t "an STC application logs in and signs" gives OK key sign
for m in $(members); do
    pid=$(daemon_pid "$m")
    kill -STOP "$pid"
    t "signing goes on while $m is silent" gives OK sign verify
    kill -CONT "$pid"
done
t "the STC client used hedged requests" gives OK hedged
for m in $(members); do
    kill -KILL "$(daemon_pid "$m")"
    t "failover from $m needs no password" gives OK sign verify key label list
    t "$m is back" wait_ok 60 "all members to see $m" all_connected
done

# shellcheck source=tests/lib/rollover.sh
. "$here/tests/lib/rollover.sh"
t "an SMK rollover starts" start
t "the STC login works during the rollover" gives OK sign verify
t "the rollover reseals the records under policy 37" reaches phase "ready to end"
t "the rollover reseals private objects under policy 37" reaches objects_left 0
t "the SMK rollover ends" end
t "the STC login works after the rollover" gives OK sign verify list
t "all members agree on one digest" digests_agree
e2e_finish
