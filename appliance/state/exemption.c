/* SPDX-License-Identifier: Apache-2.0 */
/* Follows one attempt's exemption from its reservation to its resolution. */
#include "appliance/state/exemption.h"

#include <string.h>

#include <command.pb-c.h>

#include "proto/wire.h"

void exemption_reserve(const struct exemption *x, Ringkeep__LoginReserve *m)
{
    if (x->client != NULL) {
        m->has_client = 1;
        m->client = wire_array(x->client, DIGEST_SIZE);
    }
}

static void read_counter(struct exemption *x,
                         const Ringkeep__LoginRow *row,
                         const struct reservation *v,
                         uint64_t now_s)
{
    x->has_failures = row->failed > 0;
    if (row->wrong && x->flags != 0) {
        x->flags |= KEYMGR_OTHERS_FAILED;
    }
    for (size_t i = 0; i < row->n_pending; i++) {
        const Ringkeep__Reservation *r = row->pending[i];
        if (r->only_exempt &&
            bytes_equal(wire_bytes(r->attempt_id), bytes_of(v->attempt_id, sizeof v->attempt_id))) {
            x->flags |= KEYMGR_ONLY_EXEMPT;
            x->crowded = row->wait_until_s <= now_s;
        }
    }
}

enum err exemption_read(struct exemption *x,
                        const struct store_view *view,
                        const Ringkeep__KeyringRow *keyring,
                        const struct reservation *v)
{
    ROW_SCOPED Ringkeep__LoginRow *row = NULL;
    if (x->client == NULL) {
        return ERR_OK;
    }
    enum err e = passwords_last_login(view, bytes_of(v->keyring_id, sizeof v->keyring_id),
                                      x->client, v->role, &x->last);
    REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e);
    x->flags = (uint64_t)x->last.mark << KEYMGR_MARK_SHIFT;
    e = query_login_of(view, keyring, v->role, &row);
    REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e);
    if (e == ERR_OK) {
        read_counter(x, row, v, store_view_stamp(view));
    }
    return ERR_OK;
}

enum err exemption_compared(struct exemption *x,
                            enum err e,
                            const struct core_reply *core,
                            struct reservation *v)
{
    x->keeps = e == ERR_OK && core != NULL && (core->number & CORE_KEEPS_FAILURES) != 0;
    x->wrong = v->wrong = e == ERR_PIN_INCORRECT;
    if (x->wrong && x->client != NULL) {
        memcpy(v->wrong_client, x->client, DIGEST_SIZE);
        x->last.mark = 0;
        x->changed = true;
    }
    REQUIRE(e != ERR_PIN_WAIT || !x->crowded, ERR_BUSY);
    return e;
}

void exemption_earn(struct exemption *x, struct bytes password)
{
    if (password.size == CORE_PASSWORD_SIZE) {
        const uint32_t mark = get_u32(password.data);
        const uint32_t rotation = get_u16(password.data + sizeof mark);
        x->changed = mark != x->last.mark || rotation != x->last.rotation;
        x->last.mark = mark;
        x->last.rotation = rotation;
    }
}

void exemption_note(const struct exemption *x, Ringkeep__LoginNote *out)
{
    ringkeep__login_note__init(out);
    out->client = wire_array(x->client, DIGEST_SIZE);
    out->mark = x->last.mark;
    out->rotation = x->last.rotation;
}

bool exemption_changes_nothing(const struct exemption *x)
{
    const bool keeps_failures = x->keeps && (x->flags & KEYMGR_OTHERS_FAILED) != 0;
    return !x->changed && (!x->has_failures || keeps_failures);
}
