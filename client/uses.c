/* SPDX-License-Identifier: Apache-2.0 */
/* Collects key usage counts from every member, since each counts only its own. */
#include <string.h>

#include "client.pb-c.h"
#include "client/link/call.h"
#include "client/link/internal.h"
#include "client/route.h"

static enum err report_rows(const struct Ringkeep__Reply *reply,
                            ringkeep_use_count_cb cb,
                            void *arg)
{
    for (size_t i = 0; i < reply->n_uses; i++) {
        const Ringkeep__UsesRow *row = reply->uses[i];
        struct ringkeep_use_count use = { .count = row->count, .last_s = row->last_s };
        if (row->object_id.len != ID_SIZE) {
            return ERR_PROTOCOL;
        }
        memcpy(use.object_id, row->object_id.data, ID_SIZE);
        REQUIRE(cb(arg, &use), ERR_NOMEM);
    }
    return ERR_OK;
}

static enum err query_member(struct ringkeep_client *c,
                             const uint8_t keyring_id[16],
                             unsigned member,
                             ringkeep_use_count_cb cb,
                             void *arg)
{
    Ringkeep__Uses m = RINGKEEP__USES__INIT;
    do {
        struct client_request r = { CLIENT_REQUEST(keyring_id, USES, m),
                                    .timeout_ms = LIMIT_READ_BARRIER_MS,
                                    .excluded = ~(UINT64_C(1) << member) };
        enum err e = client_call_run(c, &r);
        if (e == ERR_OK) {
            e = report_rows(r.reply, cb, arg);
            m.has_after = r.reply->has_after &&
                          r.reply->after > m.after; /* stop unless the cursor advances */
            m.after = r.reply->after;
        }
        message_drop(&r.arena);
        TRY(e);
    } while (m.has_after);
    return ERR_OK;
}

static uint64_t all_members(struct ringkeep_client *c)
{
    uint64_t set = 0;
    client_lock(c);
    for (unsigned i = 0; i < c->member_end; i++) {
        const struct client_member *m = &c->members[i];
        if (m->used && (m->mapped || !c->have_map)) {
            set |= UINT64_C(1) << i;
        }
    }
    client_unlock(c);
    return set;
}

int ringkeep_uses(struct ringkeep_client *c,
                  const uint8_t keyring_id[16],
                  ringkeep_use_count_cb cb,
                  void *arg,
                  unsigned *silent)
{
    c = client_route(c, keyring_id);
    *silent = 0;
    for (uint64_t left = all_members(c); left != 0; left &= left - 1) {
        const enum err e = query_member(c, keyring_id, (unsigned)__builtin_ctzll(left), cb, arg);
        if (e == ERR_POLICY || e == ERR_NOMEM || err_class_of(e) == ERR_CLASS_LOGIN) {
            return (int)e;
        }
        if (e != ERR_OK) {
            (*silent)++;
        }
    }
    return ERR_OK;
}
