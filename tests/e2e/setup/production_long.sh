#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Follows docs/operations/install.md verbatim on three systemd machines, and counts its commands and prompts. Then
# turns on KMIP, replaces each member with its gateway, and restores the cluster from the recovery kit. The applications,
# the log server and Prometheus run outside the machines, and nothing changes on their side.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/service_e2e.sh
. "$here/tests/lib/service_e2e.sh"
MAX_COMMANDS=20 MAX_PROMPTS=8
outside=$SERVICE_NET.100
secrets=(--secrets /media/kit/cluster.secrets)
servers=()
disks=$(mktemp -d /var/tmp/ringkeep-disks.XXXXXX) # /tmp may be in memory, which the checklist reports
trap 'kill "${servers[@]}" 2>/dev/null; rm -rf "$disks"; machines_end' EXIT
cd "$DIR" || exit 1
block() { "$here/tests/lib/docs_block.py" "$@"; }
stop_if_failed() { [ "$e2e_failed" -eq 0 ] || e2e_finish; }

# -- the site: a log server, SSH keys and two removable media --
ip addr add "$outside/24" dev ringkeep0
ip link set ringkeep0 address 02:00:00:00:01:00 # otherwise it changes with the machines
mkdir -m 700 media media/{kit,shares} received
ssh-keygen -q -t ed25519 -N "" -f media/id_ed25519
openssl req -x509 -newkey rsa:2048 -nodes -days 2 -subj /CN=logs.example.com -addext subjectAltName=DNS:logs.example.com \
    -keyout logs.key -out media/logs.crt 2>/dev/null
cat >rsyslog.conf <<END
global(defaultNetstreamDriverCAFile="$DIR/media/logs.crt" defaultNetstreamDriverCertFile="$DIR/media/logs.crt"
       defaultNetstreamDriverKeyFile="$DIR/logs.key" workDirectory="$DIR/received" net.enableDNS="off")
module(load="imtcp")
input(type="imtcp" port="6514" streamDriver.name="ossl" streamDriver.mode="1" streamDriver.authMode="anon")
template(name="sender" type="string" string="%fromhost-ip% %msg%\n")
action(type="omfile" file="$DIR/received/audit" template="sender")
END
rsyslogd -n -f "$DIR/rsyslog.conf" -i "$DIR/received/pid" >received/errors 2>&1 &
servers+=($!)

mount_media() { on "$1" sh -c 'mount --bind /site/kit /media/kit && mount --bind /site/shares /media/shares'; }
prepare() { # prepare N: a new machine, as "Prepare the machines" leaves it
    local disk
    disk=$(mktemp -d "$disks/XXXXXX") && mkdir -m 755 "$disk"/{key,backup} &&
        starts "$1" --bind="$DIR/media:/site" --bind="$disk/key:/mnt/key" --bind="$disk/backup:/mnt/backup" && on "m$1" sh -ec "
        hostname m$1
        cd /packages/1 && $(block "apt-get install rsyslog-openssl") && apt-get install openssh-server ca-certificates curl
        mkdir -p /media/kit /media/shares /root/.ssh
        cp /site/id_ed25519 /root/.ssh && cp /site/id_ed25519.pub /root/.ssh/authorized_keys
        cat /site/logs.crt >>/etc/ssl/certs/ca-certificates.crt
        printf '%s\n' '$outside logs.example.com' '$SERVICE_NET.1 gateway.example.com' '$SERVICE_NET.2 gateway.example.com' >>/etc/hosts
        echo 'multi on' >/etc/host.conf" && mount_media "m$1"
}

is_scraped() {
    is "$(on m1 ringkeep --json status --production </dev/null | json '[r["result"] for r in d["rows"] if r["check"] == "monitoring"]')" "['passed']"
}
start_prometheus() {
    echo "copy prometheus to its machine" >>commands
    on m1 tar -c prometheus </dev/null | tar -x
    prometheus --config.file prometheus/ringkeep.yml --storage.tsdb.path prometheus/data \
        --web.listen-address "127.0.0.1:$((BASE + 99))" </dev/null >prometheus.log 2>&1 &
    servers+=($!)
    t "Prometheus scrapes every member from another host" wait_ok 60 "the scrapes" is_scraped
}

# type_on MACHINE: types the lines of its input. Each TOKEN stands for the next invite that was printed.
host="" invites_used=0
type_on() {
    local line
    while read -r line; do
        echo "$line" >>commands
        if [[ $line == *TOKEN* ]]; then
            invites_used=$((invites_used + 1))
            line=${line/TOKEN/$(grep -o 'rk1-[a-z0-9]*' typed | sed -n "${invites_used}p")}
        fi
        if [[ $line == host=* ]]; then
            host=$line
        else
            TYPIST_PROMPTS=$DIR/prompts t "$1: ${line:0:48}" at_terminal "$1" "$host; $line" '\]: $=' "yes/no=yes" </dev/null
        fi
        [[ $line != *--prometheus* ]] || start_prometheus
        stop_if_failed
    done
}

