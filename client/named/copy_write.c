/* SPDX-License-Identifier: Apache-2.0 */
/* Writes the steps of a copy's plan. Each transaction carries one or more entire keys. */
#include <stdlib.h>

#include "client/base/limits.h"
#include "client/named/arrival.h"
#include "client/named/restrict.h"
#include "client/named/target.h"
#include "client/transaction.h"
#include "client/transfer.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"
#include "proto/stored/writes.h"

/* The keys of one transaction. */
struct group {
    struct named_copy *x;
    struct copy_plan *p;
    bool again; /* the objects that the target has are not sent a second time */
    const struct copy_write *first, *end;
    bool is_piecemeal;  /* the key exceeds one transaction */
    bool refused_alias; /* the staged writes were given up for that reason */
};
#define GROUP_EACH(g, w) for (const struct copy_write *w = (g)->first; w < (g)->end; w++)

static bool is_wanted(const struct copy_step *s)
{
    return !copy_step_is_refused(s) && (s->action != COPY_STORE || named_is_selected(s->item));
}

static enum err require_revision(const struct group *g, const struct copy_step *s)
{
    uint8_t id[ID_SIZE];
    copy_step_id(s, id);
    return arrival_require_record(&g->x->to, id, s->own != NULL ? s->own->revision : s->marker);
}

/* The versions of a key that is destroyed or restricted meanwhile must not arrive as planned. */
static enum err require_records(const struct group *g)
{
    const struct inventory_item *head = NULL;
    GROUP_EACH (g, w) {
        const struct copy_step *s = w->step;
        if (s->action == COPY_MERGE && s->item->kind == STORED_KEY_STATE && is_wanted(s)) {
            TRY(require_revision(g, s));
        }
        if (w->head == head || w->head->kind != STORED_KEY_STATE || s->action != COPY_STORE) {
            continue;
        }
        head = w->head;
        const struct inventory_item *own = inventory_find(g->p->target, head->id);
        if (own != NULL) {
            TRY(arrival_require_record(&g->x->to, head->id, own->revision));
        }
    }
    return ERR_OK;
}

/* -- objects -- */

/* Objects that are sent together. */
struct load {
    const struct group *group;
    struct buf writes;
};
static void load_drop(struct load *l)
{
    buf_drop(&l->writes);
}
#define LOAD_SCOPED __attribute__((cleanup(load_drop))) struct load

static enum err append(struct buf *array, const void *element, size_t size)
{
    return buf_append(array, bytes_of(element, size), size * LIMIT_OBJECTS_PER_KEYRING);
}

/* The source's order takes the fewest containers. */
static int by_item(const void *a, const void *b)
{
    const struct copy_write *x = a, *y = b;
    return (x->step->item > y->step->item) - (x->step->item < y->step->item);
}

static int by_stage(const void *a, const void *b)
{
    const struct copy_write *x = a, *y = b;
    if (x->stage != y->stage) {
        return x->stage < y->stage ? -1 : 1;
    }
    return by_item(a, b);
}

static enum err clone_some(void *arg,
                           const struct ringkeep_key *objects,
                           size_t count,
                           size_t *sent)
{
    const struct named_copy *x = arg;
    const struct ringkeep_keyring from = { x->from.client, x->from.keyring_id },
                                  to = { x->to.client, x->to.keyring_id };
    *sent = count;
    return client_clone_planned(&from, &to, objects, NULL, count);
}

static enum err clone_chosen(const struct group *g, const struct key_choice *choices, size_t count)
{
    BUF_SCOPED keys = { 0 };
    BUF_SCOPED ids = { 0 };
    struct named_copy *x = g->x;
    const struct ringkeep_keyring from = { x->from.client, x->from.keyring_id },
                                  to = { x->to.client, x->to.keyring_id };
    bool changes = false;
    for (const struct key_choice *c = choices; c < choices + count; c++) {
        const struct ringkeep_key key = { .object_id = c->id };
        TRY(append(&keys, &key, sizeof key));
        TRY(append(&ids, c->id, ID_SIZE));
        changes = changes || c->rename != NULL || c->min_state.flags != 0;
    }
    if (!changes && (x->lists_target || x->operation == STORED_SYNCHRONIZE)) {
        return named_send_unguarded(x, g->p->source, buf_bytes(&ids), clone_some, x);
    }
    return client_clone_planned(&from, &to, (const void *)keys.data, changes ? choices : NULL,
                                count);
}

