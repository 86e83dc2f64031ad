/* SPDX-License-Identifier: Apache-2.0 */
/* Helpers shared by all modules of cluster/: reference counts, timers, reloading the members, and
 * replies on links. Loop thread. */
#include "cluster/link/internal.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "cluster/link/identity_sync.h"
#include "command.pb-c.h"
#include "peer.pb-c.h"

/* -- reference counts and timers -- */

void cluster_hold(struct cluster *c)
{
    c->holds++;
}

void cluster_release(struct cluster *c)
{
    assert(c->holds > 0);
    c->holds--;
    if (c->holds == 0 && c->replica == NULL) {
        c->events->on_unused(c);
    }
}

uint64_t cluster_now_ms(const struct cluster *c)
{
    return clock_mono_ms(c->o.clock);
}

bool cluster_is_recent(const struct cluster *c, uint64_t then_ms, unsigned ms)
{
    return then_ms != 0 && cluster_now_ms(c) - then_ms < ms;
}

void cluster_tick_now(struct cluster *c)
{
    (void)uv_timer_start(&c->tick, c->events->on_tick, 0, CLUSTER_TICK_MS);
}

void cluster_timer_open(struct cluster *c, uv_timer_t *timer)
{
    (void)uv_timer_init(c->o.loop, timer);
    timer->data = c;
    cluster_hold(c);
}

static void on_timer_closed(uv_handle_t *timer)
{
    cluster_release(timer->data);
}

void cluster_timer_close(uv_timer_t *timer)
{
    uv_close((uv_handle_t *)timer, on_timer_closed);
}

/* -- this member's identity and the table of members -- */

/* Adopts the member id in the store, which changes when an SMK backup is restored into a different
 * core. Returns whether the id changed. */
static bool adopt_new_member_id(struct cluster *c)
{
    struct local_state now;
    char hex[CLUSTER_HEX];
    if (local_state_load(c->o.store, &now) != ERR_OK ||
        memcmp(now.member_id, c->self.member_id, ID_SIZE) == 0) {
        return false;
    }
    memcpy(c->self.member_id, now.member_id, ID_SIZE);
    log_info("this member has a new core, and continues as %s", cluster_hex(now.member_id, hex));
    return true;
}

void cluster_refresh(struct cluster *c)
{
    static _Thread_local struct directory fresh; /* 18 KiB of scratch space, kept off the stack */
    if (!c->stale || !c->has_local_state || c->stopped) {
        return;
    }
    const uint64_t listed = c->visible_index;
    enum err e = directory_load(c->o.store, c->self.member_id, &fresh);
    if (e == ERR_OK && !fresh.complete && adopt_new_member_id(c)) {
        e = directory_load(c->o.store, c->self.member_id, &fresh);
    }
    if (e != ERR_OK) {
        log_warn("cannot read the member records: %s", err_text(e));
        return;
    }
    c->stale = false;
    if (!directory_equal(&fresh, &c->directory) && !identity_follow(c, &fresh)) {
        return;
    }
    c->listed_index = listed;
    c->events->on_rows(c, &fresh);
}

struct peer *peer_find(struct cluster *c, uint64_t raft_id)
{
    for (unsigned i = 0; i < c->peer_count; i++) {
        if (c->peers[i]->row.raft_id == raft_id) {
            return c->peers[i];
        }
    }
    return NULL;
}

void cluster_raft_status(const struct cluster *c, struct replica_status *out)
{
    *out = (struct replica_status){ 0 };
    if (c->replica != NULL) {
        replica_status(c->replica, out);
    }
}

void cluster_describe(const struct cluster *c, const uint8_t member_id[ID_SIZE], void *member_row)
{
    Ringkeep__MemberRow *m = member_row;
    m->member_id.data = (uint8_t *)(uintptr_t)member_id;
    m->member_id.len = ID_SIZE;
    m->raft_id = c->self.raft_id;
    m->name = (char *)(uintptr_t)c->name;
    m->client_address = (char *)(uintptr_t)c->client_address;
    m->peer_address = (char *)(uintptr_t)c->peer_address;
    m->join_address = (char *)(uintptr_t)c->join_address;
    m->spki_hash.data = (uint8_t *)(uintptr_t)c->spki_hash;
    m->spki_hash.len = X509_SPKI_HASH;
    m->has_data_uuid = 1;
    m->data_uuid.data = (uint8_t *)(uintptr_t)c->self.data_uuid;
    m->data_uuid.len = ID_SIZE;
}

const char *cluster_hex(const uint8_t id[ID_SIZE], char out[CLUSTER_HEX])
{
    return hex_from(bytes_of(id, ID_SIZE), out);
}

/* -- connections -- */

void cluster_link_options(struct cluster *c,
                          struct tls_context *tls,
                          const struct link_handlers *h,
                          void *arg,
                          struct link_options *out)
{
    *out = (struct link_options){ .loop = c->o.loop,
                                  .tls = tls,
                                  .handlers = h,
                                  .arg = arg,
                                  .frame_limit = LIMIT_FRAME_UNAUTHENTICATED,
                                  .send_limit = LIMIT_PEER_SEND_QUEUE };
}

void cluster_reply(struct link *l, unsigned type, uint64_t request, const void *message)
{
    if (link_send(l, type | FRAME_REPLY, request, message) == ERR_BUSY) {
        link_close(l, ERR_BUSY, "the peer is not reading its replies");
    }
}

void cluster_answer(struct link *l, unsigned type, uint64_t request, enum err e, const char *text)
{
    Ringkeep__PeerReply r = RINGKEEP__PEER_REPLY__INIT;
    r.error = (uint32_t)e;
    r.text = (char *)(uintptr_t)text;
    cluster_reply(l, type, request, &r);
}

void guest_hold(struct guest *g)
{
    g->holds++;
}

void guest_release(struct guest *g)
{
    struct cluster *c = g->c;
    assert(g->holds > 0);
    g->holds--;
    if (g->holds == 0) {
        assert(g->link == NULL && g->donor == NULL);
        free(g);
        cluster_release(c);
    }
}
