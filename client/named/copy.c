/* SPDX-License-Identifier: Apache-2.0 */
/* Carries out the plan of a copy (proto/stored/plan.h). Objects are stored before the records that
 * refer to them, so an interrupted run leaves every key usable. */
#include "client/named/copy.h"

#include <stdlib.h>
#include <sys/param.h>

#include "base/limits.h"
#include "base/random.h"
#include "client/named/target.h"
#include "client/transfer.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"

#define ATTEMPTS 8u /* plans of one copy, while other writers change the target's records */

static void mark_selection(const struct named_copy *x, struct inventory *v)
{
    for (struct inventory_item *item = v->item; item < v->item + v->count; item++) {
        const bool excluded =
            x->excludes != NULL && !stored_is_record(item->kind) && x->excludes(x->arg, item->id);
        if (!named_is_selected(item) || excluded) {
            item->marks = INVENTORY_UNSELECTED;
        } else {
            item->marks = 0u;
        }
        if ((item->tag & NAMED_GUARDED) != 0) {
            item->marks |= INVENTORY_GUARDED;
        }
    }
}

static void report(struct named_copy *x, const struct copy_plan *p)
{
    COPY_EACH_STEP (p, s) {
        if (s->action == COPY_REPORT ||
            (s->revocation != REVOKED_NEVER && !copy_step_is_refused(s))) {
            named_report_step(x, s);
        }
    }
}

enum err named_copy_filter(struct named_copy *x, struct inventory *v)
{
    COPY_PLAN_SCOPED p = { .operation = x->operation, .source = v };
    mark_selection(x, v);
    TRY(copy_plan_filter(&p));
    report(x, &p);
    for (size_t i = 0; i < v->count; i++) {
        if (!copy_includes(&v->item[i])) {
            v->item[i].tag |= NAMED_IGNORED;
        }
    }
    return ERR_OK;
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
        REQUIRE(e == ERR_OK || e == ERR_KEY_GUARDED, e);
        if (e == ERR_OK) {
            batch = MIN(2 * batch, LIMIT_CONTAINER_OBJECTS);
        } else if (batch > 1) {
            batch /= 2;
        } else {
            struct inventory_item *item = inventory_find(v, ids.data);
            named_report_step(
                x, &(struct copy_step){ .report = COPY_GUARDED, .item = item, .problem = true });
            item->tag |= NAMED_GUARDED | NAMED_IGNORED;
            sent = 1;
        }
        ids = bytes_of(ids.data + sent * ID_SIZE, ids.size - sent * ID_SIZE);
    }
    return ERR_OK;
}

/* -- objects -- */

/* Steps that go into the target together. */
struct batch {
    struct buf steps; /* of struct copy_step, which do not own their values */
    struct buf items, renames;
};
static void batch_drop(struct batch *b)
{
    buf_drop(&b->steps);
    buf_drop(&b->items);
    buf_drop(&b->renames);
}
#define BATCH_SCOPED __attribute__((cleanup(batch_drop))) struct batch

static enum err batch_add(struct batch *b, const struct copy_step *s)
{
    return buf_append(&b->steps, bytes_of(s, sizeof *s), sizeof *s * LIMIT_OBJECTS_PER_KEYRING);
}

static int by_item(const void *a, const void *b)
{
    const struct copy_step *x = a, *y = b;
    return (x->item > y->item) - (x->item < y->item);
}

static enum err clone_items(struct named_copy *x,
                            struct inventory_item *const *items,
                            const struct key_rename *renames,
                            size_t count)
{
    BUF_SCOPED keys = { 0 };
    const struct ringkeep_keyring from = { x->from.client, x->from.keyring_id },
                                  to = { x->to.client, x->to.keyring_id };
    for (size_t i = 0; i < count; i++) {
        const struct ringkeep_key key = { .object_id = items[i]->id };
        TRY(buf_append(&keys, bytes_of(&key, sizeof key), count * sizeof key));
    }
    if (renames != NULL) {
        return client_clone_renamed(&from, &to, (const void *)keys.data, renames, count);
    }
    return (enum err)ringkeep_clone(&from, &to, (const void *)keys.data, count, x->stored, x->arg);
}

static enum err batch_send(struct named_copy *x, struct batch *b)
{
    struct copy_step *steps = (void *)b->steps.data;
    const size_t count = b->steps.size / sizeof *steps;
    if (count == 0) {
        return ERR_OK;
    }
    qsort(steps, count, sizeof *steps, by_item);
    for (size_t i = 0; i < count; i++) {
        struct key_rename rename;
        TRY(buf_append(&b->items, bytes_of((const void *)&steps[i].item, sizeof(void *)),
                       count * sizeof(void *)));
        if (steps[i].action != COPY_RENAME) {
            continue;
        }
        copy_step_rename(&steps[i], &rename);
        TRY(buf_append(&b->renames, bytes_of(&rename, sizeof rename), count * sizeof rename));
    }
    if (x->carry != NULL) {
        return x->carry(x, (const void *)b->items.data, (const void *)b->renames.data, count);
    }
    return clone_items(x, (const void *)b->items.data, (const void *)b->renames.data, count);
}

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

