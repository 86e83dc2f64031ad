/* SPDX-License-Identifier: Apache-2.0 */
/* Applies the table of stored kinds to each incoming item. */
#include "client/named/copy.h"

#include <sys/param.h>

#include "base/limits.h"
#include "client/ringkeep_blobs.h"
#include "client/named/plan.h"
#include "proto/stored/kmip_state.h"

#define MERGE_ATTEMPTS 8u

static enum stored_action action_of(const struct named_copy *x, const struct inventory_item *item)
{
    return stored_row(item->kind)->action[x->operation];
}

/* -- items that cannot be copied -- */

static void report_guarded(struct named_copy *x, const struct inventory_item *item)
{
    char hex[2 * ID_SIZE + 1];
    plan_report(x, true, "left out key '%.255s' (%s): it is %s, so only a cluster backup holds it",
                item->name, hex_from(bytes_of(item->id, ID_SIZE), hex),
                item->kind == STORED_BOUND_KEY ? "bound to a module"
                                               : "guarded by an approval rule");
}

static void filter(struct named_copy *x, struct inventory *v, uint64_t mark)
{
    size_t omitted[STORED_KINDS] = { 0 };
    for (size_t i = 0; i < v->count; i++) {
        struct inventory_item *item = &v->item[i];
        const enum stored_action action = action_of(x, item);
        item->tag &= ~(uint64_t)PLAN_MARKS;
        if (!named_is_selected(item) || action == STORED_DO_SKIP ||
            (x->excludes != NULL && !stored_is_record(item->kind) &&
             x->excludes(x->arg, item->id))) {
            item->tag |= mark;
        } else if ((item->tag & NAMED_GUARDED) != 0) {
            report_guarded(x, item);
            item->tag |= mark;
        } else if (action == STORED_DO_REPORT) {
            omitted[item->kind]++;
            item->tag |= mark;
        }
    }
    for (unsigned kind = 0; kind < STORED_KINDS; kind++) {
        if (omitted[kind] > 0) {
            plan_report(x, stored_row(kind)->owner != STORED_OWNER_GATEWAY,
                        "left out %zu %s%s; create new ones in the target", omitted[kind],
                        stored_row(kind)->noun, omitted[kind] == 1 ? "" : "s");
        }
    }
}

void named_copy_filter(struct named_copy *x, struct inventory *v)
{
    filter(x, v, NAMED_IGNORED);
}

enum err named_send_unguarded(struct named_copy *x,
                              const struct inventory *v,
                              struct bytes ids,
                              named_send_cb send,
                              void *arg)
{
    struct ringkeep_key keys[LIMIT_CONTAINER_OBJECTS] = { 0 };
    for (size_t batch = LIMIT_CONTAINER_OBJECTS; ids.size > 0;) {
        size_t sent = 0;
        batch = MIN(batch, ids.size / ID_SIZE);
        for (size_t i = 0; i < batch; i++) {
            keys[i].object_id = ids.data + i * ID_SIZE;
        }
        const enum err e = send(arg, keys, batch, &sent);
        TRY(e == ERR_KEY_GUARDED ? ERR_OK : e);
        if (e == ERR_OK) {
            batch = MIN(2 * batch, LIMIT_CONTAINER_OBJECTS);
        } else if (batch > 1) {
            batch /= 2;
        } else {
            struct inventory_item *item = inventory_find(v, ids.data);
            report_guarded(x, item);
            item->tag |= NAMED_GUARDED | NAMED_IGNORED;
            sent = 1;
        }
        ids = bytes_of(ids.data + sent * ID_SIZE, ids.size - sent * ID_SIZE);
    }
    return ERR_OK;
}

/* -- single items -- */

/* Reports a label that another key in the target has. Both keys are kept, under their own ids. */
static enum err check_label(const struct plan *p, const struct inventory_item *item)
{
    char hex[2 * ID_SIZE + 1];
    bool taken = false;
    TRY(item->kind == STORED_KEY && item->version == 0
            ? plan_label_taken(p, item->name, item->id, &taken)
            : ERR_OK);
    if (taken) {
        plan_report(p->x, true,
                    "conflict: the target has another key with the label '%s'; select the incoming "
                    "key by its "
                    "object id %s, or relabel one of them",
                    item->name, hex_from(bytes_of(item->id, ID_SIZE), hex));
    }
    return ERR_OK;
}

