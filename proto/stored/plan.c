/* SPDX-License-Identifier: Apache-2.0 */
/* Applies the table of stored kinds to each incoming object and record. */
#include "proto/stored/plan.h"

#include "proto/stored/kmip_state.h"
#include "proto/stored/planner.h"

static enum stored_action action_of(const struct copy_plan *p, const struct inventory_item *item)
{
    return stored_row(item->kind)->action[p->operation];
}

/* A restore brings back what was destroyed, so it is silent about what has only changed since. */
static bool restores(const struct copy_plan *p)
{
    return p->operation == STORED_RESTORE;
}

/* -- what is left out at once -- */

static void filter_kinds(struct copy_plan *p)
{
    struct copy_step left_out[STORED_KINDS] = { 0 };
    for (size_t i = 0; i < p->source->count; i++) {
        struct inventory_item *item = &p->source->item[i];
        const enum stored_action action = action_of(p, item);
        const bool guarded = (item->marks & INVENTORY_GUARDED) != 0;
        if (!copy_includes(item) ||
            (action != STORED_DO_SKIP && action != STORED_DO_REPORT && !guarded)) {
            continue;
        }
        item->marks |= INVENTORY_OMITTED;
        if (action != STORED_DO_SKIP && guarded) {
            planner_problem(p, COPY_GUARDED, item, 0);
        } else if (action == STORED_DO_REPORT &&
                   (!restores(p) || planner_own(p, item->id) == NULL)) {
            left_out[item->kind].item = item;
            left_out[item->kind].number++;
        }
    }
    for (unsigned kind = 0; kind < STORED_KINDS; kind++) {
        struct copy_step *s = &left_out[kind];
        s->action = COPY_REPORT;
        s->report = COPY_KIND_LEFT_OUT;
        s->problem = stored_row(kind)->owner != STORED_OWNER_GATEWAY;
        if (s->number > 0) {
            planner_add(p, *s);
        }
    }
}

/* A shared claim goes with every object that has its name (gateway/kmip/names.h). */
static void select_shared_claims(const struct inventory *v)
{
    for (struct inventory_item *item = v->item; item < v->item + v->count; item++) {
        const bool is_shared = inventory_is_shared_claim(item);
        struct inventory_item *common =
            is_shared ? inventory_find(v, item->id) : inventory_common_claim(v, item);
        const struct inventory_item *user = is_shared ? inventory_find(v, item->value.data) : item;
        if (common != NULL && inventory_is_shared_claim(common) && user != NULL &&
            copy_includes(user)) {
            common->marks &= ~(unsigned)INVENTORY_UNSELECTED;
        }
    }
}

enum err copy_plan_filter(struct copy_plan *p)
{
    planner_reset(p);
    select_shared_claims(p->source);
    filter_kinds(p);
    return p->error;
}

static bool is_lost(struct copy_plan *p, const struct inventory_item *item)
{
    return item != NULL && (item->marks & INVENTORY_DAMAGED) != 0 &&
           planner_own(p, item->id) == NULL;
}

/* A damaged object has no attributes, so a damaged KMIP state is found by its id. */
static void filter_damaged(struct copy_plan *p)
{
    bool any = false;
    for (size_t i = 0; i < p->source->count && !any; i++) {
        any = (p->source->item[i].marks & INVENTORY_DAMAGED) != 0;
    }
    for (size_t i = 0; i < p->source->count && any; i++) {
        struct inventory_item *item = &p->source->item[i];
        uint8_t id[ID_SIZE];
        kmip_state_id(item->id, id);
        const bool damaged = is_lost(p, item);
        if (!damaged && !is_lost(p, inventory_find(p->source, id))) {
            continue;
        }
        if (copy_includes(item)) {
            planner_problem(p, damaged ? COPY_DAMAGED : COPY_STATE_DAMAGED, item, 0);
        }
        item->marks |= INVENTORY_OMITTED;
    }
}

/* -- objects -- */

/* KMIP clients find a key by its identifier or its own names, which pass on with a ReKey. */
bool copy_needs_free_label(const struct copy_plan *p, const struct inventory_item *item)
{
    uint8_t state_id[ID_SIZE];
    if (!p->keeps_labels_unique || !copy_includes(item) || !inventory_is_key(item) ||
        item->head != item || item->version != 0) {
        return false;
    }
    kmip_state_id(item->id, state_id);
    return inventory_find(p->source, state_id) == NULL;
}

