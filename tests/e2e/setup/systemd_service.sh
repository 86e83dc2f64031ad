#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs the packages on three minimal systemd machines (tests/lib/service.sh). The commands in
# docs/reference/setup.md, run verbatim, must produce a cluster that signs. Then tests an upgrade while keys are
# in use, removal, purge, and data from a released version. RELEASED_PACKAGES names a
# directory with the last release's packages, to test an upgrade from them.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/service_e2e.sh
. "$here/tests/lib/service_e2e.sh"

# -- packages -------------------------------------------------------------------------------
newer() { # repacks the packages with a higher Debian revision
    local p
    for p in "$DIR"/packages/1/*.deb; do
        dpkg-deb -R "$p" "$DIR/packages/tree" && sed -i 's/-1~deb/-2~deb/' "$DIR/packages/tree/DEBIAN/control" &&
            dpkg-deb --root-owner-group -Znone -b "$DIR/packages/tree" "$DIR/packages/2" >/dev/null && rm -r "$DIR/packages/tree" || return 1
    done
}
t "the packages are repacked with a newer version" newer

# -- three machines -------------------------------------------------------------------------
page() { # page PREFIX: prints the command block of the manual that starts with PREFIX, with continued lines joined
    awk -v first="$1" '/^```sh/ { inside = 1; text = ""; next }
        /^```/ { if (inside && index(text, first) == 1) printf "%s", text; inside = 0 }
        inside { end = sub(/\\$/, "") ? "" : "\n"; text = text $0 end }' "$here"/docs/operations/{install,accounts,restart-and-unseal,gateway}.md \
        "$here"/docs/reference/{setup,gateway}.md
}
install_on() { # install_on MACHINE PACKAGE_SET: only the packages that a member needs
    on "$1" sh -c "cd /packages/$2 && apt-get install ./ringkeep_*.deb ./ringkeep-client_*.deb" 2>&1
}
tpm_at() { echo "SYSTEMD_TPM2_DEVICE=swtpm:host=127.0.0.1,port=$1"; }
for n in 1 2 3; do
    t "the machine m$n starts" starts "$n" --setenv="$(tpm_at 2321)"
    t "the packages are installed" install_on "m$n" 1
done
waits_for_setup() { [ "$(on m1 systemctl is-enabled ringkeep)" = enabled ] && [ "$(on m1 systemctl is-active ringkeep)" = inactive ]; }
t "the service waits for setup" waits_for_setup
level() { # "Overall exposure level for ringkeep.service: 2.4 OK"
    on m1 systemd-analyze security ringkeep --no-pager | tail -n 1 | tee /dev/stderr | grep -qE 'service: [0-2]\.[0-9] '
}
t "systemd rates the service's exposure below 3" level
goes_on() { is "$(on m1 systemctl show -P OOMPolicy ringkeep)" continue; }
t "the service survives an OOM kill of one process (OOMPolicy=continue)" goes_on
t "installing the service requires root" refused_text 1 "installing the service requires root" on m1 setpriv --reuid=ringkeep --clear-groups ringkeep setup m1 --address 192.0.2.1

# -- the commands of setup.md --
page "ringkeep setup m1 --address 192.0.2.1 --invites" >"$DIR/commands"
ten() { [ "$(wc -l <"$DIR/commands")" -eq 10 ]; }
t "the installation guide's setup block has ten commands" ten
type_line() { # type_line MACHINE LINE: runs LINE at a terminal and answers its prompts
    local fresh="second password"
    [[ $2 != *"keyring create"* ]] || fresh="first password"
    at_terminal "$1" "$exports $2" '\]: $=' "(domain|cluster) secret=$(cat "$DIR/domain" 2>/dev/null)" "Current keyring=first password" "New keyring=$fresh" \
        "keyring password=second password" "[Pp]assword=officers' password" "yes/no=yes" "alice@m1> =exit"
}
machine=m1 exports="" token=0
while read -r line; do
    if [[ $line =~ \#\ on\ (m[0-9]) ]]; then machine=${BASH_REMATCH[1]}; fi
    line=${line%%  *#*}
    if [[ $line == *TOKEN* ]]; then
        token=$((token + 1))
        sed -n '/^\(Domain\|Cluster\) secret/{n;n;s/^ *//p}' "$DIR/typed" >"$DIR/domain"
        line=${line/TOKEN/$(grep -o 'rk1-[a-z0-9]*' "$DIR/typed" | sed -n "${token}p")}
    fi
    if [[ $line == export* ]]; then
        exports="$line;"
    else
        t "$machine: ${line:0:60}" type_line "$machine" "$line"
    fi
