# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# A PKCS#11 application that stays logged in, and a load balancer. Source after e2e.sh. They work in $DIR.
servers=()
trap 'kill "${servers[@]}" 2>/dev/null; e2e_end' EXIT
app_start() { # app_start CLIENT: replaces the running application; do not call inside t
    exec 7>&- 8<&-
    rm -f app.in app.out && mkfifo app.in app.out
    RINGKEEP_CONF=$DIR/$1/ringkeep.conf foreign "$BUILD/tests/standalone/p11_stays" "$BUILD/libringkeep-pkcs11.so" demo "$(pin demo)" <app.in >app.out &
    exec 7>app.in 8<app.out
    t "an application of $1 logs in" app_says ready
}
app_says() { local line; read -r -t 60 line <&8 && is "$line" "$1"; }
app() { echo "$1" >&7 && app_says "${2:-0x0}"; } # app COMMAND [RESULT]
app_signs() { # app_signs COUNT: signs ten times a second, and appends each latency in ms to the file waits
    local start
    for _ in $(seq "$1"); do
        start=${EPOCHREALTIME/./}
        app sign || return 1
        echo $(((${EPOCHREALTIME/./} - start) / 1000)) >>waits
        nap 0.1
    done
}
# balancer_start PORT...: starts a load balancer, and a client "balanced" that knows only its address. Do not call
# inside t.
balancer_start() {
    "${here:?}/tests/lib/balancer.py" $((BASE + 1882)) "$@" 7>&- &
    servers+=($!)
    cp -a client balanced && rm -f balanced/*.members && sed -i '/^member *=/d' balanced/ringkeep.conf &&
        printf 'member = 127.0.0.1:%s\ndiscovery = no\n' $((BASE + 1882)) >>balanced/ringkeep.conf
}
