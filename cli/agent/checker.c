/* SPDX-License-Identifier: Apache-2.0 */
/* Has a core open each presented ticket, in the order of arrival, and finds or opens its scope.
 * The checks have connections of their own, so a false ticket disturbs no call. */
#include "cli/agent/agent.h"

#include <stdlib.h>
#include <sys/eventfd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/os/os.h"
#include "base/random.h"
#include "base/syserr.h"
#include "client/link/internal.h"
#include "client/login.h"
#include "client/open.h"
#include "client/route.h"

#define CHECK_MS 1000u
#define LEASE_US (UINT64_C(1000) * AGENT_LEASE_MS)
#define DEPTH 256u /* calls that a scope has in flight */

uint64_t agent_now_us(void)
{
    return clock_system()->boot_ns(clock_system()->impl) / 1000u;
}

void agent_list_put(struct agent_list *l, struct agent_peer *p)
{
    p->next = NULL;
    *(l->count++ == 0 ? &l->first : &l->last->next) = p;
    l->last = p;
}

struct agent_peer *agent_list_take(struct agent_list *l)
{
    struct agent_peer *p = l->first;
    if (p != NULL) {
        l->first = p->next;
        l->count--;
    }
    return p;
}

/* -- the client's files -- */

/* The processes themselves renew the certificate. */
static enum err copy_client(const struct ringkeep_client *like, struct ringkeep_client **out)
{
    TRY(client_open_cluster(like, out));
    client_supervise(*out);
    (*out)->read_only = true;
    ringkeep_set_call_ms(*out, AGENT_CALL_MS);
    return ERR_OK;
}

static void close_clusters(struct agent_checker *k)
{
    for (unsigned i = 0; i < LIMIT_CLUSTERS; i++) {
        ringkeep_close(k->cluster[i]);
        k->cluster[i] = NULL;
    }
}

static uint64_t stamp_of(const struct agent_checker *k)
{
    uint64_t stamp = os_file_stamp(k->config);
    for (unsigned i = 0; i < LIMIT_CLUSTERS; i++) {
        if (k->cluster[i] != NULL) {
            stamp += os_file_stamp(k->cluster[i]->config.certificate);
        }
    }
    return stamp;
}

/* Keeps the present clients if the files cannot be used. */
static enum err read_files(struct agent_checker *k, const char **why)
{
    struct ringkeep_client *all = NULL;
    enum err e = ERR_OK;
    REQUIRE(ringkeep_open(k->config, &all, why) == ERR_OK, ERR_CONFIG);
    close_clusters(k);
    for (const struct ringkeep_client *c = all; c != NULL && e == ERR_OK; c = c->more) {
        e = copy_client(c, &k->cluster[c->index_of_cluster]);
    }
    ringkeep_close(all);
    k->stamp = e == ERR_OK ? stamp_of(k) : 0;
    return e;
}

static struct ringkeep_client *find_cluster(struct agent_checker *k, const struct agent_request *r)
{
    const char *why = NULL;
    if (stamp_of(k) != k->stamp) { /* such as for a new client key */
        (void)!read_files(k, &why);
    }
    for (unsigned i = 0; i < LIMIT_CLUSTERS; i++) {
        struct ringkeep_client *c = k->cluster[i];
        if (c != NULL && !c->config.stc && id_equal(c->config.cluster_id, r->cluster_id) &&
            memory_equal(c->spki_hash, r->client, X509_SPKI_HASH)) {
            return c;
        }
    }
    return NULL;
}

/* -- a client's login -- */

/* The login's secret stays with the process, and the agent never renews a ticket. */
static enum err log_in(struct ringkeep_client *c, const struct agent_request *r)
{
    uint8_t login[ENVELOPE_TS + AGENT_TICKET_BYTES] = { 0 };
    bytes_copy(login + ENVELOPE_TS, r->ticket);
    const enum err e = client_login_adopt(c, r->keyring_id, client_user_role(c),
                                          bytes_of(login, ENVELOPE_TS + r->ticket.size));
    bytes_wipe(login, sizeof login);
    TRY(e);
    client_lock(c);
    client_keyring_find(c, r->keyring_id, false)->login.refresh_at_ms = UINT64_MAX;
    client_unlock(c);
    return ERR_OK;
}

