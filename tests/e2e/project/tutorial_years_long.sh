#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Follows "Keeping an application running" with real nginx and Java, while the wall clock follows the page's headings.
# Requests run beside every block and between the days, and each must succeed at its first attempt. They must fail only
# while the key is destroyed, and on the stolen host.
# shellcheck source=tests/lib/clock_shift.sh
. "$(dirname "$0")/../../lib/clock_shift.sh"
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/tutorial.sh
. "$here/tests/lib/tutorial.sh"
if ! hash nginx javac 2>/dev/null || ! clock_shift_begin; then
    skip "an application runs for three years" "it needs root, mount namespaces, a build without ASan and deploy/install.sh clients"
    e2e_finish
fi
chmod 711 "$DIR"
export TMPDIR=$DIR WORKERS=1 no_proxy=localhost,127.0.0.1 JAVA_TOOL_OPTIONS='-XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Xmx256m'
PORTS="s/9443/$((BASE + 1881))/; s/9444/$((BASE + 1882))/"
mkdir "$tree/examples"
for file in nginx.conf nginx-provider.conf provider.cnf TlsServer.java; do sed "$PORTS" "$here/examples/$file" >"$tree/examples/$file"; done
STRIDE_DAYS=40 today=1 serving='' visitor=''

must() { t "$@" && [ "$e2e_failed" -eq 0 ] || exit 1; }
both_serve() { is "$(visit --max-time 60 | xargs)" "nginx Java"; }
neither_serves() {
    local port
    for port in 1881 1882; do refused 35 curl -sS --cacert ca.crt "https://localhost:$((BASE + port))" || return; done
}
both_present() { # FILE
    local port
    for port in 1881 1882; do
        openssl s_client -connect "127.0.0.1:$((BASE + port))" </dev/null 2>/dev/null | openssl x509 | cmp - <(openssl x509 -in "$1") || return
    done
}
members_are_certified() {
    local m
    for m in $(members); do openssl x509 -in "$DIR/$m/tls/server.crt" -noout -checkend 3600 || return; done
}
pass_days() { # FROM TO
    local day=$1
    while [ "$day" -lt "$2" ]; do
        day=$((day + STRIDE_DAYS < $2 ? day + STRIDE_DAYS : $2))
        clock_shift $(((day - 1) * 86400))
        # A jump skips the time at which the members would have renewed their own seven-day certificates.
        wait_ok 30 "the members' certificates" members_are_certified && both_serve || { echo "on day $day"; return 1; }
    done
}
keep_visiting() {
    until [ -e "$1.done" ]; do both_serve && nap 0.1 || return; done
    both_serve
}

before_block() {
    sed -i "$PORTS" "$1.sh"
    if [[ $(<"$1.heading") =~ Day\ ([0-9]+) ]] && [ "${BASH_REMATCH[1]}" -gt "$today" ]; then
        must "both serve until day ${BASH_REMATCH[1]}" pass_days "$today" "${BASH_REMATCH[1]}"
        today=${BASH_REMATCH[1]}
    fi
    ! grep -qE 'key destroy|app replace' "$1.sh" || serving=''
    if [ -n "$serving" ]; then
        keep_visiting "$1" >"$1.visits" 2>&1 &
        visitor=$!
    fi
    trap 'stop_servers $?' EXIT
}
after_block() {
    if [ -n "$visitor" ]; then
        touch "$1.done"
        wait "$visitor" || echo "a request failed" >>"$1.visits"
        visitor=''
        must "both served during block ${1##*/}" prints_nothing cat "$1.visits"
    fi
    case $(<"$1.sh") in
        *$'\nstart' | *'key undelete'*)
            serving=yes
            must "both serve" both_serve
            [ -e first.pin ] || cp web/pin first.pin
            ;;
        *'key destroy'* | *'app replace'*) must "neither serves" wait_ok 5 "failing handshakes" neither_serves ;;
        *--end-old*) must "the old password is refused" refused 4 command ringkeep key list web --pin-file first.pin ;;
        renew*) must "both present the new certificate" wait_ok 5 "the reload" both_present tls.crt ;;
    esac
}
stop_servers() {
    [ -n "${WORK:-}" ] || return
    [ "$1" -eq 0 ] || tail -n 30 "$WORK"/*.log
    cat "$WORK"/*.pid* 2>/dev/null | xargs -r /bin/kill ${visitor:+"$visitor"}
}

follow_all docs/tutorials/keeping-an-application-running.md
e2e_finish
