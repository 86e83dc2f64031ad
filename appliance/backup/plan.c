/* SPDX-License-Identifier: Apache-2.0 */
/* Compares the keys of a backup with those of the live keyring. */
#include "appliance/backup/plan.h"
#include "base/text.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

static void drop_side(struct plan_side *side)
{
    struct plan_object *objects = (void *)side->objects.data;
    for (size_t i = 0; i < side->objects.size / sizeof *objects; i++) {
        buf_drop(&objects[i].blob);
    }
    buf_drop(&side->objects);
    inventory_drop(&side->inventory);
}

void restore_plan_drop(struct restore_plan *p)
{
    while (p->settings != NULL) {
        struct plan_settings *s = p->settings;
        p->settings = s->next;
        buf_drop(&s->value);
        free(s);
    }
    drop_side(&p->backup);
    drop_side(&p->live);
    buf_drop(&p->new_labels);
    free(p->names);
}

enum err restore_plan_add(const struct restore_plan *p,
                          struct plan_side *side,
                          const struct plan_inspected *o)
{
    struct plan_object added = { .damaged = o->tag.size != ID_SIZE, .handle = o->handle };
    TRY(inventory_add(&side->inventory, o->id, o->attributes));
    struct inventory_item *item = &side->inventory.item[side->inventory.count - 1];
    if (!added.damaged) {
        memcpy(added.tag, o->tag.data, ID_SIZE);
    }
    added.names = restore_select_object(p->names, item, o->attributes);
    TRY(buf_append(&side->objects, bytes_of(&added, sizeof added),
                   sizeof added * LIMIT_OBJECTS_PER_KEYRING));
    TRY(o->value.size > 0 ? buf_append(&item->value, o->value, LIMIT_BLOB) : ERR_OK);
    return item->kind == STORED_KEY_STATE
               ? buf_append(&plan_object_of(side, item)->blob, o->blob, LIMIT_BLOB)
               : ERR_OK;
}

/* -- the live keyring -------------------------------------------------------------------------- */

struct live {
    const struct inventory_item *item; /* NULL if the keyring lacks the object */
    const struct plan_object *object;
};

static struct live find_live(const struct restore_plan *p, const uint8_t id[ID_SIZE])
{
    const struct plan_side *const sides[] = { &p->live, &p->backup };
    for (size_t i = 0; i < 2; i++) {
        const struct inventory_item *item = inventory_find(&sides[i]->inventory, id);
        if (item != NULL && plan_object_of(sides[i], item)->handle != 0) {
            return (struct live){ item, plan_object_of(sides[i], item) };
        }
    }
    return (struct live){ NULL, NULL };
}

static struct live find_live_settings(const struct restore_plan *p, const char *name)
{
    uint8_t id[ID_SIZE];
    stored_record_id(bytes_of_text(stored_row(STORED_KEY_STATE)->space), bytes_of_text(name), id);
    return find_live(p, id);
}

/* Whether the live keyring has another value under the id of this item of the backup. */
static bool differs(const struct restore_plan *p, const struct inventory_item *item)
{
    const struct live live = find_live(p, item->id);
    return live.item != NULL &&
           memcmp(live.object->tag, plan_object_of(&p->backup, item)->tag, ID_SIZE) != 0;
}

static enum err index_new_labels(struct restore_plan *p)
{
    for (size_t i = 0; i < p->live.inventory.count; i++) {
        const struct inventory_item *item = &p->live.inventory.item[i];
        if (!inventory_is_key(item) || item->name[0] == '\0' ||
            inventory_find(&p->backup.inventory, item->id) != NULL) {
            continue;
        }
        TRY(buf_append(&p->new_labels, bytes_of(&item->name, sizeof(char *)),
                       sizeof(char *) * LIMIT_OBJECTS_PER_KEYRING));
    }
    if (p->new_labels.size > 0) {
        qsort(p->new_labels.data, p->new_labels.size / sizeof(char *), sizeof(char *), text_order);
    }
    return ERR_OK;
}

static bool is_label_taken(const struct restore_plan *p, const char *label)
{
    return p->new_labels.size > 0 &&
           bsearch(&label, p->new_labels.data, p->new_labels.size / sizeof(char *), sizeof(char *),
                   text_order) != NULL;
}

/* -- single objects ---------------------------------------------------------------------------- */

/* Whether a live object's KMIP attributes have changed since the backup. */
static bool has_new_attributes(const struct restore_plan *p, const uint8_t subject[ID_SIZE])
{
    char hex[2 * ID_SIZE + 1];
    uint8_t id[ID_SIZE];
    stored_record_id(bytes_of_text(stored_row(STORED_KMIP_STATE)->space),
                     bytes_of_text(hex_from(bytes_of(subject, ID_SIZE), hex)), id);
    const struct inventory_item *state = inventory_find(&p->backup.inventory, id);
    return state != NULL && differs(p, state) && find_live(p, subject).item != NULL;
}

