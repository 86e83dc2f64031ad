/* SPDX-License-Identifier: Apache-2.0 */
/* The peer and join listeners. The peer listener accepts only members' keys, requires a hello from
 * the same member, and then carries requests or a Raft stream. The join listener accepts anyone,
 * but only three small frame types and for a short time; the cores' handshake decides admission. A
 * protocol violation closes only its own connection. Loop thread. */
#include "cluster/listener.h"
#include "cluster/query.h"

#include <assert.h>
#include <stdlib.h>

#include "base/log.h"
#include "base/syserr.h"
#include "cluster/limits.h"
#include "peer.pb-c.h"

#define BACKLOG 64
#define NO_MEMBER "the key belongs to no member"
#define MAX_UNAUTHENTICATED (LIMIT_PEER_CONNECTIONS / 4u)

static const char *listener_class(const struct listener *d)
{
    return d->join ? "join" : "peer";
}

/* -- incoming connections -- */

static void unlist(struct guest *g)
{
    LIST_REMOVE(g, listed);
    g->listener->count--;
}

static void report_closed(const struct guest *g, struct link *l, enum err e, const char *why)
{
    char hex[CLUSTER_HEX];
    const char *who;
    if (g->known) {
        who = cluster_hex(g->row.member_id, hex);
    } else {
        who = link_address(l);
    }
    if (e != ERR_OK && e != ERR_UNREACHABLE && e != ERR_CANCELLED) {
        log_security(listener_class(g->listener), who, why, err_name(e));
    }
}

static void note_presence(struct guest *g, int change)
{
    struct peer *p = NULL;
    if (g->greeted && !g->listener->join) {
        p = peer_find(g->c, g->row.raft_id);
    }
    if (p == NULL) {
        return;
    }
    if (change > 0) {
        p->incoming = p->incoming + 1;
    } else if (p->incoming > 0) {
        p->incoming = p->incoming - 1;
    } else {
        p->incoming = 0;
    }
    if (p->incoming == 0 && !paths_is_cut(p)) {
        p->heard = false; /* the peer counts as down until its next status */
        status_check_map(g->c);
    }
}

static void on_closed(void *arg, struct link *l, enum err e, const char *why)
{
    struct guest *g = arg;
    if (!g->c->stopped) {
        report_closed(g, l, e, why);
        note_presence(g, -1);
    }
    g->link = NULL;
    donor_close(g->donor);
    g->donor = NULL;
    unlist(g);
    guest_release(g);
}

/* -- incoming frames -- */

static void on_clone(struct guest *g, const struct frame *f)
{
    const struct directory_row *member = g->listener->join ? NULL : &g->row;
    if (g->donor == NULL && donor_open(g->c, g->link, member, &g->donor) != ERR_OK) {
        link_close(g->link, ERR_NOMEM, "out of memory");
        return;
    }
    donor_frame(g->donor, f);
}

struct rule {
    unsigned type;
    void (*handle)(struct guest *g, const struct frame *f);
};

static const struct rule peer_rules[] = {
    { FRAME_PEER_PROPOSE, answer_log },    { FRAME_PEER_BARRIER, answer_log },
    { FRAME_PEER_READ_INDEX, answer_log }, { FRAME_PEER_SHOW, answer_log },
    { FRAME_PEER_TERM, answer_term },      { FRAME_PEER_STATUS, status_frame },
    { FRAME_PEER_RETIRE, retire_frame },   { FRAME_PEER_QUERY, query_frame },
    { FRAME_CLONE_BEGIN, on_clone },       { FRAME_CLONE_M2, on_clone },
    { FRAME_CLONE_M4, on_clone },          { 0, NULL },
};

static const struct rule join_rules[] = {
    { FRAME_CLONE_BEGIN, on_clone },
    { FRAME_CLONE_M2, on_clone },
    { FRAME_CLONE_M4, on_clone },
    { 0, NULL },
};

