/* SPDX-License-Identifier: Apache-2.0 */
/* Runs the same workloads on other systems, for comparison. Each function prints a "figure" line as
 * ringkeep-bench does, and exits on any failure. */
#ifndef RINGKEEP_BENCH_PEERS_PEERS_H
#define RINGKEEP_BENCH_PEERS_PEERS_H

#include "bench/bench.h"

/* Runs a workload of bench_work.c on in-process SoftHSM, with token objects and two threads. The
 * token 'bench' must exist with this PIN. */
void peer_softhsm(const char *module, const char *pin, const char *work, double seconds);
/* Keeps `depth` etcd puts of `size` bytes in flight, using gRPC over one unencrypted HTTP/2
 * connection to each port on 127.0.0.1. */
void peer_etcd(const char *const *ports,
               unsigned count,
               const struct bench_pids *pids,
               double seconds,
               unsigned depth,
               size_t size);

#endif
