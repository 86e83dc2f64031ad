#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Three members, each as two unprivileged containers within 256 MiB, at the full cost of password hashing: isolation,
# kills under load, tamper response, modules, fsGroup and giving up. Requires root and a container engine.
here=$(cd "$(dirname "$0")/../../.." && pwd)
BUILD=${RINGKEEP_TEST_BUILD:-$here/build/dev}
if [[ $BUILD == */asan ]] || [ "$EUID" -ne 0 ] || ! "$here/deploy/compose/need_engine.sh"; then
    echo "skip two containers: they need root, a container engine and the build without sanitizers"
    exit 0
fi
DIR=$(mktemp -d /tmp/ringkeep-containers.XXXXXX)
# shellcheck source=deploy/compose/lib.sh
. "$here/deploy/compose/lib.sh"
set +e +o pipefail
# shellcheck source=deploy/trial/steps.sh
. "$here/deploy/trial/steps.sh"
# shellcheck source=tests/lib/tally.sh
. "$here/tests/lib/tally.sh"
# shellcheck source=tests/lib/tamper.sh
. "$here/tests/lib/tamper.sh"
# shellcheck source=tests/lib/module.sh
. "$here/tests/lib/module.sh"
# shellcheck source=tests/lib/containers.sh
. "$here/tests/lib/containers.sh"
trap 'jobs -p | xargs -r kill; containers_end; rm -rf "$DIR"' EXIT
cd "$DIR" && containers_begin || exit 1

engine() { docker "$1" "$(container "$2")" "${@:3}"; }
inside() { engine exec "$@"; }
machine() { inside "$1-core" ringkeep "${@:2}" --dir /var/lib/ringkeep-core/member; }
logged() { engine logs "$1" 2>&1 | grep -E -- "$2"; }
all_logs() { containers | xargs -n 1 docker logs 2>&1; }
has_exited() { [ "$(engine inspect "$1" -f '{{.State.Status}} {{.State.ExitCode}}')" = "exited $2" ]; }
exits() { wait_ok 20 "$1 to exit with $2" has_exited "$1" "$2" && logged "$1" "$3"; }

printf '[monitoring]\r\nlisten = 127.0.0.1:9410\r\n' | iconv -t UTF-16 >settings && chmod 644 settings
make_secrets 3
for m in m1 m2 m3; do apply_fs_group $m && run_daemon $m -v "$DIR/settings:/etc/ringkeep/ringkeepd.conf:ro"; done
t "a daemon waits for its core" wait_ok 10 "the message" logged m1 "cannot reach the core's launcher"
run_core m1 && run_core m2 --cpus 1 && run_core m3
t "the members form a cluster" serve
[ "$e2e_failed" -eq 0 ] || { all_logs | tail -n 40; exit 1; }
t "the core is isolated, unlocked, and apart from its MTK" refused_text 0 '^yes not locked elsewhere$' member_field m1 isolated memory mtk
t "the health check passes" inside m1 /usr/libexec/ringkeep/container healthy
t "the CPU limit sets the number of workers" logged m2-core "key manager ready: 1 workers"
t "a mounted configuration from Windows applies" inside m1 bash -c '</dev/tcp/127.0.0.1/9410'
hash_at_once() {
    local i pids=()
    for i in 1 2; do
        po affinity create "group$i" &
        pids+=($!)
        admin m1 keyring create "ring$i" --co-pin-file "$(pin co)" --password-pin-file "$(pin demo)" &
        pids+=($!)
    done
    for i in "${pids[@]}"; do wait "$i" || return; done
}
t "officers log in at once within the memory limit" hash_at_once
module_signs() { build_modules payment && set_policy_50 1 && install_module payment && call payment '1 to alice' --out signature; }
t "a functionality module signs" module_signs

# -- kills under load --
"$BUILD/tests/standalone/key_generator" client/ringkeep.conf demo "$(pin demo)" 600 2 "$DIR/enough" 20 >acked &
maker=$!
while [ ! -e enough ]; do "$BUILD/ringkeep-bench" p256_sign client/ringkeep.conf demo "$(pin demo)" 5 4 0 "" "" || exit; done >signed 2>&1 &
signer=$!
has_made() { [ "$(grep -c ^acked acked)" -ge "$1" ]; }
makes_more() { wait_ok 20 "more keys" has_made $(($(grep -c ^acked acked) + 20)); }
survives() { # kill|stop SUFFIX
    local m
    makes_more && m=$(leader) && engine "$1" "$m$2" && makes_more && engine start "$m$2" && becomes "$m" authorized
}
t "the leader returns after its daemon's container is killed" survives kill ""
t "the leader returns after its core's container is killed" survives kill -core
t "the leader returns after its core's container is stopped" survives stop -core
touch enough
wait "$maker"
t "no key creation failed" test "$?$(grep ^error acked)" = 0
wait "$signer"
signer_code=$?
all_signed() { cat signed && [ "$signer_code" -eq 0 ] && awk '$1 == "figure" { runs++; errors += $6 } END { exit !runs || errors }' signed; }
t "no signature failed" all_signed