/* A client keeps an entry for each keyring that it has used, and a peer can name any. */
static void log_out(struct ringkeep_client *c, const uint8_t keyring_id[ID_SIZE])
{
    (void)!client_logout_unconfirmed(c, keyring_id);
    client_lock(c);
    struct client_keyring *only = c->keyrings;
    c->keyrings = NULL;
    client_unlock(c);
    free(only);
}

struct checked {
    uint8_t scope[AGENT_SCOPE];
    struct agent_position position;
};

static enum err open_ticket(struct ringkeep_client *c,
                            const struct agent_request *r,
                            struct checked *out)
{
    struct client_request open = { .keyring_id = r->keyring_id, .timeout_ms = CHECK_MS };
    TRY(log_in(c, r));
    TRY(client_call_run_discard(c, &open));
    client_lock(c);
    const struct buf *scope = &client_keyring_find(c, r->keyring_id, false)->login.scope;
    const bool has_scope = scope->size == AGENT_SCOPE;
    bytes_copy(out->scope, buf_bytes(scope));
    out->position = client_agent_position(c);
    client_unlock(c);
    REQUIRE(has_scope, ERR_UNSUPPORTED);
    return ERR_OK;
}

/* -- scopes -- */

bool agent_scope_state(const struct agent_scope *s, struct agent_position *out)
{
    client_lock(s->client);
    const bool lasts = client_keyring_find(s->client, s->keyring_id, false)->login.ticket.size > 0;
    *out = client_agent_position(s->client);
    client_unlock(s->client);
    return lasts;
}

/* Gives the scope this ticket for its next sessions, unless its login or its epoch has ended. */
static bool renew(const struct agent_scope *s, struct bytes ticket, const struct checked *checked)
{
    client_lock(s->client);
    struct buf *own = &client_keyring_find(s->client, s->keyring_id, false)->login.ticket;
    const bool fits =
        own->size == ticket.size && id_equal(s->client->recovery_epoch, checked->position.epoch);
    if (fits) {
        bytes_copy(own->data, ticket);
        client_agent_advance(s->client, &checked->position);
    }
    client_unlock(s->client);
    return fits;
}

void agent_scope_close(struct agent_scope *s)
{
    ringkeep_queue_close(s->queue);
    ringkeep_close(s->client);
    free(s);
}

static enum err connect_scope(struct agent_scope *s,
                              const struct ringkeep_client *like,
                              const struct agent_request *r)
{
    TRY(copy_client(like, &s->client));
    TRY(log_in(s->client, r));
    TRY((enum err)ringkeep_queue_open(s->client, s->keyring_id, DEPTH, 0, &s->queue));
    s->fd = ringkeep_queue_fd(s->queue);
    return ERR_OK;
}

static struct agent_scope *open_scope(const struct ringkeep_client *like,
                                      const struct agent_request *r,
                                      const struct checked *checked)
{
    struct agent_scope *s = calloc(1, sizeof *s);
    if (s == NULL) {
        return NULL;
    }
    s->users = 1;
    memcpy(s->digest, checked->scope, AGENT_SCOPE);
    memcpy(s->keyring_id, r->keyring_id, ID_SIZE);
    if (connect_scope(s, like, r) != ERR_OK || !renew(s, r->ticket, checked)) {
        agent_scope_close(s);
        return NULL;
    }
    return s;
}

/* Only this thread fills the table, so a free entry stays free without the lock. */
static struct agent_scope *take_scope(struct agent_checker *k,
                                      const struct ringkeep_client *c,
                                      const struct agent_request *r,
                                      const struct checked *checked)
{
    struct agent_scope *found = NULL, **unused = NULL;
    (void)pthread_mutex_lock(&k->lock);
    for (unsigned i = 0; i < AGENT_SCOPES && found == NULL; i++) {
        struct agent_scope *s = k->scope[i];
        if (s == NULL) {
            unused = &k->scope[i];
        } else if (memory_equal(s->digest, checked->scope, AGENT_SCOPE) &&
                   renew(s, r->ticket, checked)) {
            s->users++;
            found = s;
        }
    }
    (void)pthread_mutex_unlock(&k->lock);
    if (found == NULL && unused != NULL) {
        found = open_scope(c, r, checked);
        (void)pthread_mutex_lock(&k->lock);
        *unused = found;
        (void)pthread_mutex_unlock(&k->lock);
    }
    return found;
}

