/* SPDX-License-Identifier: Apache-2.0 */
/* Maintains this member's TLS files: tls/ca.crt from the store, tls/server.key, and tls/server.crt,
 * which the core issues. The certificate is renewed when less than half of its lifetime is left,
 * when it is not yet valid, or when its names change. The client listener then opens or reloads.
 * Loop thread. */
#ifndef RINGKEEP_APPLIANCE_PERIODIC_CERTIFICATE_H
#define RINGKEEP_APPLIANCE_PERIODIC_CERTIFICATE_H

#include "appliance/task/appliance.h"

typedef void (*certificate_cb)(void *arg, enum err e);

struct certificate {
    struct appliance *a;
    bool asking;
    uint64_t examine_ms; /* when the files are next tested for damage; 0 at first */
    certificate_cb cb;
    void *arg;
    /* Set when the owner shuts down. A pending core reply then only calls this function. */
    void (*closed)(void *owner);
    void *owner;
};
/* Writes tls/ca.crt if it is missing or differs, and requests a server certificate if one is
 * needed. Calls cb (may be NULL) once, with ERR_OK also if there was nothing to do, or immediately
 * with ERR_BUSY if another renewal is running. */
void certificate_renew(struct certificate *c, certificate_cb cb, void *arg);
/* Gets the CA certificate for clients: `stored`, or its re-dated copy if only that is valid now. */
enum err certificate_ca(const struct appliance *a, struct bytes stored, struct buf *out) MUST_USE;

#endif