done <"$DIR/commands"
[ "$e2e_failed" -eq 0 ] || e2e_finish # everything below needs a working cluster
for m in m1 m2 m3; do t "$m is healthy" wait_ok 30 "$m" all_well "$m"; done
again() { refused_text 6 "belongs to a cluster already" type_line m1 "ringkeep setup m1 --address 192.0.2.1"; }
t "setup refuses a member that already belongs to a cluster" again
stays() { grep "keeping the existing configuration /etc/ringkeep/ringkeepd.conf" "$DIR/typed"; }
t "a repeated setup keeps the existing configuration" stays

# -- SSH users, only in make service-test --
# alice connects to m1 from m2, which holds her key.
desk() {
    on m2 sh -c 'apt-get install openssh-client && ssh-keygen -q -t ed25519 -N "" -f .ssh/id_ed25519 && echo "192.0.2.1 m1" >>/etc/hosts' &&
        on m2 cat .ssh/id_ed25519.pub | on m1 sh -c 'cat >alice.pub'
}
types() { # types MACHINE PREFIX: runs each line of that documented block
    local line
    t "the manual has the block '$2'" test -n "$(page "$2")"
    while read -r line; do t "$1: ${line:0:60}" type_line "$1" "$line"; done < <(page "$2")
}
is_user() { on m1 id alice; }
no_user() { ! is_user; }
if [ -n "${WHOLE:-}" ]; then
    exports=""
    t "alice generates an SSH key on m2" desk
    types m1 "ringkeep account create alice operator"
    types m1 "apt-get install openssh-server"
    t "alice becomes a Unix user on m1" wait_ok 20 "a user" is_user
    types m2 "ssh alice@m1"
    t "ssh returns the exit code of the command" refused 5 on m2 ssh alice@m1 keyring roles nothing
    t "the SSH account cannot run /bin/sh" refused 2 on m2 ssh alice@m1 /bin/sh
fi

# -- the commands of gateway.md --
exports=""
on m1 sh -c 'echo "192.0.2.1 gateway.example.com" >>/etc/hosts'
t "the gateway's package is installed" on m1 sh -c "cd /packages/1 && $(page "apt-get install ./ringkeep-gateway_")"
t "curl is installed, as on an application's machine" on m1 apt-get install curl
on m1 sh -c 'umask 077 && mkdir -p /media/safe && echo "the gateway password" >/media/safe/transit.pin'
for block in "ringkeep-gateway setup" "ringkeep app add shop --transit" "curl -sS -H @shop/header"; do types m1 "$block"; done
t "the gateway's setup gives no false warning" no_match 'cannot enter' "$DIR/typed"
t "the first transit application encrypts" grep vault:v1: "$DIR/typed"
t "the gateway's service is active and enabled" on m1 sh -c 'systemctl is-active ringkeep-gateway && systemctl is-enabled ringkeep-gateway'
t "a repeated gateway setup needs no password" on m1 sh -c 'ringkeep-gateway setup </dev/null'
t "root's commands leave the gateway no file that it cannot read" prints_nothing on m1 find /var/lib/ringkeep-gateway ! -user ringkeep-gateway

# -- the agent's service --
on m1 sh -c 'umask 077; printf "second password" >/root/pin'
agent_log() { on m1 journalctl -u ringkeep-agent@web --no-pager | grep -E "$1"; }
agent_starts() {
    on m1 sh -c 'cp -r web /etc/ringkeep/web && chown -R www-data: /etc/ringkeep/web && cd /etc/ringkeep/web &&
        sed -i "/^\[client\]/a agent = yes" ringkeep.conf && systemctl start ringkeep-agent@web' && wait_ok 20 "the agent" agent_log listens
}
crowd_signs() {
    on m1 sh -c 'cat >load && chmod 700 load' <"$BUILD/ringkeep-bench-p11" &&
        on m1 sh -c 'seq 12 | RINGKEEP_CONF=/etc/ringkeep/web/ringkeep.conf xargs -P 12 -I {} \
            ./load "$(find /usr/lib -name libringkeep-pkcs11.so | head -n 1)" payments pin 1 6'
}
agent_ends() { on m1 sh -c 'systemctl stop ringkeep-agent@web && rm -r /etc/ringkeep/web' && wait_ok 20 "its count" agent_log 'calls carried: [1-9]'; }
t "the agent's service starts" agent_starts
t "twelve processes sign" crowd_signs
t "the agent has carried calls inside its sandbox" agent_ends

