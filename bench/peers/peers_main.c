/* SPDX-License-Identifier: Apache-2.0 */
/* ringkeep-bench-peers, which benchmarks SoftHSM and etcd for comparison.
 *   ringkeep-bench-peers softhsm MODULE PIN WORK SECONDS
 *   ringkeep-bench-peers etcd SECONDS DEPTH SIZE PIDS PORT... */
#include <stdlib.h>
#include <string.h>

#include "bench/peers/peers.h"

int main(int count, char **argv)
{
    struct bench_pids pids = { .daemons = 0 };
    if (count == 6 && strcmp(argv[1], "softhsm") == 0) {
        peer_softhsm(argv[2], argv[3], argv[4], strtod(argv[5], NULL));
    } else if (count >= 7 && strcmp(argv[1], "etcd") == 0) {
        bench_pids_read(argv[5], pids.daemon, &pids.daemons);
        peer_etcd((const char *const *)argv + 6, (unsigned)count - 6, &pids, strtod(argv[2], NULL),
                  (unsigned)strtoul(argv[3], NULL, 10), strtoul(argv[4], NULL, 10));
    } else {
        bench_fail("see the head of bench/peers/peers_main.c");
    }
    return 0;
}
