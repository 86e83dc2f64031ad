/* SPDX-License-Identifier: Apache-2.0 */
/* Makes fork safe in multithreaded applications. The handlers take every client's lock, so that the
 * child finds consistent tables and can free them without writing to a socket shared with its
 * parent. They then wait for OpenSSL calls made without that lock. Apart from the clients, the
 * library's only mutable state is the list of open clients, the OpenSSL gate and the pool of
 * secrets.
 *
 * The child's handler closes the inherited descriptors. By the time of ringkeep_forked, a daemon
 * may have closed them itself and reused their numbers for its own files. */
#include "client/batch.h"
#include "client/link/authorization.h"

#include <pthread.h>

#include "base/crypt/gate.h"
#include "client/link/agent.h"
#include "client/link/virtual.h"

static pthread_mutex_t open_mutex = PTHREAD_MUTEX_INITIALIZER;
static pthread_once_t watch_once = PTHREAD_ONCE_INIT;
static struct ringkeep_client *open_clients;

static void on_fork_begin(void)
{
    (void)pthread_mutex_lock(&open_mutex);
    for (struct ringkeep_client *c = open_clients; c != NULL; c = c->next_open) {
        client_lock(c);
    }
    crypt_gate_close();
    secret_fork_begin();
}

static void unlock_all(void)
{
    secret_fork_end();
    for (struct ringkeep_client *c = open_clients; c != NULL; c = c->next_open) {
        client_unlock(c);
    }
    (void)pthread_mutex_unlock(&open_mutex);
}

static void on_fork_end_in_parent(void)
{
    crypt_gate_open();
    unlock_all();
}

/* Closes the child's copies of the descriptors. Shutting down a socket or changing the poller
 * would also affect the parent. */
static void close_inherited(struct ringkeep_client *c)
{
    for (struct client_conn *conn = c->mux.all; conn != NULL; conn = conn->next_all) {
        conn->broken = true;
        conn->watched = 0;
        os_socket_close(&conn->fd);
    }
    for (struct client_keyring *k = c->keyrings; k != NULL; k = k->next) {
        client_agent_forked(&k->login.agent);
    }
    os_poller_close(&c->mux.poller);
    client_batches_close_descriptors(c);
}

static void on_fork_end_in_child(void)
{
    for (struct ringkeep_client *c = open_clients; c != NULL; c = c->next_open) {
        close_inherited(c);
    }
    crypt_gate_open_in_child();
    unlock_all();
    /* The child's memory is not locked, and it cannot use its parent's logins. */
    for (struct ringkeep_client *c = open_clients; c != NULL; c = c->next_open) {
        for (struct client_keyring *k = c->keyrings; k != NULL; k = k->next) {
            secret_drop(&k->login.relogin.password);
            client_authorizations_drop(&k->login);
        }
    }
}

static void watch_forks(void)
{
    crypt_gate_enable();
    (void)pthread_atfork(on_fork_begin, on_fork_end_in_parent, on_fork_end_in_child);
}

void client_fork_init(void)
{
    (void)pthread_once(&watch_once, watch_forks);
}

void client_fork_watch(struct ringkeep_client *c)
{
    (void)pthread_mutex_lock(&open_mutex);
    c->next_open = open_clients;
    open_clients = c;
    (void)pthread_mutex_unlock(&open_mutex);
}

void client_fork_unwatch(struct ringkeep_client *c)
{
    (void)pthread_mutex_lock(&open_mutex);
    for (struct ringkeep_client **at = &open_clients; *at != NULL; at = &(*at)->next_open) {
        if (*at == c) {
            *at = c->next_open;
            break;
        }
    }
    (void)pthread_mutex_unlock(&open_mutex);
}

/* Frees one cluster's client in the child. Its connections are consistent, because the fork handler
 * held the client's lock. */
static void forget(struct ringkeep_client *c)
{
    client_fork_unwatch(c);
    client_batches_forget(c);
    while (c->mux.all != NULL) {
        struct client_conn *conn = c->mux.all;
        c->mux.all = conn->next_all;
        client_conn_abandon(conn);
    }
    client_state_free(c);
}

void ringkeep_forked(struct ringkeep_client *c)
{
    if (c != NULL && c->groups != NULL) {
        c->groups->close(c, ringkeep_forked);
    }
    while (c != NULL) {
        struct ringkeep_client *more = c->more;
        forget(c);
        c = more;
    }
}