# -- an upgrade -----------------------------------------------------------------------------
signs() { on m1 ringkeep --config web/ringkeep.conf sign payments first --mechanism ECDSA_SHA256 --in /etc/hostname --out /root/s --pin-file /root/pin; }
leads() { on "$1" ringkeep status --verbose | grep -q '^role  *leader'; }
find_leader() { for m in m1 m2 m3; do leads "$m" && echo "$m" && return; done; }
upgrade() {
    local m n=0
    m=$(find_leader)
    install_on "$m" 2 >"$DIR/upgrade" &
    while kill -0 $! 2>/dev/null; do signs || return 1; n=$((n + 1)); done
    wait $! || { cat "$DIR/upgrade"; return 1; }
    echo "$n signatures meanwhile"
    on "$m" journalctl -u ringkeep --no-pager | grep 'leadership transfer\|transferring leadership' && wait_ok 60 "$m authorized" all_well "$m" &&
        on "$m" dpkg -s ringkeep | grep 'Version: .*-2~'
}
t "the leader is upgraded while keys are used, and hands over first" upgrade
restarts() {
    local run
    run=$(on m2 systemctl show -P MainPID ringkeep)
    on m2 sh -c "kill -KILL $run"
    again_there() { all_well m2 && [ "$(on m2 systemctl show -P MainPID ringkeep)" != "$run" ]; }
    wait_ok 60 "m2 back" again_there
}
t "systemd restarts a killed launcher" restarts

