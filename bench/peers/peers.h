/* SPDX-License-Identifier: Apache-2.0 */
/* Runs the same workloads on other systems, for comparison. Each function prints a "figure" line as
 * ringkeep-bench does, and exits on any failure. */
#ifndef RINGKEEP_BENCH_PEERS_PEERS_H
#define RINGKEEP_BENCH_PEERS_PEERS_H

#include "bench/bench.h"

/* SoftHSM in this process: token objects, two threads with a session each. work: as
 * in bench_work.c. The token 'bench' with this PIN exists. */
void peer_softhsm(const char *module, const char *pin, const char *work, double seconds);
/* Puts of `size` bytes, `depth` in flight, gRPC over one clear HTTP/2 connection to
 * each endpoint (127.0.0.1:PORT). */
void peer_etcd(const char *const *ports,
               unsigned count,
               const struct bench_pids *pids,
               double seconds,
               unsigned depth,
               size_t size);

#endif
