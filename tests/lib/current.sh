# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# For tests in which one process writes and another, long-running one reads. Source it after e2e.sh.
# shellcheck source=tests/lib/scale.sh
. "${here:?}/tests/lib/scale.sh"

answering() { # answering NAME COMMAND...: starts a process for `ask`, which ends with this script
    mkfifo "$DIR/$1.out" && touch "$DIR/$1.in"
    # shellcheck disable=SC2034 # the descriptor only keeps the pipe open
    exec {out}<>"$DIR/$1.out"
    tail -s 0.01 --pid=$$ -f "$DIR/$1.in" | "${@:2}" >"$DIR/$1.out" &
}
# worker NAME CONFIG [TOKEN [MODULE]]: starts current_worker.py. Do not call inside t.
worker() {
    RINGKEEP_CONF=$2 answering "$1" foreign python3 -B "$here/tests/lib/current_worker.py" \
        "${4:-$BUILD/libringkeep-pkcs11.so}" "${3:-demo}" "$(pin demo)"
    t "the application $1 logs in" says "$1" False find absent
}
ask() { echo "${*:2}" >>"$DIR/$1.in" && read -r -t 30 answer <"$DIR/$1.out"; } # ask NAME FUNCTION ARGUMENT...
says() { ask "$1" "${@:3}" && is "$answer" "$2"; } # says NAME RESULT FUNCTION ARGUMENT...

with_rest() { # configures three members
    local i
    for i in 1 2 3; do write_conf "m$i" "$i" "disk_floor = 16777216"$'\n[rest]\n'"listen = 127.0.0.1:$((BASE + 8440 + i))"; done
}
https_status() { # https_status MEMBER PATH [TOKEN [CURL_OPTION...]]
    curl -s --noproxy '*' -m 20 --cacert "$DIR/client/ca.crt" -o /dev/null -w '%{http_code}' \
        ${3:+-H "Authorization: Bearer $3"} "${@:4}" "https://127.0.0.1:$((BASE + 8440 + ${1#m}))/$2"
}
responds() { is "$(https_status "${@:2}")" "$1"; } # responds STATUS MEMBER PATH [TOKEN [CURL_OPTION...]]
as_po() { admin m1 "$@" --po-pin-file "$(pin po)"; }
new_token() { as_po --json account add-token "$1" | grep -oP '"token": ?"\K[^"]+'; }

# cut_off MEMBER: drops its packets to and from its peers. All members have one address, so no new link can open at all.
cut_off() {
    local peers="$((BASE + 1793)), $((BASE + 1803)), $((BASE + 1813))" own
    own=$(ss -Htnp | awk -v pid="pid=$(daemon_pid "$1")," -v peers=":(${peers//, /|})$" \
        'index($0, pid) && $5 ~ peers { sub(/.*:/, "", $4); printf "%s, ", $4 }')$((BASE + 1783 + 10 * ${1#m}))
    nft "add table inet cut; add chain inet cut in { type filter hook input priority 0; }" &&
        nft "add rule inet cut in tcp dport { $own } drop; add rule inet cut in tcp sport { $own } drop" &&
        nft "add rule inet cut in tcp dport { $peers } tcp flags == syn drop"
}
reconnect() { nft delete table inet cut; }