/* Whether this is a KMIP record whose object is not being copied. */
static bool is_orphan(const struct plan *p, const struct inventory_item *item)
{
    uint8_t id[ID_SIZE];
    if (!inventory_subject(item, id)) {
        return false;
    }
    const struct inventory_item *subject = inventory_find(p->v, id);
    return subject == NULL || !plan_includes(subject);
}

static enum err plan_item(const struct plan *p, struct inventory_item *item)
{
    struct named_copy *x = p->x;
    const char *noun = stored_row(item->kind)->noun;
    const enum stored_action action = action_of(x, item);
    enum plan_presence presence = PLAN_ABSENT;
    char hex[2 * ID_SIZE + 1];
    TRY(item->kind == STORED_KEY_STATE ? ERR_OK : plan_compare(p, item->id, item, &presence));
    if (presence == PLAN_DIFFERENT) {
        plan_report(x, true,
                    "conflict: left out %s '%.255s', because a different object has its id %s in "
                    "the target; "
                    "copy it into another keyring",
                    noun, item->name, hex_from(bytes_of(item->id, ID_SIZE), hex));
        return ERR_OK;
    }
    if (action == STORED_DO_SEED && presence == PLAN_ABSENT && !p->target_is_empty) {
        plan_report(
            x, false,
            "left out %s '%s', which the target may have revoked; create it there if it is needed",
            noun, item->name);
        return ERR_OK;
    }
    x->objects++;
    if (item->kind == STORED_KEY_STATE || (presence == PLAN_SAME && stored_is_record(item->kind))) {
        item->tag |= action != STORED_DO_COPY ? PLAN_MERGE : 0u;
    } else if (presence == PLAN_ABSENT) {
        item->tag |= PLAN_SEND | PLAN_NEW;
        x->added++;
        return check_label(p, item);
    } else if (x->operation != STORED_SYNCHRONIZE) {
        item->tag |= PLAN_SEND; /* send anyway, so the cores check domain and policies */
    }
    return ERR_OK;
}

static bool is_kmip_name(const struct inventory_item *item)
{
    return item->kind == STORED_KMIP_NAME || item->kind == STORED_KMIP_PUBLIC_NAME;
}

/* Sets *out if the target's KMIP name record may be replaced, because its object was destroyed or
 * has given the name up. */
static enum err is_free_name(const struct plan *p,
                             const struct inventory_item *item,
                             struct bytes own,
                             bool *out)
{
    BUF_SCOPED state = { 0 };
    enum plan_presence owner = PLAN_SAME;
    char hex[2 * ID_SIZE + 1];
    if (!is_kmip_name(item) || own.size != ID_SIZE) {
        return ERR_OK;
    }
    struct ringkeep_record record = { stored_row(STORED_KMIP_STATE)->space, hex_from(own, hex), 0 };
    TRY(plan_compare(p, own.data, item, &owner));
    TRY(plan_read(p, &record, &state));
    *out = owner == PLAN_ABSENT ||
           (record.revision != 0 &&
            !kmip_state_claims(kmip_state_attributes(buf_bytes(&state)), item->name));
    return ERR_OK;
}

static enum err merge_record(const struct plan *p, struct inventory_item *item)
{
    BUF_SCOPED own = { 0 };
    const struct stored_row *row = stored_row(item->kind);
    struct ringkeep_record record = { item->space, item->name, 0 };
    bool replaces = false;
    TRY(plan_value(p, item));
    TRY(plan_read(p, &record, &own));
    if (record.revision == 0 || bytes_equal(buf_bytes(&own), buf_bytes(&item->value))) {
        return ERR_OK;
    }
    TRY(is_free_name(p, item, buf_bytes(&own), &replaces));
    if (item->kind == STORED_KMIP_STATE) {
        const int order = kmip_state_compare(buf_bytes(&item->value), buf_bytes(&own));
        replaces = order > 0 || (order == 0 && p->x->operation != STORED_ARCHIVE);
        if (!replaces && p->x->operation == STORED_SYNCHRONIZE) {
            return ERR_OK;
        }
    }
    if (replaces) {
        return plan_write(p, &record, buf_bytes(&item->value));
    }
    const bool problem = row->owner != STORED_OWNER_GATEWAY && item->kind != STORED_KMIP_STATE;
    plan_report(p->x, problem, "%sleft out %s '%s': the target keeps its own, which differs",
                problem ? "conflict: " : "", row->noun, item->name);
    return ERR_OK;
}

