#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Short form of `make bench-quick`. Checks that it produces measurements, that no call fails and that every sampled
# result is correct. Speed is not checked, because the machine may be shared.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
figures="p256_sign p384_sign rsa2048_sign ecdh_p256 aes_gcm_1k create_p256" # larger RSA keys take too long to generate
quick() { BUILD=$BUILD BASE=$BASE SECONDS_EACH=1 SPEED_SECONDS=1 FIGURES=$figures "$here/bench/quick.sh" >"$DIR/quick.out" 2>&1 || { cat "$DIR/quick.out"; return 1; }; }
t "bench-quick completes" quick
figure() { # requires the exact line format, no errors and a nonzero rate
    grep -E "^bench $1 ratio=[0-9.]+ ops=[1-9][0-9]* p50_us=[1-9][0-9]* p99_us=[1-9][0-9]* errors=0 cpu_client_us=[0-9.]+ cpu_daemon_us=[0-9.]+ cpu_core_us=[0-9.]+ " "$DIR/quick.out" ||
        { cat "$DIR/quick.out"; return 1; }
}
for name in $figures; do
    t "$name is measured without an error" figure "$name"
    t "$name: sampled results verified" grep -E "^$name: [1-9][0-9]* sampled results verified" "$DIR/quick.out"
done
loop() { grep -E "^bench p11_p256_sign_$1 ratio=[0-9.]+ ops=[1-9][0-9]* p50_us=[1-9][0-9]* p99_us=[1-9][0-9]* errors=0 softhsm_ops=[1-9]" "$DIR/quick.out"; }
for threads in 1 4 16; do t "PKCS#11 signing with $threads threads is measured against SoftHSM" loop "$threads"; done
# A benchmark that cannot run must fail instead of printing a figure.
no_such_work() { "$BUILD/ringkeep-bench" no_such_work "$DIR/none" demo "$DIR/none" 1 1 0 1 1; }
t "a measurement that cannot be made fails" refused 1 no_such_work
lose_daemon() {
    BUILD=$BUILD BASE=$BASE CLUSTER_SIZE=1 RINGKEEP_DEATH_LOG='' bash -c '. "$0/bench/lib.sh"
        cluster_up
        kill -KILL "$(daemon_pids)"
        wait_for 20 "the launcher to notice" grep -q "death of" "$DIR/m1/log/run.log"
        fail "nothing was measured"' "$here"
}
t "a failed benchmark names the process that died" refused_text 1 'm1/log/run.log:[0-9]+ death of .* by SIGKILL' lose_daemon
gone() { ! pgrep -f -- "--dir /tmp/ringkeep-bench" >/dev/null; }
t "bench-quick leaves no cluster running" gone
e2e_finish
