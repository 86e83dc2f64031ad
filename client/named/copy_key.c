/* SPDX-License-Identifier: Apache-2.0 */
/* Merges an incoming named key with the target's, or stores it as a conflict copy. */
#include <stdio.h>
#include <sys/param.h>

#include "client/named/plan.h"

struct merge {
    struct ringkeep_record record; /* the key's record in the target */
    struct key_state incoming, result;
    enum stored_operation operation;
    struct buf own, merged;
    bool other_key; /* the target's record is that of a different key */
};
static void merge_drop(struct merge *m)
{
    buf_drop(&m->own);
    buf_drop(&m->merged);
}
#define MERGE_SCOPED __attribute__((cleanup(merge_drop))) struct merge

/* Narrows the incoming state to the versions being copied. ERR_NOTFOUND if there are none. */
static enum err merge_begin(const struct plan *p,
                            const struct inventory_item *head,
                            struct merge *m)
{
    struct key_state *k = &m->incoming;
    uint32_t first = UINT32_MAX, last = 0;
    m->record = (struct ringkeep_record){ head->space, head->name, 0 };
    m->operation = p->x->operation;
    TRY(key_state_decode(buf_bytes(&head->value), k));
    const uint32_t available = MAX(k->min_available, 1);
    for (const struct inventory_item *item = head; item != NULL; item = item->next) {
        if (plan_includes(item) && item->part == KEY_PART_KEY && item->version >= available &&
            item->version <= k->latest) {
            first = MIN(first, item->version);
            last = MAX(last, item->version);
        }
    }
    if (last == 0 || !key_state_is_usable(k)) {
        return ERR_NOTFOUND;
    }
    /* A version that this copy leaves out must not be retired in the target. */
    if (m->operation == STORED_SYNCHRONIZE) {
        first = available;
    } else if (first > available || last < k->latest) {
        m->operation = STORED_RESTORE;
    }
    key_state_narrow(k, first, last);
    return ERR_OK;
}

/* Merges with the target's state. ERR_NOTFOUND if synchronizing would undo a deletion there. */
static enum err merge_compute(const struct plan *p, struct merge *m)
{
    struct key_state own;
    buf_clear(&m->own);
    buf_clear(&m->merged);
    m->other_key = false;
    m->result = m->incoming;
    TRY(plan_read(p, &m->record, &m->own));
    if (m->record.revision == 0) {
        return key_state_encode(&m->incoming, &m->merged);
    }
    TRY(key_state_decode(buf_bytes(&m->own), &own));
    const enum err e = key_state_merge(&own, &m->incoming, m->operation, &m->merged);
    m->other_key = e == ERR_CONFLICT;
    if (e != ERR_OK) {
        return m->other_key ? ERR_OK : e;
    }
    return m->operation == STORED_SYNCHRONIZE && (own.flags & KEY_DELETING) != 0
               ? ERR_NOTFOUND
               : key_state_decode(buf_bytes(&m->merged), &m->result);
}

static enum err merge_write(const struct plan *p, struct merge *m)
{
    return bytes_equal(buf_bytes(&m->own), buf_bytes(&m->merged))
               ? ERR_OK
               : plan_write(p, &m->record, buf_bytes(&m->merged));
}

enum err plan_merge_key(const struct plan *p, const struct inventory_item *head)
{
    MERGE_SCOPED m = { 0 };
    TRY(merge_begin(p, head, &m));
    TRY(merge_compute(p, &m));
    TRY(m.other_key ? ERR_CONFLICT : merge_write(p, &m));
    if (m.operation != STORED_SYNCHRONIZE && m.result.min_decryption > m.incoming.min_decryption) {
        plan_report(p->x, false,
                    "key '%s' keeps its minimum decryption version %u; to use older versions, run "
                    "'ringkeep key config' with --min-decryption %u",
                    head->name, m.result.min_decryption, m.incoming.min_decryption);
    }
    return ERR_OK;
}

/* -- conflicts -- */

static enum err first_difference(const struct plan *p,
                                 const struct inventory_item *head,
                                 const struct inventory_item **out)
{
    for (const struct inventory_item *item = head; item != NULL && *out == NULL;
         item = item->next) {
        enum plan_presence presence = PLAN_ABSENT;
        TRY(plan_includes(item) && item->part != KEY_PARTS
                ? plan_compare(p, item->id, item, &presence)
                : ERR_OK);
        *out = presence == PLAN_DIFFERENT ? item : NULL;
    }
    return ERR_OK;
}

/* Gives the conflict copy a version's KMIP state, so that a revoked version stays revoked. */
static enum err copy_kmip_state(const struct plan *p,
                                const struct key_conflict *c,
                                struct inventory_item *item)
{
    struct key_rename rename;
    uint8_t id[ID_SIZE];
    char hex[2 * ID_SIZE + 1];
    if (!plan_includes(item) || item->kind != STORED_KMIP_STATE || !inventory_subject(item, id)) {
        return ERR_OK;
    }
    plan_rename(c, inventory_find(p->v, id), &rename);
    struct ringkeep_record record = { item->space,
                                      hex_from(bytes_of(rename.object_id, ID_SIZE), hex), 0 };
    TRY(plan_read(p, &record, NULL));
    TRY(plan_value(p, item));
    return record.revision != 0 ? ERR_OK : plan_write(p, &record, buf_bytes(&item->value));
}

