/* SPDX-License-Identifier: Apache-2.0 */
/* Transfers Raft leadership to another voter once that voter's log has caught up. */
#include "raft-glue/handover.h"

#include "base/log.h"
#include "raft-glue/workarounds/libraft.h"

static void on_transfer(struct raft_transfer *req)
{
    (void)req; /* the result is read from libraft's state */
}

void handover_init(struct handover *h)
{
    *h = (struct handover){ 0 };
}

static bool is_target(const struct raft *raft, uint64_t id)
{
    const struct raft_server *s = libraft_server(raft, id);
    return s != NULL && id != libraft_id(raft) && s->role == RAFT_VOTER;
}

enum err handover_begin(struct handover *h,
                        const struct raft *raft,
                        const uint64_t *ids,
                        unsigned count,
                        uint64_t deadline_ms)
{
    h->targets = 0;
    for (unsigned i = 0; i < count && h->targets < LIMIT_MEMBERS; i++) {
        if (is_target(raft, ids[i])) {
            h->target[h->targets++] = ids[i];
        }
    }
    if (h->targets == 0) {
        return ERR_NOTFOUND;
    }
    h->busy = true;
    h->asked = false;
    h->term = libraft_term(raft);
    h->deadline_ms = deadline_ms;
    return ERR_OK;
}

static void finish(struct handover *h, enum err e, uint64_t index)
{
    h->busy = false;
    h->cb(h->arg, e, index);
}

/* Returns a target that has our entire log on disk, or 0 if none has yet. */
static uint64_t caught_up_target(const struct handover *h, const struct raft *raft, uint64_t last)
{
    for (unsigned i = 0; i < h->targets; i++) {
        if (is_target(raft, h->target[i]) && libraft_match_index(raft, h->target[i]) == last) {
            return h->target[i];
        }
    }
    return 0;
}

static void request_transfer(struct handover *h, struct raft *raft, uint64_t last)
{
    const uint64_t id = caught_up_target(h, raft, last);
    if (id == 0 || libraft_is_transferring(raft)) {
        return;
    }
    h->asked = true;
    const int rc = raft_transfer(raft, &h->req, id, on_transfer);
    if (rc != 0) {
        log_info("raft: leadership transfer failed: %s", raft_errmsg(raft));
        finish(h, ERR_NOT_LEADER, 0);
    }
}

void handover_step(struct handover *h, struct raft *raft, bool idle, uint64_t now_ms)
{
    if (!h->busy) {
        return;
    }
    const uint64_t last = raft_last_index(raft);
    if (libraft_state(raft) != RAFT_LEADER || libraft_term(raft) != h->term) {
        finish(h, ERR_OK, last);
    } else if (now_ms >= h->deadline_ms) {
        finish(h, ERR_TIMEOUT, 0);
    } else if (!h->asked && idle) {
        request_transfer(h, raft, last);
    }
}
