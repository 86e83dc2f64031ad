/* SPDX-License-Identifier: Apache-2.0 */
/* Merges an incoming named key with the target's, joins it with an equal key that has other ids, or
 * keeps both as the key and its conflict copy. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "proto/stored/kmip_state.h"
#include "proto/stored/planner.h"

struct named {
    struct copy_plan *p;
    struct inventory_item *head;
    const struct inventory_item *own; /* the target's record of this name, or NULL */
    bool restores;
    enum stored_operation operation; /* how the settings are merged */
    struct key_state stored;         /* as in the source */
    struct key_state incoming;       /* narrowed to the versions that are copied */
    uint32_t first, last;            /* the selected versions */
};

/* -- records -- */

/* ERR_CONFLICT for another key, and ERR_NOTFOUND if synchronizing would undo a deletion. */
static enum err merge_state(const struct inventory_item *own,
                            const struct key_state *incoming,
                            struct restriction incoming_record,
                            enum stored_operation operation,
                            struct buf *value)
{
    struct key_state state;
    if (own == NULL) {
        return key_state_encode(incoming, value);
    }
    TRY(key_state_decode(buf_bytes(&own->value), &state));
    TRY(key_state_merge(&state, incoming, operation, value));
    REQUIRE(operation != STORED_SYNCHRONIZE || (state.flags & KEY_DELETING) == 0, ERR_NOTFOUND);
    return planner_merge_limits(own, incoming, incoming_record, operation, value);
}

static const struct inventory_item *own_named(struct copy_plan *p, const char *name)
{
    uint8_t id[ID_SIZE];
    planner_record_id(STORED_KEY_STATE, name, id);
    return planner_own_record(p, id);
}

bool planner_adopted_key(struct copy_plan *p,
                         struct inventory_item *key,
                         const struct inventory_item *own)
{
    BUF_SCOPED value = { 0 };
    struct key_state state;
    if (own == NULL || key_state_decode(buf_bytes(&own->value), &state) != ERR_OK ||
        !id_equal(state.adopted, key->id) || state.latest > KEY_VERSIONS_MAX) {
        return false;
    }
    state.min_available = 0;
    state.min_decryption = 1;
    if (planner_ok(p, merge_state(own, &state, own->restriction, STORED_RESTORE, &value))) {
        planner_add_record(p, (struct copy_step){ .item = key, .own = own }, buf_bytes(&value));
    }
    return true;
}

/* -- the versions that are copied -- */

/* A restore takes any part, and also undoes a deletion that the backup has caught halfway. */
static bool select_restored(struct named *k)
{
    k->stored.flags &= ~(unsigned)KEY_DELETING;
    k->incoming = k->stored;
    for (const struct inventory_item *i = k->head->next; i != NULL; i = i->next) {
        if (copy_includes(i) && i->part != KEY_PARTS && i->version <= k->stored.latest) {
            k->first = MIN(k->first, i->version);
            k->last = MAX(k->last, i->version);
        }
    }
    if (k->last > 0) { /* a deleted key keeps its latest number, so that no rotation reuses it */
        key_state_narrow(&k->incoming, k->first, k->own != NULL ? k->last : k->stored.latest);
    }
    return k->last > 0;
}

static void omit_outside(struct inventory_item *head, uint32_t first, uint32_t last)
{
    for (struct inventory_item *i = head->next; i != NULL; i = i->next) {
        if (i->version < first || i->version > last) {
            i->marks |= INVENTORY_OMITTED;
        }
    }
}

static bool select_copied(struct named *k)
{
    const uint32_t available = MAX(k->stored.min_available, 1);
    for (const struct inventory_item *i = k->head->next; i != NULL; i = i->next) {
        if (copy_includes(i) && i->part == KEY_PART_KEY && i->version >= available &&
            i->version <= k->stored.latest) {
            k->first = MIN(k->first, i->version);
            k->last = MAX(k->last, i->version);
        }
    }
    if (k->last == 0 || !key_state_is_usable(&k->stored)) {
        planner_omit_key(k->head);
        return false;
    }
    /* A version that this copy leaves out must not be retired in the target. */
    if (k->operation == STORED_SYNCHRONIZE) {
        k->first = available;
    } else if (k->first > available || k->last < k->stored.latest) {
        k->operation = STORED_RESTORE;
    }
    k->incoming = k->stored;
    key_state_narrow(&k->incoming, k->first, k->last);
    omit_outside(k->head, k->first, k->last);
    return true;
}

