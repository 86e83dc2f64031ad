/* SPDX-License-Identifier: Apache-2.0 */
/* A member that starts at a new address first dials its recorded one. If another process has its
 * key there, it is a copy, and stays away from the peers
 * (docs/internals/replication.md 33). Loop thread. */
#include <string.h>

#include "base/log.h"
#include "cluster/health/internal.h"

static void settle(struct cluster *c)
{
    c->health->original.settled = true;
    c->may_be_copy = false;
    c->refused_ms = 0;
}

void original_sync(struct cluster *c)
{
    const struct directory_row *own = directory_by_raft_id(&c->directory, c->self.raft_id);
    if (c->health->original.settled) {
        return;
    }
    if (own == NULL || c->directory.count == 1 || strcmp(own->peer_address, c->peer_address) == 0) {
        settle(c);
        return;
    }
    c->may_be_copy = true;
    c->health->original.greeting = (struct greeting){ .c = c, .expected = *own };
}

static void conclude(struct cluster *c, bool found)
{
    struct original *o = &c->health->original;
    o->next_ms = cluster_now_ms(c) + LIMIT_PING_MS;
    if (found && o->seen_ms == 0) {
        log_error("this machine is a copy of member %s, which runs at %s: stop one of the two",
                  o->greeting.expected.name, o->greeting.expected.peer_address);
    }
    if (found) {
        o->seen_ms = cluster_now_ms(c);
    }
    if (cluster_is_recent(c, o->seen_ms, LIMIT_TAKEOVER_MS)) {
        c->refused_ms = cluster_now_ms(c);
    } else {
        settle(c);
    }
}

/* Another member at our former address has swapped with us, and may be our only way to a quorum. */
static void on_ready(void *arg, struct link *l)
{
    struct cluster *c = arg;
    struct original *o = &c->health->original;
    uint8_t hash[X509_SPKI_HASH];
    const struct directory_row *row = NULL;
    if (link_peer_hash(l, hash) == ERR_OK) {
        row = directory_by_hash(&c->directory, hash);
    }
    o->has_our_key = row != NULL && row->raft_id == c->self.raft_id;
    if (row != NULL && !o->has_our_key &&
        moving_set_override(c, row->raft_id, o->greeting.expected.peer_address) == ERR_OK) {
        log_info("another member now has this member's former address");
    }
    greet_begin(&o->greeting, l);
}

static void on_frame(void *arg, struct link *l, const struct frame *f)
{
    struct cluster *c = arg;
    if (greet_frame(&c->health->original.greeting, l, f)) {
        link_close(l, ERR_PROTOCOL, "a member accepted its own key");
    }
}

/* A process that has our key is the original even if it closes the connection without a reply. */
static void on_closed(void *arg, struct link *l, enum err e, const char *why)
{
    struct cluster *c = arg;
    struct original *o = &c->health->original;
    (void)l, (void)why;
    o->link = NULL;
    if (!o->has_our_key || e != ERR_TIMEOUT) {
        conclude(c, o->has_our_key && (e == ERR_EXISTS || e == ERR_UNREACHABLE));
    }
    cluster_release(c);
}

void original_tick(struct cluster *c, uint64_t now_ms)
{
    static const struct link_handlers handlers = { .on_ready = on_ready,
                                                   .on_frame = on_frame,
                                                   .on_closed = on_closed };
    struct original *o = &c->health->original;
    struct link_options options;
    if (!c->may_be_copy || o->link != NULL || now_ms < o->next_ms) {
        return;
    }
    cluster_link_options(c, c->tls_peer_client, &handlers, c, &options);
    options.expected_key = o->greeting.expected.spki_hash;
    o->has_our_key = false;
    if (link_connect(&options, o->greeting.expected.peer_address, &o->link) == ERR_OK) {
        cluster_hold(c);
    } else {
        conclude(c, false);
    }
}

void original_stop(struct cluster *c)
{
    link_close(c->health->original.link, ERR_CANCELLED, "this member is stopping");
}