/* Decides whether to restore a KMIP name record. A name removed from a live object stays removed,
 * and a live record whose object no longer exists is replaced. */
static void plan_kmip_name(struct restore_plan *p, const struct inventory_item *item)
{
    struct plan_object *o = plan_object_of(&p->backup, item);
    const struct live live = find_live(p, item->id);
    uint8_t subject[ID_SIZE], holder[ID_SIZE];
    char hex[2 * ID_SIZE + 1];
    if (item->head == item || !inventory_subject(item, subject) || has_new_attributes(p, subject)) {
        return;
    }
    if (live.item == NULL) {
        o->write = true;
    } else if (!differs(p, item)) {
        return;
    } else if (!inventory_subject(live.item, holder) || find_live(p, holder).item == NULL) {
        o->write = true;
        o->replaces = live.object->handle;
    } else if (find_live(p, subject).item == NULL) {
        restore_report_add(&p->problems,
                           "conflict: the KMIP name '%s' now belongs to another object, so use the "
                           "restored one by its id %s",
                           item->name, hex_from(bytes_of(subject, ID_SIZE), hex));
    }
}

static void plan_object(struct restore_plan *p, const struct inventory_item *item)
{
    struct plan_object *o = plan_object_of(&p->backup, item);
    const enum stored_action action = stored_row(item->kind)->action[STORED_RESTORE];
    const bool absent = find_live(p, item->id).item == NULL;
    char hex[2 * ID_SIZE + 1];
    if (o->names == 0 || action == STORED_DO_SKIP) {
        return;
    }
    if (action == STORED_DO_REPORT) {
        p->credentials += absent ? 1 : 0;
    } else if (o->damaged && absent) {
        restore_report_add(&p->problems, "left out object %s, which is damaged in the backup",
                           hex_from(bytes_of(item->id, ID_SIZE), hex));
        p->effective |= o->names;
    } else if (item->kind == STORED_KMIP_NAME || item->kind == STORED_KMIP_PUBLIC_NAME) {
        plan_kmip_name(p, item);
    } else {
        o->write = absent;
    }
    p->effective |= o->write ? o->names : 0;
}

/* -- named keys -------------------------------------------------------------------------------- */

static enum err add_settings(struct restore_plan *p)
{
    struct plan_settings *s = calloc(1, sizeof *s);
    if (s == NULL) {
        return ERR_NOMEM;
    }
    s->next = p->settings;
    p->settings = s;
    return ERR_OK;
}

/* Merges `incoming` with the live settings into s->value, or returns ERR_CONFLICT or ERR_FULL. */
static enum err merge_settings(struct plan_settings *s,
                               struct live live,
                               const struct key_state *incoming)
{
    struct key_state own;
    if (live.item == NULL) {
        return key_state_encode(incoming, &s->value);
    }
    if (key_state_decode(buf_bytes(&live.item->value), &own) != ERR_OK) {
        return ERR_CONFLICT;
    }
    TRY(key_state_merge(&own, incoming, STORED_RESTORE, &s->value));
    s->blob = buf_bytes(&live.object->blob);
    s->replaces = live.object->handle;
    if (bytes_equal(buf_bytes(&s->value), buf_bytes(&live.item->value))) {
        buf_drop(&s->value);
    }
    return ERR_OK;
}

struct named {
    const struct inventory_item *head;
    struct key_state state;                 /* the key's settings in the backup */
    uint64_t names;                         /* bits of the --key names that select any part */
    uint32_t first, last;                   /* range of the selected versions */
    const struct inventory_item *different; /* the first part whose live value differs */
};

static void survey(const struct restore_plan *p, struct named *k)
{
    k->first = UINT32_MAX;
    for (const struct inventory_item *i = k->head->next; i != NULL; i = i->next) {
        const uint64_t names = plan_object_of(&p->backup, i)->names;
        if (i->part == KEY_PARTS || i->version > k->state.latest) {
            continue;
        }
        if (k->different == NULL && differs(p, i)) {
            k->different = i;
        }
        if (names != 0) {
            k->names |= names;
            k->first = MIN(k->first, i->version);
            k->last = MAX(k->last, i->version);
        }
    }
}

