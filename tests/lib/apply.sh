# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Helpers for the tests of `ringkeep apply`, whose declaration is $DIR/wanted.conf. Source it after e2e.sh.
# shellcheck source=deploy/trial/steps.sh
. "${here:?}/deploy/trial/steps.sh"
make_secrets 3
new_pin domain.pin
new_pin wrong.pin

start_empty() { # start_empty NUMBER
    local port=$((BASE + 1792 + 10 * $1))
    stop_member "m$1" && rm -rf "$DIR/m$1" && mkdir "$DIR/m$1"
    printf '[member]\nname = m%s\nclient = 127.0.0.1:%s\npeer = 127.0.0.1:%s\nadmin = 127.0.0.1:%s\n[paths]\nsocket = ctl/admin.sock\n' \
        "$1" "$port" $((port + 1)) $((port + 3)) >"$DIR/m$1/ringkeepd.conf"
    start_member "m$1"
}
apply_file() { "$BUILD/ringkeep" --pins "$DIR/secrets/cores" apply "$DIR/$1" "${@:2}" </dev/null; }
apply() { apply_file wanted.conf "$@"; }
edited() { sed "$1" "$DIR/wanted.conf" >"$DIR/edited.conf" && apply_file edited.conf "${@:2}"; } # edited SED_SCRIPT
# runs 'COMMAND,COMMAND' APPLY...: succeeds with exactly these steps.
runs() { is "$("${@:2}" --json | json 'd["ok"] and ",".join(r["command"] for r in d["rows"])')" "$1"; }
tries_left() { admin "$1" --json hsm roles | json "[r['tries_left'] for r in d['rows'] if r['role'] == '$2'][0]"; }