static void dispatch(struct guest *g, const struct frame *f)
{
    const struct rule *rule = g->listener->join ? join_rules : peer_rules;
    while (rule->handle != NULL && rule->type != f->type) {
        rule++;
    }
    if (rule->handle == NULL) {
        link_end(g->link, ERR_PROTOCOL, "message type not accepted by this listener");
        return;
    }
    rule->handle(g, f);
}

static const struct link_handlers handlers;

/* Hands the connection over to a Raft stream, and releases the listener's state for it. */
static void become_stream(struct guest *g)
{
    struct cluster *c = g->c;
    struct link *l = g->link;
    const struct directory_row row = g->row;
    g->link = NULL;
    unlist(g);
    guest_release(g);
    stream_accept(&c->streams, l, &row);
}

static void on_hello(struct guest *g, const struct frame *f)
{
    char why[LINK_WHY] = "";
    bool raft_stream = false;
    const enum err e = greet_answer(g->c, g->link, f, &g->row, &raft_stream, why);
    if (e != ERR_OK) {
        /* A duplicate and an outdated release are logged once, and not at each attempt. */
        const bool quiet = e == ERR_EXISTS || e == ERR_BUSY || e == ERR_WRONG_STATE ||
                           greet_is_too_old(peer_find(g->c, g->row.raft_id));
        link_end(g->link, quiet ? ERR_CANCELLED : e, why);
        return;
    }
    link_set_deadline(g->link, 0);
    if (raft_stream) {
        become_stream(g);
        return;
    }
    g->greeted = true;
    link_set_limit(g->link, LIMIT_FRAME_PEER);
    note_presence(g, 1);
}

/* Looks up the connection's key, which is all that the row of an unknown guest holds. */
static bool recognize(struct guest *g)
{
    cluster_refresh(g->c);
    const struct directory_row *row = directory_by_hash(&g->c->directory, g->row.spki_hash);
    if (row != NULL) {
        g->row = *row;
        g->known = true;
    }
    return g->known;
}

static void on_stranger(struct guest *g, const struct frame *f)
{
    const enum err e = introduce_hello(g->c, g->row.spki_hash, f);
    if (e == ERR_OK && recognize(g)) {
        on_hello(g, f);
        return;
    }
    if (e == ERR_LAGGING) {
        cluster_answer(g->link, FRAME_PEER_HELLO, f->request, e,
                       "this member has an older membership list");
    } else if (e == ERR_NOTFOUND) {
        cluster_answer(g->link, FRAME_PEER_HELLO, f->request, e, NO_MEMBER);
    }
    link_end(g->link, ERR_IDENTITY, NO_MEMBER);
}

static void on_frame(void *arg, struct link *l, const struct frame *f)
{
    struct guest *g = arg;
    (void)l;
    if (g->greeted) {
        dispatch(g, f);
    } else if (g->known || recognize(g)) {
        on_hello(g, f);
    } else {
        on_stranger(g, f);
    }
}

static void on_ready(void *arg, struct link *l)
{
    struct guest *g = arg;
    if (g->listener->join) {
        g->greeted = true;
        link_set_deadline(l, LIMIT_CLONE_S * 1000u);
        return;
    }
    if (link_peer_hash(l, g->row.spki_hash) != ERR_OK) {
        link_end(l, ERR_IDENTITY, NO_MEMBER);
        return;
    }
    if (!recognize(g)) {
        link_set_limit(l, LIMIT_FRAME_UNAUTHENTICATED + LIMIT_INTRODUCTION);
    }
    link_set_deadline(l, LIMIT_CONNECT_MS);
}

static const struct link_handlers handlers = { .on_ready = on_ready,
                                               .on_frame = on_frame,
                                               .on_closed = on_closed };

/* -- the listener -------------------------------------------------------------------------- */

/* Unauthenticated connections must not lock members out. Only a few are allowed at a time, and the
 * oldest is evicted; a member authenticates within milliseconds. */
