#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests members with DNS names: setup, join, a name with several addresses, an address change, a renamed member, and
# extra names and a site certificate for REST and metrics. The names are in a private hosts file; no name server is
# used.
if [ -z "${OWN_MOUNTS:-}" ]; then
    if [ "$(id -u)" -ne 0 ] || ! unshare -m -n true 2>/dev/null; then
        echo "skip names: needs root and namespaces"
        exit 0
    fi
    OWN_MOUNTS=1 exec unshare -m -n --propagation private bash "$0" "$@"
fi
ip link set lo up
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=deploy/trial/steps.sh
. "$here/deploy/trial/steps.sh"
make_secrets 2
export HOME=$DIR
one=$(printf '%060d.' 1 2 3 4)xone.test # 253 characters
hosts() { printf '%s\n' '127.0.0.1 localhost rest.test more.test site.test' "$@" >"$DIR/hosts"; }
hosts "127.0.7.1 $one" '127.0.7.2 two.test'
echo 'hosts: files' >"$DIR/nsswitch.conf"
echo 'multi on' >"$DIR/host.conf"
for f in hosts nsswitch.conf host.conf; do
    chmod 644 "$DIR/$f" && mount --bind "$DIR/$f" "/etc/$f" || exit 1
done
restart() { stop_member "$1" && start_member "$1" && wait_ok 30 "$1" member_is "$1" authorized; }

# -- setup and join -------------------------------------------------------------------------------
setup() { # setup m1 ADDRESS ARGUMENTS..
    local asks
    "$BUILD/ringkeep" setup "$1" "${@:3}" --dir "$DIR/$1" --address "$2" --so-pin-file "$(pin "so-$1")" \
        --json </dev/null >"$DIR/answer" &
    asks=$!
    wait_ok 20 "the configuration" test -s "$DIR/$1/ringkeepd.conf" && start_member "$1" && wait "$asks"
}
t "setup accepts the longest DNS name as the address" setup m1 "$one" --cluster named --invites 1 --po-pin-file "$(pin po)" \
    --co-pin-file "$(pin co)" --domain-out "$(pin domain)"
token=$(json 'd["tokens"][0]' <"$DIR/answer")
t "a member joins by DNS name" setup m2 two.test:1802 "$token" --domain-pin-file "$(pin domain)"
make_client() { { declare_members '' m1 m2 && declare_client; } | apply_declared; }
t "a client is registered with members that have DNS names" make_client
t "the client's configuration contains a member's DNS name" grep 'two.test:1802' "$DIR/client/ringkeep.conf"
t "both members vote" wait_ok 30 "two voters" voters m1 2
t "a key is made" retry_ok 20 "a key" make_key first --if-absent

# -- names that change ----------------------------------------------------------------------------
hosts "127.0.7.1 $one"
stop_member m2
t "a name that does not resolve is logged" logs m1 'member m2: cannot resolve two.test:1803'
# Before its right address, two.test has one that refuses, one that never answers, and one where
# another server listens.
python3 - "$DIR/m1/tls" "$DIR/decoys" <<'END' &
import select, socket, ssl, sys
tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
tls.load_cert_chain(sys.argv[1] + "/server-self.crt", sys.argv[1] + "/server.key")
silent = [socket.create_server(("127.0.7.11", port)) for port in (1802, 1803)]
other = [socket.create_server(("127.0.7.12", port)) for port in (1802, 1803)]
with open(sys.argv[2], "w", buffering=1) as log:
    while ready := select.select(other, [], [], 120)[0]:
        connection = ready[0].accept()[0]
        print(connection.getsockname()[1], file=log)
        connection.settimeout(2)
        try:
            tls.wrap_socket(connection, server_side=True).close()
        except OSError:
            pass
