# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# For tests of `ringkeep app ... --kmip`. Source it after e2e.sh, and work in $DIR.
# shellcheck source=tests/lib/gateway.sh
. "${here:?}/tests/lib/gateway.sh"
KMIP_PORT=$((BASE + 1799))

# gateway_setup NAME NUMBER [OPTION..]: a gateway at 127.0.0.NUMBER. PyKMIP takes several hosts, but only one port.
gateway_setup() {
    gateway "$1" setup --name "gateway-$1" --address "127.0.0.$2:$((BASE + 1797))" --monitoring "127.0.0.1:$((BASE + 1788 + 10 * $2))" \
        --socket "$DIR/m1/ctl/admin.sock" --pins "$DIR/secrets/cores" --po-pin-file "$(pin po)" --co-pin-file "$(pin co)" "${@:3}" </dev/null
}
kmip_setup() { gateway_setup "$@" --kmip --kmip-address "127.0.0.$2:$KMIP_PORT"; }
app() { "$BUILD/ringkeep" app "$@" --kmip --gateway "${AT:-gateway}/gateway.conf"; }
# lines FILE ARGUMENT..: runs an `app` command, and keeps the lines that it prints for the program.
lines() { app "${@:2}" >printed && sed -n '/^# For/,$p' printed >"$1"; }
# pykmip FILE CODE: runs the printed lines and then the code, in which `kmip` is open. HOST selects one gateway.
pykmip() { timeout 300 /usr/bin/python3 -B -W ignore "$here/tests/lib/kmip_apps.py" "$@"; }