static const struct inventory_item *named_key_of_label(struct copy_plan *p,
                                                       const struct inventory_item *key)
{
    uint8_t id[ID_SIZE];
    planner_record_id(STORED_KEY_STATE, key->name, id);
    return planner_own_record(p, id);
}

/* A key stays out as a whole if the target has another under the id of either half, or under a
 * label that must stay unique. A restored key can be version 1 of the named key with its label. */
static void plan_ordinary_key(struct copy_plan *p, struct inventory_item *head)
{
    for (const struct inventory_item *i = head; i != NULL; i = i->next) {
        if (copy_includes(i) && (inventory_is_key(i) || i->kind == STORED_PUBLIC_KEY) &&
            planner_differs(i, planner_own(p, i->id))) {
            planner_add(p, (struct copy_step){ .action = COPY_REPORT,
                                               .report = COPY_ID_TAKEN,
                                               .item = head,
                                               .subject = i,
                                               .problem = true });
            planner_omit_key(head);
            return;
        }
    }
    if (copy_needs_free_label(p, head) && planner_own(p, head->id) == NULL &&
        planner_label_taken(p, head, head->id) &&
        !(restores(p) && named_key_of_label(p, head) != NULL)) {
        planner_problem(p, COPY_LABEL_TAKEN, head, 0);
        planner_omit_key(head);
    }
}

/* PKCS#11 allows equal labels, so only a named key, which hides the incoming one, is a problem. */
static void plan_label(struct copy_plan *p, struct inventory_item *key, bool is_new)
{
    uint8_t id[ID_SIZE];
    const bool taken = is_new && planner_label_taken(p, key, key->id);
    if (!taken && !restores(p)) {
        if (is_new && planner_label_copied(p, key)) {
            planner_note(p, COPY_LABEL_SHARED, key, 0);
        }
        return;
    }
    planner_record_id(STORED_KEY_STATE, key->name, id);
    const struct inventory_item *named = named_key_of_label(p, key);
    if ((restores(p) && planner_adopted_key(p, key, named)) || !is_new) {
        return;
    }
    if (named != NULL) {
        planner_problem(p, COPY_LABEL_HIDDEN, key, 0);
    } else if (taken) {
        planner_note(p, COPY_LABEL_SHARED, key, 0);
    } else if (planner_was_destroyed(p, id)) {
        planner_note(p, COPY_LATER_UNKNOWN, key, 0);
    }
}

static void report_id_taken(struct copy_plan *p, struct inventory_item *item)
{
    item->marks |= INVENTORY_OMITTED;
    if (!restores(p)) {
        planner_add(p, (struct copy_step){ .action = COPY_REPORT,
                                           .report = COPY_ID_TAKEN,
                                           .item = item,
                                           .subject = item,
                                           .problem = true });
    }
}

static void plan_object(struct copy_plan *p, struct inventory_item *item)
{
    const struct inventory_item *own = planner_own(p, item->id);
    if (planner_differs(item, own)) {
        report_id_taken(p, item);
        return;
    }
    p->objects++;
    if (own == NULL || p->operation == STORED_CLONE || p->operation == STORED_ARCHIVE) {
        planner_add(p, (struct copy_step){ .action = COPY_STORE, .item = item, .own = own });
    }
    if (inventory_is_key(item) && item->version == 0) {
        plan_label(p, item, own == NULL);
    }
}

/* -- records -- */

static bool is_kmip_name(const struct inventory_item *item)
{
    return item->kind == STORED_KMIP_NAME || item->kind == STORED_KMIP_PUBLIC_NAME;
}

static bool is_copied(const struct copy_plan *p, const uint8_t id[ID_SIZE])
{
    const struct inventory_item *item = inventory_find(p->source, id);
    return item != NULL && copy_includes(item);
}

/* Whether the target's object lacks this KMIP name, once the states are merged. */
static bool has_given_up(struct copy_plan *p, const uint8_t subject[ID_SIZE], const char *name)
{
    uint8_t id[ID_SIZE];
    kmip_state_id(subject, id);
    const struct inventory_item *own = planner_own_record(p, id);
    if (own == NULL) {
        return false;
    }
    struct bytes state = buf_bytes(&own->value);
    if (is_copied(p, subject) && is_copied(p, id)) {
        const struct bytes incoming = planner_value(p, inventory_find(p->source, id));
        if (planner_takes_state(p, incoming, state)) {
            state = incoming;
        }
    }
    return !kmip_state_claims(kmip_state_attributes(state), name);
}

