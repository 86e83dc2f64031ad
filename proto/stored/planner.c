/* SPDX-License-Identifier: Apache-2.0 */
/* Collects the steps and needs of a plan, and answers its questions about the inventories. */
#include "proto/stored/planner.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/crypt/digest.h"
#include "base/limits.h"
#include "proto/stored/kmip_state.h"
#include "proto/stored/use_tombstone.h"

#define ENTRIES_MAX (8 * (size_t)LIMIT_OBJECTS_PER_KEYRING) /* steps, or needs, of one plan */

void copy_plan_drop(struct copy_plan *p)
{
    COPY_EACH_STEP (p, s) {
        buf_drop(&s->value);
    }
    while (p->aliases != NULL) {
        struct copy_alias *a = p->aliases;
        p->aliases = a->next;
        free(a);
    }
    buf_drop(&p->steps);
    buf_drop(&p->needs);
    buf_drop(&p->labels);
    buf_drop(&p->named_keys);
    planner_limits_drop(p);
    p->has_named_keys = false;
}

bool planner_ok(struct copy_plan *p, enum err e)
{
    if (p->error == ERR_OK) {
        p->error = e;
    }
    return e == ERR_OK;
}

static bool append(struct copy_plan *p, struct buf *list, const void *entry, size_t size)
{
    return planner_ok(p, buf_append(list, bytes_of(entry, size), size * ENTRIES_MAX));
}

/* A key of the target. */
struct label {
    const char *text;
    const uint8_t *id;
    bool in_source;
};

static int label_order(const void *a, const void *b)
{
    const struct label *x = a, *y = b;
    if (x->in_source != y->in_source) {
        return (int)x->in_source - (int)y->in_source;
    }
    return strcmp(x->text, y->text);
}

void planner_reset(struct copy_plan *p)
{
    uint8_t any[ID_SIZE];
    copy_plan_drop(p);
    p->objects = 0;
    p->joins = false;
    p->error = ERR_OK;
    use_tombstone_any_id(any);
    p->has_use_tombstones = p->operation != STORED_SYNCHRONIZE && planner_was_destroyed(p, any);
    for (size_t i = 0; i < p->source->count; i++) {
        p->source->item[i].marks &= ~(unsigned)(INVENTORY_OMITTED | INVENTORY_COMPROMISED);
        p->source->item[i].step = 0;
    }
    for (size_t i = 0; p->target != NULL && i < p->target->count; i++) {
        struct inventory_item *item = &p->target->item[i];
        item->step = 0;
        if (inventory_is_key(item)) {
            const bool in_source = inventory_find(p->source, item->id) != NULL;
            (void)append(p, &p->labels, &(struct label){ item->name, item->id, in_source },
                         sizeof(struct label));
        }
    }
    if (p->labels.size > 0) {
        qsort(p->labels.data, p->labels.size / sizeof(struct label), sizeof(struct label),
              label_order);
    }
}

/* -- steps -- */

void planner_add(struct copy_plan *p, struct copy_step step)
{
    if (!append(p, &p->steps, &step, sizeof step)) {
        buf_drop(&step.value);
    } else if (copy_step_adds_object(&step)) {
        step.item->step = p->steps.size / sizeof step;
    } else if (step.action == COPY_RESTRICT) {
        p->target->item[step.own - p->target->item].step = p->steps.size / sizeof step;
    }
}

void planner_add_record(struct copy_plan *p, struct copy_step step, struct bytes value)
{
    const bool is_key = step.item->kind == STORED_KEY_STATE;
    step.action = COPY_MERGE;
    planner_note_limits(p, &step, value);
    if (step.own != NULL && bytes_equal(buf_bytes(&step.own->value), value)) {
        if (is_key) {
            planner_restrict(p, step, planner_record_restriction(p, &step));
        }
    } else if (planner_ok(p, buf_append(&step.value, value, LIMIT_BLOB))) {
        planner_add(p, step);
    }
}

void planner_note(struct copy_plan *p,
                  enum copy_report what,
                  struct inventory_item *item,
                  uint32_t number)
{
    planner_add(p, (struct copy_step){
                       .action = COPY_REPORT, .report = what, .item = item, .number = number });
}

void planner_problem(struct copy_plan *p,
                     enum copy_report what,
                     struct inventory_item *item,
                     uint32_t number)
{
    planner_add(p, (struct copy_step){ .action = COPY_REPORT,
                                       .report = what,
                                       .item = item,
                                       .number = number,
                                       .problem = true });
}