/* Reports damaged parts of a key. They have no attributes, so they are found by derived id. */
static void report_damaged_parts(struct restore_plan *p, const struct named *k)
{
    uint8_t id[ID_SIZE];
    const uint64_t all = plan_object_of(&p->backup, k->head)->names;
    const uint32_t last = all != 0 ? k->state.latest : k->last;
    for (uint32_t version = all != 0 ? k->state.oldest : k->first; version <= last; version++) {
        for (enum key_part part = KEY_PART_KEY; part < KEY_PARTS; part++) {
            const struct inventory_item *item = key_part_id(&k->state, version, part, id)
                                                    ? inventory_find(&p->backup.inventory, id)
                                                    : NULL;
            if (item != NULL && plan_object_of(&p->backup, item)->damaged &&
                find_live(p, id).item == NULL) {
                restore_report_add(&p->problems, "a part of '%s@%u' is damaged in the backup",
                                   k->head->name, version);
                p->effective |= all | k->names;
            }
        }
    }
}

static enum err plan_conflict_copy(struct restore_plan *p,
                                   const struct named *k,
                                   struct plan_settings *s)
{
    struct key_conflict copy;
    uint8_t id[ID_SIZE];
    memcpy(s->conflict.instance, k->state.instance, ID_SIZE);
    memcpy(s->conflict.name, k->head->name, strnlen(k->head->name, STORED_NAME_MAX));
    if (k->different != NULL) {
        s->conflict.has_fingerprint = 1;
        memcpy(s->conflict.fingerprint, k->different->fingerprint, STORED_FINGERPRINT);
    }
    TRY(restore_conflict_derive(bytes_of(&s->conflict, sizeof s->conflict), k->state, &copy));
    memcpy(s->copy_name, copy.name, sizeof s->copy_name);
    s->refusal = merge_settings(s, find_live_settings(p, copy.name), &copy.state);
    s->renames = s->replaces == 0;
    s->is_copy = p->has_copies = true;
    p->effective |= k->names;
    for (const struct inventory_item *i = k->head->next; i != NULL; i = i->next) {
        if (i->part == KEY_PARTS || i->version > k->state.latest) {
            continue;
        }
        key_part_derive_id(copy.state.instance, i->version, i->part, id);
        const struct inventory_item *present = find_live(p, id).item;
        if (present != NULL &&
            memcmp(present->fingerprint, i->fingerprint, STORED_FINGERPRINT) != 0) {
            s->refusal = ERR_EXISTS;
        }
        plan_object_of(&p->backup, i)->write = present == NULL;
        plan_object_of(&p->backup, i)->copy = s;
    }
    return ERR_OK;
}

/* The record of a deleted key is gone, and its tombstones may be too. */
static void note_unknown_versions(struct restore_plan *p)
{
    if (strstr(p->notes.text, REPORT_LATER_VERSIONS) == NULL) {
        restore_report_add(&p->notes, REPORT_LATER_VERSIONS);
    }
}

/* Adds notes on what the key still cannot do after the restore. */
static void add_notes(struct restore_plan *p, const struct named *k, const struct key_state *result)
{
    uint8_t id[ID_SIZE];
    if (result->min_decryption > k->first) {
        restore_report_add(
            &p->notes,
            "key '%s' keeps its minimum decryption version %u: lower it to use older versions",
            k->head->name, result->min_decryption);
    }
    (void)key_part_id(result, result->latest, KEY_PART_KEY, id);
    if (result->latest > k->last && find_live(p, id).item == NULL) {
        restore_report_add(
            &p->notes,
            "key '%s' cannot encrypt, sign or rotate until you restore its latest version, %u",
            k->head->name, result->latest);
    }
    (void)key_part_id(result, result->latest + 1, KEY_PART_KEY, id);
    if (p->was_destroyed(p->arg, id)) {
        restore_report_add(&p->notes,
                           "'%s@%u' is newer than this backup: restore it from a later one before "
                           "a rotation reuses its number",
                           k->head->name, result->latest + 1);
    } else if (find_live(p, k->head->id).item == NULL) {
        note_unknown_versions(p);
    }
}