/* A KMIP record goes only where its object goes, and a name that was removed stays removed. The
 * revocation of a destroyed object goes alone, because the target may have or get a copy. */
static bool is_orphan(struct copy_plan *p, const struct inventory_item *item)
{
    uint8_t subject[ID_SIZE];
    if (!inventory_subject(item, subject)) {
        return is_kmip_name(item) && !inventory_is_shared_claim(item);
    }
    if (item->kind == STORED_KMIP_STATE && inventory_find(p->source, subject) == NULL) {
        return kmip_revocation_of(planner_value(p, item)) == REVOKED_NEVER;
    }
    return !is_copied(p, subject) || (is_kmip_name(item) && has_given_up(p, subject, item->name));
}

static bool is_free_name(struct copy_plan *p,
                         const struct inventory_item *item,
                         struct bytes holder)
{
    return holder.size != ID_SIZE || planner_own(p, holder.data) == NULL ||
           has_given_up(p, holder.data, item->name);
}

static void report_kept(struct copy_plan *p, struct inventory_item *item)
{
    const bool is_state = item->kind == STORED_KMIP_STATE;
    uint8_t subject[ID_SIZE];
    if (is_state && p->operation == STORED_SYNCHRONIZE) {
        return; /* the copy in the other direction settles it */
    }
    if (restores(p) &&
        (is_state || !inventory_subject(item, subject) || planner_own(p, subject) != NULL)) {
        return;
    }
    if (is_state || stored_row(item->kind)->owner == STORED_OWNER_GATEWAY) {
        planner_note(p, COPY_RECORD_KEPT, item, 0);
    } else {
        planner_problem(p, COPY_RECORD_KEPT, item, 0);
    }
}

/* Whether the copy brings back an object whose revoked state the target has kept. */
static bool returns_revoked(struct copy_plan *p,
                            const struct inventory_item *item,
                            struct bytes own)
{
    uint8_t subject[ID_SIZE];
    return item->kind == STORED_KMIP_STATE &&
           kmip_revocation_of(own) > kmip_revocation_of(planner_value(p, item)) &&
           inventory_subject(item, subject) && is_copied(p, subject) &&
           planner_own(p, subject) == NULL;
}

/* Whether the name's incoming holder brings its own claim, which the target's holder lacks. */
static bool brings_own_claim(struct copy_plan *p,
                             const struct inventory_item *name,
                             const uint8_t holder[ID_SIZE])
{
    char own[KMIP_STATE_CLAIM];
    uint8_t id[ID_SIZE];
    kmip_state_id(name->value.data, id);
    if (!is_copied(p, id)) {
        return false;
    }
    const struct bytes state =
        kmip_state_attributes(planner_value(p, inventory_find(p->source, id)));
    kmip_state_own_claim(name->kind, name->name, kmip_state_value(state, KMIP_STATE_OWNER).value,
                         own);
    stored_record_id(bytes_of_text(stored_row(name->kind)->space), bytes_of_text(own), id);
    return is_copied(p, id) && has_given_up(p, holder, own);
}

/* A name that has a holder keeps it. One that either side shares, or that another owner's object
 * brings, is shared from then on (gateway/kmip/names.h). */
static void merge_name(struct copy_plan *p, struct copy_step s, struct bytes own)
{
    uint8_t value[KMIP_SHARED_CLAIM] = { [ID_SIZE] = 1 }, id[ID_SIZE];
    const uint8_t *incoming = s.item->value.data;
    const bool is_free = is_free_name(p, s.item, kmip_claim_holder(own));
    bool shared = own.size == KMIP_SHARED_CLAIM || inventory_is_shared_claim(s.item);
    memcpy(value, is_free ? incoming : own.data, ID_SIZE);
    if (!id_equal(value, incoming) && is_copied(p, incoming)) {
        const struct inventory_item *common =
            kmip_state_common_claim(s.item->name, id) ? planner_own_record(p, id) : NULL;
        if (brings_own_claim(p, s.item, value)) {
            shared = true;
        } else if (common == NULL || !bytes_equal(buf_bytes(&common->value), own)) {
            report_kept(p, s.item); /* once for both claims */
        }
    }
    planner_add_record(p, s, bytes_of(value, shared ? KMIP_SHARED_CLAIM : ID_SIZE));
}

