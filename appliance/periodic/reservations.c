/* SPDX-License-Identifier: Apache-2.0 */
/* Ends the reservations of login attempts that nobody will resolve. */
#include "appliance/periodic/reservations.h"

#include <assert.h>
#include <string.h>

#include "keyring/store/query.h"

#include <command.pb-c.h>

#include "proto/wire.h"

#define BATCH 16u /* commands of each kind in one round */

struct round {
    const struct task *task;
    const struct store_view *view;
    bool leads;
    replica_outcome_cb done;
};

static enum err propose(const struct round *round, unsigned field, const void *message)
{
    return task_send(round->task, NULL, field, message, round->done, NULL);
}

struct expired {
    const struct round *round;
    unsigned count;
    struct {
        uint8_t keyring_id[ID_SIZE];
        unsigned role;
    } row[BATCH];
};

static enum err take_expired(void *arg, struct bytes key, const Ringkeep__LoginRow *row)
{
    struct expired *x = arg;
    const uint64_t now = clock_wall_s(x->round->task->a->clock);
    bool old = false;
    for (size_t i = 0; i < row->n_pending; i++) {
        old = old || row->pending[i]->stamp_s + LIMIT_RESERVATION_S < now;
    }
    if (!old) {
        return ERR_OK;
    }
    if (x->count == BATCH) {
        return ERR_NOTFOUND;
    }
    assert(key.size == ID_SIZE + 1);
    memcpy(x->row[x->count].keyring_id, key.data, ID_SIZE);
    x->row[x->count].role = key.data[ID_SIZE];
    x->count++;
    return ERR_OK;
}

static void expire(const struct round *round)
{
    struct expired x = { .round = round };
    if (!round->leads) {
        return;
    }
    if (query_each_login(round->view, bytes_of(NULL, 0), take_expired, &x) != ERR_OK) {
        return;
    }
    for (unsigned i = 0; i < x.count; i++) {
        Ringkeep__LoginExpire m = RINGKEEP__LOGIN_EXPIRE__INIT;
        m.keyring_id = wire_array(x.row[i].keyring_id, ID_SIZE);
        m.role = x.row[i].role;
        if (propose(round, RINGKEEP__COMMAND__OP_LOGIN_EXPIRE, &m) != ERR_OK) {
            return;
        }
    }
}

struct orphans {
    const struct round *round;
    uint8_t member_id[ID_SIZE];
    unsigned count;
    struct {
        uint8_t keyring_id[ID_SIZE], attempt_id[ID_SIZE];
        unsigned role;
    } row[BATCH];
};

/* Whether an earlier run of this daemon, or a removed member, made the reservation. */
static bool is_orphan(const struct orphans *x, const Ringkeep__Reservation *r)
{
    ROW_SCOPED Ringkeep__MemberRow *member = NULL;
    if (r->member_id.len != ID_SIZE || r->attempt_id.len != ID_SIZE) {
        return false;
    }
    if (memcmp(r->member_id.data, x->member_id, ID_SIZE) == 0) {
        return memcmp(r->attempt_id.data, x->round->task->a->run, APPLIANCE_RUN) != 0;
    }
    return x->round->leads &&
           query_member(x->round->view, r->member_id.data, &member) == ERR_NOTFOUND;
}

static enum err take_orphans(void *arg, struct bytes key, const Ringkeep__LoginRow *row)
{
    struct orphans *x = arg;
    assert(key.size == ID_SIZE + 1);
    for (size_t i = 0; i < row->n_pending && x->count < BATCH; i++) {
        if (is_orphan(x, row->pending[i])) {
            memcpy(x->row[x->count].keyring_id, key.data, ID_SIZE);
            memcpy(x->row[x->count].attempt_id, row->pending[i]->attempt_id.data, ID_SIZE);
            x->row[x->count].role = key.data[ID_SIZE];
            x->count++;
        }
    }
    REQUIRE(x->count < BATCH, ERR_FULL);
    return ERR_OK;
}

/* Resolves orphaned reservations, which would otherwise block their role for LIMIT_RESERVATION_S.
 * They count as failures, because the password may have been compared and the result leaked. */
static void resolve_orphans(const struct round *round)
{
    struct orphans x = { .round = round };
    cluster_member_id(round->task->a->cluster, x.member_id);
    const enum err e = query_each_login(round->view, bytes_of(NULL, 0), take_orphans, &x);
    for (unsigned i = 0; (e == ERR_OK || e == ERR_FULL) && i < x.count; i++) {
        Ringkeep__LoginResolve m = RINGKEEP__LOGIN_RESOLVE__INIT;
        m.keyring_id = wire_array(x.row[i].keyring_id, ID_SIZE);
        m.role = x.row[i].role;
        m.attempt_id = wire_array(x.row[i].attempt_id, ID_SIZE);
        if (propose(round, RINGKEEP__COMMAND__OP_LOGIN_RESOLVE, &m) != ERR_OK) {
            return;
        }
    }
}

void reservations_round(const struct task *t,
                        const struct store_view *view,
                        bool leads,
                        replica_outcome_cb done)
{
    const struct round round = { .task = t, .view = view, .leads = leads, .done = done };
    expire(&round);
    resolve_orphans(&round);
}
