/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the keys of a copy that the target has purged, and reports or omits them. */
#include <string.h>

#include "client/named/destructions.h"
#include "client/named/target.h"

/* Records are not asked about, because their ids can recur. */
static enum err mark_purged(const struct named_copy *x, struct inventory *v)
{
    bool any = false; /* not enough to stop at, because a purge outlives the tombstones */
    for (size_t next = 0; next < v->count;) {
        struct inventory_item *asked[DESTRUCTIONS_ASKED];
        struct destruction answers[DESTRUCTIONS_ASKED];
        uint8_t ids[DESTRUCTIONS_ASKED][ID_SIZE];
        size_t count = 0;
        for (; next < v->count && count < DESTRUCTIONS_ASKED; next++) {
            if (!stored_is_record(v->item[next].kind)) {
                asked[count] = &v->item[next];
                memcpy(ids[count++], v->item[next].id, ID_SIZE);
            }
        }
        TRY(client_destructions(&x->to, bytes_of(ids, count * ID_SIZE), answers, &any));
        for (size_t i = 0; i < count; i++) {
            asked[i]->tag |= (answers[i].flags & DESTRUCTION_PURGED) != 0 ? NAMED_PURGED : 0u;
        }
    }
    return ERR_OK;
}

static bool is_purged(const struct inventory_item *item)
{
    return (item->tag & NAMED_PURGED) != 0;
}

/* A key's records and certificates share the fate of its secrets. */
static bool is_entirely_purged(const struct inventory_item *head)
{
    bool has_key = false;
    for (const struct inventory_item *i = head; i != NULL; i = i->next) {
        if (inventory_is_key(i) && !is_purged(i)) {
            return false;
        }
        has_key = has_key || inventory_is_key(i);
    }
    return has_key;
}

static void report(struct named_copy *x, const struct inventory_item *item)
{
    if (x->purged == NAMED_PURGED_STAY_OUT) {
        named_report(x, false, "left out '%.255s', which was purged (see --with-purged)",
                     item->name);
    } else {
        named_report(x, false, "'%.255s' was purged in the target, and this copy brings it back",
                     item->name);
    }
}

static void check_key(struct named_copy *x, struct inventory_item *head)
{
    const bool entire = is_entirely_purged(head);
    bool told = false;
    for (struct inventory_item *i = head; i != NULL; i = i->next) {
        if (!named_is_selected(i) || (!entire && !is_purged(i))) {
            continue;
        }
        i->tag |= x->purged == NAMED_PURGED_STAY_OUT ? NAMED_IGNORED : 0u;
        if (!entire || !told) {
            report(x, i);
        }
        told = true;
    }
}

enum err named_check_purged(struct named_copy *x, struct inventory *v)
{
    if (x->purged == NAMED_PURGED_UNCHECKED) {
        return ERR_OK;
    }
    TRY(mark_purged(x, v));
    for (struct inventory_item *item = v->item; item < v->item + v->count; item++) {
        if (item->head == item) {
            check_key(x, item);
        }
    }
    return ERR_OK;
}