/* Whether the object goes with the key under another name. A restore then takes all versions, and
 * no certificate, because its core renames only the parts of a version. */
static bool travels(const struct named *k, const struct inventory_item *i)
{
    if (k->restores) {
        return i->part != KEY_PARTS && i->version <= k->stored.latest &&
               (i->marks & INVENTORY_OMITTED) == 0;
    }
    return copy_includes(i) && !stored_is_record(i->kind);
}

/* Damaged parts have no attributes, so they are found by their ids. */
static void report_damaged_parts(const struct named *k)
{
    uint8_t id[ID_SIZE];
    const bool all = copy_includes(k->head);
    const uint32_t last = all ? k->stored.latest : k->last;
    for (uint32_t version = all ? k->stored.oldest : k->first; version <= last; version++) {
        for (enum key_part part = KEY_PART_KEY; part < KEY_PARTS; part++) {
            (void)key_part_id(&k->stored, version, part, id);
            const struct inventory_item *item = inventory_find(k->p->source, id);
            if (item != NULL && (item->marks & INVENTORY_DAMAGED) != 0 &&
                planner_own(k->p, id) == NULL) {
                planner_problem(k->p, COPY_PART_DAMAGED, k->head, version);
            }
        }
    }
}

/* -- a key under another name -- */

static struct copy_alias *add_alias(const struct named *k, enum copy_alias_kind kind)
{
    struct copy_alias *a = malloc(sizeof *a);
    if (a == NULL) {
        k->p->error = ERR_NOMEM;
        return NULL;
    }
    *a = (struct copy_alias){ .next = k->p->aliases, .kind = kind, .head = k->head };
    memcpy(a->instance, k->stored.instance, ID_SIZE);
    k->p->aliases = a;
    return a;
}

/* A renamed part has the value of the original, so it gets the latest KMIP state that either side
 * has for that. A key that was revoked on one side then stays revoked under each of its names. */
static void rename_kmip_state(const struct named *k,
                              struct copy_alias *a,
                              const struct inventory_item *part)
{
    struct copy_plan *p = k->p;
    struct copy_step s = { .alias = a, .subject = part };
    struct key_rename rename;
    struct bytes value = { 0 };
    uint8_t id[ID_SIZE];
    kmip_state_id(part->id, id);
    struct inventory_item *incoming = inventory_find(p->source, id), *own = NULL;
    if (!planner_differs(part, planner_own(p, part->id))) {
        own = planner_own_record(p, id);
    }
    if (incoming != NULL && incoming->kind == STORED_KMIP_STATE) {
        s.item = incoming;
        value = planner_value(p, incoming);
    }
    if (own != NULL && own->kind == STORED_KMIP_STATE &&
        (s.item == NULL || !planner_takes_state(p, value, buf_bytes(&own->value)))) {
        s.item = own;
        s.from_target = true;
        value = buf_bytes(&own->value);
    }
    if (s.item == NULL) {
        return;
    }
    copy_step_rename(&s, &rename);
    kmip_state_id(rename.object_id, id);
    s.own = planner_own_record(p, id);
    const enum kmip_revocation of_original = planner_revocation(p, s.item->id);
    const enum kmip_revocation of_copy = planner_revocation(p, id);
    struct copy_step revoked = s;
    revoked.revocation = MAX(of_original, of_copy);
    if (planner_add_revoked(p, revoked)) {
        return;
    }
    if (s.own == NULL ||
        copy_order_of(STORED_KMIP_STATE, value, buf_bytes(&s.own->value)) == COPY_NEWER) {
        planner_add_record(p, s, value);
    }
}

static bool has_version(const struct named *k, const struct copy_alias *a, uint32_t version)
{
    uint8_t id[ID_SIZE];
    return key_part_id(&a->key.state, version, KEY_PART_KEY, id) && planner_own(k->p, id) != NULL;
}