# -- what must hold after each step --
transit() { # transit OPERATION FIELD VALUE RESULT_FIELD: the name has both gateways' addresses, unless AT has one
    curl -sS --fail-with-body --noproxy '*' --connect-timeout 10 --max-time 90 -H @shop/header --cacert shop/ca.crt \
        --resolve "gateway.example.com:8200:${AT:-$SERVICE_NET.1,$SERVICE_NET.2}" \
        -d "{\"$2\": \"$3\"}" "https://gateway.example.com:8200/v1/transit/$1/shop" | tee /dev/stderr | json "d['data']['$4']"
}
decrypts() { is "$(transit decrypt ciphertext "$ciphertext" plaintext)" aGVsbG8=; }
tries_gateway() { on "m$1" ringkeep-gateway check >checked 2>&1; local code=$?; cat checked; [ $code -eq 0 ] && grep -q "at $SERVICE_NET.$2:8200: it is ready" checked; }
signed_since() { tail -n "+$(($1 + 1))" signatures | grep -qx 0x0; }
keeps_signing() { wait_ok 30 "a signature" signed_since "$(wc -l <signatures)" || { uniq -c signatures; return 1; }; }
has_backup() { on "$1" sh -ec 'for file in /mnt/backup/*.rkbackup; do ringkeep backup verify "$file"; done'; }
audit_classes() { on "$1" ringkeep --json audit status | json "d['classes']"; }
use_is_forwarded() { grep "^$SERVICE_NET.$1 " received/audit | grep '"class":"first"'; }
audits_use() { # audits_use N: signs at that member, as the application
    rm -rf only && cp -a web only && rm -f only/*.members && sed -i '/^member *=/d' only/ringkeep.conf &&
        printf 'member = %s:1792\ndiscovery = no\n' "$SERVICE_NET.$1" >>only/ringkeep.conf &&
        "$BUILD/ringkeep" --config only/ringkeep.conf sign web tls --in rsyslog.conf --out only/signature --pin-file only/pin &&
        wait_ok 30 "the record" use_is_forwarded "$1" && is "$(audit_classes "m$1")" "$classes"
}
is_safe() { # is_safe STEP NEW_MEMBER_NUMBER...
    local n
    for n in "${@:2}"; do
        t "$1: m$n takes backups" wait_ok 30 "a backup" has_backup "m$n"
        t "$1: m$n audits key use, and forwards the record" audits_use "$n"
    done
    t "$1: the running Prometheus scrapes every member" wait_ok 60 "the scrapes" is_scraped
    for n in 1 2 3; do t "$1: the checklist has no finding at m$n" on "m$n" ringkeep status --production; done
    t "$1: the running PKCS#11 application signs" keeps_signing
    t "$1: the transit application decrypts its first ciphertext" decrypts
    for n in 1 2; do
        AT=$SERVICE_NET.$n t "$1: it also decrypts at the gateway of m$n alone" decrypts
        t "$1: the gateway's check passes at m$n, and tries the other gateway" tries_gateway "$n" $((3 - n))
    done
}

# -- the install page --
for n in 1 2 3; do t "m$n has the packages" prepare "$n"; done
for n in 2 3; do t "m$n has no kit" on "m$n" umount /media/kit /media/shares; done
stop_if_failed
type_on m1 < <(sed -n '/^## Create the cluster/,/^## Uninstall/p' "$here/docs/operations/install.md" |
    awk '/^```/ { inside = /sh$/; next } inside')
for application in web shop; do
    echo "copy $application to its machine" >>commands
    on m1 tar -c "$application" | tar -x
done
t "the page takes $(wc -l <commands) commands and edits" test "$(wc -l <commands)" -le "$MAX_COMMANDS"
t "the page takes $(wc -l <prompts) prompts" test "$(wc -l <prompts)" -le "$MAX_PROMPTS"
no_secret_on() { # the officers' passwords and the cluster secret
    sed -n 's/^[a-z]* = //p' media/kit/cluster.secrets | on "$1" grep -rlF -D skip -f - /etc /root /tmp /dev/shm /mnt /var/lib/ringkeep /var/log
    [ $? -eq 1 ]
}
for n in 1 2 3; do t "no file of m$n holds a secret of the kit" no_secret_on "m$n"; done
for n in 1 2; do t "m$n does not keep the key of the gateways' CA" on "m$n" test ! -e /etc/ringkeep-gateway/gateway-ca.key; done
t "the page's request encrypts" grep vault:v1: typed

RINGKEEP_CONF=$DIR/web/ringkeep.conf python3 -B "$here/tests/lib/steady_signer.py" "$BUILD/libringkeep-pkcs11.so" web web/pin >signatures 2>&1 &
servers+=($!)
ciphertext=$(transit encrypt plaintext aGVsbG8= ciphertext 2>/dev/null)
classes=$(audit_classes m1)
is_safe installed 1 2 3

# -- KMIP is turned on later, and stays on through the replacements and the restore --
kmip_at() { HOST=$SERVICE_NET.$1 timeout 120 /usr/bin/python3 -B -W ignore "$here/tests/lib/kmip_apps.py" db.py "$2" </dev/null; }
add_database() {
    on m1 ringkeep app add db --kmip --fetch-keys >db.printed && sed -n 's|"/root/|"|g; /^# For/,$p' db.printed >db.py && on m1 tar -c db | tar -x
}
create_key() { kmip_at 1 'open("db.key", "wb").write(kmip.get(create(kmip, "master")).value)'; }
fetches_key() { kmip_at "$1" 'assert kmip.get(kmip.locate()[0]).value == open("db.key", "rb").read()'; }
mount_media m1
t "a repeated setup turns on KMIP at m1" on m1 ringkeep-gateway setup --kmip --kit /media/kit </dev/null
t "a repeated setup turns on KMIP at m2" on m1 ringkeep-gateway setup --kmip --kit /media/kit --ssh "$SERVICE_NET.2" </dev/null
t "a KMIP application is added" add_database
t "it creates a key at the gateway of m1" create_key
t "it fetches that key at the gateway of m2" fetches_key 2
not_owned() { on "$1" find /var/{lib,log}/ringkeep-gateway ! -user ringkeep-gateway -printf '%P %u:%g %m\n'; }
for n in 1 2; do
    t "the service on m$n owns its files, and can enter root's directory" is "$(not_owned "m$n")" "kmip-mount root:ringkeep-gateway 710"
done
rm media/kit/cluster.rkbackup # it lacks the new keyring
t "the kit gets a new backup, which passes the drill" on m1 sh -ec "$(block 'ringkeep account create alice admin' | grep '^ringkeep backup')" </dev/null
t "the checklist has no finding with KMIP" wait_ok 30 "the drill's record" on m1 ringkeep status --production
stop_if_failed

# -- each machine is lost and replaced at its address --
lose() { machine_down "m$1" && : >received/audit; }
for n in 2 3; do mount_media "m$n"; done
for n in 1 2 3; do
    survivor=m$((n % 3 + 1))
    lose "$n"
    t "the transit application survives the loss of m$n" decrypts
    t "a new m$n has the packages" prepare "$n"
    type_on "$survivor" <<END
ringkeep member delete m$n ${secrets[*]}
ringkeep member invite ${secrets[*]}
$(block host= 'setup m2' | grep 'setup m2' | sed "s/m2/m$n/; s/$SERVICE_NET.2/$SERVICE_NET.$n/g")
END
    [ "$n" != 1 ] || type_on m1 <<<"ringkeep-gateway setup --kit /media/kit --restore --tokens keep"
    [ "$n" != 2 ] || type_on "$survivor" <<<"ringkeep-gateway setup --kit /media/kit --restore --tokens keep --ssh $SERVICE_NET.2"
    is_safe "m$n replaced" "$n"
done
t "no signature failed during the replacements" no_match -vx 0x0 signatures

# -- all machines are lost --
for n in 1 2 3; do lose "$n"; done
for n in 1 2 3; do t "a new m$n has the packages" prepare "$n"; done
t "the newest backup is copied to m1" on m1 cp /media/kit/cluster.rkbackup /root/newest.rkbackup
type_on m1 < <(sed -n '/^## All members are lost/,/^### /p' "$here/docs/operations/disaster-recovery.md" |
    awk '/^```/ { inside = /sh$/; next } inside' | sed -z 's/\\\n *//g')
is_safe restored 1 2 3
for n in 1 2; do t "the KMIP application fetches its key at the restored gateway of m$n" fetches_key "$n"; done
t "the KMIP application is removed" on m1 ringkeep app remove db --kmip
for n in 1 2; do
    t "the gateway of m$n refuses it" wait_ok 30 "the refusal" refused_text 1 'no application has this certificate' kmip_at "$n" 'kmip.locate()'
done
e2e_finish