/* Stores the key under its conflict name. ERR_EXISTS if that name holds a different key too. */
static enum err store_copy(const struct plan *p,
                           struct inventory_item *head,
                           const struct key_conflict *c,
                           enum stored_operation operation)
{
    MERGE_SCOPED m = { .record = { head->space, c->name, 0 },
                       .incoming = c->state,
                       .operation = operation };
    BUF_SCOPED missing = { 0 };
    TRY(merge_compute(p, &m));
    for (struct inventory_item *item = head; item != NULL && !m.other_key; item = item->next) {
        struct key_rename rename;
        enum plan_presence presence = PLAN_SAME;
        if (!plan_includes(item) || stored_is_record(item->kind) ||
            item->version < m.result.min_available) {
            continue;
        }
        plan_rename(c, item, &rename);
        TRY(plan_compare(p, rename.object_id, item, &presence));
        m.other_key = presence == PLAN_DIFFERENT;
        TRY(presence == PLAN_ABSENT ? plan_list_add(&missing, item) : ERR_OK);
    }
    TRY(m.other_key ? ERR_EXISTS : plan_carry(p, &missing, c));
    p->x->added += missing.size / sizeof(void *);
    for (struct inventory_item *item = head; item != NULL; item = item->next) {
        TRY(copy_kmip_state(p, c, item));
        p->x->objects += plan_includes(item) ? 1 : 0;
    }
    return merge_write(p, &m);
}

static enum err keep_both(const struct plan *p,
                          struct inventory_item *head,
                          const struct merge *m,
                          const struct inventory_item *different)
{
    struct key_conflict c;
    char label[KEY_LABEL_SIZE];
    key_part_label(head->name, different != NULL ? different->version : 1, KEY_PART_KEY, label);
    key_conflict_init(head->name, &m->incoming, different != NULL ? different->fingerprint : NULL,
                      &c);
    const enum err e = store_copy(p, head, &c, m->operation);
    if (e == ERR_OK) {
        plan_report(
            p->x, true,
            "conflict: '%s' is a different key in the target, which is unchanged; the incoming key "
            "is stored as '%s', so use that name for its data",
            label, c.name);
    } else if (e == ERR_EXISTS || e == ERR_KEY_GUARDED || e == ERR_PROHIBITED || e == ERR_POLICY ||
               e == ERR_RELEASE) {
        plan_report(
            p->x, true,
            "conflict: '%s' is a different key in the target, which is unchanged; the incoming key "
            "cannot get another name (%s), so copy it into another keyring",
            label, err_text(e));
    } else {
        return e;
    }
    return ERR_OK;
}

/* -- the plan -- */

static void omit_outside(struct inventory_item *head, uint32_t first, uint32_t last)
{
    for (struct inventory_item *item = head->next; item != NULL; item = item->next) {
        item->tag |= item->version < first || item->version > last ? PLAN_OMITTED : 0u;
    }
}

static enum err omit_key(const struct plan *p, struct inventory_item *head, enum err cause)
{
    omit_outside(head, 1, 0);
    head->tag |= PLAN_OMITTED;
    if (cause == ERR_FULL) {
        plan_report(p->x, true,
                    "left out key '%s': it would exceed %u versions; copy it into another keyring",
                    head->name, KEY_VERSIONS_MAX);
    } else if (cause == ERR_UNSUPPORTED || cause == ERR_BAD_CONTENT) {
        plan_report(
            p->x, true,
            "left out key '%s': its settings are invalid on one side, or need a newer client",
            head->name);
    } else if (cause != ERR_NOTFOUND) {
        return cause;
    }
    return ERR_OK;
}

enum err plan_key(const struct plan *p, struct inventory_item *head)
{
    MERGE_SCOPED m = { 0 };
    const struct inventory_item *different = NULL;
    uint8_t first_id[ID_SIZE];
    enum err e = merge_begin(p, head, &m);
    e = e == ERR_OK ? merge_compute(p, &m) : e;
    if (e != ERR_OK) {
        return omit_key(p, head, e);
    }
    omit_outside(head, m.incoming.oldest, m.incoming.latest);
    (void)key_part_id(&m.incoming, 1, KEY_PART_KEY, first_id);
    TRY(m.record.revision == 0 ? plan_label_taken(p, head->name, first_id, &m.other_key) : ERR_OK);
    TRY(m.other_key ? ERR_OK : first_difference(p, head, &different));
    if (m.other_key || different != NULL) {
        TRY(keep_both(p, head, &m, different));
        return omit_key(p, head, ERR_OK);
    }
    omit_outside(head, m.result.min_available, m.incoming.latest);
    return ERR_OK;
}
