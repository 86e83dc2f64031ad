/* SPDX-License-Identifier: Apache-2.0 */
/* Opens, starts and stops the cluster's modules, and runs the tick that drives them. Loop
 * thread. */
#include "cluster/cluster.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cluster/listener.h"
#include "cluster/consensus_thread.h"

/* All of a member's state, in one allocation. */
struct cluster_allocation {
    struct cluster cluster; /* must be first: on_unused frees this address */
    struct log_state log;
    struct health_state health;
    struct transfer_state transfer;
    struct join_state join;
    struct listeners listeners;
};

/* -- events from the lower modules -- */

static void on_rows(struct cluster *c, struct directory *rows)
{
    introduce_add_rows(c, rows);
    moving_apply_overrides(c, rows);
    if (directory_equal(rows, &c->directory)) {
        return;
    }
    leasing_sync(c, &c->directory, rows);
    memcpy(&c->directory, rows, sizeof *rows); /* copies padding, for bytewise comparison */
    original_sync(c);
    peer_sync(c);
    listener_sync(&c->listeners->peer);
    stream_sync(&c->streams);
    transfer_sync(c);
}

/* Sends our status to a newly linked peer, and retries forwarding in case that peer leads. */
static void on_linked(struct cluster *c)
{
    c->health->status.next_ms = 0;
    forward_kick(c);
}

/* Closes what remains of the connections to a member's previous process. */
static void on_replaced(struct peer *p)
{
    if (p->up) {
        link_close(p->link, ERR_CANCELLED, "the member has restarted");
    }
    listener_drop(&p->c->listeners->peer, p->row.raft_id);
    stream_drop(&p->c->streams, p->row.raft_id);
}

static void on_tick(uv_timer_t *timer)
{
    struct cluster *c = timer->data;
    const uint64_t now_ms = cluster_now_ms(c);
    cluster_hold(c);
    cluster_refresh(c);
    peer_tick(c, now_ms);
    reads_tick(c, now_ms);
    join_tick(c, now_ms);
    if (!c->stopped && c->replica != NULL) {
        rollback_sync_tick(c);
        rejoin_tick(c, now_ms);
        log_scrub_tick(c, now_ms);
        recover_tick(c, now_ms);
        transfer_tick(c, now_ms);
        membership_tick(c, now_ms);
        raise_tick(c, now_ms);
        abilities_tick(c, now_ms);
        original_tick(c, now_ms);
        paths_tick(c, now_ms);
        moving_tick(c, now_ms);
        contact_tick(c, leadership_stores_writes(c), now_ms);
        retire_tick(c, now_ms);
        leadership_tick(c, now_ms);
        introduce_tick(c, now_ms);
        peer_unseal_tick(c, now_ms);
        compare_tick(c, now_ms);
        scrubbing_tick(c, now_ms);
        turns_tick(c);
        status_tick(c, now_ms);
    }
    cluster_release(c);
}

static void on_unused(struct cluster *c)
{
    tls_context_close(c->tls_peer_server);
    tls_context_close(c->tls_peer_client);
    tls_context_close(c->tls_join_server);
    tls_context_close(c->tls_join_client);
    free(c);
}

static const struct cluster_events events = {
    .on_rows = on_rows,
    .on_linked = on_linked,
    .on_tick = on_tick,
    .on_unused = on_unused,
    .on_hello = duplicates_admit,
    .on_replaced = on_replaced,
    .on_status = status_heard,
};

/* -- opening ------------------------------------------------------------------------------ */

static enum err open_context(struct cluster *c,
                             bool server,
                             enum tls_trust trust,
                             struct tls_context **out)
{
    char cert[CLUSTER_PATH + 16], key[CLUSTER_PATH + 16];
    (void)snprintf(cert, sizeof cert, "%s/member.crt", c->tls_dir);
    (void)snprintf(key, sizeof key, "%s/member.key", c->tls_dir);
    const struct tls_options o = {
        .server = server, .trust = trust, .cert_path = cert, .key_path = key
    };
    return tls_context_open(&o, out);
}

static enum err open_identity(struct cluster *c)
{
    char cert[CLUSTER_PATH + 16], key[CLUSTER_PATH + 16];
    BUF_SCOPED spki = { 0 };
    (void)snprintf(cert, sizeof cert, "%s/member.crt", c->tls_dir);
    (void)snprintf(key, sizeof key, "%s/member.key", c->tls_dir);
    TRY(x509_make_identity(key, cert, c->name));
    TRY(x509_key_spki(key, &spki, c->spki_hash));
    TRY(open_context(c, true, TLS_TRUST_PINNED, &c->tls_peer_server));
    TRY(open_context(c, false, TLS_TRUST_PINNED, &c->tls_peer_client));
    TRY(open_context(c, true, TLS_TRUST_NONE, &c->tls_join_server));
    return open_context(c, false, TLS_TRUST_NONE, &c->tls_join_client);
}

