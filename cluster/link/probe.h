/* SPDX-License-Identifier: Apache-2.0 */
/* Tests whether a TCP port accepts connections. The other side's kernel answers, so the result
 * depends neither on that member's load nor on its release. Never blocks. */
#ifndef RINGKEEP_CLUSTER_LINK_PROBE_H
#define RINGKEEP_CLUSTER_LINK_PROBE_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/socket.h>

/* A zeroed probe has no target, and does nothing. */
struct probe {
    struct sockaddr_storage to;
    bool pending, failed; /* `fd` is connecting; the last attempt did not connect */
    int fd;
    uint64_t next_ms;
};
/* Targets the port that is `offset` above the address's own. */
void probe_aim(struct probe *p, const struct sockaddr_storage *address, unsigned offset);
/* Collects the result of an attempt, and starts one every LIMIT_PROBE_MS. */
void probe_tick(struct probe *p, uint64_t now_ms);
void probe_stop(struct probe *p);

#endif
