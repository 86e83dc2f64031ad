#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Three members under systemd (tests/lib/service.sh) come back from power failures by their unseal keys, first with systemd's
# credentials and then with two Tang servers. With RELEASED_PACKAGES, they begin with the last release and its stored password.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
[ -n "${WHOLE:-}" ] || { skip "unsealing under systemd" "make service-test runs it"; e2e_finish; }
# shellcheck source=tests/lib/service_e2e.sh
. "$here/tests/lib/service_e2e.sh"
all="m1 m2 m3" keys=/dev/shm/keys # stands for the officers' heads
each() { local m; for m in $all; do "$1" "$m" "${@:2}" || return; done; }
as() { on "$1" ringkeep "${@:3}" "--$2-pin-file" "$keys/$2"; } # as MEMBER ROLE COMMAND...
field() { on "$1" ringkeep --json status | json "d.get('$2', '')"; }
field_is() { is "$(field "$1" "$2")" "$3"; }
# `status --check` would fail after a few power failures, which look like a launcher that keeps crashing.
serves() { wait_ok 90 "$1" field_is "$1" state authorized || ! on "$1" journalctl -u ringkeep-authorize -n 20 --no-pager; }
install_on() { on "$1" sh -c "cd /packages/$2 && apt-get install --allow-downgrades ./ringkeep_*.deb ./ringkeep-client_*.deb" 2>&1; }
upgrade() { prints_no Failed install_on "$@" && wait_ok 90 "$1" all_well "$1"; }
put() { on "$1" sh -c "umask 077 && mkdir -p $keys && cat >$keys/$2" <<<"$3"; }
power_off() { on "$1" sh -c 'systemctl kill --signal=KILL ringkeep ringkeep-authorize; systemctl stop ringkeep ringkeep-authorize'; }
power_on() { on "$1" systemctl start ringkeep; }
power_failure() { each power_off && each power_on && each serves; }
says() { on "$1" ringkeep status --verbose | tr -s ' \n' ' ' | grep -E -- "$2"; }
comes_to_say() { wait_ok 60 "$1 to say $2" says "$@" || ! on "$1" ringkeep status --verbose; }
passes() { on m1 ringkeep --json status --production | json '[r["result"] for r in d["rows"] if r["check"] == "auto-unseal"]' | grep passed; }

first=1
[ -z "${RELEASED_PACKAGES:-}" ] || first=released
for n in 1 2 3; do t "the machine m$n starts" starts "$n"; done
t "the packages are installed" each install_on $first
for role in so po co; do each put $role "an officer's password: $role"; done
create() {
    local n token passwords=(--so-pin-file "$keys/so" --po-pin-file "$keys/po" --co-pin-file "$keys/co")
    on m1 ringkeep setup m1 --address 192.0.2.1 --cluster c --auto-unseal "${passwords[@]}" --domain-out $keys/domain </dev/null || return
    for n in 2 3; do
        token=$(as m1 po --json member invite | json 'd["token"]') && put "m$n" domain "$(on m1 cat $keys/domain)" &&
            on "m$n" ringkeep setup "m$n" "$token" --address "192.0.2.$n" --auto-unseal "${passwords[@]}" --domain-pin-file $keys/domain </dev/null || return
    done
    wait_ok 90 "a healthy cluster" each all_well
}
t "setup creates a cluster with automatic unsealing" create
[ "$e2e_failed" -eq 0 ] || e2e_finish

# -- from a stored password --
has_no_password() { on "$1" test ! -e /etc/ringkeep/co.cred; }
if [ $first = released ]; then
    t "the version is held" as m1 po cluster hold
    t "the members are upgraded" each upgrade 1
    t "the old timer has stopped" refused 3 on m1 systemctl is-active ringkeep-authorize-check.timer
    t "the stored passwords are a finding" comes_to_say m1 "still stores the CO password on m1, m2, m3"
    t "they unseal after a power failure" power_failure
    t "the members are rolled back" each upgrade released
    t "the release's service still unseals" power_failure
    t "they are upgraded again" each upgrade 1
    pids() { on "$1" systemctl show -P MainPID ringkeep ringkeep-authorize; }
    before=$(each pids)
    t "the PO ends the hold" as m1 po cluster finalize
    t "every member deletes its password" wait_ok 60 "the conversion" each has_no_password
    t "nothing has restarted" is "$(each pids)" "$before"
    t "status advises a new CO password" comes_to_say m1 "no member stores the CO password any more"