static void rename_parts(const struct named *k, struct copy_alias *a, uint32_t available)
{
    for (struct inventory_item *i = k->head->next; i != NULL; i = i->next) {
        const struct copy_step s = { .action = COPY_RENAME, .item = i, .alias = a };
        struct key_rename rename;
        if (!travels(k, i) || i->version < available ||
            (a->kind == COPY_AS_EQUAL && i->part == KEY_PARTS && has_version(k, a, i->version))) {
            continue; /* an equal version keeps its own certificates */
        }
        copy_step_rename(&s, &rename);
        const struct inventory_item *own = planner_own(k->p, rename.object_id);
        if (own == NULL) {
            planner_add(k->p, s);
        } else if (planner_differs(i, own)) {
            a->refusal = ERR_EXISTS;
        } else {
            planner_restrict(k->p, (struct copy_step){ .item = i, .own = own, .alias = a },
                             i->restriction);
        }
    }
}

/* Stores the incoming key under the alias, and reports that. Its record comes last. */
static void store_as(const struct named *k, struct copy_alias *a, enum copy_report what)
{
    BUF_SCOPED value = { 0 };
    struct key_state result;
    const struct inventory_item *own = own_named(k->p, a->key.name);
    const enum err e = merge_state(own, &a->key.state, k->head->restriction, k->operation, &value);
    if (e == ERR_CONFLICT) {
        a->refusal = ERR_EXISTS;
    } else {
        a->refusal = e;
    }
    if (e == ERR_OK && planner_ok(k->p, key_state_decode(buf_bytes(&value), &result))) {
        rename_parts(k, a, result.min_available);
        for (const struct inventory_item *i = k->head; i != NULL; i = i->next) {
            if (copy_includes(i)) {
                a->objects++;
            }
            if (a->kind == COPY_AS_CONFLICT && travels(k, i) && i->part != KEY_PART_HMAC &&
                i->version >= result.min_available) {
                rename_kmip_state(k, a, i);
            }
        }
        planner_add_record(k->p, (struct copy_step){ .item = k->head, .own = own, .alias = a },
                           buf_bytes(&value));
    }
    planner_add(k->p, (struct copy_step){ .action = COPY_REPORT,
                                          .report = what,
                                          .item = k->head,
                                          .alias = a,
                                          .problem = what == COPY_CONFLICT });
    planner_omit_key(k->head);
}

static void keep_both(const struct named *k, const struct inventory_item *different)
{
    struct copy_alias *a = add_alias(k, COPY_AS_CONFLICT);
    if (a != NULL) {
        a->different = different;
        a->renamed = planner_renamed(k->p, k->head);
        key_conflict_init(k->head->name, k->restores ? &k->stored : &k->incoming,
                          different != NULL ? different->fingerprint : NULL, &a->key);
        store_as(k, a, COPY_CONFLICT);
    }
}

/* -- equal keys -- */

/* A key that was imported twice has two sets of ids. An adopted key is never joined, because its
 * KMIP state and names belong to its id. */
static bool may_be_equal(const struct named *k, const struct key_state *own)
{
    const struct key_state *other = &k->stored;
    const unsigned may_differ = KEY_DELETION_ALLOWED | KEY_FROM_VAULT;
    return key_state_is_usable(own) && key_state_is_usable(other) &&
           ((own->flags ^ other->flags) & ~may_differ) == 0 && own->key_type == other->key_type &&
           own->context_since == other->context_since && own->key_size == other->key_size &&
           strcmp(own->type, other->type) == 0 && bytes_all_zero(bytes_of(own->adopted, ID_SIZE)) &&
           bytes_all_zero(bytes_of(other->adopted, ID_SIZE)) &&
           (k->operation != STORED_SYNCHRONIZE ||
            MAX(own->min_available, 1) == MAX(other->min_available, 1));
}

