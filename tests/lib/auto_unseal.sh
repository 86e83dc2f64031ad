# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154 # e2e.sh sets `here`
# Lets a test's member pass for the one that systemd runs. Source after checklist.sh, and call clock_shift_begin first, which
# gives the script an /etc of its own.
own_machine() { # fails if the new mounts would hide the test's own files
    ! realpath "$here" "$BUILD" "$DIR" | grep -qE '^(/run|/var/lib)/' &&
        mount -t tmpfs -o mode=755 tmpfs /run && mount -t tmpfs -o mode=755 tmpfs /var/lib && chmod a+x "$DIR"
}
machine_member() { # machine_member MEMBER
    install -d -m 755 /etc/ringkeep && ln -sf "$DIR/$1/ringkeepd.conf" /etc/ringkeep/ringkeepd.conf && ln -sfn "$DIR/$1" /var/lib/ringkeep
}
with_systemd() { mkdir -p /run/systemd/system && PATH=$here/tests/lib/fake_systemd:$PATH "$@"; }
run_service() { with_systemd systemctl restart ringkeep-authorize.service; }
stop_service() { [ ! -e "$DIR/service.log" ] || with_systemd systemctl stop ringkeep-authorize.service; }
trap 'stop_service; e2e_end' EXIT
logs() { wait_ok 40 "the log: $1" grep -E -- "$1" "$DIR/service.log" || ! cat "$DIR/service.log"; }
store_by_hand() { with_systemd systemd-creds encrypt --name=co "${@:2}" - - <"$(pin "$1")" >/etc/ringkeep/co.cred; } # PIN [OPTION]
set_up() { with_systemd admin "$1" setup --auto-unseal --co-pin-file "$(pin "$2")"; } # set_up MEMBER PIN
new_pin() { (umask 077 && printf 'the-password-%s' "$1" >"$(pin "$1")"); }
change_co() { admin m1 co password --co-pin-file "$(pin "$1")" --new-pin-file "$(pin "$2")"; } # change_co OLD NEW
co_attempts_are() { is "$(admin "$1" --json hsm roles | json '[r["tries_left"] for r in d["rows"] if r["role"] == "co"][0]')" "$2"; }
restart_sealed() { stop_member "$1" && start_member "$1" && wait_ok 30 "$1 to start" member_is "$1" sealed; }
comes_to_say() { wait_ok 20 "the finding" says auto-unseal "$1" || says auto-unseal "$1"; }
passes() { wait_ok 20 "a pass" result_is auto-unseal passed || says auto-unseal '^$'; }
# unseals [MEMBER]: it restarts, and its unseal key unseals it.
unseals() { stop_member "${1:-m1}" && start_member "${1:-m1}" && unsealed_by_key "${1:-m1}"; }
unsealed_by_key() { wait_ok "${2:-25}" "$1 to unseal itself" member_is "$1" authorized && is "$(member_field "$1" unsealed_by_key)" yes; }
