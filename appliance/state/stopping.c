/* SPDX-License-Identifier: Apache-2.0 */
/* Members announce a stop as the service fault SERVICE_STOPPING. Loop thread. */
#include "appliance/state/stopping.h"

#include "appliance/limits.h"
#include "appliance/task/core_port.h"
#include "keyring/store/query.h"
#include "proto/service.h"

#include <command.pb-c.h>

#include "proto/wire.h"

struct census {
    struct cluster_member member[LIMIT_MEMBERS];
    unsigned count;
    unsigned voters, alive, staying; /* all voters, the live ones, and those not stopping either */
    bool has_stop;                   /* a voter is stopping, or has stopped in an orderly way */
    bool has_company;                /* another member is alive */
};

static void take_census(const struct appliance *a, struct census *c)
{
    c->count = cluster_members(a->cluster, c->member, LIMIT_MEMBERS);
    c->voters = c->alive = c->staying = 0;
    c->has_stop = c->has_company = false;
    for (unsigned i = 0; i < c->count; i++) {
        const struct cluster_member *m = &c->member[i];
        bool stops;
        if (m->self) {
            stops = a->stopping.begun;
        } else {
            stops = m->service == SERVICE_STOPPING;
        }
        const bool votes = m->vote == REPLICA_VOTER;
        const bool alive = m->self || m->alive;
        if (votes) {
            c->voters++;
        }
        if (votes && alive) {
            c->alive++;
        }
        if (votes && alive && !stops) {
            c->staying++;
        }
        c->has_stop = c->has_stop || (votes && stops);
        c->has_company = c->has_company || (alive && !m->self);
    }
}

static bool is_majority(const struct census *c, unsigned voters)
{
    return 2 * voters > c->voters;
}

enum err stopping_check_attempt(const struct appliance *a)
{
    struct census c;
    REQUIRE(!a->stopping.begun, ERR_CANCELLED);
    take_census(a, &c);
    /* A leader outlasts its majority, and would log a reservation that commits after a restart. */
    REQUIRE(!c.has_stop || is_majority(&c, c.staying), ERR_NO_QUORUM);
    return ERR_OK;
}

void stopping_begin(struct appliance *a)
{
    const uint64_t now_ms = clock_mono_ms(a->clock);
    a->stopping = (struct stopping){ .begun = true, .begun_ms = now_ms, .reserved_ms = now_ms };
    core_port_set_service(a->port, SERVICE_STOPPING);
}

/* Returns ERR_EXISTS if a live member, which could still resolve it, has a reservation here. */
static enum err find_reservation(void *arg, struct bytes key, const Ringkeep__LoginRow *row)
{
    const struct census *c = arg;
    (void)key;
    for (size_t i = 0; i < row->n_pending; i++) {
        const struct bytes owner = wire_bytes(row->pending[i]->member_id);
        for (unsigned n = 0; n < c->count; n++) {
            const struct cluster_member *m = &c->member[n];
            if (!m->self && m->alive && bytes_equal(owner, bytes_of(m->member_id, ID_SIZE))) {
                return ERR_EXISTS;
            }
        }
    }
    return ERR_OK;
}

static bool others_have_reservations(const struct appliance *a, struct census *c)
{
    STORE_VIEW_SCOPED *view = NULL;
    return store_view_open(a->store, &view) == ERR_OK &&
           query_each_login(view, bytes_of(NULL, 0), find_reservation, c) == ERR_EXISTS;
}

bool stopping_is_done(struct appliance *a)
{
    struct census c;
    struct stopping *s = &a->stopping;
    const uint64_t now_ms = clock_mono_ms(a->clock);
    take_census(a, &c);
    if (now_ms - s->begun_ms >= LIMIT_STOPPING_MS || !is_majority(&c, c.alive)) {
        return true; /* without a majority, nothing can be resolved */
    }
    if (!c.has_company || is_majority(&c, c.staying)) {
        return a->attempts == 0;
    }
    if (others_have_reservations(a, &c)) {
        s->reserved_ms = now_ms;
    }
    return a->attempts == 0 && now_ms - s->reserved_ms >= LIMIT_STOPPING_QUIET_MS;
}