#define COPY(to, from) (snprintf((to), sizeof(to), "%s", (from)) < (int)sizeof(to))

static bool copy_texts(struct cluster *c, const struct cluster_options *o)
{
    return COPY(c->name, o->name) && COPY(c->client_address, o->client_address) &&
           COPY(c->peer_address, o->peer_address) && COPY(c->join_address, o->join_address) &&
           COPY(c->peer_bind, o->peer_bind != NULL ? o->peer_bind : o->peer_address) &&
           COPY(c->join_bind, o->join_bind != NULL ? o->join_bind : o->join_address) &&
           COPY(c->raft_dir, o->raft_dir) && COPY(c->tls_dir, o->tls_dir);
}

static enum err open_self(struct cluster *c)
{
    const enum err e = local_state_load(c->o.store, &c->self);
    if (e == ERR_OK) {
        c->has_local_state = true;
        return ERR_OK;
    }
    c->self = (struct local_state){ 0 };
    random_fill(c->o.random, c->self.data_uuid, ID_SIZE);
    while (c->self.raft_id == 0) {
        c->self.raft_id = random_u64(c->o.random);
    }
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}

enum err cluster_open(const struct cluster_options *options, struct cluster **out)
{
    struct cluster_allocation *w = calloc(1, sizeof *w);
    if (w == NULL) {
        return ERR_NOMEM;
    }
    struct cluster *c = &w->cluster;
    c->log = &w->log;
    c->health = &w->health;
    c->transfer = &w->transfer;
    c->join = &w->join;
    c->listeners = &w->listeners;
    c->events = &events;
    c->o = *options;
    enum err e = copy_texts(c, options) ? ERR_OK : ERR_CONFIG;
    if (e == ERR_OK) {
        e = open_self(c);
    }
    if (e == ERR_OK) {
        e = open_identity(c);
    }
    if (e != ERR_OK) {
        on_unused(c);
        return e;
    }
    c->health->status.map_epoch = clock_wall_s(c->o.clock);
    contact_open(c);
    stream_init(&c->streams, c);
    cluster_hold(c); /* released by cluster_stop */
    cluster_timer_open(c, &c->tick);
    visible_init(c);
    forward_init(c);
    reads_init_cluster(c);
    *out = c;
    if (c->o.callers == NULL) {
        return ERR_OK;
    }
    return outside_open(c);
}

enum err cluster_start(struct cluster *c, char *text, size_t text_size)
{
    assert(!c->started && !c->stopped);
    enum err e = scrubbing_start(c);
    if (e != ERR_OK) {
        (void)snprintf(text, text_size, "cannot scrub the store: %s", err_text(e));
        return e;
    }
    e = listener_open(&c->listeners->peer, c, false, c->peer_bind);
    if (e != ERR_OK) {
        (void)snprintf(text, text_size, "peer listener: cannot listen at %s", c->peer_bind);
        return e;
    }
    e = listener_open(&c->listeners->join, c, true, c->join_bind);
    if (e != ERR_OK) {
        (void)snprintf(text, text_size, "join listener: cannot listen at %s", c->join_bind);
        return e;
    }
    e = transfer_open(c);
    if (e != ERR_OK) {
        (void)snprintf(text, text_size, "transfer listener: cannot listen at the port after %s",
                       c->peer_bind);
        return e;
    }
    if (c->has_local_state) {
        recover_start(c);
        TRY(start_replica(c, false, false, bytes_of(NULL, 0), text, text_size));
        c->phase = CLUSTER_MEMBER;
    }
    c->started = true;
    peer_unseal_later(c);
    cluster_tick_now(c);
    if (c->outside == NULL) {
        return ERR_OK;
    }
    return outside_start(c);
}

static void stop(struct cluster *c)
{
    c->stopped = true;
    if (c->replica != NULL) {
        replica_stop(c->replica);
    }
    leasing_stop(c);
    reads_stop(c);
    visible_stop(c);
    forward_stop(c);
    join_stop(c);
    introduce_stop(c);
    peer_unseal_stop(c);
    retire_stop(c);
    original_stop(c);
    listener_close(&c->listeners->peer);
    listener_close(&c->listeners->join);
    stream_stop(&c->streams);
    transfer_stop(c);
    peer_stop(c);
    cluster_timer_close(&c->tick);
    cluster_release(c);
}

void cluster_stop(struct cluster *c)
{
    if (c != NULL && outside_is_caller(c)) {
        outside_stop(c, stop);
    } else if (c != NULL && !c->stopped) {
        stop(c);
    }
}