/* Whether both have a version in common, and every part that both have is proven equal. */
static bool is_equal(const struct named *k, const struct key_state *state)
{
    bool shares = false, equal = true;
    uint8_t id[ID_SIZE];
    for (const struct inventory_item *i = k->head->next; i != NULL; i = i->next) {
        if (i->kind == STORED_KMIP_STATE || (k->operation == STORED_SYNCHRONIZE && !travels(k, i) &&
                                             i->version <= k->stored.latest)) {
            return false;
        }
        if (!travels(k, i) || i->part == KEY_PARTS ||
            !key_part_id(state, i->version, i->part, id)) {
            continue;
        }
        const struct inventory_item *own = planner_own(k->p, id);
        if (planner_differs(i, own)) {
            return false;
        }
        if (own != NULL &&
            ((i->restriction.flags | own->restriction.flags) & RESTRICTION_RETIRED) != 0) {
            continue; /* it gives no proof, so its check value must do, beside a later version's
                         proof */
        }
        if (own != NULL) {
            equal = planner_is_equal(k->p, i, own) && equal;
            shares = shares || i->part == KEY_PART_KEY;
        } else if (k->restores && copy_includes(i)) {
            return false; /* its core renames a part only for a conflict copy */
        }
    }
    return shares && equal;
}

/* The target's key stays under another name, because files, Kubernetes and KMIP clients hold its
 * object ids. */
static void keep_former(const struct named *k, const struct key_state *own)
{
    BUF_SCOPED value = { 0 };
    uint8_t id[ID_SIZE];
    struct copy_alias *a = add_alias(k, COPY_AS_FORMER);
    if (a == NULL) {
        return;
    }
    key_former_init(k->head->name, own, &a->key);
    const struct inventory_item *record = own_named(k->p, a->key.name);
    if (merge_state(record, &a->key.state, k->own->restriction, STORED_RESTORE, &value) != ERR_OK) {
        return; /* the objects remain as ordinary keys */
    }
    planner_add_record(k->p, (struct copy_step){ .item = k->head, .own = record, .alias = a },
                       buf_bytes(&value));
    for (struct inventory_item *i = k->head->next; i != NULL; i = i->next) {
        if (travels(k, i) && i->part != KEY_PARTS && key_part_id(own, i->version, i->part, id) &&
            planner_own(k->p, id) != NULL) {
            planner_add(k->p, (struct copy_step){ .action = COPY_RELABEL,
                                                  .item = i,
                                                  .own = planner_own(k->p, id),
                                                  .alias = a });
        }
    }
}

/* The members of a group need the same object ids. The key with the lower instance supplies them,
 * so that all clients agree, once a copy in the other direction has given it every version. */
static void take_ids(const struct named *k, const struct key_state *own)
{
    BUF_SCOPED value = { 0 };
    struct key_state moved = *own;
    memcpy(moved.instance, k->incoming.instance, ID_SIZE);
    if (own->latest > k->incoming.latest) {
        planner_omit_key(k->head);
    } else if (planner_ok(k->p, key_state_merge(&moved, &k->incoming, k->operation, &value))) {
        planner_add_record(k->p, (struct copy_step){ .item = k->head, .own = k->own },
                           buf_bytes(&value));
        keep_former(k, own);
    }
}

static void note_behavior(const struct named *k, const struct key_state *own)
{
    if (copy_reads_differently(own, &k->stored)) {
        planner_note(k->p, COPY_READS_DIFFERENTLY, k->head, (own->flags & KEY_FROM_VAULT) != 0);
    }
}

static void join(const struct named *k, const struct key_state *own)
{
    k->p->joins = true;
    note_behavior(k, own);
    if (k->restores) {
        planner_note(k->p, COPY_EQUAL, k->head, 0);
        planner_omit_key(k->head);
        return;
    }
    if (k->operation == STORED_SYNCHRONIZE && id_order(k->incoming.instance, own->instance) < 0) {
        take_ids(k, own);
        return;
    }
    struct copy_alias *a = add_alias(k, COPY_AS_EQUAL);
    if (a != NULL) {
        (void)snprintf(a->key.name, sizeof a->key.name, "%s", k->head->name);
        a->key.state = k->incoming;
        memcpy(a->key.state.instance, own->instance, ID_SIZE);
        store_as(k, a, COPY_EQUAL);
    }
}

static void plan_other_key(const struct named *k)
{
    struct key_state own;
    const size_t needs = k->p->needs.size;
    const bool equal = key_state_decode(buf_bytes(&k->own->value), &own) == ERR_OK &&
                       may_be_equal(k, &own) && is_equal(k, &own);
    if (k->p->needs.size > needs) {
        planner_omit_key(k->head);
    } else if (equal) {
        join(k, &own);
    } else {
        keep_both(k, NULL);
    }
}