bool agent_checker_release(struct agent_checker *k, struct agent_scope *s)
{
    (void)pthread_mutex_lock(&k->lock);
    const bool last = --s->users == 0;
    for (unsigned i = 0; i < AGENT_SCOPES && last; i++) {
        if (k->scope[i] == s) {
            k->scope[i] = NULL;
        }
    }
    (void)pthread_mutex_unlock(&k->lock);
    return last;
}

/* -- the thread -- */

static void check(struct agent_checker *k, struct agent_peer *p)
{
    struct checked checked;
    struct ringkeep_client *c = find_cluster(k, &p->request);
    if (c == NULL) {
        return;
    }
    /* Leases differ in length, so that the processes do not all renew theirs at once. */
    p->lease_until_us = agent_now_us() + LEASE_US - random_u64(random_system()) % (LEASE_US / 2);
    const enum err e = open_ticket(c, &p->request, &checked);
    log_out(c, p->request.keyring_id);
    if (e == ERR_OK) {
        p->scope = take_scope(k, c, &p->request, &checked);
    }
}

static void *run(void *arg)
{
    struct agent_checker *k = arg;
    (void)pthread_mutex_lock(&k->lock);
    while (!k->stopping || k->asked.count > 0) {
        struct agent_peer *p = agent_list_take(&k->asked);
        if (p == NULL) {
            (void)pthread_cond_wait(&k->changed, &k->lock);
            continue;
        }
        if (!k->stopping) {
            (void)pthread_mutex_unlock(&k->lock);
            check(k, p);
            (void)pthread_mutex_lock(&k->lock);
        }
        agent_list_put(&k->done, p);
        (void)os_notifier_raise(k->done_fd);
    }
    (void)pthread_mutex_unlock(&k->lock);
    return NULL;
}

static enum err start_thread(struct agent_checker *k)
{
    k->done_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    REQUIRE(k->done_fd >= 0, syserr("create an eventfd"));
    const int code = pthread_create(&k->thread, NULL, run, k);
    REQUIRE(code == 0, syserr_code(code, "start a thread"));
    return ERR_OK;
}

enum err agent_checker_start(struct agent_checker *k, const char *config, const char **why)
{
    *k = (struct agent_checker){ .done_fd = -1,
                                 .config = config,
                                 .lock = PTHREAD_MUTEX_INITIALIZER,
                                 .changed = PTHREAD_COND_INITIALIZER };
    enum err e = read_files(k, why);
    if (e == ERR_OK) {
        e = start_thread(k);
    }
    if (e != ERR_OK) {
        file_close(&k->done_fd);
        close_clusters(k);
    }
    return e;
}

void agent_checker_ask(struct agent_checker *k, struct agent_peer *p)
{
    (void)pthread_mutex_lock(&k->lock);
    agent_list_put(&k->asked, p);
    (void)pthread_cond_signal(&k->changed);
    (void)pthread_mutex_unlock(&k->lock);
}

struct agent_peer *agent_checker_next(struct agent_checker *k)
{
    (void)pthread_mutex_lock(&k->lock);
    struct agent_peer *p = agent_list_take(&k->done);
    (void)pthread_mutex_unlock(&k->lock);
    return p;
}

void agent_checker_stop(struct agent_checker *k)
{
    (void)pthread_mutex_lock(&k->lock);
    k->stopping = true;
    (void)pthread_cond_signal(&k->changed);
    (void)pthread_mutex_unlock(&k->lock);
    (void)pthread_join(k->thread, NULL);
    file_close(&k->done_fd);
    close_clusters(k);
}