static enum err merge_item(const struct plan *p, struct inventory_item *item)
{
    enum err e = ERR_CONFLICT;
    for (unsigned i = 0; i < MERGE_ATTEMPTS && e == ERR_CONFLICT; i++) {
        e = item->kind == STORED_KEY_STATE ? plan_merge_key(p, item) : merge_record(p, item);
    }
    return e == ERR_NOTFOUND ? ERR_OK : e; /* the record was deleted meanwhile */
}

/* -- all items -- */

static enum err clone_batch(void *arg,
                            const struct ringkeep_key *objects,
                            size_t count,
                            size_t *sent)
{
    const struct named_copy *x = arg;
    const struct ringkeep_keyring from = { x->from.client, x->from.keyring_id },
                                  to = { x->to.client, x->to.keyring_id };
    TRY((enum err)ringkeep_clone(&from, &to, objects, count, NULL, NULL));
    *sent = count;
    return ERR_OK;
}

static enum err clone_unguarded(const struct plan *p)
{
    BUF_SCOPED ids = { 0 };
    for (size_t i = 0; i < p->v->count; i++) {
        if ((p->v->item[i].tag & PLAN_SEND) == 0) {
            continue;
        }
        TRY(buf_append(&ids, bytes_of(p->v->item[i].id, ID_SIZE), p->v->count * ID_SIZE));
    }
    TRY(named_send_unguarded(p->x, p->v, buf_bytes(&ids), clone_batch, p->x));
    for (size_t i = 0; i < p->v->count; i++) {
        const struct inventory_item *item = &p->v->item[i];
        if ((item->tag & PLAN_SEND) != 0 && !named_is_selected(item)) {
            p->x->objects--;
            p->x->added -= (item->tag & PLAN_NEW) != 0 ? 1 : 0;
        }
    }
    return ERR_OK;
}

static enum err send_items(const struct plan *p)
{
    BUF_SCOPED list = { 0 };
    size_t seeded = 0;
    for (size_t i = 0; i < p->v->count; i++) {
        struct inventory_item *item = &p->v->item[i];
        TRY(plan_includes(item) && !is_orphan(p, item) ? plan_item(p, item) : ERR_OK);
        if ((item->tag & PLAN_SEND) == 0) {
            continue;
        }
        TRY(plan_list_add(&list, item));
        seeded += action_of(p->x, item) == STORED_DO_SEED ? 1 : 0;
    }
    const enum err e = plan_carry(p, &list, NULL);
    const bool continues =
        p->x->carry == NULL && (p->x->lists_target || p->x->operation == STORED_SYNCHRONIZE);
    TRY(e == ERR_KEY_GUARDED && continues ? clone_unguarded(p) : e);
    if (seeded > 0) {
        plan_report(p->x, false,
                    "the empty target received %zu of the gateway's access records; it does not "
                    "know of later "
                    "revocations, so review them",
                    seeded);
    }
    return ERR_OK;
}

static enum err merge_items(const struct plan *p, bool kmip_names)
{
    for (size_t i = 0; i < p->v->count; i++) {
        struct inventory_item *item = &p->v->item[i];
        TRY((item->tag & PLAN_MERGE) != 0 && is_kmip_name(item) == kmip_names ? merge_item(p, item)
                                                                              : ERR_OK);
    }
    return ERR_OK;
}

static void plan_drop(struct plan *p)
{
    inventory_drop(&p->target);
}

enum err named_copy(struct named_copy *x, struct inventory *v)
{
    __attribute__((cleanup(plan_drop))) struct plan p = { .x = x, .v = v };
    filter(x, v, PLAN_OMITTED);
    TRY(v->count > 0 ? plan_begin(&p) : ERR_OK);
    for (size_t i = 0; i < v->count; i++) {
        struct inventory_item *item = &v->item[i];
        TRY(item->kind == STORED_KEY_STATE && plan_includes(item) ? plan_key(&p, item) : ERR_OK);
    }
    TRY(send_items(&p));
    /* KMIP names come last, because a merged state may have given one up. */
    TRY(merge_items(&p, false));
    return merge_items(&p, true);
}
