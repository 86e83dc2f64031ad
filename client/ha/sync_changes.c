/* SPDX-License-Identifier: Apache-2.0 */
/* Gives a member the changes that it has missed of ordinary keys and KMIP objects. Differences that
 * refer to each other form one transaction: the two keys of a pair, and a KMIP object with its
 * state, its old and new names, and the objects that it is linked to. */
#include <stdlib.h>

#include "client/ha/sync.h"
#include "client/named/merges.h"
#include "client/transaction.h"
#include "client/transfer.h"
#include "proto/stored/kmip_state.h"

struct missed_change {
    struct ha_sync *sync;
    struct ha_member *target;
    struct inventory keys;         /* those whose sealed state is outdated, sorted by label */
    struct ha_baseline rows;       /* of the current change, in the order of their discovery */
    struct ringkeep_ha_sync tally; /* the report with the staged writes */
};
static void missed_change_drop(struct missed_change *x)
{
    inventory_drop(&x->keys);
    ha_baseline_drop(&x->rows);
}
#define MISSED_CHANGE_SCOPED __attribute__((cleanup(missed_change_drop))) struct missed_change

/* -- what belongs together -- */

static bool is_missed(const struct missed_change *x, const struct ha_difference *r)
{
    if ((r->flags & (HA_CONFLICT | HA_HANDLED | HA_VISITED)) != 0 || r->at[HA_FORGED] != 0 ||
        (r->behind & ~(unsigned)r->settled & x->target->bit) == 0) {
        return false;
    }
    const bool is_object_or_state = !stored_is_record(r->kind) || r->kind == STORED_KMIP_STATE;
    return ha_is_kmip_name(r) || (is_object_or_state && (r->flags & HA_DESTROYED) == 0);
}

static bool is_outdated(const struct missed_change *x, const struct ha_difference *r)
{
    return (r->flags & HA_DIFFERS) != 0 && (r->at[HA_OBJECT] & x->target->bit) != 0;
}

static int by_label(const void *a, const void *b)
{
    const struct inventory_item *one = a, *other = b;
    return strcmp(one->name, other->name);
}

/* Each item gets the state that the target must adopt. */
static enum err gather_keys(struct missed_change *x)
{
    struct ha_sync *s = x->sync;
    for (size_t i = 0; i < ha_row_count(&s->found); i++) {
        HA_COPIES_SCOPED copies = { 0 };
        const struct ha_difference *r = &ha_rows(&s->found)[i];
        if (!is_missed(x, r) || !is_outdated(x, r) || stored_is_record(r->kind)) {
            continue;
        }
        TRY(ha_copies_read(s->group, s->present, r, &copies));
        const struct bytes own = buf_bytes(&copies.of[ha_index(x->target)]);
        struct restriction merged;
        if (own.size > 0 && ha_restriction_missed(&copies, ha_index(x->target), &merged)) {
            TRY(inventory_add(&x->keys, r->id, own));
            x->keys.item[x->keys.count - 1].restriction = merged;
        }
    }
    if (x->keys.count > 0) {
        qsort(x->keys.item, x->keys.count, sizeof *x->keys.item, by_label);
    }
    return inventory_group(&x->keys);
}

static enum err visit(struct missed_change *x, const uint8_t id[ID_SIZE])
{
    struct ha_difference *r = ha_baseline_find(&x->sync->found, id);
    if (r == NULL || !is_missed(x, r)) {
        return ERR_OK;
    }
    TRY(ha_baseline_add(&x->rows, r));
    r->flags |= HA_VISITED;
    return ERR_OK;
}

static enum err visit_with_state(struct missed_change *x, const uint8_t id[ID_SIZE])
{
    uint8_t state_id[ID_SIZE];
    kmip_state_id(id, state_id);
    TRY(visit(x, id));
    return visit(x, state_id);
}

static enum err visit_identifier(struct missed_change *x, struct bytes text)
{
    char hex[2 * ID_SIZE + 1] = "";
    uint8_t id[ID_SIZE];
    if (text.size < sizeof hex) {
        bytes_copy(hex, text);
    }
    if (hex_to(hex, id, ID_SIZE) != ERR_OK) {
        return ERR_OK;
    }
    return visit_with_state(x, id);
}

