#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `make bench-quick`: measures a three-member cluster end to end (libringkeep, TLS, daemon, ring, core). Each result
# is shown beside a baseline from the same minute: openssl speed on two processes, or fdatasync. It then compares a
# PKCS#11 loop of 1, 4 and 16 threads with in-process SoftHSM. The script fails on any error or wrong result, never
# on a missed goal. Variables: those of bench/lib.sh, FIGURES and P11_THREADS.
# shellcheck source=bench/lib.sh
. "$(dirname "$0")/lib.sh"
FIGURES=${FIGURES:-$(works | cut -d" " -f1)}

say "starting three members"
cluster_up
say "machine: $(machine); $(date -u +%F); $DEPTH calls in flight, $SECONDS_EACH s each"
for name in $FIGURES; do figure "$name"; done
[ -n "${P11_THREADS-1 4 16}" ] && soft_setup
for threads in ${P11_THREADS-1 4 16}; do p11_loop "$threads"; done