fi
t "the checklist passes" wait_ok 30 "a pass" passes

# -- no password on a disk or in memory --
on_disk() { on "$1" grep -rlsF -D skip "an officer's password" /etc /var /run /root /tmp; }
in_memory() { # in_memory MACHINE TEXT: prints the services' processes that hold the text
    # shellcheck disable=SC2046
    python3 -S - "$2" $(pgrep --ns "$(machine_lead "$1")" --nslist pid '^ringkeep') <<'END'
import sys
assert len(sys.argv) > 5, "too few processes"
for pid in sys.argv[2:]:
    with open(f"/proc/{pid}/mem", "rb", 0) as memory:
        for line in open(f"/proc/{pid}/maps").readlines():
            start, end = (int(address, 16) for address in line.split()[0].split("-"))
            if line.split()[1].startswith("rw") and end - start < 1 << 30:
                memory.seek(start)
                try:
                    if sys.argv[1].encode() in memory.read(end - start):
                        print(open(f"/proc/{pid}/cmdline").read().replace("\0", " "))
                except OSError:
                    assert line not in open(f"/proc/{pid}/maps").readlines(), f"cannot read {line}"
END
}
is_clean() { is "$(on_disk "$1"; in_memory "$1" "an officer's password" 2>&1; on "$1" find /run/credentials /etc/ringkeep -name 'co*')" ""; }
t "the search of memory reaches the service" refused_text 0 "unseal --service" in_memory m1 /var/lib/ringkeep-authorize
t "no disk and no service has an officer's password" each is_clean

# -- a new password and a rollover, which m3 misses --
each put new "an officer's password: new"
t "m3 goes down" power_off m3
t "the CO password changes" as m1 co co password --new-pin-file $keys/new
each put co "an officer's password: new"
t "an SMK rollover begins" as m1 po smk rollover start --without m3 --co-pin-file $keys/co
t "all come back from a power failure" power_failure
is_ready() { on m1 ringkeep smk rollover status | grep "ready to end"; }
t "the data is resealed" wait_ok 180 "the rollover" is_ready
t "the rollover ends" as m1 po smk rollover end --co-pin-file $keys/co
alone() { each power_off && power_on "$1" && wait_ok 90 "$1" field_is "$1" state authorized && field_is "$1" unsealed_by_key yes; }
t "each member's key then unseals it without a peer" each alone
t "all come back again" power_failure

# -- Tang --
tang() { on "$1" systemctl "$2" tangd.socket; }
way() { # way NAME N
    printf "[way %s]\nencrypt = clevis encrypt tang '{\"url\": \"http://192.0.2.%s\", \"thp\": \"%s\"}'\ndecrypt = clevis decrypt\n" \
        "$1" "$2" "$(on "m$2" tang-show-keys 80)"
}
use_tang() { { way near 1 && way far 2; } | on "$1" sh -c 'cat >/etc/ringkeep/unseal.conf' && as "$1" co setup --auto-unseal; }
t "Clevis and Tang are installed" each on apt-get install clevis tang
t "two Tang servers start" eval 'tang m1 start && tang m2 start'
way home 1 | sed 's|^decrypt = |&test -e /root/secret \&\& |' | on m1 sh -c 'touch secret && cat >/etc/ringkeep/unseal.conf'
t "setup refuses a way that the sandbox breaks" refused_text 1 "inside the sandbox" as m1 co setup --auto-unseal
t "every member gets both servers as its ways" each use_tang
t "the power fails, and both servers stay down" eval 'each power_off && tang m1 stop && tang m2 stop && each power_on'
t "status says why the members are sealed" each comes_to_say "leaves this member sealed: the way near fails: .*192.0.2.1.*the way far fails"
t "they are sealed" each field_is state sealed
t "the second way unseals them" eval 'tang m2 start && each serves'
t "the first is a finding" comes_to_say m1 "the way near fails"
t "the power fails again, without Tang" eval 'each power_off && tang m2 stop && each power_on && each comes_to_say "the way far fails"'
t "the first server's return unseals them" eval 'tang m1 start && each serves'
t "the checklist passes with both" eval 'tang m2 start && wait_ok 90 "a pass" passes'
t "there is still no officer's password" each is_clean
e2e_finish
