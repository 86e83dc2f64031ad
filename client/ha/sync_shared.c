/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps a synchronization from destroying a version that has a second name at one member
 * (client/named/shared.h). The member that destroyed it may not have known that name. */
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

#include "client/ha/sync.h"
#include "client/named/gather.h"
#include "proto/stored/key_state.h"

#define NAME_SHOWN 41u

struct users {
    unsigned count;
    char name[2][NAME_SHOWN];
};
struct survey {
    const struct inventory *parts;
    struct users *of; /* for each part */
};

static enum err count_users(const void *arg, const char *name, struct bytes value)
{
    const struct survey *x = arg;
    struct key_state k;
    uint8_t id[ID_SIZE];
    if (key_state_decode(value, &k) != ERR_OK || (k.flags & KEY_DELETING) != 0) {
        return ERR_OK;
    }
    for (uint32_t version = MAX(k.oldest, k.min_available); version <= k.latest; version++) {
        for (unsigned part = 0; part < KEY_PARTS; part++) {
            if (!key_part_id(&k, version, part, id) || inventory_find(x->parts, id) == NULL) {
                continue;
            }
            struct users *u = &x->of[inventory_find(x->parts, id) - x->parts->item];
            (void)snprintf(u->name[u->count % 2], NAME_SHOWN, "%s", name);
            u->count++;
        }
    }
    return ERR_OK;
}

static enum err spare(struct ha_sync *s, struct ha_member *m, const struct survey *x)
{
    const struct record_store store = { m->client, m->id };
    TRY(ha_result(s->group, m, named_each_record(&store, count_users, x)));
    for (size_t i = 0; i < x->parts->count; i++) {
        const struct inventory_item *item = &x->parts->item[i];
        const struct ha_difference *r = ha_baseline_find(&s->found, item->id);
        if (x->of[i].count > 1 && r != NULL && (r->settled & m->bit) == 0) {
            ha_sync_await_approval(s, m, item->head);
            client_text_set("another member has destroyed it, but it has two names here, '%s' and "
                            "'%s'; remove one, after cloning the other back if you need the key",
                            x->of[i].name[0], x->of[i].name[1]);
            TRY(ha_refuse_object(s, m, m, item->id, ERR_PROHIBITED));
        }
    }
    return ERR_OK;
}

enum err ha_sync_spare_shared(struct ha_sync *s, struct ha_member *m, const struct inventory *parts)
{
    const struct survey x = { parts, calloc(parts->count, sizeof *x.of) };
    REQUIRE(x.of != NULL, ERR_NOMEM);
    const enum err e = spare(s, m, &x);
    free(x.of);
    return e;
}