# -- only in make service-test ---------------------------------------------------------------
alone() { # restarts all members together; m1's unseal key must then unseal them
    local m
    for m in m1 m2 m3; do on "$m" systemctl stop ringkeep || return 1; done
    for m in m1 m2 m3; do on "$m" systemctl start ringkeep || return 1; done
    for m in m1 m2 m3; do wait_ok 60 "$m authorized" all_well "$m" || { on m1 journalctl -u ringkeep-authorize --no-pager | tail; return 1; }; done
    is "$(on m1 ringkeep --json status | json 'd["unsealed_by_key"]')" yes
}
# Starts a software TPM, which systemd uses like a hardware one.
tpm() { # tpm PORT
    on m1 sh -c "mkdir /var/tpm$1 && swtpm socket --tpm2 --daemon --tpmstate dir=/var/tpm$1 --flags not-need-init,startup-clear \
        --server type=tcp,port=$1 --ctrl type=tcp,port=$(($1 + 1))"
}
tpms() { on m1 apt-get install swtpm tpm2-tools libtss2-tcti-swtpm0 && tpm 2321 && tpm 2331; }
# Selects the TPM that systemd-creds would normally detect. Without the kernel's resource manager, it keeps earlier sessions.
sealed() {
    on m1 sh -c 'cat >/etc/ringkeep/unseal.conf' <<END
[way tpm]
encrypt = systemd-creds encrypt --with-key=host+tpm2 --tpm2-pcrs=22 --name=x - -
decrypt = echo -l -s -t | xargs -n 1 tpm2_flushcontext --tcti "\$SYSTEMD_TPM2_DEVICE" && systemd-creds decrypt --name=x - -
END
    service_uses_tpm 2321 && type_line m1 "$(tpm_at 2321) ringkeep setup --auto-unseal"
}
service_uses_tpm() { # service_uses_tpm PORT
    on m1 sh -c 'cd /etc/systemd/system && mkdir -p ringkeep-authorize.service.d && cat >ringkeep-authorize.service.d/tpm.conf &&
        systemctl daemon-reload && systemctl restart ringkeep-authorize' <<<"[Service]"$'\n'"Environment=$(tpm_at "$1")"
}
unsealing() { on "$1" ringkeep --json status --production | json '[r["result"] + " " + r["problem"] for r in d["rows"] if r["check"] == "auto-unseal"][0]'; }
unsealing_is() { unsealing "$1" | tee /dev/stderr | grep -E "$2"; } # unsealing_is MEMBER PATTERN
unsealing_becomes() { wait_ok 30 "the check auto-unseal" unsealing_is "$@" || unsealing_is "$@"; }
roll() {
    local m
    for m in m1 m2 m3; do install_on "$m" 2 >/dev/null && wait_ok 60 "$m authorized" all_well "$m" && signs || return 1; done
}
# Installs the example rsyslog configuration for one protocol, and expects a login record at a receiver on m1's
# loopback.
forwards() { # forwards PROTOCOL PORT
    on m1 sh -c 'cat >/etc/rsyslog.d/ringkeep.conf' <"$here/deploy/package/rsyslog/$1.conf" && on m1 systemctl restart rsyslog || return 1
    repeat_until 30 "a line" "on m1 grep class=.login /var/log/received-$2" on m1 ringkeep cluster unseal --co-pin-file co
}
receiver() {
    on m1 apt-get install -y -qq --no-install-recommends rsyslog rsyslog-relp rsyslog-openssl && on m1 sh -c '
        umask 077 && printf "%s" "officers'"'"' password" >co
        cat >>/etc/hosts && mkdir -p /etc/receiver && cat /etc/hosts' <<<"127.0.0.1 logs.example.com" || return 1
    openssl req -x509 -newkey rsa:2048 -nodes -days 2 -subj /CN=logs.example.com -addext subjectAltName=DNS:logs.example.com \
        -keyout "$DIR/log.key" -out "$DIR/log.crt" 2>/dev/null && on m1 sh -c 'cat >/etc/rsyslog.d/ca.crt' <"$DIR/log.crt" &&
        on m1 sh -c 'cat >/etc/receiver/key' <"$DIR/log.key" && on m1 sh -c 'cat >/etc/receiver/conf && rsyslogd -f /etc/receiver/conf -i /run/receiver.pid' <<'END'
global(defaultNetstreamDriverCAFile="/etc/rsyslog.d/ca.crt" defaultNetstreamDriverCertFile="/etc/rsyslog.d/ca.crt"
       defaultNetstreamDriverKeyFile="/etc/receiver/key" workDirectory="/etc/receiver")
module(load="imudp") module(load="imrelp")
module(load="imtcp")
input(type="imudp" port="514" ruleset="udp") ruleset(name="udp") { action(type="omfile" file="/var/log/received-514-udp") }
input(type="imtcp" port="514" ruleset="tcp") ruleset(name="tcp") { action(type="omfile" file="/var/log/received-514") }
input(type="imtcp" port="6514" ruleset="tls" streamDriver.name="ossl" streamDriver.mode="1" streamDriver.authMode="anon")
ruleset(name="tls") { action(type="omfile" file="/var/log/received-6514") }
input(type="imrelp" port="2514" ruleset="relp") ruleset(name="relp") { action(type="omfile" file="/var/log/received-2514") }
END
}
# Sets up SNMP as in docs/operations/monitoring.md. A reload is enough to enable the monitoring endpoint.
snmp() {
    on m1 sh -c 'apt-get install -y -qq --no-install-recommends /packages/1/ringkeep-snmp_*.deb snmp &&
        printf "\n[monitoring]\nlisten = 127.0.0.1:9410\n" >>/etc/ringkeep/ringkeepd.conf && systemctl reload ringkeep && umask 077 &&
        sed "s/PASSWORD/a-word-of-ours/g; /^trapsess/d" /usr/share/doc/ringkeep-snmp/examples/snmpd.conf >/etc/snmp/snmpd.conf.d/ringkeep.conf &&
        systemctl restart snmpd && systemctl enable --now ringkeep-snmp'
}
walks() {
    on m1 snmpwalk -v3 -u watcher -l authPriv -a SHA-256 -A a-word-of-ours -x AES -X a-word-of-ours 127.0.0.1 .1.3.6.1.4.1.8072.9999.9999.1792 >"$DIR/walk" &&
        [ "$(grep -c Counter64 "$DIR/walk")" -gt 50 ] && grep '\.2\.109\.51 = ' "$DIR/walk" # the name m3, encoded as a table index
}
snmp_newer() { on m1 sh -c 'apt-get install /packages/2/ringkeep-snmp_*.deb && systemctl is-active ringkeep-snmp' && wait_ok 60 "the table" walks; }
still_there() { on m1 systemctl is-active ringkeep-people.path && on m2 ssh alice@m1 member list; }
if [ -n "${WHOLE:-}" ]; then
    t "ringkeep-snmp is installed on m1" snmp
    t "snmpwalk returns the member's metrics" wait_ok 60 "the table" walks
    t "ringkeep-snmp keeps working after an upgrade" snmp_newer
    t "all members are rolled to the newer release" roll
    t "alice can still log in over SSH after the upgrade" still_there
    t "alice's account is deleted" type_line m2 "ringkeep account delete alice"
    t "the deleted account's Unix user is removed" wait_ok 20 "no user" no_user
    t "sshd refuses the deleted account" refused 255 on m2 ssh alice@m1 member list
    t "m1 gets an unseal key" type_line m1 "ringkeep setup --auto-unseal"
    t "it unseals the cluster unattended" alone
    t "the checklist misses it on the others" unsealing_becomes m1 "^finding automatic unsealing is not set up on m2, m3$"
    t "two software TPMs start" tpms
    t "a key is sealed to the first TPM" sealed
    t "that key unseals the cluster unattended" alone
    t "the service gets the second TPM" service_uses_tpm 2331
    t "the checklist reports that" unsealing_becomes m1 "the way tpm fails"
    t "the service gets the first TPM again" service_uses_tpm 2321
    t "the finding ends" unsealing_becomes m1 "^finding automatic unsealing is not set up on m2, m3$"
    t "an rsyslog receiver starts" receiver
    for way in "udp 514-udp" "tcp 514" "tls 6514" "relp 2514"; do
        # shellcheck disable=SC2086
        t "logs are forwarded over ${way% *}" forwards $way
    done