/* With `again`, the objects that the target has are not sent a second time. */
static enum err store_objects(struct named_copy *x, struct copy_plan *p, bool again)
{
    BATCH_SCOPED b = { 0 };
    BUF_SCOPED ids = { 0 };
    COPY_EACH_STEP (p, s) {
        if (s->action != COPY_STORE || (again && s->own != NULL)) {
            continue;
        }
        TRY(batch_add(&b, s));
        TRY(buf_append(&ids, bytes_of(s->item->id, ID_SIZE), p->source->count * ID_SIZE));
    }
    const enum err e = batch_send(x, &b);
    if (e == ERR_KEY_GUARDED && x->carry == NULL &&
        (x->lists_target || x->operation == STORED_SYNCHRONIZE)) {
        TRY(named_send_unguarded(x, p->source, buf_bytes(&ids), clone_batch, x));
    } else {
        TRY(e);
    }
    COPY_EACH_STEP (p, s) {
        if (s->action == COPY_STORE && !named_is_selected(s->item)) {
            p->objects--;
        } else if (s->action == COPY_STORE && s->own == NULL) {
            x->added++;
        }
    }
    return ERR_OK;
}

/* Sends the RENAME steps of one alias, which follow each other from *s on, and skips them. */
static enum err rename_objects(struct named_copy *x,
                               const struct copy_step **s,
                               const struct copy_step *end)
{
    BATCH_SCOPED b = { 0 };
    struct copy_alias *alias = (*s)->alias;
    for (; *s < end && (*s)->action == COPY_RENAME && (*s)->alias == alias; (*s)++) {
        TRY(batch_add(&b, *s));
    }
    const enum err e = batch_send(x, &b);
    if (e == ERR_EXISTS || e == ERR_KEY_GUARDED || e == ERR_PROHIBITED || e == ERR_POLICY ||
        e == ERR_RELEASE) {
        alias->refusal = e;
        return ERR_OK;
    }
    TRY(e);
    x->added += b.steps.size / sizeof **s;
    return ERR_OK;
}

/* The label is a convenience, so a keyring that forbids changes keeps the one it has. */
static enum err relabel(const struct named_copy *x, const struct copy_step *s)
{
    BUF_SCOPED list = { 0 };
    struct key_rename rename;
    copy_step_rename(s, &rename);
    TRY(template_put(&list, CKA_LABEL, bytes_of_text(rename.label)));
    const enum err e = (enum err)ringkeep_set_attributes(x->to.client, x->to.keyring_id, s->own->id,
                                                         list.data, list.size, NULL, NULL);
    REQUIRE(e == ERR_OK || err_class_of(e) == ERR_CLASS_CALLER, e);
    return ERR_OK;
}

/* -- records -- */

/* ERR_CONFLICT if the record has changed since it was planned. */
static enum err write_record(struct named_copy *x, const struct copy_step *s)
{
    char name[STORED_NAME_MAX + 1];
    struct ringkeep_record record = { s->item->space, name, s->own != NULL ? s->own->revision : 0 };
    copy_step_name(s, name);
    TRY((enum err)ringkeep_record_put(x->to.client, x->to.keyring_id, &record, s->value.data,
                                      s->value.size));
    if (s->own == NULL) {
        x->added++;
    }
    if (s->own != NULL) {
        x->changed++;
    }
    return ERR_OK;
}

/* -- all steps -- */

/* Carries out what follows the STORE steps, and advances *next. */
static enum err take_step(struct named_copy *x,
                          const struct copy_step **next,
                          const struct copy_step *end)
{
    const struct copy_step *s = *next;
    const bool wanted = !copy_step_is_refused(s);
    if (wanted && s->action == COPY_RENAME) {
        return rename_objects(x, next, end);
    }
    (*next)++;
    if (wanted && s->action == COPY_MERGE) {
        return write_record(x, s);
    }
    if (wanted && s->action == COPY_RELABEL) {
        return relabel(x, s);
    }
    return ERR_OK;
}

static enum err carry_out(struct named_copy *x, struct copy_plan *p, bool again)
{
    const struct copy_step *s = (const void *)p->steps.data;
    const struct copy_step *end = NULL;
    if (s != NULL) {
        end = s + p->steps.size / sizeof *s;
    }
    TRY(store_objects(x, p, again));
    while (s != end) {
        TRY(take_step(x, &s, end));
    }
    return ERR_OK;
}

static enum err attempt(struct named_copy *x, struct inventory *v, bool again)
{
    INVENTORY_SCOPED target = { 0 };
    COPY_PLAN_SCOPED p = { .operation = x->operation, .source = v, .target = &target };
    mark_selection(x, v);
    random_fill(random_system(), x->challenge, sizeof x->challenge);
    TRY(named_plan(x, &p));
    TRY(carry_out(x, &p, again));
    report(x, &p);
    x->objects += p.objects;
    x->joined = x->joined || p.joins;
    for (const struct copy_alias *a = p.aliases; a != NULL; a = a->next) {
        if (a->refusal == ERR_OK) {
            x->objects += a->objects;
        }
    }
    return ERR_OK;
}

enum err named_copy(struct named_copy *x, struct inventory *v)
{
    enum err e = v->count > 0 ? ERR_CONFLICT : ERR_OK;
    for (unsigned i = 0; i < ATTEMPTS && e == ERR_CONFLICT; i++) {
        e = attempt(x, v, i > 0);
    }
    x->present = x->objects - MIN(x->added, x->objects);
    return e;
}
