/* SPDX-License-Identifier: Apache-2.0 */
/* Listens for state transfers on the loop and gives each target a thread. After a broken connection
 * the copy of the state is kept for a while, so that the target can resume. Loop thread. */
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/log.h"
#include "base/syserr.h"
#include "cluster/limits.h"
#include "cluster/transfer/serve.h"

static void log_end(const struct serve *s)
{
    char hex[CLUSTER_HEX];
    if (s->error == ERR_IDENTITY || s->error == ERR_PROTOCOL || s->error == ERR_MALFORMED) {
        log_security("transfer", cluster_hex(s->target.member_id, hex), s->text,
                     err_name(s->error));
    } else if (s->complete) {
        log_info("transfer to %s: %llu bytes in %llu ms", s->target.name,
                 (unsigned long long)s->copy.size,
                 (unsigned long long)(cluster_now_ms(s->c) - s->began_ms));
    } else if (s->error != ERR_OK && atomic_load(&s->authenticated)) {
        log_info("transfer to %s: interrupted: %s", s->target.name,
                 s->text[0] != '\0' ? s->text : err_text(s->error));
    }
}

static void take_waiting(struct cluster *c);
static void on_connection(uv_poll_t *poll, int status, int events);

static void on_done(void *arg)
{
    struct serve *s = arg;
    struct cluster *c = s->c;
    const bool given_up = atomic_load(&s->spent);
    message_drop(&s->arena); /* safe now: transfer_permission_decide runs before on_done */
    s->open = NULL;
    s->busy = false;
    s->kept_until_ms = cluster_now_ms(c) + (uint64_t)LIMIT_TRANSFER_KEEP_S * 1000;
    if (s->lease != NULL) {
        lease_served(s->lease, s->complete);
        s->lease = NULL;
    }
    if (!c->stopped && !given_up) {
        log_end(s);
    }
    if (s->complete || given_up) {
        serve_drop_copy(s);
    }
    take_waiting(c);
}

static enum err begin(struct serve *s, int fd)
{
    const struct directory *d = &s->c->directory;
    s->fd = fd;
    s->known_count = d->count;
    for (unsigned i = 0; i < d->count; i++) {
        memcpy(s->known[i], d->row[i].spki_hash, X509_SPKI_HASH);
    }
    s->target = (struct directory_row){ .name = "an unknown peer" };
    s->text[0] = '\0';
    s->complete = s->between_chunks = false;
    atomic_store(&s->spent, false);
    atomic_store(&s->stop, false);
    atomic_store(&s->authenticated, false);
    atomic_store(&s->sent, 0);
    atomic_store(&s->size, 0);
    s->began_ms = cluster_now_ms(s->c);
    TRY(executor_post(executor_thread_executor(s->thread), serve_run, on_done, s));
    s->busy = true;
    return ERR_OK;
}

static struct serve *idle_serve(struct cluster *c)
{
    struct serve *best = NULL;
    for (unsigned i = 0; i < LIMIT_TRANSFERS; i++) {
        struct serve *s = c->transfer->serve[i];
        if (!s->busy && !s->asked && (best == NULL || best->has_copy)) {
            best = s;
        }
    }
    return best;
}

/* Evicts the oldest unauthenticated connection, so that silent or slow peers cannot lock members
 * out. Returns false if there is none. */
static bool evict_unauthenticated(struct cluster *c)
{
    struct serve *oldest = NULL;
    for (unsigned i = 0; i < LIMIT_TRANSFERS; i++) {
        struct serve *s = c->transfer->serve[i];
        if (s->busy && !atomic_load(&s->authenticated) &&
            (oldest == NULL || s->began_ms < oldest->began_ms)) {
            oldest = s;
        }
    }
    if (oldest != NULL) {
        atomic_store(&oldest->stop, true);
    }
    return oldest != NULL;
}

static void assign_slot(struct cluster *c, int fd)
{
    struct transfer_state *t = c->transfer;
    struct serve *s = NULL;
    if (c->phase == CLUSTER_MEMBER) {
        s = idle_serve(c);
    }
    if (s != NULL && begin(s, fd) == ERR_OK) {
        return;
    }
    if (s == NULL && c->phase == CLUSTER_MEMBER && t->waiting < 0 && evict_unauthenticated(c)) {
        t->waiting = fd; /* takes the evicted connection's slot once it is free */
        /* Until then, others stay in the backlog, or a port probe could displace a transfer. */
        (void)uv_poll_stop(&t->poll);
        return;
    }
    (void)close(fd); /* no slot is available; the target retries */
}

