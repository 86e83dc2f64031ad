/* SPDX-License-Identifier: Apache-2.0 */
/* Resolves host names with getaddrinfo on a detached thread, so that no event loop blocks. */
#include "cluster/link/lookup.h"

#include <netdb.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "base/address.h"
#include "base/file.h"
#include "base/syserr.h"
#include "cluster/limits.h"

struct lookup {
    atomic_uint references; /* one for the owner, one for the thread */
    atomic_bool done;
    int fd;
    char host[LIMIT_ADDRESS], port[8];
    struct lookup_result result;
};

static atomic_uint running;

void lookup_close(struct lookup *l)
{
    if (l != NULL && atomic_fetch_sub(&l->references, 1) == 1) {
        (void)close(l->fd);
        free(l);
    }
}

static void *resolve(void *arg)
{
    struct lookup *l = arg;
    struct lookup_result *r = &l->result;
    const struct addrinfo hints = { .ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV };
    struct addrinfo *found = NULL;
    const int rc = getaddrinfo(l->host, l->port, &hints, &found);
    r->error = gai_strerror(rc);
    if (rc == 0) {
        for (struct addrinfo *a = found; a != NULL && r->count < LIMIT_HOST_ADDRESSES;
             a = a->ai_next) {
            memcpy(&r->address[r->count++], a->ai_addr, a->ai_addrlen);
        }
        freeaddrinfo(found);
    }
    atomic_store(&l->done, true);
    (void)eventfd_write(l->fd, 1);
    lookup_close(l);
    atomic_fetch_sub(&running, 1);
    return NULL;
}

/* Starts the resolver thread with all signals blocked, so that the main loop receives them. */
static enum err start_thread(struct lookup *l)
{
    pthread_t thread;
    sigset_t all, before;
    if (atomic_fetch_add(&running, 1) >= LIMIT_LOOKUPS) {
        atomic_fetch_sub(&running, 1);
        return ERR_BUSY;
    }
    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    const int rc = pthread_create(&thread, NULL, resolve, l);
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (rc != 0) {
        atomic_fetch_sub(&running, 1);
        return ERR_NOMEM;
    }
    (void)pthread_detach(thread);
    return ERR_OK;
}

enum err lookup_start(const char *address, struct lookup **out)
{
    char host[LIMIT_ADDRESS];
    unsigned port = 0;
    if (!address_is_valid(address)) {
        return ERR_CONFIG;
    }
    TRY(address_split(address, host, sizeof host, &port));
    struct lookup *l = calloc(1, sizeof *l);
    if (l == NULL) {
        return ERR_NOMEM;
    }
    (void)snprintf(l->host, sizeof l->host, "%s", host);
    (void)snprintf(l->port, sizeof l->port, "%hu", (unsigned short)port);
    atomic_init(&l->references, 2);
    l->fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    enum err e;
    if (l->fd < 0) {
        e = syserr("start the lookup of %s", address);
    } else {
        e = start_thread(l);
    }
    if (e != ERR_OK) {
        file_close(&l->fd);
        free(l);
        return e;
    }
    *out = l;
    return ERR_OK;
}

int lookup_fd(const struct lookup *l)
{
    return l->fd;
}

const struct lookup_result *lookup_result(const struct lookup *l)
{
    if (!atomic_load(&l->done)) {
        return NULL;
    }
    return &l->result;
}
