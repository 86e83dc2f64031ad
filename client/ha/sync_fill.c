/* SPDX-License-Identifier: Apache-2.0 */
/* Clones to a member the objects that it lacks. A key arrives in one transaction with its public
 * key, its certificates and its KMIP records, and a certificate with the destruction of the one
 * that it replaces. */
#include <stdio.h>
#include <sys/param.h>

#include "client/ha/sync.h"
#include "client/named/copy.h"
#include "client/transaction.h"
#include "client/transfer.h"
#include "proto/stored/inventory.h"

struct filling {
    struct ha_sync *sync;
    struct ha_member *source, *target;
    struct inventory missing;
    size_t first, end; /* the heads among these items are being cloned */
    size_t keys, objects;
    enum err error;
};
static void filling_drop(struct filling *f)
{
    inventory_drop(&f->missing);
}
#define FILLING_SCOPED __attribute__((cleanup(filling_drop))) struct filling

/* -- what is missing -- */

static bool is_missing(const struct filling *f, const struct ha_difference *r)
{
    return r != NULL && (r->flags & (HA_DESTROYED | HA_HANDLED)) == 0 && r->at[HA_FORGED] == 0 &&
           r->kind != STORED_KEY_STATE && ((r->at[HA_OBJECT] | r->settled) & f->target->bit) == 0 &&
           ha_sync_source(f->sync, r) == f->source->bit;
}

static bool take_missing(void *arg, const struct ringkeep_object *o)
{
    struct filling *f = arg;
    if (is_missing(f, ha_baseline_find(&f->sync->found, o->object_id))) {
        f->error =
            inventory_add(&f->missing, o->object_id, bytes_of(o->attributes, o->attributes_size));
    }
    return f->error == ERR_OK;
}

static enum err describe_missing(struct filling *f)
{
    BUF_SCOPED attributes = { 0 };
    const struct ha_difference *rows = ha_rows(&f->sync->found);
    const size_t count = ha_row_count(&f->sync->found);
    size_t missing = 0;
    for (size_t i = 0; i < count; i++) {
        missing += is_missing(f, &rows[i]) ? 1 : 0;
    }
    if (missing > LIMIT_HA_LOOK_UPS) {
        TRY((enum err)ringkeep_list(f->source->client, f->source->id, false, take_missing, f));
        return f->error;
    }
    for (size_t i = 0; i < count; i++) {
        if (!is_missing(f, &rows[i])) {
            continue;
        }
        const enum err e = ha_fetch(f->source, rows[i].id, &attributes);
        if (e != ERR_NOTFOUND) {
            TRY(e);
            TRY(inventory_add(&f->missing, rows[i].id, buf_bytes(&attributes)));
        }
    }
    return ERR_OK;
}

static enum err gather(struct filling *f)
{
    const struct record_store store = { f->source->client, f->source->id };
    TRY(describe_missing(f));
    REQUIRE(ringkeep_logged_in(store.client, store.keyring_id), ERR_LOGIN_REQUIRED);
    for (size_t i = 0; i < f->missing.count; i++) {
        struct inventory_item *item = &f->missing.item[i];
        if (inventory_needs_value(item->kind)) {
            const enum err e = record_read_value(&store, item->id, bytes_of(NULL, 0), &item->value);
            REQUIRE(e == ERR_OK || e == ERR_NOTFOUND || e == ERR_BAD_CONTENT, e);
        }
    }
    return inventory_group(&f->missing);
}

/* -- cloning -- */

static enum err add_object(const struct filling *f,
                           const struct inventory_item *item,
                           struct buf *objects)
{
    const struct ringkeep_key key = { .object_id = item->id };
    return buf_append(objects, bytes_of(&key, sizeof key), f->objects * sizeof key);
}

/* For single writes, each key follows what belongs to it. */
static enum err build(void *arg)
{
    BUF_SCOPED objects = { 0 };
    const struct filling *f = arg;
    const struct ringkeep_keyring from = { f->source->client, f->source->id },
                                  to = { f->target->client, f->target->id };
    for (size_t i = f->first; i < f->end; i++) {
        const struct inventory_item *head = &f->missing.item[i];
        if (head->head != head) {
            continue;
        }
        for (const struct inventory_item *part = head->next; part != NULL; part = part->next) {
            TRY(add_object(f, part, &objects));
        }
        TRY(add_object(f, head, &objects));
    }
    return client_clone_planned(&from, &to, (const void *)objects.data, NULL, f->objects);
}

/* Takes entire keys from f->first on, which is a head, until they have `limit` objects. */
static void select_keys(struct filling *f, size_t limit)
{
    f->keys = f->objects = 0;
    for (f->end = f->first; f->end < f->missing.count && f->objects < limit; f->end++) {
        const struct inventory_item *item = &f->missing.item[f->end];
        if (item->head != item) {
            continue;
        }
        for (f->keys++; item != NULL; item = item->next) {
            f->objects++;
        }
    }
}

/* Refused keys are halved until the one at fault is isolated. */
static enum err clone_missing(struct filling *f)
{
    struct transaction t = { .store = { f->target->client, f->target->id },
                             .build = build,
                             .arg = f };
    size_t limit = LIMIT_COPY_WRITES, max = limit;
    while (f->first < f->missing.count) {
        const struct inventory_item *head = &f->missing.item[f->first];
        if (head->head != head) {
            f->first++;
            continue;
        }
        select_keys(f, limit);
        t.if_large = f->keys > 1 ? TRANSACTION_DIVIDE : TRANSACTION_SINGLY;
        const enum err e = transaction_run(&t);
        if (e == ERR_OK) {
            f->sync->report->copied += f->objects;
            limit = MIN(2 * limit, max);
        } else if (f->keys > 1 && !ha_copy_failed(f->sync->group, f->target, e)) {
            limit = MIN(limit, f->objects) / 2;
            max = e == ERR_TOO_LARGE ? limit : max;
            continue;
        }
        TRY(ha_refuse_object(f->sync, f->target, f->source, head->id, e));
        f->first = f->end;
    }
    return ERR_OK;
}