static enum err plan_versions(struct restore_plan *p, const struct named *k)
{
    struct key_state incoming = k->state, result;
    const struct live live = find_live(p, k->head->id);
    TRY(add_settings(p));
    struct plan_settings *s = p->settings;
    s->blob = buf_bytes(&plan_object_of(&p->backup, k->head)->blob);
    /* A deleted key keeps its latest version number, so that a rotation cannot reuse it. */
    key_state_narrow(&incoming, k->first, live.item != NULL ? k->last : incoming.latest);
    const bool conflicts =
        (k->different != NULL && (live.item == NULL || k->different->version <= k->last)) ||
        (live.item == NULL && is_label_taken(p, k->head->name));
    const enum err e = conflicts ? ERR_CONFLICT : merge_settings(s, live, &incoming);
    if (e == ERR_CONFLICT || e == ERR_FULL) {
        return plan_conflict_copy(p, k, s);
    }
    TRY(e);
    bool changes = s->value.size > 0;
    p->effective |= changes ? k->names : 0;
    TRY(key_state_decode(buf_bytes(changes || live.item == NULL ? &s->value : &live.item->value),
                         &result));
    for (const struct inventory_item *i = k->head->next; i != NULL; i = i->next) {
        plan_object(p, i);
        changes = changes || plan_object_of(&p->backup, i)->write;
    }
    if (changes) {
        add_notes(p, k, &result);
    }
    return ERR_OK;
}

static enum err plan_named(struct restore_plan *p, struct named *k)
{
    k->state.flags &= ~(unsigned)KEY_DELETING;
    survey(p, k);
    report_damaged_parts(p, k);
    if (k->names != 0) {
        return plan_versions(p, k);
    }
    for (const struct inventory_item *i = k->head->next; i != NULL; i = i->next) {
        plan_object(p, i);
    }
    return ERR_OK;
}

/* -- ordinary keys ----------------------------------------------------------------------------- */

static bool was_named(const struct restore_plan *p, const char *label)
{
    uint8_t id[ID_SIZE];
    stored_record_id(bytes_of_text(stored_row(STORED_KEY_STATE)->space), bytes_of_text(label), id);
    return p->was_destroyed(p->arg, id);
}

/* Handles an ordinary key whose label is now in use. If a named key adopted it as version 1 after
 * the backup, makes that version usable again; otherwise reports the conflict. */
static enum err plan_label(struct restore_plan *p, const struct inventory_item *key)
{
    const struct plan_object *o = plan_object_of(&p->backup, key);
    const struct live live = find_live_settings(p, key->name);
    struct key_state state;
    char hex[2 * ID_SIZE + 1];
    if (live.item != NULL && key_state_decode(buf_bytes(&live.item->value), &state) == ERR_OK &&
        memcmp(state.adopted, key->id, ID_SIZE) == 0 && state.latest <= KEY_VERSIONS_MAX) {
        state.min_available = 0;
        state.min_decryption = 1;
        TRY(add_settings(p));
        TRY(merge_settings(p->settings, live, &state));
        p->effective |= p->settings->value.size > 0 ? o->names : 0;
    } else if (o->write && (live.item != NULL || is_label_taken(p, key->name))) {
        /* PKCS#11 allows equal labels, but a named key would hide this one. */
        restore_report_add(live.item != NULL ? &p->problems : &p->notes,
                           "conflict: another key now has the label '%.255s', so use the restored "
                           "one by its id %s",
                           key->name, hex_from(bytes_of(key->id, ID_SIZE), hex));
    } else if (o->write && was_named(p, key->name)) {
        note_unknown_versions(p);
    }
    return ERR_OK;
}

static enum err plan_ordinary(struct restore_plan *p, const struct inventory_item *head)
{
    char hex[2 * ID_SIZE + 1];
    for (const struct inventory_item *i = head; i != NULL; i = i->next) {
        const uint64_t names = plan_object_of(&p->backup, i)->names;
        if (names != 0 && (inventory_is_key(i) || i->kind == STORED_PUBLIC_KEY) && differs(p, i)) {
            restore_report_add(
                &p->problems,
                "conflict: left out key '%.255s', because object %s now has another value: restore "
                "a copy of the keyring with --label and --with-destroyed",
                head->name, hex_from(bytes_of(i->id, ID_SIZE), hex));
            p->effective |= names;
            return ERR_OK;
        }
    }
    for (const struct inventory_item *i = head; i != NULL; i = i->next) {
        plan_object(p, i);
    }
    return inventory_is_key(head) && plan_object_of(&p->backup, head)->names != 0
               ? plan_label(p, head)
               : ERR_OK;
}

enum err restore_plan_make(struct restore_plan *p)
{
    TRY(inventory_group(&p->live.inventory));
    TRY(index_new_labels(p));
    restore_select_keys(p);
    for (size_t i = 0; i < p->backup.inventory.count; i++) {
        const struct inventory_item *item = &p->backup.inventory.item[i];
        struct named k = { .head = item };
        if (item->head != item) {
            continue;
        }
        const bool named = item->kind == STORED_KEY_STATE &&
                           key_state_decode(buf_bytes(&item->value), &k.state) == ERR_OK;
        TRY(named ? plan_named(p, &k) : plan_ordinary(p, item));
    }
    return ERR_OK;
}