static void take_waiting(struct cluster *c)
{
    const int fd = c->transfer->waiting;
    c->transfer->waiting = -1;
    if (fd >= 0 && c->stopped) {
        (void)close(fd);
    } else if (fd >= 0) {
        (void)uv_poll_start(&c->transfer->poll, UV_READABLE, on_connection); /* it started before */
        assign_slot(c, fd);
    }
}

static void on_connection(uv_poll_t *poll, int status, int events)
{
    struct cluster *c = poll->data;
    (void)events;
    if (status != 0 || c->stopped) {
        return;
    }
    const int fd = accept4(c->transfer->listener, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
    if (fd >= 0) {
        cluster_refresh(c);
        assign_slot(c, fd);
    }
}

/* -- startup, timers and shutdown -- */

static enum err open_serve(struct cluster *c, struct serve **out)
{
    struct serve *s = calloc(1, sizeof *s);
    if (s == NULL) {
        return ERR_NOMEM;
    }
    s->c = c;
    s->decide = transfer_permission_decide;
    *out = s;
    return executor_thread_open(c->o.loop, 1, &s->thread);
}

enum err transfer_open(struct cluster *c)
{
    struct transfer_state *t = c->transfer;
    char address[LIMIT_ADDRESS];
    t->listener = t->waiting = -1;
    TRY(wire_next_port(c->peer_bind, address));
    TRY(fetch_open(c));
    for (unsigned i = 0; i < LIMIT_TRANSFERS; i++) {
        TRY(open_serve(c, &t->serve[i]));
    }
    TRY(wire_listen(address, &t->listener));
    int code = uv_poll_init(c->o.loop, &t->poll, t->listener);
    if (code == 0) {
        code = uv_poll_start(&t->poll, UV_READABLE, on_connection);
    }
    if (code != 0) {
        return syserr_code(code, "poll the listener at %s", address);
    }
    t->poll.data = c;
    cluster_hold(c);
    return ERR_OK;
}

void transfer_tick(struct cluster *c, uint64_t now_ms)
{
    lease_tick(c, now_ms);
    for (unsigned i = 0; i < LIMIT_TRANSFERS; i++) {
        struct serve *s = c->transfer->serve[i];
        if (!s->busy && now_ms >= s->kept_until_ms) {
            serve_drop_copy(s);
        }
    }
}

/* Stops transfers to and from members that were removed. */
void transfer_sync(struct cluster *c)
{
    for (unsigned i = 0; i < LIMIT_TRANSFERS && c->transfer->serve[i] != NULL; i++) {
        struct serve *s = c->transfer->serve[i];
        if (s->busy && s->target.raft_id != 0 &&
            directory_by_hash(&c->directory, s->target.spki_hash) == NULL) {
            atomic_store(&s->stop, true);
        }
    }
    fetch_sync(c);
}

static void on_poll_closed(uv_handle_t *handle)
{
    struct cluster *c = handle->data;
    (void)close(c->transfer->listener);
    take_waiting(c);
    cluster_release(c);
}

void transfer_stop(struct cluster *c)
{
    struct transfer_state *t = c->transfer;
    fetch_stop(c);
    for (unsigned i = 0; i < LIMIT_TRANSFERS && t->serve[i] != NULL; i++) {
        atomic_store(&t->serve[i]->stop, true);
    }
    for (unsigned i = 0; i < LIMIT_TRANSFERS && t->serve[i] != NULL; i++) {
        struct serve *s = t->serve[i];
        executor_thread_close(s->thread);
        serve_drop_copy(s);
        free(s);
        t->serve[i] = NULL;
    }
    if (t->poll.data != NULL) {
        uv_close((uv_handle_t *)&t->poll, on_poll_closed);
    }
}

static unsigned count_served(const struct cluster *c)
{
    unsigned n = 0;
    for (unsigned i = 0; i < LIMIT_TRANSFERS && c->transfer->serve[i] != NULL; i++) {
        const struct serve *s = c->transfer->serve[i];
        if (s->busy && atomic_load(&s->size) > 0) {
            n++;
        }
    }
    return n;
}

void transfer_status(const struct cluster *c, struct cluster_transfer *out)
{
    *out = (struct cluster_transfer){ .serving = count_served(c) };
    fetch_status(c, out);
}