/* -- one key on both sides, or a new one -- */

/* Notes what the key still cannot do after a restore. */
static void note_restored(const struct named *k, const struct key_state *result)
{
    uint8_t id[ID_SIZE];
    (void)key_part_id(result, result->latest, KEY_PART_KEY, id);
    if (result->latest > k->last && planner_own(k->p, id) == NULL) {
        planner_note(k->p, COPY_LATEST_MISSING, k->head, result->latest);
    }
    (void)key_part_id(result, result->latest + 1, KEY_PART_KEY, id);
    if (planner_was_destroyed(k->p, id)) {
        planner_note(k->p, COPY_LATER_DESTROYED, k->head, result->latest + 1);
    } else if (k->own == NULL) { /* the record is gone, and the tombstones may be too */
        planner_note(k->p, COPY_LATER_UNKNOWN, k->head, 0);
    }
}

static bool adds_parts(const struct named *k)
{
    for (const struct inventory_item *i = k->head->next; i != NULL; i = i->next) {
        if (copy_includes(i) && planner_own(k->p, i->id) == NULL) {
            return true;
        }
    }
    return false;
}

static void plan_merged(const struct named *k, struct bytes value)
{
    struct key_state result;
    const uint32_t wanted = k->restores ? k->first : k->incoming.min_decryption;
    if (!planner_ok(k->p, key_state_decode(value, &result))) {
        return;
    }
    k->p->objects++;
    note_behavior(k, &result);
    planner_add_record(k->p, (struct copy_step){ .item = k->head, .own = k->own }, value);
    if (!k->restores) {
        omit_outside(k->head, result.min_available, k->last);
    } else if (k->own != NULL && bytes_equal(value, buf_bytes(&k->own->value)) && !adds_parts(k)) {
        return;
    }
    if (k->operation != STORED_SYNCHRONIZE && result.min_decryption > wanted) {
        planner_add(k->p, (struct copy_step){ .action = COPY_REPORT,
                                              .report = COPY_MINIMUM_KEPT,
                                              .item = k->head,
                                              .number = result.min_decryption,
                                              .wanted = wanted });
    }
    if (k->restores) {
        note_restored(k, &result);
    }
}

static const struct inventory_item *first_difference(const struct named *k)
{
    for (const struct inventory_item *i = k->head->next; i != NULL; i = i->next) {
        if (travels(k, i) && i->part != KEY_PARTS && planner_differs(i, planner_own(k->p, i->id))) {
            if (k->own == NULL || i->version <= k->last) {
                return i;
            }
            return NULL;
        }
    }
    return NULL;
}

/* If two keyrings have rotated apart, and one has begun to bind the context, no single record suits
 * the ciphertexts of both, even if the versions that differ stay behind. */
static const struct inventory_item *other_binding(const struct named *k)
{
    struct key_state own;
    if (k->own == NULL || key_state_decode(buf_bytes(&k->own->value), &own) != ERR_OK) {
        return NULL;
    }
    const uint32_t shared = MIN(own.latest, k->incoming.latest);
    if (own.context_since == k->incoming.context_since ||
        (!key_binds_context(own.context_since, shared) &&
         !key_binds_context(k->incoming.context_since, shared))) {
        return NULL;
    }
    for (const struct inventory_item *i = k->head->next; i != NULL; i = i->next) {
        if (travels(k, i) && i->part == KEY_PART_KEY) {
            return i;
        }
    }
    return NULL;
}

static void leave_out(const struct named *k, enum err cause)
{
    planner_omit_key(k->head);
    if (cause == ERR_FULL) {
        planner_problem(k->p, COPY_TOO_MANY_VERSIONS, k->head, 0);
    } else if (cause == ERR_UNSUPPORTED || cause == ERR_BAD_CONTENT) {
        planner_problem(k->p, COPY_INVALID_SETTINGS, k->head, 0);
    } else if (cause != ERR_NOTFOUND) {
        k->p->error = cause;
    }
}

static bool target_knows_version(const struct named *k, uint32_t version)
{
    uint8_t id[ID_SIZE];
    return key_part_id(&k->incoming, version, KEY_PART_KEY, id) &&
           (planner_own(k->p, id) != NULL || planner_was_destroyed(k->p, id));
}