END
decoys=$!
wait_ok 20 "the other servers" test -e "$DIR/decoys"
hosts "127.0.7.1 $one" '127.0.7.10 two.test' '127.0.7.11 two.test' '127.0.7.12 two.test' '127.0.7.13 two.test'
printf '[bind]\nclient = 127.0.7.13:1802\npeer = 127.0.7.13:1803\nadmin = 127.0.7.13:1805\n' >>"$DIR/m2/ringkeepd.conf"
start_member m2
t "a member is found at the last address of its name" wait_ok 30 "m2" member_is m2 authorized
t "a write succeeds after the member's address changed" retry_ok 30 "a key" make_key second --if-absent
t "the wrong server was tried first" grep -x 1803 "$DIR/decoys"
only_two() {
    cp -r "$DIR/client" "$DIR/two" && rm -f "$DIR/two/login.state.members" &&
        sed -i '/one\.test/d' "$DIR/two/ringkeep.conf" &&
        retry_ok 10 "slots" "$BUILD/ringkeep" --config "$DIR/two/ringkeep.conf" slots && grep -x 1802 "$DIR/decoys"
}
t "a client tries every address" only_two
reached() { client client doctor | tee /dev/stderr | grep -E '^ok .*two.test:1802'; }
t "client doctor tries every address of a name" reached
kill "$decoys"
hosts "127.0.7.1 $one" '127.0.7.13 two.test'

# -- the member's own name ------------------------------------------------------------------------
rename() { sed -i "s/^name = .*/name = $1/" "$DIR/m2/ringkeepd.conf" && restart m2; }
listed() { votes m1 "$1 voter"; }
t "a member restarts under another name" rename second
t "the cluster learns the member's new name" wait_ok 20 "the new name" listed second
t "the member restarts under a name that is taken" rename m1
t "status reports that the new name is taken" status_has m2 'knows this member as second: another member has the new name'
t "a member keeps its old name if the new one is taken" listed second
in_turn() { # m1 is stopped as soon as m2 answers, before m2 has the SMK again
    stop_member m2 && wait_ok 20 "m1 to miss m2" status_has m1 'do not answer: second' && start_member m2 &&
        wait_ok 30 "the link" linked && restart m1
}
linked() { status_lacks m1 'do not answer'; }
[ -z "${FULL:-}" ] || t "members that restart one right after the other stay authorized" in_turn

# -- REST and metrics -----------------------------------------------------------------------------
conf=$DIR/m1/ringkeepd.conf
cp "$conf" "$DIR/plain.conf"
echo a-token-for-metrics >"$DIR/m1/token" && chown ringkeep "$DIR/m1/token" && chmod 600 "$DIR/m1/token"
reload() { # LINE...: reloads m1 with these extra [rest] settings
    { cat "$DIR/plain.conf" && printf '%s\n' '[monitoring]' 'listen = 0.0.0.0:9410' 'token = token' '[rest]' \
        'listen = 127.0.0.1:8443' "$@"; } >"$conf" && kill -HUP "$(member_pid m1)"
}
serves() { # serves NAME CA
    curl -sf --noproxy '*' --cacert "$2" "https://$1:8443/" >/dev/null &&
        curl -sf --noproxy '*' --cacert "$2" "https://$1:9410/live"
}
ca=$DIR/client/ca.crt
daemon=$(daemon_pid m1)
reload 'names = rest.test, more.test 127.0.0.1'
for name in rest.test more.test 127.0.0.1; do t "REST and metrics answer as $name" wait_ok 20 "$name" serves "$name" "$ca"; done
reload 'names = rest.test'
dropped() { serves rest.test "$ca" && ! serves more.test "$ca" && serves rest.test "$ca"; }
t "a removed name is dropped from the certificate" wait_ok 20 "the new certificate" dropped

site() { # site NAME: makes NAME.crt and NAME.key
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=site.test -days 2 \
        -addext subjectAltName=DNS:site.test -keyout "$DIR/$1.key" -out "$DIR/$1.crt" 2>/dev/null
}
put() { install -o ringkeep -m 600 "$DIR/$1.$2" "$DIR/m1/site.$2"; }
own=('certificate = site.crt' 'key = site.key')
site old && site new && put old crt && put old key && reload "${own[@]}"
t "the site's own certificate is served" wait_ok 20 "the site's certificate" serves site.test "$DIR/old.crt"
t "clients still work when REST uses a site certificate" make_key third
put new crt && reload "${own[@]}"
t "a certificate without its key is refused" logs m1 'site.key is not the key of the first certificate in site.crt'
t "the old site certificate is served after a refused reload" serves site.test "$DIR/old.crt"
put new key && chown root "$DIR/m1/site.key" && reload "${own[@]}"
t "an unreadable site key is logged" logs m1 'cannot read site.key: Permission denied'
put new key && reload "${own[@]}"
t "SIGHUP loads a renewed site certificate" wait_ok 20 "the renewed certificate" serves site.test "$DIR/new.crt"
t "certificate reloads do not restart the daemon" is "$(daemon_pid m1)" "$daemon"
e2e_finish
