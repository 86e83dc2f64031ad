# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Helpers for the tests of password resets, which work in $DIR. Source it after e2e.sh.
# shellcheck source=tests/lib/app.sh
. "${here:?}/tests/lib/app.sh"
# shellcheck source=tests/lib/approval.sh
. "$here/tests/lib/approval.sh"
fresh_member() { # fresh_member NUMBER [OPTION OF INIT...]
    local m=m$1 port=$((BASE + 1782 + 10 * $1))
    make_secrets "$1" && mkdir "$m" || return
    printf '[member]\nname = %s\nclient = 127.0.0.1:%s\npeer = 127.0.0.1:%s\nadmin = 127.0.0.1:%s\n[paths]\nsocket = ctl/admin.sock\n' \
        "$m" "$port" $((port + 1)) $((port + 3)) >"$m/ringkeepd.conf"
    start_member "$m" && wait_ok 20 "the core of $m" member_is "$m" uninitialised &&
        admin "$m" init "$m" --so-pin-file "$(pin "so-$m")" "${@:2}"
}
resets_up() { fresh_member 1 --policy so_reset=1 && MEMBERS=1 up; }
allow() { po m1 po allow-reset "$1"; }
allowed_at() { is "$(admin "$1" --json hsm roles | jq -r 'select(.rows).po_reset // "no"')" "$2"; }
new_shares() { po m1 backup key 2 alice,bob,carol --out "$1"; }
reset_po() { # reset_po MEMBER DIRECTORY: on success, the PO's file has the new password
    new_pin next.pin && admin "$1" po reset --share "$2/share-1.txt" --share "$2/share-3.txt" --po-pin-file "$(pin next)" &&
        mv "$(pin next)" "$(pin po)"
}
reset_co() {
    rm "$(pin co)" && new_pin co.pin && new_pin first.pin && po m1 co reset --co-pin-file "$(pin first)" &&
        admin m1 co password --co-pin-file "$(pin first)" --new-pin-file "$(pin co)"
}