# -- tamper response --
t "the core's container takes a tamper event" machine m3 tamper signal opened
t "the member is locked" shows m3 locked
t "the HSM SO clears the event" as_so m3 tamper clear
t "a peer unseals the member" becomes m3 authorized
t "the member enters secure transport mode" machine m3 stm transport --out /var/lib/ringkeep-mtk/string
engine restart m3-core >/dev/null
t "the daemon reports that mode after a restart" shows m3 transport
t "the member is recovered" machine m3 stm recover --pin-file /var/lib/ringkeep-mtk/string
t "the recovered member is locked" shows m3 locked
t "the HSM SO clears it again" as_so m3 tamper clear
t "the audit log has the event" wait_ok 10 "the export" grep -rq opened m3/daemon/member/audit

# -- a full restart, with fsGroup applied again --
containers | xargs docker stop -t 60 >/dev/null
for c in m1 m1-core; do t "$c stops cleanly" has_exited $c 0; done
for m in m1 m2 m3; do apply_fs_group $m; done
daemon_reads() { docker run --rm "${unprivileged[@]}" --network none --user 990:990 -v "$DIR/m1:/v:ro" --entrypoint wc "$RINGKEEP_IMAGE" -l "/v/$1"; }
t "fsGroup has opened the MTK to the group" daemon_reads mtk/mtk
containers | xargs docker start >/dev/null
t "the cluster serves after a full restart" serve
for f in mtk/mtk core/member/core/state.0; do
    t "the daemon's user could not read $f even if it were mounted" refused_text 1 "Permission denied" daemon_reads $f
done
t "the module's key still signs" call payment '2 to bob' --out signature
t "the audit logs verify" admin m1 audit verify --all-members
t "no process has died or run out of memory" prints_no 'death of' all_logs

# -- giving up --
engine stop m2-core >/dev/null && mv m2/mtk/mtk kept && engine start m2-core >/dev/null
t "a core without its MTK exits and names the next step" exits m2-core 2 "mount the volume with its MTK"
head -c 32 /dev/urandom | install -o 991 -m 600 /dev/stdin m2/mtk/mtk && engine start m2-core >/dev/null
t "a core with a wrong MTK exits" exits m2-core 78 "master tamper key is wrong"
mv kept m2/mtk/mtk && engine start m2-core >/dev/null
t "the member returns with its own MTK" becomes m2 authorized
printf '[log]\nlevle = debug\n' >settings && engine restart m2 >/dev/null
t "a daemon with a mistyped setting exits and names the line" exits m2 2 "ringkeepd.conf:2: unknown key 'levle'"

apply_fs_group m4 && run_core m4
docker run -d --name "$(container m4)" "${unprivileged[@]}" --user 990:990 --network none --sysctl net.ipv6.conf.all.disable_ipv6=0 \
    -v /var/lib/ringkeep-daemon -v /run/ringkeep -v "$DIR/m4/link:/run/ringkeep-link:ro" "$RINGKEEP_IMAGE" --daemon m4 ::1 >/dev/null
admin_options() { ADMIN_OPTIONS=(--via "docker exec -i $(container m4) ringkeep relay"); }
serves_ipv6() {
    becomes m4 uninitialised && admin m4 init m4 --so-pin-file "$(pin so-m1)" &&
        admin m4 cluster create six --so-pin-file "$(pin so-m1)" --po-pin-file "$(pin po)" --co-pin-file "$(pin co)" --domain-out six &&
        wait_ok 10 "the listeners" inside m4 bash -ec 'for port in 1792 1793 1794 1795; do </dev/tcp/::1/$port; done'
}
t "a member with an IPv6 address listens there" serves_ipv6
t "the HSM SO allows decommissioning" admin m4 policy set --policy 46=0 --so-pin-file "$(pin so-m1)"
t "the core's container decommissions the member" machine m4 hsm decommission decommission --confirm /var/lib/ringkeep-core/member
t "its state and its separate MTK are erased" prints_nothing find m4/mtk/mtk m4/core/member/core/state.{0,1} -size +0
t "the daemon reports it" shows m4 decommissioned
e2e_finish
