#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Operating a gateway: `check`, health, certificates, refused handshakes, proxies, and the limits on memory, queues and
# credentials.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/kms_kmip.sh
. "$here/tests/lib/kms_kmip.sh"
# shellcheck source=tests/lib/stc.sh
. "$here/tests/lib/stc.sh"
port=$((8200 + BASE))
secret() { (umask 077 && echo "$1-password" >"$(pin "$1")"); }
second_keyring() {
    secret first && secret other && admin m1 keyring create other --co-pin-file "$(pin co)" --password-pin-file "$(pin first)" &&
        admin m1 keyring assign other demo-client --po-pin-file "$(pin po)" &&
        client keyring password other --pin-file "$(pin first)" --new-pin-file "$(pin other)"
}
MEMBERS=1 t "a cluster is up" up
t "a second keyring exists" second_keyring
t "an STC client is registered" register_secure
t "a gateway starts" both_up gateway "$port" 'proxy_protocol_from = 127.0.2.1' \
    '[transit]' 'memory_mib = 256' 'proxy_protocol_from = ::1, 127.0.2.0/25' 'forwarded_for_from = 127.0.3.0/24' \
    '[mount2]' 'name = other' 'keyring = other' "pin_file = $(pin other)" \
    '[mount3]' 'name = secure' 'keyring = demo' "pin_file = $(pin demo)" "client = $DIR/secure/ringkeep.conf"

cp "$DIR/gateway/gateway.conf" "$DIR/original.conf"
edit() { sed "$1" "$DIR/original.conf" >"$DIR/edited.conf" && mv "$DIR/edited.conf" "$DIR/gateway/${2:-gateway}.conf"; }
checked() { edit "$@" && "$BUILD/ringkeep-gateway" --config "$DIR/gateway/./${2:-gateway}.conf" check; } # checked SED_SCRIPT [NAME]
warnings() { checked "$2" 2>"$DIR/check.log" && [ "$(grep -c 'auth_mount is not set' "$DIR/check.log")" = "$1" ]; }
t "check warns of several mounts without auth_mount" warnings 1 ''
t "check accepts an explicit auth_mount" warnings 0 '/^memory_mib/a auth_mount = transit'
t "one mount needs no auth_mount" warnings 0 "/mount2/,\$d"
t "a second gateway cannot have the first one's port" refused_text 1 "$port: Address already in use" checked '' second
t "a second gateway cannot have its socket" refused_text 1 "kms.sock: Address already in use" checked 's/127.0.0.1:/127.0.0.2:/' second
t "check passes beside the running gateway" checked ''
t "check accepts localhost and new files" checked 's/127.0.0.1:/localhost:/; s/kms.sock/new.sock/; s/access\.log/new.log/'
t "check creates no files" prints_nothing find "$DIR/gateway" -name 'new.*'
while IFS='|' read -r code edit message; do
    t "check reports: $message" refused_text "$code" "$message" checked "$edit"
done <<EOF
2|s/tls.key/none.key/|none.key: No such file
2|s/tls.key/client.key/|client.key must be
2|s/kmip-ca.crt/none.crt/|none.crt: No such file
2|s/:$((port + 1))/:port/|expected IP:PORT
1|s/:$((port + 2))/:$port/|another section uses the same port
1|s/:$port/:$((1792 + BASE))/|Address already in use
2|s/^ *mount = .*/mount = typo/|requires socket, key, and mount
1|s,kms.sock,none/kms.sock,|kms.sock: No such file
1|s/kms.sock/ca.crt/|ca.crt: Address already in use
1|s,kms.sock,../m1/ctl/admin.sock,|admin.sock: Address already in use
2|s,access\.log,none/log,|cannot open the access log
2|s,0/25,0/33,|IP addresses or networks
2|s/^memory_mib.*/memory_mib = 1/|memory_mib
2|s/^memory_mib.*/connections = 0/|connections
EOF

restart() { gateway_stop gateway && edit "$1" && gateway_start gateway; }
t "the gateway starts at localhost" restart 's/127.0.0.1:/localhost:/'
rules operations proxies handshakes tokens certificates reload_retry memory
reported() { grep -E " warn .*$1" "$DIR/gateway/gateway.log" && refused_text 0 "warn .*$1" gateway gateway check; }
DAEMON_PID=$(daemon_pid m1) rules operations waiting credentials
t "the log and check name the limit on waiting requests" reported 'limit of 4096 waiting requests'
t "the log and check name the limit on credentials" reported 'limit of 10000 tokens, secret ids'
t "the gateway starts with little memory" restart 's/^memory_mib.*/memory_mib = 64/'
DAEMON_PID=$(daemon_pid m1) rules operations memory_limits
t "the log and check name a token's limit on memory" reported 'a token has reached its limit of 16 MiB'
t "the log and check name the gateway's limit on memory" reported 'the gateway has reached its limit of 64 MiB'
t "the gateway starts with low limits" restart 's/^memory_mib.*/memory_mib = 64\nconnections = 8/'
rules operations connections shares responses kms_status

page() { curl -s --noproxy '*' -w 'status %{http_code}\n' "http://127.0.0.1:$((port + 1))/$1" | grep -F "$2"; }
shows() { wait_ok 30 "'$2' at /$1" page "$@"; }
secret changed
t "a password change ends the logins" client keyring password demo --end-sessions --pin-file "$(pin demo)" --new-pin-file "$(pin changed)"
t "health shows the lost login without any request" shows health 'mount transit:'
t "the metrics show a lost STC login" shows metrics 'mount_up{mount="secure"} 0'
t "a gateway that cannot read its tokens is not ready" page ready 'status 503'
cp "$(pin changed)" "$DIR/next.pin" && mv "$DIR/next.pin" "$(pin demo)"
t "the new password restores health" shows health 'status 200'
t "the second keyring is deleted" erase_keyring other
t "health names its mount" shows health 'mount other:'
rules operations one_mount_down
e2e_finish
