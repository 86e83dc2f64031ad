/* SPDX-License-Identifier: Apache-2.0 */
/* Chooses the state with which each deleted key returns. */
#include <sys/param.h>

#include "base/clock.h"
#include "client/named/revocation.h"
#include "client/named/undelete.h"
#include "proto/stored/key_limits.h"
#include "proto/stored/use_tombstone.h"

/* The state of the live key or the marker that the objects join. */
static enum err read_live(const struct undeletion *u, struct restriction *out)
{
    uint8_t id[ID_SIZE];
    if (u->revision == 0 || (u->first_version == 0 && u->head->kind != STORED_KEY_STATE)) {
        return ERR_OK;
    }
    record_id_of_key(u->name, id);
    return record_read_state(&u->store, id, out);
}

/* A version that was already deleted when its key got a state has only a tombstone to show that. */
static enum err read_inherited(const struct undeletion *u,
                               const struct inventory_item *item,
                               struct restriction *out)
{
    uint32_t flags = 0;
    for (uint32_t use = RESTRICTION_DECRYPT_ONLY; use <= RESTRICTION_RECORDED; use *= 2) {
        uint8_t id[ID_SIZE];
        bool found = false;
        use_tombstone_id(item->id, use | USE_TOMBSTONE_INHERITED, id);
        TRY(named_has_tombstone(&u->store, id, &found));
        flags = restriction_stricter(flags, found ? use : 0);
    }
    *out = use_tombstone_state(flags, clock_wall_s(clock_system()));
    out->use_counter = MAX(out->use_counter, item->restriction.use_counter);
    out->recording_counter = MAX(out->recording_counter, item->restriction.recording_counter);
    return ERR_OK;
}

enum err undeletion_plan_states(struct undeletion *u)
{
    struct restriction live = { 0 };
    const bool has_record = u->first_version != 0 || u->head->kind == STORED_KEY_STATE;
    struct key_state k;
    const bool joins_key =
        u->first_version != 0 && key_state_decode(buf_bytes(&u->state), &k) == ERR_OK;
    TRY(read_live(u, &live));
    DELETED_EACH (&u->set, item) {
        struct deleted_object *o = deleted_of(&u->set, item);
        struct restriction inherited = { 0 };
        if (!o->selected || (!inventory_is_key(item) && item->kind != STORED_PUBLIC_KEY)) {
            continue;
        }
        if (!has_record) {
            TRY(read_inherited(u, item, &inherited));
        }
        struct restriction state =
            restriction_tighten(item->restriction, has_record ? live : inherited);
        if (joins_key) {
            state = key_limits_apply(state, &k, live, deleted_version_in(&k, item->head));
        }
        if (state.flags != item->restriction.flags) {
            o->min_state = state;
        }
    }
    return ERR_OK;
}