static enum err send_writes(const struct group *g, const struct copy_write *writes, size_t count)
{
    BUF_SCOPED choices = { 0 };
    BUF_SCOPED renames = { 0 };
    uint8_t *renamed = NULL;
    size_t chosen = 0;
    if (writes->step->action == COPY_RENAME) {
        const size_t size = count * sizeof(struct key_rename);
        TRY(buf_reserve(&renames, size, size, &renamed));
    }
    for (size_t i = 0; i < count; i++) {
        const struct copy_step *s = writes[i].step;
        struct key_choice choice = { .id = s->item->id };
        if (renamed != NULL) {
            struct key_rename *rename = (struct key_rename *)renamed + i;
            copy_step_rename(s, rename);
            choice.rename = rename;
        }
        if (s->restricts) {
            choice.min_state = s->restriction;
        }
        if (is_wanted(s)) {
            TRY(append(&choices, &choice, sizeof choice));
            chosen++;
        }
    }
    if (g->x->carry != NULL) {
        return g->x->carry(g->x, (const void *)choices.data, chosen);
    }
    return clone_chosen(g, (const void *)choices.data, chosen);
}

static enum err store_part(const struct arrival_parts *part)
{
    const struct load *l = part->arg;
    const struct copy_write *writes = (const void *)l->writes.data;
    if (l->group->is_piecemeal) {
        TRY(require_records(l->group));
    }
    TRY(send_writes(l->group, writes + part->first, part->end - part->first));
    for (size_t i = part->first; i < part->end; i++) {
        const struct copy_step *s = writes[i].step;
        uint8_t id[ID_SIZE];
        if (s->restricts && is_wanted(s)) {
            copy_step_id(s, id);
            TRY(arrival_ensure_state(&part->to, id, s->restriction));
        }
    }
    return ERR_OK;
}

static enum err load_send(const struct group *g, struct load *l)
{
    struct arrival_parts parts = { .to = g->x->to,
                                   .store = store_part,
                                   .arg = l,
                                   .count = l->writes.size / sizeof(struct copy_write) };
    if (parts.count == 0) {
        return ERR_OK;
    }
    l->group = g;
    qsort(l->writes.data, parts.count, sizeof(struct copy_write),
          g->is_piecemeal ? by_stage : by_item);
    return arrival_store_parts(&parts);
}

static enum err store_objects(const struct group *g)
{
    LOAD_SCOPED l = { 0 };
    GROUP_EACH (g, w) {
        const struct copy_step *s = w->step;
        if (s->action == COPY_STORE && is_wanted(s) && (!g->again || s->own == NULL)) {
            TRY(append(&l.writes, w, sizeof *w));
        }
    }
    return load_send(g, &l);
}

static enum err rename_objects(struct group *g, struct copy_alias *alias)
{
    LOAD_SCOPED l = { 0 };
    GROUP_EACH (g, w) {
        if (w->step->action == COPY_RENAME && w->step->alias == alias) {
            TRY(append(&l.writes, w, sizeof *w));
        }
    }
    const enum err e = load_send(g, &l);
    if (e != ERR_EXISTS && e != ERR_KEY_GUARDED && e != ERR_PROHIBITED && e != ERR_POLICY) {
        return e;
    }
    alias->refusal = e;
    g->refused_alias = !g->is_piecemeal;
    REQUIRE(!g->refused_alias, ERR_REFUSED);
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
    REQUIRE(e == ERR_OK || (err_class_of(e) == ERR_CLASS_CALLER && e != ERR_TOO_LARGE), e);
    return ERR_OK;
}

/* A key's record must be unchanged, or a version that was added meanwhile would escape. */
static enum err restrict_own(const struct named_copy *x, const struct copy_step *s)
{
    uint8_t id[ID_SIZE];
    uint64_t revision = s->own->revision;
    copy_step_id(s, id);
    if (s->own->kind == STORED_KEY_STATE && revision != 0) {
        return client_restrict_record(&x->to, id, &revision, s->restriction);
    }
    return client_restrict(x->to.client, x->to.keyring_id, id,
                           &(struct restriction_change){ .state = s->restriction });
}

/* -- records -- */

static struct ringkeep_record record_of(const struct copy_step *s, char name[STORED_NAME_MAX + 1])
{
    copy_step_name(s, name);
    return (struct ringkeep_record){ s->item->space, name,
                                     s->own != NULL ? s->own->revision : s->marker };
}

/* ERR_CONFLICT if the record has changed since it was planned. */
static enum err write_record(const struct named_copy *x, struct copy_step *s)
{
    char name[STORED_NAME_MAX + 1];
    struct ringkeep_record record = record_of(s, name);
    const struct restriction rules = restriction_only(s->restriction, RESTRICTION_RULES);
    const enum err e = arrival_put_record(&x->to, &record, buf_bytes(&s->value),
                                          s->restricts ? s->restriction : rules);
    if (e == ERR_OK) {
        s->marker = 0;
    }
    return e;
}

static enum err write_records(const struct group *g, enum copy_stage stage)
{
    GROUP_EACH (g, w) {
        if (w->stage != stage || !is_wanted(w->step)) {
            continue;
        }
        if (w->step->action == COPY_RELABEL) {
            TRY(relabel(g->x, w->step));
        } else {
            TRY(write_record(g->x, w->step));
        }
    }
    return ERR_OK;
}

