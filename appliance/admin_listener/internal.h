/* SPDX-License-Identifier: Apache-2.0 */
/* The private state of the admin listener. */
#ifndef RINGKEEP_APPLIANCE_ADMIN_LISTENER_INTERNAL_H
#define RINGKEEP_APPLIANCE_ADMIN_LISTENER_INTERNAL_H

#include <pthread.h>

#include "appliance/admin_listener/listener.h"
#include "appliance/admin_listener/relayed.h"

struct admin_listener {
    struct appliance *a;
    struct relayed relayed;
    struct server *root, *accounts, *https;
    uv_async_t wake;
    unsigned parts;                   /* how many of the three servers and `wake` are open */
    const struct admin_who *adopting; /* the caller during server_adopt; otherwise NULL */
    uint64_t uses;                    /* counts connections and frames, for struct slot */
    pthread_mutex_t lock;             /* guards `pending` and `waiting` */
    struct pending_conn *pending;
    unsigned waiting;
};

#endif
