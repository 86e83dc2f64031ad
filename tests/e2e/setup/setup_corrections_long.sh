#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The mistakes that `setup` refuses, reports or undoes for a member that it starts itself. The test has its own network, /etc,
# /var/lib and /run, and tests/lib/systemctl.sh stands in for systemd.
if [ -z "${OWN_MOUNTS:-}" ]; then
    if [ "$(id -u)" -ne 0 ] || ! unshare -m -n true 2>/dev/null; then
        echo "skip setup corrections: a machine of its own takes root and namespaces"
        exit 0
    fi
    OWN_MOUNTS=1 exec unshare -m -n --propagation private bash "$0" "$@"
fi
ip link set lo up
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/setup.sh
. "$here/tests/lib/setup.sh"
mkdir -m 755 bin etc && cp -a /etc/{passwd,group,alternatives,nsswitch.conf} etc && mkdir -p etc/systemd/system && mount --bind etc /etc &&
    mount -t tmpfs -o mode=755 none /var/lib && mount -t tmpfs none /run && mkdir -p /run/systemd/system &&
    mkdir -m 755 /var/lib/medium && mkdir -m 700 /var/lib/closed || exit 1
ln -s "$here/tests/lib/systemctl.sh" bin/systemctl
ln -s "$here/tests/lib/systemctl.sh" bin/journalctl
export PATH=$DIR/bin:$PATH JOURNAL=$DIR/journal LAUNCHER="$BUILD/ringkeep-run --bin $BIN $SWAP_OPTION"
trap 'systemctl stop; e2e_end' EXIT
config=/etc/ringkeep/ringkeepd.conf mtk=/var/lib/medium/mtk
setup() { setsid -w "$BUILD/ringkeep" setup "$@" </dev/null >out 2>&1; local code=$?; cat out; return $code; }
state_is() { is "$("$BUILD/ringkeep" --json status | json 'd["state"]')" "$1"; }

MTK=$DIR/m3/mtk t "files may be in the directory that setup creates" \
    set_up m3 --mtk "$DIR/m3/mtk" --backup-dir "$DIR/m3/copies/" --secrets-out m3/cluster.secrets
t "they are there" test -s m3/mtk -a -s m3/cluster.secrets -a "$(stat -c %U m3/copies)" = ringkeep
lose m3

# -- refusals before anything is written --
t "another cluster is set up" set_up m2 --kit other --shares others --invites 1
token=$(grep -o 'rk1-[^ ]*' m2.out)
rm -rf home/.config
before=$(find . -name 'ringkeep*' | sort)
untouched() { prints_nothing find /etc/ /var/lib/ -name 'ringkeep*' && [ ! -e kit ] && is "$(find . -name 'ringkeep*' | sort)" "$before"; }
t "a foreign address is refused" refused_text 2 '198.51.100.7 is not an address of this machine.*Nothing was changed' setup m1 --address 198.51.100.7 --kit kit
t "a port in use is refused" refused_text 2 "port $((BASE + 20)) of 127.0.0.1 is in use" setup m1 --address "127.0.0.1:$((BASE + 17))" --kit kit
t "a monitoring port in use is refused" refused_text 2 'is in use; correct --monitoring' setup m1 --address 127.0.0.1 --kit kit --monitoring "127.0.0.1:$((BASE + 21))"
t "an unknown policy is refused" refused 2 setup m1 --address 127.0.0.1 --kit kit --policy nonsense=1
t "a directory is no MTK" refused_text 2 'is a directory; give --mtk a file in it' setup m1 --address 127.0.0.1 --kit kit --mtk /var/lib/medium
stop_member m2
t "an invite of members that are down is refused" refused_text 3 'no member of the invite answers' setup m1 "$token" --address 127.0.0.1 --kit other
t "setup names their addresses" grep "cannot reach the member at 127.0.0.1:$((BASE + 23)): Connection refused" out
t "the machine is untouched" untouched

# -- corrections before the member has a cluster --
t "a core that cannot start is reported" refused_text 3 'the service failed to start.*Permission denied' setup m1 --address 127.0.0.1 --kit kit --mtk /var/lib/closed/mtk
t "setup has warned of the cause" grep 'the user ringkeep-core cannot enter' out
t "the service is stopped" test ! -e /var/lib/ringkeep/run.pid
cp -r other typo && sed -i 's/^domain = .*/domain = the secret of another cluster/' typo/cluster.secrets
start_member m2
t "the other cluster is back" wait_ok 20 m2 member_is m2 sealed
t "it is unsealed" rk m2 cluster unseal --secrets other/cluster.secrets
rm -rf home/.config
SLOW_START=4 t "a name that does not resolve only gets a warning" refused_text 1 'warning: the name m1.invalid does not resolve' \
    setup m1 "$token" --address m1.invalid --kit typo --mtk $mtk
t "a slow start is not silent" grep 'still waiting for the member to start' out
t "the failed join has left an initialized core" state_is initialised
cp $mtk first.mtk
NO_STOP=1 t "a service that does not stop is reported" refused_text 1 'cannot stop the member; stop it' setup m1 --address 127.0.0.1 --kit kit
t "its configuration is unchanged" grep m1.invalid $config
t "a new cluster with another address, kit and policy follows" setup m1 --address 127.0.0.1 --kit kit --resets yes --monitoring 127.0.0.1:9410
t "the MTK's place is remembered" grep 'the MTK stays in /var/lib/medium/mtk, as chosen earlier' out
t "the MTK is the same" cmp first.mtk $mtk
t "the core has the new policy" is "$("$BUILD/ringkeep" --json hsm roles | json 'd["po_reset"]')" yes

# -- host options of a member --
cp $config working.conf
t "a monitoring listener in use keeps its port" refused_text 6 'remove that line' setup --monitoring 127.0.0.1:9411
t "its address can change" setup --monitoring 127.0.0.2:9410
t "it answers there" wait_ok 20 "the listener" curl -sS -o /dev/null http://127.0.0.2:9410/live
sed -i '/^\[monitoring\]/,$d' $config && systemctl reload
closed() { ! curl -sS -o /dev/null http://127.0.0.2:9410/live; }
t "the listener closes without its setting" wait_ok 20 "the reload" closed
cp $config working.conf
t "a port that the daemon may not open is reported" refused_text 1 'the member does not open the monitoring port' setup --monitoring 127.0.0.1:80
t "that change is undone" cmp working.conf $config
t "a setting that the daemon rejects is reported" refused_text 2 'the member would reject these options' setup --monitoring '[::1%1]:9410'
t "that one is undone too" cmp working.conf $config
t "the corrected command works" setup --monitoring 127.0.0.1:9410
systemctl stop
mv $mtk $mtk.moved && install -m 600 -o ringkeep-core <(head -c 32 /dev/urandom) $mtk.wrong && touch $mtk.empty
t "an empty MTK file is refused" refused_text 6 'the core has data, but its MTK file' setup --mtk $mtk.empty
t "a wrong MTK is reported" refused_text 3 'the change of the host options was undone' setup --mtk $mtk.wrong
t "the service has its earlier MTK" grep -x "RequiresMountsFor=$mtk" /etc/systemd/system/ringkeep.service.d/mtk.conf
t "the right MTK starts the member" setup --mtk $mtk.moved
t "the kit unseals it" "$BUILD/ringkeep" cluster unseal --secrets kit/cluster.secrets
systemctl stop
echo record >/var/lib/ringkeep/mtk.tpm
t "a file cannot take the place of a TPM" refused_text 6 'the MTK is in the TPM; omit --mtk' setup --mtk $mtk
e2e_finish