void planner_omit_key(struct inventory_item *head)
{
    for (struct inventory_item *item = head; item != NULL; item = item->next) {
        item->marks |= INVENTORY_OMITTED;
    }
}

void copy_step_rename(const struct copy_step *s, struct key_rename *out)
{
    const struct inventory_item *part = s->subject != NULL ? s->subject : s->item;
    uint8_t hash[DIGEST_SIZE];
    if (part->part != KEY_PARTS) {
        key_conflict_rename(&s->alias->key, part->version, part->part, out);
        return;
    }
    /* A certificate gets its key's label and CKA_ID. */
    key_conflict_rename(&s->alias->key, part->version, KEY_PART_KEY, out);
    const struct bytes ids[] = { bytes_of(out->object_id, ID_SIZE), bytes_of(part->id, ID_SIZE) };
    digest_sha256(ids, 2, hash);
    memcpy(out->object_id, hash, ID_SIZE);
}

void copy_step_name(const struct copy_step *s, char out[STORED_NAME_MAX + 1])
{
    struct key_rename rename;
    if (s->subject != NULL) {
        copy_step_rename(s, &rename);
        (void)hex_from(bytes_of(rename.object_id, ID_SIZE), out);
    } else {
        (void)snprintf(out, STORED_NAME_MAX + 1, "%s",
                       s->alias != NULL ? s->alias->key.name : s->item->name);
    }
}

void copy_step_id(const struct copy_step *s, uint8_t out[ID_SIZE])
{
    char name[STORED_NAME_MAX + 1];
    struct key_rename rename;
    if (s->own != NULL) {
        memcpy(out, s->own->id, ID_SIZE);
    } else if (s->action == COPY_RENAME) {
        copy_step_rename(s, &rename);
        memcpy(out, rename.object_id, ID_SIZE);
    } else if (s->alias != NULL) {
        copy_step_name(s, name);
        planner_record_id(s->item->kind, name, out);
    } else {
        memcpy(out, s->item->id, ID_SIZE);
    }
}

/* -- needs -- */

static void need(struct copy_plan *p,
                 enum copy_need_kind kind,
                 const uint8_t *id,
                 const uint8_t *other)
{
    struct copy_need n = { .kind = kind };
    memcpy(n.id, id, ID_SIZE);
    memcpy(n.other, other, ID_SIZE);
    (void)append(p, &p->needs, &n, sizeof n);
}

static int need_order(const void *a, const void *b)
{
    const struct copy_need *x = a, *y = b;
    if (x->kind != y->kind) {
        if (x->kind >= y->kind) {
            return 1;
        }
        return -1;
    }
    return id_order(x->id, y->id);
}

void planner_sort_needs(struct copy_plan *p)
{
    struct copy_need *needs = (void *)p->needs.data;
    const size_t count = p->needs.size / sizeof *needs;
    size_t kept = 0;
    if (count > 0) {
        qsort(needs, count, sizeof *needs, need_order);
    }
    for (size_t i = 0; i < count; i++) {
        if (kept == 0 || need_order(&needs[kept - 1], &needs[i]) != 0) {
            needs[kept++] = needs[i];
        }
    }
    p->needs.size = kept * sizeof *needs;
}

/* -- questions -- */

static bool has_mark(const struct inventory_item *item, unsigned marks)
{
    return (item->marks & marks) != 0;
}

struct inventory_item *planner_own(struct copy_plan *p, const uint8_t id[ID_SIZE])
{
    struct inventory_item *own = inventory_find(p->target, id);
    if (own == NULL && !p->target_is_listed) {
        need(p, COPY_NEED_OBJECT, id, id);
    }
    if (own == NULL || has_mark(own, INVENTORY_MISSING)) {
        return NULL;
    }
    return own;
}

/* A restore cannot evict an object that occupies a record's id, so it treats that as damage. */
bool planner_holds_record(const struct copy_plan *p, const struct inventory_item *own)
{
    return stored_is_record(own->kind) || p->operation == STORED_RESTORE;
}

struct inventory_item *planner_own_record(struct copy_plan *p, const uint8_t id[ID_SIZE])
{
    struct inventory_item *own = planner_own(p, id);
    if (own == NULL || !planner_holds_record(p, own)) {
        return NULL;
    }
    if (!has_mark(own, INVENTORY_HAS_VALUE)) {
        need(p, COPY_NEED_OWN_VALUE, id, id);
    }
    return own;
}