static void evict_unauthenticated(struct listener *d)
{
    struct guest *oldest = NULL;
    unsigned unauthenticated = 0;
    for (struct guest *g = LIST_FIRST(&d->guests); g != NULL; g = LIST_NEXT(g, listed)) {
        if (!g->known && link_is_open(g->link)) {
            unauthenticated++;
            oldest = g;
        }
    }
    if (!d->join && unauthenticated > MAX_UNAUTHENTICATED) {
        link_close(oldest->link, ERR_FULL, "too many unauthenticated connections");
    }
}

static struct guest *accept_connection(struct listener *d)
{
    struct cluster *c = d->c;
    struct link_options o;
    struct guest *g = calloc(1, sizeof *g);
    if (g == NULL) {
        return NULL;
    }
    g->c = c;
    g->listener = d;
    g->holds = 1;
    cluster_link_options(c, d->join ? c->tls_join_server : c->tls_peer_server, &handlers, g, &o);
    if (link_accept(&o, (uv_stream_t *)&d->tcp, &g->link) != ERR_OK) {
        free(g);
        return NULL;
    }
    return g;
}

static void on_connection(uv_stream_t *listener, int status)
{
    struct listener *d = listener->data;
    struct cluster *c = d->c;
    unsigned limit = LIMIT_PEER_CONNECTIONS;
    if (d->join) {
        limit = LIMIT_JOIN_CONNECTIONS;
    }
    if (status != 0 || c->stopped) {
        return;
    }
    struct guest *g = accept_connection(d);
    if (g == NULL) {
        turn_away(d->away);
        return;
    }
    cluster_hold(c);
    LIST_INSERT_HEAD(&d->guests, g, listed);
    d->count++;
    evict_unauthenticated(d);
    if (d->count + (d->join ? 0 : c->streams.count) > limit) {
        link_close(g->link, ERR_FULL, "too many connections");
    }
}

static void on_listener_closed(uv_handle_t *handle)
{
    struct listener *d = handle->data;
    cluster_release(d->c);
}

enum err listener_open(struct listener *d, struct cluster *c, bool join, const char *address)
{
    struct sockaddr_storage at;
    assert(!d->open);
    d->c = c;
    d->join = join;
    TRY(link_parse_address(address, &at));
    TRY(turn_away_open((uv_stream_t *)&d->tcp, &d->away));
    int code = uv_tcp_init(c->o.loop, &d->tcp);
    if (code != 0) {
        turn_away_close(d->away);
        return syserr_code(code, "create a socket for %s", address);
    }
    d->tcp.data = d;
    d->open = true;
    cluster_hold(c);
    code = uv_tcp_bind(&d->tcp, (const struct sockaddr *)&at, 0);
    if (code == 0) {
        code = uv_listen((uv_stream_t *)&d->tcp, BACKLOG, on_connection);
    }
    if (code != 0) {
        listener_close(d);
        return syserr_code(code, "listen at %s", address);
    }
    return ERR_OK;
}

void listener_close(struct listener *d)
{
    if (!d->open) {
        return;
    }
    d->open = false;
    turn_away_close(d->away);
    uv_close((uv_handle_t *)&d->tcp, on_listener_closed);
    for (struct guest *g = LIST_FIRST(&d->guests); g != NULL; g = LIST_NEXT(g, listed)) {
        link_close(g->link, ERR_CANCELLED, "this member is stopping");
    }
}

void listener_sync(struct listener *d)
{
    for (struct guest *g = LIST_FIRST(&d->guests); g != NULL; g = LIST_NEXT(g, listed)) {
        const struct directory_row *row = NULL;
        if (g->known) {
            row = directory_by_hash(&d->c->directory, g->row.spki_hash);
        }
        if (g->known && row == NULL) {
            link_close(g->link, ERR_CANCELLED, "no longer a member");
        }
    }
}

void listener_drop(struct listener *d, uint64_t raft_id)
{
    for (struct guest *g = LIST_FIRST(&d->guests); g != NULL; g = LIST_NEXT(g, listed)) {
        if (g->greeted && g->row.raft_id == raft_id) {
            link_close(g->link, ERR_CANCELLED, "the member has restarted");
        }
    }
}
