/* SPDX-License-Identifier: Apache-2.0 */
/* Supplies the needs of a plan until it has none. */
#include "client/named/target.h"

#include <string.h>

#include "base/clock.h"
#include "client/cluster_version.h"
#include "client/named/revocation.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"

#define ROUNDS 32u /* an answer leads to further questions only a few levels deep */

static enum err look_up(const struct named_copy *x,
                        struct inventory *target,
                        const uint8_t *id,
                        unsigned flags)
{
    BUF_SCOPED attributes = { 0 };
    struct ringkeep_object o;
    const enum err e = record_find(&x->to, id, flags, &attributes, &o);
    REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e);
    TRY(inventory_add(target, id, buf_bytes(&attributes)));
    if (e == ERR_NOTFOUND) {
        target->item[target->count - 1].marks |= INVENTORY_MISSING;
    }
    return ERR_OK;
}

static enum err read_own_value(const struct named_copy *x, struct inventory_item *own)
{
    struct ringkeep_record record = { own->space, own->name, 0 };
    const enum err e = (enum err)ringkeep_record_get(x->to.client, x->to.keyring_id, &record, 0,
                                                     (struct ringkeep_data *)&own->value);
    own->marks |= e == ERR_NOTFOUND ? INVENTORY_MISSING : INVENTORY_HAS_VALUE;
    own->revision = record.revision;
    if (e == ERR_NOTFOUND || (e == ERR_BAD_CONTENT && own->kind == STORED_KEY_STATE)) {
        return ERR_OK;
    }
    return e;
}

/* A blob's or an archive's values are read with its preview. */
static enum err read_value(const struct named_copy *x, struct inventory_item *item)
{
    item->marks |= INVENTORY_HAS_VALUE;
    if (x->carry != NULL) {
        return ERR_OK;
    }
    const enum err e = record_read_value(&x->from, item->id, bytes_of(NULL, 0), &item->value);
    if (e == ERR_NOTFOUND) { /* deleted meanwhile */
        item->marks |= INVENTORY_UNSELECTED;
        return ERR_OK;
    }
    return e;
}

struct search {
    const struct copy_plan *p;
    unsigned found;
    enum err error;
};

/* One key that is not incoming shows that the label is taken; a second, that it is not just the
 * first version of the incoming key. */
static bool take_key(void *arg, const struct ringkeep_object *o)
{
    struct search *s = arg;
    const struct bytes attributes = bytes_of(o->attributes, o->attributes_size);
    const enum stored_kind kind = stored_kind_of(o->object_id, attributes, NULL);
    if ((kind == STORED_KEY || kind == STORED_BOUND_KEY) &&
        inventory_find(s->p->target, o->object_id) == NULL) {
        s->error = inventory_add(s->p->target, o->object_id, attributes);
        s->found++;
    }
    return s->error == ERR_OK && s->found < 2;
}

static enum err search_label(const struct named_copy *x,
                             const struct copy_plan *p,
                             struct inventory_item *item)
{
    BUF_SCOPED list = { 0 };
    struct search s = { .p = p };
    const size_t known = p->target->count;
    item->marks |= INVENTORY_LABEL_SEARCHED;
    for (size_t zero = 0; zero < 2; zero++) { /* C applications often store the final NUL */
        TRY(template_put(&list, CKA_LABEL, bytes_of(item->name, strlen(item->name) + zero)));
        TRY((enum err)ringkeep_find_matching(x->to.client, x->to.keyring_id, list.data, list.size,
                                             take_key, &s));
        TRY(s.error);
    }
    if (p->target->count == known) {
        return ERR_OK;
    }
    return inventory_group(p->target);
}

static bool take_record(void *arg, const struct ringkeep_object *o)
{
    struct search *s = arg;
    if (inventory_find(s->p->target, o->object_id) == NULL) {
        s->error =
            inventory_add(s->p->target, o->object_id, bytes_of(o->attributes, o->attributes_size));
    }
    return s->error == ERR_OK;
}

static enum err list_named_keys(const struct named_copy *x, struct copy_plan *p)
{
    BUF_SCOPED list = { 0 };
    struct search s = { .p = p };
    p->keys_are_listed = true;
    TRY(template_put(&list, CKA_LABEL, bytes_of_text(STORED_LABEL_PREFIX RECORD_SPACE_KEYS)));
    TRY((enum err)ringkeep_find_matching(x->to.client, x->to.keyring_id, list.data, list.size,
                                         take_record, &s));
    TRY(s.error);
    return inventory_group(p->target);
}

static enum err supply(struct named_copy *x, struct copy_plan *p, const struct copy_need *n)
{
    struct inventory_item *incoming = inventory_find(p->source, n->id);
    switch (n->kind) {
        case COPY_NEED_OBJECT: return look_up(x, p->target, n->id, 0);
        case COPY_NEED_OWN_VALUE: return read_own_value(x, inventory_find(p->target, n->id));
        case COPY_NEED_VALUE: return read_value(x, incoming);
        case COPY_NEED_PROOF: return named_prove(x, incoming, inventory_find(p->target, n->other));
        case COPY_NEED_LABEL: return search_label(x, p, incoming);
        case COPY_NEED_NAMED_KEYS: return list_named_keys(x, p);
        default: return ERR_UNSUPPORTED;
    }
}

static enum err supply_all(struct named_copy *x, struct copy_plan *p)
{
    const struct copy_need *needs = (const void *)p->needs.data;
    const size_t count = p->needs.size / sizeof *needs;
    size_t i = 0;
    for (; i < count && needs[i].kind == COPY_NEED_OBJECT; i++) {
        TRY(supply(x, p, &needs[i]));
    }
    if (i > 0) { /* so that a search by label adds none of them again */
        TRY(inventory_group(p->target));
    }
    for (; i < count; i++) {
        TRY(supply(x, p, &needs[i]));
    }
    return ERR_OK;
}

struct tombstones {
    const struct record_store *store;
    enum err *error;
};

static bool was_destroyed(const void *arg, const uint8_t id[ID_SIZE])
{
    const struct tombstones *t = arg;
    bool found = false;
    if (*t->error == ERR_OK) {
        *t->error = named_has_tombstone(t->store, id, &found);
    }
    return found;
}

/* Each tombstone takes a request, so they are consulted only once the plan has no other needs. */
static enum err make_plan(const struct named_copy *x, struct copy_plan *p)
{
    const struct tombstones t = { &x->to, &p->error };
    TRY(copy_plan_make(p));
    if (p->needs.size > 0) {
        return ERR_OK;
    }
    p->was_destroyed = was_destroyed;
    p->arg = &t;
    p->now_s = clock_wall_s(clock_system());
    const enum err e = copy_plan_make(p);
    p->was_destroyed = NULL;
    p->arg = NULL;
    return e;
}

/* Starts with a linearizable read of the target, so that all later reads are at least as recent. */
enum err named_plan(struct named_copy *x, struct copy_plan *p)
{
    uint64_t since_s = 0;
    TRY(client_rules_since(x->to.client, x->to.keyring_id, &since_s));
    p->holds_only_guards = since_s == 0;
    p->target_is_listed = x->lists_target;
    if (x->lists_target) {
        TRY(named_gather_index(&x->to, p->target));
    } else {
        TRY(look_up(x, p->target, p->source->item->id, RINGKEEP_LINEARIZABLE));
        TRY(inventory_group(p->target));
    }
    for (unsigned round = 0; round < ROUNDS; round++) {
        TRY(make_plan(x, p));
        if (p->needs.size == 0) {
            return ERR_OK;
        }
        TRY(supply_all(x, p));
    }
    return ERR_CONFLICT;
}