struct bytes planner_value(struct copy_plan *p, const struct inventory_item *incoming)
{
    if (incoming->value.size == 0 && !has_mark(incoming, INVENTORY_HAS_VALUE)) {
        need(p, COPY_NEED_VALUE, incoming->id, incoming->id);
    }
    return buf_bytes(&incoming->value);
}

void planner_record_id(enum stored_kind kind, const char *name, uint8_t out[ID_SIZE])
{
    stored_record_id(bytes_of_text(stored_row(kind)->space), bytes_of_text(name), out);
}

static bool have_proofs(const struct inventory_item *a, const struct inventory_item *b)
{
    return has_mark(a, INVENTORY_HAS_PROOF) && has_mark(b, INVENTORY_HAS_PROOF);
}

bool planner_differs(const struct inventory_item *item, const struct inventory_item *own)
{
    return own != NULL && (stored_is_record(item->kind) != stored_is_record(own->kind) ||
                           memcmp(item->fingerprint, own->fingerprint, STORED_FINGERPRINT) != 0 ||
                           (have_proofs(item, own) && !id_equal(item->proof, own->proof)));
}

/* A secret key's fingerprint rests on a check value of 24 bits, so it can only tell keys apart. */
bool planner_is_equal(struct copy_plan *p,
                      const struct inventory_item *item,
                      const struct inventory_item *own)
{
    if (planner_differs(item, own) || item->kind != own->kind || item->rules != own->rules ||
        has_mark(item, INVENTORY_UNPROVABLE) || has_mark(own, INVENTORY_UNPROVABLE)) {
        return false;
    }
    if (inventory_is_key(item) && !have_proofs(item, own)) {
        need(p, COPY_NEED_PROOF, item->id, own->id);
        return false;
    }
    return true;
}

bool planner_label_taken(struct copy_plan *p,
                         const struct inventory_item *item,
                         const uint8_t but[ID_SIZE])
{
    const struct label *first = (const void *)p->labels.data, wanted = { .text = item->name };
    const size_t count = p->labels.size / sizeof wanted;
    if (item->name[0] == '\0' || strlen(item->name) > STORED_NAME_MAX) {
        return false;
    }
    if (!p->target_is_listed && !has_mark(item, INVENTORY_LABEL_SEARCHED)) {
        need(p, COPY_NEED_LABEL, item->id, item->id);
        return false;
    }
    if (count == 0) {
        return false;
    }
    const struct label *found = bsearch(&wanted, first, count, sizeof wanted, label_order);
    return found != NULL &&
           (!id_equal(found->id, but) || (found > first && label_order(found - 1, found) == 0) ||
            (found + 1 < first + count && label_order(found + 1, found) == 0));
}

bool planner_label_copied(const struct copy_plan *p, const struct inventory_item *item)
{
    const struct label wanted = { .text = item->name, .in_source = true };
    const size_t count = p->labels.size / sizeof wanted;
    return item->name[0] != '\0' && count > 0 &&
           bsearch(&wanted, p->labels.data, count, sizeof wanted, label_order) != NULL;
}

bool planner_was_destroyed(const struct copy_plan *p, const uint8_t id[ID_SIZE])
{
    return p->was_destroyed != NULL && p->was_destroyed(p->arg, id);
}

/* -- keys that an undeletion has renamed -- */

struct named_entry {
    uint8_t first_id[ID_SIZE]; /* of version 1, which identifies the key even after a trim */
    const struct inventory_item *record;
};

static bool make_entry(const struct inventory_item *record, struct named_entry *out)
{
    struct key_state k;
    out->record = record;
    return key_state_decode(buf_bytes(&record->value), &k) == ERR_OK &&
           key_part_id(&k, 1, KEY_PART_KEY, out->first_id);
}

static void index_named_keys(struct copy_plan *p)
{
    struct named_entry e = { .record = NULL };
    p->has_named_keys = true;
    if (!p->target_is_listed && !p->keys_are_listed) {
        need(p, COPY_NEED_NAMED_KEYS, e.first_id, e.first_id);
    }
    for (size_t i = 0; i < p->target->count; i++) {
        const struct inventory_item *item = &p->target->item[i];
        if (item->kind == STORED_KEY_STATE && planner_own_record(p, item->id) != NULL &&
            make_entry(item, &e)) {
            (void)append(p, &p->named_keys, &e, sizeof e);
        }
    }
    if (p->named_keys.size > 0) {
        qsort(p->named_keys.data, p->named_keys.size / sizeof e, sizeof e, id_order);
    }
}