static enum err visit_name(struct missed_change *x, enum stored_kind kind, const char *name)
{
    uint8_t id[ID_SIZE];
    stored_record_id(bytes_of_text(stored_row(kind)->space), bytes_of_text(name), id);
    return visit(x, id);
}

/* A change of state finds the two keys of a pair by their label. */
static enum err follow_object(struct missed_change *x, const uint8_t id[ID_SIZE])
{
    const struct inventory_item *key = inventory_find(&x->keys, id);
    TRY(visit_with_state(x, id));
    if (key == NULL || key->name[0] == '\0') {
        return ERR_OK;
    }
    if (key > x->keys.item && by_label(key - 1, key) == 0) {
        TRY(visit(x, key[-1].id));
    }
    if (key + 1 < x->keys.item + x->keys.count && by_label(key + 1, key) == 0) {
        TRY(visit(x, key[1].id));
    }
    return ERR_OK;
}

static enum err follow_state(struct missed_change *x,
                             struct ha_member *holder,
                             const uint8_t id[ID_SIZE],
                             struct bytes value)
{
    BUF_SCOPED attributes = { 0 };
    struct stored_name subject;
    struct bytes links = kmip_state_attributes(value);
    for (struct kmip_claims i = { .attributes = links }; kmip_claims_next(&i);) {
        TRY(visit_name(x, i.kind, i.name));
    }
    for (struct ttlv t; ttlv_next(&links, &t);) {
        TRY(visit_identifier(x, ttlv_find(ttlv_find(t, TAG_ATTRIBUTE_VALUE), TAG_LINKED_ID).value));
    }
    const enum err e = ha_fetch(holder, id, &attributes);
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    TRY(ha_result(holder->group, holder, e));
    (void)stored_kind_of(id, buf_bytes(&attributes), &subject);
    return visit_identifier(x, subject.name);
}

static enum err follow(struct missed_change *x, struct ha_difference r)
{
    HA_COPIES_SCOPED copies = { 0 };
    if (!stored_is_record(r.kind)) {
        return follow_object(x, r.id);
    }
    TRY(ha_copies_read(x->sync->group, x->sync->present, &r, &copies));
    HA_EACH_OF (x->sync->group, copies.holders, m) {
        const struct bytes value = buf_bytes(&copies.of[ha_index(m)]);
        if (r.kind == STORED_KMIP_STATE) {
            TRY(follow_state(x, m, r.id, value));
        } else if (value.size == ID_SIZE) {
            TRY(visit_with_state(x, value.data));
        }
    }
    return ERR_OK;
}

/* -- applying one change -- */

static enum err stage_clone(struct ha_sync *s,
                            const struct ha_member *m,
                            const struct ha_difference *r)
{
    const struct ha_member *source = ha_next(s->group, ha_sync_source(s, r), NULL);
    REQUIRE(source != NULL, ERR_NOTFOUND);
    const struct ringkeep_keyring from = { source->client, source->id }, to = { m->client, m->id };
    if (!ha_is_kmip_name(r)) { /* it may have been destroyed since the comparison */
        uint8_t tombstone[ID_SIZE];
        ha_tombstone_id(s->group, r->id, tombstone);
        TRY(transaction_require(&(struct record_store){ m->client, m->id }, tombstone, false));
    }
    s->report->copied++;
    return client_clone_planned(&from, &to, &(struct ringkeep_key){ .object_id = r->id }, NULL, 1);
}

static enum err stage_row(struct ha_sync *s,
                          const struct ha_member *m,
                          const struct ha_difference *r)
{
    if ((r->at[HA_OBJECT] & m->bit) == 0) {
        return stage_clone(s, m, r);
    }
    if ((r->flags & HA_DESTROYED) == 0) {
        return ha_sync_update(s, m, r);
    }
    const enum err e = ha_sync_destroy(s, m, r);
    if (e != ERR_NOTFOUND) {
        TRY(e);
        s->report->destroyed++;
    }
    return ERR_OK;
}

static enum err stage_rows(const struct missed_change *x, struct ha_sync *s, bool keys)
{
    for (size_t i = 0; i < ha_row_count(&x->rows); i++) {
        const struct ha_difference *r = ha_baseline_find(&s->found, ha_rows(&x->rows)[i].id);
        if ((r->kind == STORED_KEY || r->kind == STORED_BOUND_KEY) == keys) {
            TRY(stage_row(s, x->target, r));
        }
    }
    return ERR_OK;
}

