# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# For tests of a KMIP application `store` with many keys. Source it after e2e.sh, and work in $DIR.
# shellcheck source=tests/lib/kmip_apps.sh
. "${here:?}/tests/lib/kmip_apps.sh"

store_up() { kmip_setup gateway 1 --pin-file "$(pin demo)" --kmip-pin-file "$(pin demo)" && app add store --fetch-keys; }
many() { timeout 3000 /usr/bin/python3 -B "$here/tests/lib/kmip_many.py" "${STORE:-store}" "$KMIP_PORT" "$1"; }
reindex() { gateway_stop gateway && gateway_start gateway && many 'await_index()'; }

timed() { # like t, and prints the time
    local start=$SECONDS
    t "$@"
    echo "# $((SECONDS - start)) s, at a load of $(cut -d' ' -f1 /proc/loadavg)"
}
print_peak() { echo "# the gateway's peak memory: $(awk '/^VmHWM/ { print int($2 / 1024) }' "/proc/$(gateway_pid gateway)/status") MiB"; }
measure_many() { # among $KEYS keys; do not call inside t
    timed "a gateway indexes $KEYS keys" reindex
    print_peak
    t "Locate finds a group" many "open('figures', 'w').write('# a group: ' + group_ms($KEYS))"
    t "Locate finds all keys" many "open('figures', 'a').write(', all: ' + median_ms([b''] * 3, $KEYS) + '\n')"
    cat figures
    print_peak
    timed "another application is added" app add database --fetch-keys
    timed "the first is removed, and its keys are counted" refused_text 0 "Its objects \($KEYS\)" app remove store
    t "they are adopted" app add store --out adopted --fetch-keys --adopt-keys
    STORE=adopted
}