static void merge_record(struct copy_plan *p, struct inventory_item *item)
{
    const struct copy_step s = { .item = item, .own = planner_own_record(p, item->id) };
    const struct bytes incoming = planner_value(p, item), own = buf_bytes(&s.own->value);
    if (bytes_equal(incoming, own)) {
        return;
    }
    if (is_kmip_name(item)) {
        merge_name(p, s, own);
    } else if (item->kind == STORED_KMIP_STATE && planner_takes_state(p, incoming, own)) {
        planner_add_record(p, s, incoming);
    } else if (returns_revoked(p, item, own)) {
        planner_note(p, COPY_STAYS_REVOKED, item, kmip_revocation_of(own));
    } else {
        report_kept(p, item);
    }
}

/* Returns whether the state gets a revocation that neither side's record has. */
static bool plan_revocation(struct copy_plan *p, struct inventory_item *state)
{
    if (!restores(p) && planner_own(p, state->id) != NULL) {
        return false; /* the target's state has its revocations, which saves a client the request */
    }
    struct copy_step s = { .item = state, .revocation = planner_revocation(p, state->id) };
    if (s.revocation == REVOKED_NEVER) {
        return false;
    }
    const struct bytes incoming = planner_value(p, state);
    struct inventory_item *own = planner_own_record(p, state->id);
    s.own = own;
    if (own != NULL && copy_order_of(state->kind, incoming, buf_bytes(&own->value)) == COPY_OLDER) {
        s.item = own;
        s.from_target = true;
    }
    return planner_add_revoked(p, s);
}

/* Returns whether the record seeds an empty target. */
static bool plan_record(struct copy_plan *p, struct inventory_item *item)
{
    const enum stored_action action = action_of(p, item);
    const struct inventory_item *own = planner_own(p, item->id);
    if (own != NULL && !planner_holds_record(p, own)) {
        report_id_taken(p, item);
        return false;
    }
    if (own == NULL && action == STORED_DO_SEED &&
        !(p->target_is_listed && p->target->count == 0)) {
        planner_note(p, COPY_MAY_BE_REVOKED, item, 0);
        return false;
    }
    p->objects++;
    if (item->kind == STORED_KMIP_STATE && plan_revocation(p, item)) {
        return false;
    }
    if (own == NULL) {
        planner_add(p, (struct copy_step){ .action = COPY_STORE, .item = item });
    } else if (action != STORED_DO_COPY) {
        merge_record(p, item);
    }
    return own == NULL && action == STORED_DO_SEED;
}

/* KMIP names come last, because a merged state may have given one up. */
static void plan_records(struct copy_plan *p, bool kmip_names)
{
    uint32_t seeded = 0;
    for (size_t i = 0; i < p->source->count; i++) {
        struct inventory_item *item = &p->source->item[i];
        if (copy_includes(item) && stored_is_record(item->kind) && item->kind != STORED_KEY_STATE &&
            is_kmip_name(item) == kmip_names && !is_orphan(p, item) && plan_record(p, item)) {
            seeded++;
        }
    }
    if (seeded > 0) {
        planner_note(p, COPY_SEEDED, p->source->item, seeded);
    }
}

/* -- the plan -- */

static void plan_all(struct copy_plan *p)
{
    struct inventory_item *first = p->source->item;
    for (size_t i = 0; i < p->source->count; i++) {
        if (first[i].kind == STORED_KEY_STATE) {
            planner_named_key(p, &first[i]);
        } else if (first[i].head == &first[i]) {
            plan_ordinary_key(p, &first[i]);
        }
    }
    for (size_t i = 0; i < p->source->count; i++) {
        if (copy_includes(&first[i]) && !stored_is_record(first[i].kind)) {
            plan_object(p, &first[i]);
        }
    }
    plan_records(p, false);
    plan_records(p, true);
    planner_restrictions(p);
}

enum err copy_plan_make(struct copy_plan *p)
{
    TRY(copy_plan_filter(p));
    filter_damaged(p);
    for (size_t i = 0; i < p->source->count; i++) {
        if (copy_includes(&p->source->item[i])) {
            (void)planner_own(p, p->source->item[i].id);
        }
    }
    if (p->needs.size == 0) { /* most other questions depend on these answers */
        plan_all(p);
    }
    planner_sort_needs(p);
    return p->error;
}
