/* SPDX-License-Identifier: Apache-2.0 */
/* ringkeep-bench-peers, which benchmarks SoftHSM and etcd for comparison.
 *   ringkeep-bench-peers softhsm MODULE PIN WORK SECONDS
 *   ringkeep-bench-peers etcd SECONDS DEPTH SIZE PIDS PORT... */
#include <stdlib.h>
#include <string.h>

#include "bench/peers/peers.h"

int main(int count, char **words)
{
    struct bench_pids pids = { .daemons = 0 };
    if (count == 6 && strcmp(words[1], "softhsm") == 0) {
        peer_softhsm(words[2], words[3], words[4], strtod(words[5], NULL));
    } else if (count >= 7 && strcmp(words[1], "etcd") == 0) {
        bench_pids_read(words[5], pids.daemon, &pids.daemons);
        peer_etcd((const char *const *)words + 6, (unsigned)count - 6, &pids,
                  strtod(words[2], NULL), (unsigned)strtoul(words[3], NULL, 10),
                  strtoul(words[4], NULL, 10));
    } else {
        bench_fail("see the head of bench/peers/peers_main.c");
    }
    return 0;
}