const struct inventory_item *planner_renamed(struct copy_plan *p, const struct inventory_item *head)
{
    struct named_entry e;
    if (!p->has_named_keys) {
        index_named_keys(p);
    }
    if (p->named_keys.size == 0 || !make_entry(head, &e)) {
        return NULL;
    }
    const struct named_entry *found =
        bsearch(&e, p->named_keys.data, p->named_keys.size / sizeof e, sizeof e, id_order);
    if (found == NULL || id_equal(found->record->id, head->id)) {
        return NULL;
    }
    return found->record;
}

/* -- revocations that only a tombstone shows -- */

enum kmip_revocation planner_revocation(const struct copy_plan *p, const uint8_t state_id[ID_SIZE])
{
    if (p->was_destroyed == NULL) {
        return REVOKED_NEVER;
    }
    return kmip_revocation_find(state_id, p->was_destroyed, p->arg);
}

bool planner_add_revoked(struct copy_plan *p, struct copy_step step)
{
    BUF_SCOPED value = { 0 };
    const struct bytes state = buf_bytes(&step.item->value);
    if (step.own != NULL && kmip_revocation_of(buf_bytes(&step.own->value)) >= step.revocation) {
        return false;
    }
    if (!kmip_revocation_is_missing(state, step.revocation)) {
        return false;
    }
    if (planner_ok(p, kmip_revocation_add(state, step.revocation, p->now_s, &value))) {
        planner_add_record(p, step, buf_bytes(&value));
    }
    return true;
}

/* -- the order of records -- */

static enum copy_order order_of_keys(struct bytes incoming, struct bytes own)
{
    BUF_SCOPED before = { 0 };
    BUF_SCOPED after = { 0 };
    struct key_state a, b;
    if (key_state_decode(own, &a) != ERR_OK || key_state_decode(incoming, &b) != ERR_OK ||
        !id_equal(a.instance, b.instance)) {
        return COPY_UNRELATED;
    }
    const bool unchanged = key_state_merge(&a, &a, STORED_SYNCHRONIZE, &before) == ERR_OK &&
                           key_state_merge(&a, &b, STORED_SYNCHRONIZE, &after) == ERR_OK &&
                           bytes_equal(buf_bytes(&before), buf_bytes(&after));
    return unchanged ? COPY_OLDER : COPY_NEWER;
}

enum copy_order copy_order_of(enum stored_kind kind, struct bytes incoming, struct bytes own)
{
    if (bytes_equal(incoming, own)) {
        return COPY_SAME;
    }
    if (kind == STORED_KEY_STATE) {
        return order_of_keys(incoming, own);
    }
    if (kind != STORED_KMIP_STATE) {
        return COPY_UNRELATED;
    }
    const int order = kmip_state_compare(incoming, own);
    if (order == 0) {
        return COPY_TIED;
    }
    return order > 0 ? COPY_NEWER : COPY_OLDER;
}

/* Change dates count seconds. A live source wins a tie, because a file is never the later one. */
bool planner_takes_state(const struct copy_plan *p, struct bytes incoming, struct bytes own)
{
    const enum copy_order order = copy_order_of(STORED_KMIP_STATE, incoming, own);
    const bool is_live = p->operation == STORED_CLONE || p->operation == STORED_SYNCHRONIZE;
    return order == COPY_NEWER || (order == COPY_TIED && is_live);
}

bool copy_overwrite_loses(enum stored_kind kind, struct bytes incoming, struct bytes own)
{
    struct key_state a, b;
    if (kind == STORED_KMIP_STATE) {
        return kmip_state_compare_stages(incoming, own) < 0;
    }
    return kind == STORED_KEY_STATE && key_state_decode(own, &a) == ERR_OK &&
           key_state_decode(incoming, &b) == ERR_OK && key_state_is_usable(&a) &&
           (!id_equal(a.instance, b.instance) || a.latest > b.latest);
}

bool copy_reads_differently(const struct key_state *a, const struct key_state *b)
{
    return ((a->flags ^ b->flags) & KEY_FROM_VAULT) != 0;
}

enum err copy_overwrite_value(enum stored_kind kind,
                              struct bytes incoming,
                              struct bytes own,
                              struct buf *out)
{
    struct key_state kept, result;
    if (kind == STORED_KEY_STATE && key_state_decode(own, &kept) == ERR_OK &&
        key_state_decode(incoming, &result) == ERR_OK && id_equal(kept.instance, result.instance) &&
        copy_reads_differently(&kept, &result)) {
        result.flags ^= KEY_FROM_VAULT;
        return key_state_encode(&result, out);
    }
    return buf_append(out, incoming, LIMIT_BLOB);
}
