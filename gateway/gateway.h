/* SPDX-License-Identifier: Apache-2.0 */
/* ringkeep-gateway serves keyrings over other products' protocols. This is what the protocols
 * share: one event loop, the mounts, threads for blocking calls, and the access log. Everything
 * runs on the loop unless it says otherwise.
 *
 * gateway/server/server.c finds the route, gets the token from a cache (cache.h) and evaluates
 * its policies. A request that uses a key then stays on the event loop: fields.c reads it in
 * place, and gateway/transit/scheduler.c submits its items to the library's queue. All other
 * work blocks, and runs in one of five thread pools.
 *
 * A large or chunked request is authorized twice: before its body is read (`http_hold`), and
 * again afterward. */
#ifndef RINGKEEP_GATEWAY_GATEWAY_H
#define RINGKEEP_GATEWAY_GATEWAY_H

#include <uv.h>

#include "gateway/common/access_log.h"
#include "gateway/common/config.h"
#include "gateway/common/endpoint.h"
#include "gateway/limits.h"
#include "gateway/common/mount.h"
#include "gateway/common/pool.h"

struct gateway {
    uv_loop_t *loop;
    const struct gateway_config *config;
    const char *config_path;
    struct gateway_mount mounts[LIMIT_GATEWAY_MOUNTS];
    size_t mount_count;
    /* Separate thread pools, so that writes, key operations, cache refreshes and unauthenticated
     * callers cannot delay one another. */
    struct gateway_pool *work, *bulk, *lookups, *logins;
    struct gateway_pool *issuers;    /* for logins that may wait for another server */
    struct gateway_pool *stating;    /* for responses that wait for the audit log */
    struct gateway_pool *kms, *kmip; /* NULL unless the protocol is configured */
    struct access_log *log;
    struct gateway_endpoint transit_endpoint, kmip_endpoint;
    bool checking;    /* services only validate: `open` must not listen or create files */
    bool kms_failing; /* the last KMS Status call failed */
    _Atomic uint64_t kmip_ready_until_ms; /* with KMIP applications; on the boot clock */
    struct http_server *server;           /* the transit API's, or NULL */
    struct quota_table *quotas;           /* the transit API's, or NULL */
    unsigned active;                      /* transit requests in progress */
};

/* Returns the mount of this name, or NULL. Any thread. */
struct gateway_mount *gateway_mount_find(struct gateway *g, const char *name);

/* A protocol or background service. `open` leaves *out NULL if it is not configured, and logs
 * failures. `stop` refuses new requests. The process exits, freeing nothing, once work is done. */
struct gateway_service {
    enum err (*open)(struct gateway *g, void **out);
    void (*stop)(void *service);
    void (*reload)(void *service); /* on SIGHUP; may be NULL */
};

#endif