/* -- single writes -- */

static enum err mark(void *arg)
{
    const struct group *g = arg;
    GROUP_EACH (g, w) {
        char name[STORED_NAME_MAX + 1];
        if (copy_step_needs_marker(w->step)) {
            struct ringkeep_record record = record_of(w->step, name);
            TRY(named_marker_put(&g->x->to, &record, buf_bytes(&w->step->value)));
            w->step->marker = record.revision;
        }
    }
    return ERR_OK;
}

/* A marker stays once a key object has arrived under it, because nothing is ever destroyed. */
static enum err unmark_key(const struct group *g, const struct copy_write *marked)
{
    BUF_SCOPED attributes = { 0 };
    char name[STORED_NAME_MAX + 1];
    const struct ringkeep_record record = record_of(marked->step, name);
    GROUP_EACH (g, w) {
        struct ringkeep_object o;
        uint8_t id[ID_SIZE];
        if (w->head == marked->head && copy_step_adds_object(w->step) &&
            inventory_is_key(w->step->item)) {
            copy_step_id(w->step, id);
            const enum err e = record_find(&g->x->to, id, 0, &attributes, &o);
            REQUIRE(e == ERR_NOTFOUND, e);
        }
    }
    return (enum err)ringkeep_record_delete(g->x->to.client, g->x->to.keyring_id, &record);
}

static enum err unmark(void *arg)
{
    const struct group *g = arg;
    GROUP_EACH (g, w) {
        if (w->step->marker != 0) {
            TRY(unmark_key(g, w));
        }
    }
    return ERR_OK;
}

/* -- one transaction -- */

/* A copy of a whole keyring does without this, which would cost two requests for each key. */
static enum err claim_labels(const struct group *g)
{
    GROUP_EACH (g, w) {
        const struct copy_step *s = w->step;
        if (!g->x->lists_target && s->action == COPY_STORE && s->own == NULL && is_wanted(s) &&
            copy_needs_free_label(g->p, s->item)) {
            TRY(arrival_claim_label(&g->x->to, s->item->id, s->item->name, g->p->source));
        }
    }
    return ERR_OK;
}

static enum err build(void *arg)
{
    struct group *g = arg;
    const struct copy_alias *renamed = NULL;
    g->is_piecemeal = !transaction_is_staging(&g->x->to);
    TRY(require_records(g));
    TRY(write_records(g, COPY_STAGE_KMIP_STATES));
    TRY(store_objects(g));
    TRY(claim_labels(g));
    GROUP_EACH (g, w) {
        if (w->step->action == COPY_RENAME && w->step->alias != renamed && is_wanted(w->step)) {
            renamed = w->step->alias;
            TRY(rename_objects(g, w->step->alias));
        }
        if (w->step->action == COPY_RESTRICT && is_wanted(w->step)) {
            TRY(restrict_own(g->x, w->step));
        }
    }
    TRY(write_records(g, COPY_STAGE_RECORDS));
    return unmark(g); /* of the keys that could not be renamed */
}

static void count_written(const struct group *g)
{
    GROUP_EACH (g, w) {
        const struct copy_step *s = w->step;
        if (!is_wanted(s)) {
            g->p->objects -= s->action == COPY_STORE ? 1 : 0;
        } else if (s->own == NULL) {
            g->x->added++;
        } else if (s->action == COPY_MERGE || s->action == COPY_RESTRICT) {
            g->x->changed++;
        }
    }
}

/* The end of as many entire keys as take at most `limit` writes, but at least of one. */
static size_t group_end(const struct copy_writes *all, size_t first, size_t limit)
{
    size_t end = copy_writes_key_end(all, first);
    while (end < all->count && copy_writes_key_end(all, end) - first <= limit) {
        end = copy_writes_key_end(all, end);
    }
    return end;
}

enum err named_write_plan(struct named_copy *x, struct copy_plan *p, bool again)
{
    COPY_WRITES_SCOPED all = { 0 };
    size_t limit = LIMIT_COPY_WRITES;
    TRY(copy_writes_make(p, &all));
    for (size_t first = 0; first < all.count;) {
        const size_t end = group_end(&all, first, limit);
        struct group g = { x, p, again, all.at + first, all.at + end, false, false };
        const bool divides = all.at[first].head != all.at[end - 1].head;
        const struct transaction t = { .store = x->to,
                                       .build = build,
                                       .mark = mark,
                                       .undo = unmark,
                                       .arg = &g,
                                       .if_large =
                                           divides ? TRANSACTION_DIVIDE : TRANSACTION_SINGLY };
        const enum err e = transaction_run(&t);
        if (e == ERR_TOO_LARGE && divides) {
            limit = (end - first) / 2;
        } else if (!g.refused_alias) {
            TRY(e);
            count_written(&g);
            first = end;
        }
        if (x->progress != NULL) {
            x->progress(x->arg, first);
        }
    }
    return ERR_OK;
}