fi

# -- removal and purge --
holds_keys() { on m3 test -e /var/lib/ringkeep/store/CURRENT; }
remove() { on m3 apt-get remove -y -qq ringkeep && holds_keys && ! pgrep --ns "$(machine_lead m3)" --nslist pid -x ringkeepd; }
t "removal stops the member and keeps its keys" remove
back() { install_on m3 2 && wait_ok 60 "m3 authorized" all_well m3; }
t "the member serves again after reinstallation" back
purge() { on m3 apt-get purge -y -qq ringkeep 2>&1 | tee /dev/stderr | grep -q "the keys of this member stay in /var/lib/ringkeep" && holds_keys; }
t "purge keeps the keys by default" purge
destroy() {
    install_on m3 2 && on m3 sh -c 'echo ringkeep ringkeep/destroy-keys boolean true | debconf-set-selections' && on m3 apt-get purge -y -qq ringkeep && ! holds_keys
}
t "purge destroys the keys when destroy-keys is confirmed" destroy

elsewhere() {
    install_on m3 2 >/dev/null && on m3 sh -c '
        umask 077 && for role in so po co; do echo "a password of the $role" >$role; done
        ringkeep setup m3 --address 192.0.2.3 --cluster x --mtk /mnt/mtk --so-pin-file so --po-pin-file po --co-pin-file co --domain-out domain </dev/null &&
            ringkeep status --verbose | grep "^mtk .*elsewhere"' && [ "$(on m3 stat -c '%U %a %s' /mnt/mtk)" = "ringkeep-core 600 32" ]
}
t "setup creates the MTK on a separate medium" elsewhere
t "forwarding names the package that it needs" refused_text 2 "install the package rsyslog-openssl" \
    on m3 ringkeep setup --audit-to localhost --audit-ca /var/lib/ringkeep/tls/ca.crt
t "a wrong CO password sets no unseal key" refused 4 on m3 ringkeep setup --auto-unseal --co-pin-file po
t "automatic unsealing is not added to a sealed member" refused_text 7 "setup: the member does not serve" \
    on m3 sh -c 'systemctl restart ringkeep && ringkeep setup --auto-unseal --co-pin-file co'
t "the CO unseals it" on m3 ringkeep cluster unseal --co-pin-file co
t "a failure to start the service is reported" refused_text 70 "systemd cannot set up automatic unsealing" \
    on m3 sh -c 'systemctl mask ringkeep-authorize && ringkeep setup --auto-unseal --co-pin-file co'
t "host options are added later" on m3 sh -c 'systemctl unmask ringkeep-authorize && ringkeep setup --auto-unseal --monitoring 127.0.0.1:9410 --co-pin-file co'
t "the checklist passes automatic unsealing" unsealing_becomes m3 ^passed
t "systemd's key is lost" on m3 sh -c 'rm /var/lib/systemd/credential.secret && systemctl restart ringkeep-authorize'
t "the checklist reports that" unsealing_becomes m3 "the way systemd fails"
t "its fix writes a new credential" on m3 ringkeep setup --auto-unseal --co-pin-file co
t "the check passes again" unsealing_becomes m3 ^passed
t "the MTK is moved" on m3 sh -c 'systemctl stop ringkeep && mv /mnt/mtk /srv/mtk && ringkeep setup --mtk /srv/mtk --backup-dir /srv/backup'
t "the member then unseals itself" wait_ok 30 m3 on m3 sh -c 'ringkeep status --verbose | grep -E "^state +authorized"'
t "its backups go to the new directory" on m3 sh -c 'ringkeep backup key 1 a --out shares --po-pin-file po && ringkeep backup create && ls /srv/backup/*.rkbackup'
forget() { destroy && on m3 sh -c 'rm -rf /mnt/mtk /etc/ringkeep /etc/systemd/system/ringkeep.service.d && systemctl daemon-reload'; }
t "the member is purged again" forget

