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
run_service() { with_systemd systemctl start ringkeep-authorize.service; }
run_timer() { with_systemd systemctl start ringkeep-authorize-check.service; }
store_by_hand() { with_systemd systemd-creds encrypt --name=co "${@:2}" - /etc/ringkeep/co.cred <"$(pin "$1")"; } # PIN [OPTION]
set_up() { with_systemd admin "$1" setup --auto-unseal --co-pin-file "$(pin "$2")"; } # set_up MEMBER PIN
new_pin() { (umask 077 && printf 'the-password-%s' "$1" >"$(pin "$1")"); }
change_co() { admin m1 co password --co-pin-file "$(pin "$1")" --new-pin-file "$(pin "$2")"; } # change_co OLD NEW
co_attempts_are() { is "$(admin "$1" --json hsm roles | json '[r["tries_left"] for r in d["rows"] if r["role"] == "co"][0]')" "$2"; }
restart_sealed() { stop_member "$1" && start_member "$1" && wait_ok 30 "$1 to start" member_is "$1" sealed; }