/* Keys come last, so that another object's refusal does not waste the approval of an attribute. */
static enum err build_change(void *arg)
{
    struct missed_change *x = arg;
    struct ha_sync trial = *x->sync; /* its counts and failures end with this attempt */
    x->tally = *trial.report;
    trial.report = &x->tally;
    TRY(stage_rows(x, &trial, false));
    return stage_rows(x, &trial, true);
}

static const struct inventory_item *key_of_row(const struct missed_change *x, size_t i)
{
    return inventory_find(&x->keys, ha_rows(&x->rows)[i].id);
}

static void settle_row(const struct missed_change *x, size_t i)
{
    ha_baseline_find(&x->sync->found, ha_rows(&x->rows)[i].id)->settled |= (uint16_t)x->target->bit;
}

/* Until a guarded key's new state is approved, its public key keeps the old one too. */
static enum err approve_states(const struct missed_change *x, struct state_merges *merges)
{
    BUF_SCOPED attributes = { 0 };
    const struct record_store store = { x->target->client, x->target->id };
    const uint8_t *id = NULL;
    for (size_t i = 0; i < ha_row_count(&x->rows); i++) {
        const struct inventory_item *key = key_of_row(x, i);
        if (key != NULL && inventory_is_key(key)) {
            id = key->id;
            TRY(ha_fetch(x->target, id, &attributes));
            TRY(state_merges_add(merges, id, buf_bytes(&attributes),
                                 &(struct restriction_change){ .state = key->restriction }));
        }
    }
    const enum err e = state_merges_check(merges, &store);
    if (e != ERR_APPROVAL) {
        TRY(e);
        return state_merges_begin(merges, &store);
    }
    for (size_t i = 0; i < ha_row_count(&x->rows); i++) {
        if (key_of_row(x, i) != NULL) {
            settle_row(x, i);
        }
    }
    x->sync->unsafe |= x->target->bit;
    return ha_refuse_object(x->sync, x->target, x->target, id, e);
}

static enum err apply_change(struct missed_change *x)
{
    STATE_MERGES_SCOPED merges = { 0 };
    struct ha_member *m = x->target;
    TRY(approve_states(x, &merges));
    const enum err e = transaction_run(&(struct transaction){ .store = { m->client, m->id },
                                                              .build = build_change,
                                                              .arg = x,
                                                              .if_large = TRANSACTION_DIVIDE,
                                                              .objects = ha_row_count(&x->rows) });
    if (e == ERR_OK) {
        *x->sync->report = x->tally;
    }
    for (size_t i = 0; i < ha_row_count(&x->rows) && !ha_copy_failed(x->sync->group, m, e); i++) {
        const struct ha_difference *r = ha_baseline_find(&x->sync->found, ha_rows(&x->rows)[i].id);
        if (e == ERR_OK && (r->flags & HA_DESTROYED) == 0) { /* a tombstone is yet to be copied */
            settle_row(x, i);
        } else if (key_of_row(x, i) != NULL) {
            (void)!ha_sync_update(x->sync, m, r); /* while its approval lasts */
        }
    }
    return e;
}

enum err ha_sync_changes(struct ha_sync *s, struct ha_member *m)
{
    MISSED_CHANGE_SCOPED x = { .sync = s, .target = m };
    struct ha_difference *rows = ha_rows(&s->found);
    for (size_t i = 0; i < ha_row_count(&s->found); i++) {
        rows[i].flags &= (uint8_t)~HA_VISITED;
    }
    TRY(gather_keys(&x));
    for (size_t i = 0; i < ha_row_count(&s->found); i++) {
        buf_clear(&x.rows.rows);
        if (is_outdated(&x, &rows[i])) {
            TRY(visit(&x, rows[i].id));
        }
        for (size_t next = 0; next < ha_row_count(&x.rows); next++) {
            TRY(follow(&x, ha_rows(&x.rows)[next]));
        }
        if (ha_row_count(&x.rows) > 1) {
            const enum err e = apply_change(&x);
            REQUIRE(!ha_copy_failed(s->group, m, e), ha_result(s->group, m, e));
        }
    }
    return ERR_OK;
}