# -- an upgrade from the last release's packages -----------------------------------------------
old_cluster() {
    install_on m3 released && on m3 sh -ec '
        mkdir upgrade && cd upgrade && umask 077 && for role in so po co first user; do echo "a password of the $role" >$role; done
        export HOME=$PWD RINGKEEP_CONF=web/ringkeep.conf
        ringkeep setup m3 --address 192.0.2.3 --cluster old --so-pin-file so --po-pin-file po --co-pin-file co --domain-out domain
        ringkeep client register web --out web --po-pin-file po
        ringkeep keyring create files --co-pin-file co --password-pin-file first
        ringkeep keyring assign files web --po-pin-file po
        ringkeep keyring password files --pin-file first --new-pin-file user
        ringkeep key create files --type aes:256 --label key --pin-file user
        ringkeep encrypt files key --in /etc/os-release --out sealed --pin-file user' </dev/null
}
is_sealed() { on m3 ringkeep status --verbose | grep -E '^state +sealed'; }
from_release() { prints_no Failed install_on m3 1 && wait_ok 30 "the restart" is_sealed && on m3 ringkeep --version | grep -F "$(cat "$here/VERSION")"; }
decrypts() {
    on m3 sh -ec 'cd upgrade && HOME=$PWD ringkeep cluster unseal --co-pin-file co
        ringkeep --config web/ringkeep.conf decrypt files --in sealed --pin-file user | cmp - /etc/os-release'
}
if [ -n "${RELEASED_PACKAGES:-}" ]; then
    t "the client package is purged, too" on m3 apt-get purge ringkeep-client
    t "the last release's packages set up a member and encrypt a file" old_cluster
    t "the current packages replace the released ones and restart the service" from_release
    t "the upgraded member decrypts the file" decrypts
    t "the installed changelog is readable" on m3 grep -q '^# Changelog' /usr/share/doc/ringkeep/CHANGELOG.md
fi

# -- data of a released version -------------------------------------------------------------
released() { # released DIRECTORY: replaces m3's data with that release's recorded member
    local old=/root/${1##*/}
    forget && on m3 mkdir "$old" && xz -dc "$1/data.tar.xz" | on m3 tar -C "$old" -x ./m1 ./secrets &&
        on m3 sh -c 'mkdir -p /var/lib/ringkeep && cp -a "$0/m1/." /var/lib/ringkeep && cd /var/lib/ringkeep && chown root: . &&
            rm -rf log && chown -R ringkeep: ./*/ && chown -R ringkeep-core: core && chmod 711 .' "$old" && install_on m3 2 || return 1
    wait_ok 30 "the member" is_sealed && on m3 ringkeep cluster unseal --co-pin-file "$old/secrets/co.pin" --pins "$old/secrets/cores" &&
        on m3 ringkeep keyring list | grep demo
}
for r in "$here"/tests/vectors/release-*; do t "$(basename "$r"): the packages serve its data" released "$r"; done

if [ -n "${WHOLE:-}" ]; then
    t "an account is created for bob" type_line m1 "ringkeep account create bob monitor"
    t "bob becomes a Unix user automatically" wait_ok 20 "a user" on m1 id bob
    purged() { on m1 apt-get purge ringkeep && ! on m1 id bob && ! on m1 systemctl is-active ringkeep-people.path; }
    t "purging the package removes the accounts' Unix users" purged
fi
t "setup reports that a broken configuration stops the service from starting" refused_text 3 "the service failed to start; see " on m3 sh -c '
    systemctl stop ringkeep; echo nonsense >>/var/lib/ringkeep/ringkeepd.conf; ringkeep setup m1 --address 127.0.0.1:5792 --cluster x </dev/null'
has_key() {
    refused_text 6 "the core already has an MTK; stop the member" on m3 ringkeep setup m3 --address 192.0.2.3 --cluster x --mtk /mnt/mtk
}
t "setup refuses a new MTK for a core that already has one" has_key
e2e_finish
