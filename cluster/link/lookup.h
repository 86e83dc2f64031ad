/* SPDX-License-Identifier: Apache-2.0 */
/* Resolves "host:port" on a thread of its own, so that a slow name server delays no event loop.
 * libuv's thread pool is not used: raft writes its log there, and a loop cannot end while a
 * request of that pool is running. Nothing is cached. One owner thread for each lookup. */
#ifndef RINGKEEP_CLUSTER_LINK_LOOKUP_H
#define RINGKEEP_CLUSTER_LINK_LOOKUP_H

#include <sys/socket.h>

#include "base/err.h"
#include "cluster/limits.h"

struct lookup_result {
    struct sockaddr_storage address[LIMIT_HOST_ADDRESSES]; /* in the resolver's order */
    unsigned count;
    const char *error; /* static text; meaningful only if count is 0 */
};

struct lookup;
/* ERR_CONFIG: not a valid address. ERR_BUSY: LIMIT_LOOKUPS are running. */
enum err lookup_start(const char *address, struct lookup **out) MUST_USE;
/* Returns a descriptor that becomes readable when the result is ready. The lookup owns it. */
int lookup_fd(const struct lookup *l);
/* NULL until the lookup has finished. */
const struct lookup_result *lookup_result(const struct lookup *l);
/* Releases the lookup without waiting; a running lookup frees itself later. Accepts NULL. */
void lookup_close(struct lookup *l);

#endif
