/* SPDX-License-Identifier: Apache-2.0 */
/* What the gateway's listeners share: addresses, certificates, proxies and the log of refused
 * connections. Every function logs why it fails. Loop only. */
#ifndef RINGKEEP_GATEWAY_COMMON_ENDPOINT_H
#define RINGKEEP_GATEWAY_COMMON_ENDPOINT_H

#include "gateway/common/capacity.h"
#include "gateway/common/config.h"
#include "http/stream.h"

struct gateway;

struct gateway_endpoint {
    struct net_peers peers; /* must be the first member */
    const char *section;    /* NULL unless the listener is configured */
    enum gateway_limit connections;
    struct tls_options options;
    struct tls_context *tls;
    uint64_t stamp;    /* ctimes and sizes of the TLS files when last read; 0 forces a reload */
    uint64_t retry_ms; /* when to repeat a failed reload */
    bool reload_failed, expired;
    /* Expiry as Unix times: the certificate, and the earliest in its file and in the CA file. */
    int64_t leaf_s, chain_s, clients_s;
    uint64_t refusals, unlogged, period_end_ms;
    unsigned logged; /* refusals in this period */
};

/* Loads the TLS files and the proxies, once `section`, `connections` and `options` are set. */
enum err gateway_endpoint_open(struct gateway_endpoint *p,
                               const struct gateway_proxy_config *proxies,
                               const struct gateway_proxy_config *forwarders) MUST_USE;
/* Returns the TLS context, reloaded if its files changed. A failed reload keeps the old one. */
struct tls_context *gateway_endpoint_tls(struct gateway_endpoint *p);

/* Opens a section's listening socket. If g->checking, only tests the address and sets *fd to -1. */
enum err gateway_listen(const struct gateway *g,
                        const char *section,
                        const char *address,
                        int *fd) MUST_USE;
/* The same for a Unix socket with mode 0600, or 0660 if `group` has a name or number. It replaces
 * only a stale socket. */
enum err gateway_listen_local(const struct gateway *g,
                              const char *section,
                              const char *path,
                              const char *group,
                              int *fd) MUST_USE;
/* Whether two listeners at these addresses would need the same port. */
bool gateway_overlap(const char *one, const char *other);
/* Whether a gateway with this configuration file listens. Requires g->checking. */
bool gateway_is_running(const struct gateway *g);
/* Writes the URL of a path at the monitoring port. Returns false if this machine cannot fetch it.
 */
#define GATEWAY_MONITORING_URL (LIMIT_ADDRESS + 64u)
bool gateway_monitoring_url(const struct gateway_config *c,
                            const char *path,
                            char out[GATEWAY_MONITORING_URL]);
/* Tests whether the access log could be opened, without creating it. */
enum err gateway_check_log(const char *path) MUST_USE;

#endif