/* Reading all records for each single key would make a series of copies quadratic, so that takes a
 * trace of the key in the target. The loops run to their end, to state all needs in one round. */
static bool may_be_renamed(const struct named *k)
{
    bool found = false;
    for (const struct inventory_item *i = k->head->next; i != NULL; i = i->next) {
        found = planner_own(k->p, i->id) != NULL || found;
    }
    if (found || k->operation == STORED_SYNCHRONIZE) {
        return found;
    }
    if (k->p->target_is_listed || k->p->keys_are_listed) {
        return true;
    }
    for (uint32_t version = k->incoming.oldest; version <= k->incoming.latest + 1; version++) {
        found = target_knows_version(k, version) || found;
    }
    return found || (k->incoming.oldest > 1 && target_knows_version(k, 1));
}

static const struct inventory_item *find_renamed(const struct named *k)
{
    if (k->own != NULL || !may_be_renamed(k)) {
        return NULL;
    }
    return planner_renamed(k->p, k->head);
}

/* Two names must not share versions, because destroying either key would take both. */
static void plan_renamed(const struct named *k,
                         const struct inventory_item *record,
                         const struct inventory_item *different)
{
    struct key_state own;
    const bool is_complete = different == NULL && !adds_parts(k) &&
                             key_state_decode(buf_bytes(&record->value), &own) == ERR_OK &&
                             key_state_is_usable(&own);
    planner_restrict_renamed(k->p, k->head, record);
    if (!is_complete && k->operation != STORED_SYNCHRONIZE) {
        keep_both(k, different);
        return;
    }
    planner_add(k->p, (struct copy_step){ .action = COPY_REPORT,
                                          .report = COPY_OTHER_NAME,
                                          .item = k->head,
                                          .own = record,
                                          .problem = true });
    planner_omit_key(k->head);
}

static void plan_versions(const struct named *k)
{
    BUF_SCOPED value = { 0 };
    uint8_t first_id[ID_SIZE];
    const enum err e =
        merge_state(k->own, &k->incoming, k->head->restriction, k->operation, &value);
    const struct inventory_item *different = first_difference(k), *renamed = find_renamed(k);
    if (different == NULL) {
        different = other_binding(k);
    }
    (void)key_part_id(&k->incoming, 1, KEY_PART_KEY, first_id);
    if (e == ERR_CONFLICT) {
        plan_other_key(k);
    } else if (e != ERR_OK && (!k->restores || e == ERR_NOMEM)) {
        leave_out(k, e); /* unlike a backup, the source can be copied into another keyring */
    } else if (renamed != NULL) {
        plan_renamed(k, renamed, different);
    } else if (k->own == NULL && planner_label_taken(k->p, k->head, first_id)) {
        keep_both(k, NULL);
    } else if (e != ERR_OK || different != NULL) {
        keep_both(k, different);
    } else {
        plan_merged(k, buf_bytes(&value));
    }
}

void planner_named_key(struct copy_plan *p, struct inventory_item *head)
{
    struct named k = { .p = p,
                       .head = head,
                       .restores = p->operation == STORED_RESTORE,
                       .operation = p->operation,
                       .first = UINT32_MAX };
    if (!k.restores && !copy_includes(head)) {
        return; /* a restore selects a version without the key's record */
    }
    const size_t needs = p->needs.size;
    const enum err e = key_state_decode(planner_value(p, head), &k.stored);
    k.own = planner_own_record(p, head->id);
    if (p->needs.size > needs) {
        planner_omit_key(head);
    } else if (e != ERR_OK && !k.restores) {
        leave_out(&k, e);
    } else if (e != ERR_OK) { /* a later release may read the record, and its parts are ungrouped */
        if (copy_includes(head) && k.own == NULL) {
            planner_add(p, (struct copy_step){ .action = COPY_STORE, .item = head });
        }
    } else if (k.restores) {
        const bool selected = select_restored(&k);
        report_damaged_parts(&k);
        if (selected) {
            plan_versions(&k);
        }
    } else if (select_copied(&k)) {
        plan_versions(&k);
    }
}