/* A version that is missing although its key's records agree may be a trimmed one. */
static enum err omit_trimmed(struct filling *f)
{
    char name[STORED_NAME_MAX + 1] = "";
    const size_t refused = f->sync->report->refused;
    for (size_t i = 0; i < f->missing.count; i++) {
        const struct key_label label = key_label_parse(bytes_of_text(f->missing.item[i].name));
        if (inventory_is_key(&f->missing.item[i]) && label.version != 0 && label.name.size > 0 &&
            !bytes_equal(label.name, bytes_of_text(name))) {
            (void)snprintf(name, sizeof name, "%.*s", (int)label.name.size,
                           (const char *)label.name.data);
            TRY(ha_sync_spare_trimmed(f->sync, f->target, name));
        }
    }
    if (f->sync->report->refused == refused) {
        return ERR_OK;
    }
    inventory_drop(&f->missing);
    return ha_result(f->sync->group, f->source, gather(f));
}

enum err ha_sync_fill(struct ha_sync *s, struct ha_member *m)
{
    HA_EACH_OF (s->group, s->present & ~m->bit, source) {
        FILLING_SCOPED f = { .sync = s, .source = source, .target = m };
        TRY(ha_result(s->group, source, gather(&f)));
        TRY(omit_trimmed(&f));
        if (f.missing.count > 0) {
            TRY(clone_missing(&f));
        }
    }
    return ERR_OK;
}

/* -- renewed certificates -- */

struct renewal {
    struct filling *filling;
    const struct inventory *destroyed;
    const uint8_t *link; /* of the one key to renew, or NULL for all keys and their issuers */
    unsigned removed;
};

static bool is_renewed(const struct inventory_item *item, const uint8_t *link)
{
    return item->kind == STORED_CERTIFICATE && item->head == item && item->next == NULL &&
           (link == NULL || id_equal(item->link, link));
}

static enum err build_renewal(void *arg)
{
    BUF_SCOPED objects = { 0 };
    struct renewal *x = arg;
    struct filling *f = x->filling;
    const struct ringkeep_keyring from = { f->source->client, f->source->id },
                                  to = { f->target->client, f->target->id };
    x->removed = 0;
    for (size_t i = 0; i < x->destroyed->count; i++) {
        const struct inventory_item *old = &x->destroyed->item[i];
        if (is_renewed(old, x->link)) {
            TRY(ha_sync_destroy(f->sync, f->target, ha_baseline_find(&f->sync->found, old->id)));
            x->removed++;
        }
    }
    for (size_t i = 0; i < f->missing.count; i++) {
        if (is_renewed(&f->missing.item[i], x->link)) {
            TRY(add_object(f, &f->missing.item[i], &objects));
        }
    }
    return client_clone_planned(&from, &to, (const void *)objects.data, NULL, f->objects);
}

static size_t count_renewed(const struct inventory *v, const uint8_t *link)
{
    size_t count = 0;
    for (size_t i = 0; i < v->count; i++) {
        count += is_renewed(&v->item[i], link) ? 1 : 0;
    }
    return count;
}

static enum err renew(struct filling *f, const struct inventory *destroyed, const uint8_t *link)
{
    struct renewal x = { f, destroyed, link, 0 };
    f->objects = count_renewed(&f->missing, link);
    if (f->objects == 0) {
        return ERR_OK;
    }
    TRY(transaction_run(&(struct transaction){ .store = { f->target->client, f->target->id },
                                               .build = build_renewal,
                                               .arg = &x,
                                               .if_large = TRANSACTION_DIVIDE,
                                               .objects = f->objects }));
    f->sync->report->destroyed += x.removed;
    f->sync->report->copied += f->objects;
    for (size_t i = 0; i < f->missing.count; i++) {
        if (is_renewed(&f->missing.item[i], link)) {
            ha_baseline_find(&f->sync->found, f->missing.item[i].id)->settled |=
                (uint16_t)f->target->bit;
        }
    }
    return ERR_OK;
}

static bool has_conflict(const struct ha_baseline *found)
{
    for (size_t i = 0; i < ha_row_count(found); i++) {
        if ((ha_rows(found)[i].flags & HA_CONFLICT) != 0) {
            return true;
        }
    }
    return false;
}

/* Takes one transaction, or else one for each key. A certificate without a predecessor may belong
 * to a key that is in conflict, and must then go with that key. */
static void renew_all(struct filling *f, const struct inventory *destroyed)
{
    enum err e = ERR_CONFLICT;
    if (!has_conflict(&f->sync->found)) {
        e = renew(f, destroyed, NULL);
    }
    const bool divides = e != ERR_OK;
    for (size_t i = 0;
         divides && i < destroyed->count && !ha_copy_failed(f->sync->group, f->target, e); i++) {
        if (is_renewed(&destroyed->item[i], NULL)) {
            e = renew(f, destroyed, destroyed->item[i].link);
        }
    }
}

void ha_sync_renewals(struct ha_sync *s, struct ha_member *m, const struct inventory *destroyed)
{
    if (count_renewed(destroyed, NULL) == 0) {
        return;
    }
    HA_EACH_OF (s->group, s->present & ~m->bit, source) {
        FILLING_SCOPED f = { .sync = s, .source = source, .target = m };
        if (gather(&f) == ERR_OK) {
            renew_all(&f, destroyed);
        }
    }
}
