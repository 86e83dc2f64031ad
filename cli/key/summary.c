/* SPDX-License-Identifier: Apache-2.0 */
/* Reads a keyring's inventory, and summarizes the objects of each key. */
#include "cli/key/summary.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "base/os/command.h"
#include "cli/format.h"
#include "cli/key/first.h"
#include "cli/key/held.h"
#include "client/guard.h"
#include "client/named/record.h"
#include "client/named/scan.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/restriction.h"
#include "proto/key/template.h"
#include "proto/stored/key_limits.h"

/* The attributes of one object that a row needs. */
struct detail {
    struct key_type type;
    uint64_t class;
    struct client_guard guard;
    bool assigned, destroyable;
    uint32_t restriction;
    struct key_custody custody;
    char end_date[sizeof "2030-12-31"];
};

void key_summaries_drop(struct key_summaries *k)
{
    inventory_drop(&k->inventory);
    buf_drop(&k->details);
    free(k->order);
}

/* -- reading -- */

struct reading {
    struct key_summaries *k;
    const struct client_guards *guards;
    enum err error;
};

static bool take_object(void *arg, const struct ringkeep_object *o)
{
    struct reading *r = arg;
    const struct bytes list = bytes_of(o->attributes, o->attributes_size);
    struct detail d = { .type = key_type_of(list), .class = UINT64_MAX, .destroyable = true };
    struct bytes date;
    (void)!template_get_u64(list, CKA_CLASS, &d.class);
    (void)!template_get_bool(list, CKA_RINGKEEP_ASSIGNED, &d.assigned);
    (void)!template_get_bool(list, CKA_DESTROYABLE, &d.destroyable);
    d.restriction = restriction_shown(restriction_of(list));
    d.custody = key_custody_of(list);
    (void)client_guard_of(r->guards, o->object_id, list, &d.guard);
    if (template_get(list, CKA_END_DATE, &date) == ERR_OK && date.size == 8 && date.data[0] > '0') {
        const char *digits = (const char *)date.data;
        (void)snprintf(d.end_date, sizeof d.end_date, "%.4s-%.2s-%.2s", digits, digits + 4,
                       digits + 6);
    }
    r->error = inventory_add(&r->k->inventory, o->object_id, list);
    if (r->error == ERR_OK) {
        r->error = buf_append(&r->k->details, bytes_of(&d, sizeof d),
                              sizeof d * LIMIT_OBJECTS_PER_KEYRING);
    }
    return r->error == ERR_OK;
}

struct states {
    struct inventory *v;
    size_t next; /* the item after the last record that was read */
};

/* A damaged or deleted record is skipped, so that the rest are listed. */
static enum err take_state(void *arg, size_t index, enum err e, struct bytes value)
{
    struct states *x = arg;
    (void)index;
    while (x->v->item[x->next].kind != STORED_KEY_STATE) {
        x->next++;
    }
    struct inventory_item *item = &x->v->item[x->next++];
    if (e == ERR_NOTFOUND || e == ERR_BAD_CONTENT || e == ERR_TOO_LARGE ||
        value.size > STORED_VALUE_MAX) {
        return ERR_OK;
    }
    TRY(e);
    return buf_append(&item->value, value, STORED_VALUE_MAX);
}

/* Reads the records of the named keys. */
static enum err read_states(const struct record_store *store, struct inventory *v)
{
    BUF_SCOPED ids = { 0 };
    for (size_t i = 0; i < v->count; i++) {
        if (v->item[i].kind == STORED_KEY_STATE) {
            TRY(buf_append(&ids, bytes_of(v->item[i].id, ID_SIZE), v->count * ID_SIZE));
        }
    }
    return record_read_values(store, buf_bytes(&ids), take_state, &(struct states){ .v = v });
}

/* Reads the KMIP records of the keys whose value a client can have. */
static void read_custodies(const struct record_store *store, struct key_summaries *k)
{
    const struct inventory *v = &k->inventory;
    struct detail *details = (struct detail *)(void *)k->details.data;
    for (size_t i = 0; i < v->count; i++) {
        uint8_t id[ID_SIZE];
        if (v->item[i].kind != STORED_KMIP_STATE || !inventory_subject(&v->item[i], id)) {
            continue;
        }
        const struct inventory_item *key = inventory_find(v, id);
        struct key_custody *custody = key == NULL ? NULL : &details[key - v->item].custody;
        if (custody != NULL && (custody->imported || custody->readable)) {
            key_custody_read(store, id, custody);
        }
    }
}

static bool has_row(const struct inventory_item *item)
{
    const struct stored_row *row = stored_row(item->kind);
    return item->head == item && row->owner != STORED_OWNER_KEYRING &&
           (row->space == NULL || item->kind == STORED_KEY_STATE);
}

static int by_name(const void *a, const void *b, void *arg)
{
    const struct inventory_item *items = arg, *one = &items[*(const size_t *)a],
                                *two = &items[*(const size_t *)b];
    const int order = os_compare_names(one->name, two->name);
    if (order != 0) {
        return order;
    }
    return memcmp(one->id, two->id, ID_SIZE);
}

enum err key_summaries_read(struct ringkeep_client *c,
                            const uint8_t keyring_id[ID_SIZE],
                            bool linearizable,
                            struct key_summaries *out)
{
    CLIENT_GUARDS_SCOPED guards = { 0 };
    BUF_SCOPED heads = { 0 };
    struct reading r = { out, &guards, ERR_OK };
    struct inventory *v = &out->inventory;
    TRY(client_guards_read(c, keyring_id, &guards));
    if (out->first > 0) {
        const struct key_first q = { out->first, linearizable, take_object, &r };
        TRY(key_first_read(&(struct record_store){ c, keyring_id }, &q, &heads));
    } else {
        TRY(record_list_objects(&(struct record_store){ c, keyring_id }, linearizable, take_object,
                                &r));
    }
    TRY(r.error);
    TRY(read_states(&(struct record_store){ c, keyring_id }, v));
    TRY(inventory_group(v));
    read_custodies(&(struct record_store){ c, keyring_id }, out);
    out->order = calloc(v->count + 1, sizeof *out->order);
    if (out->order == NULL) {
        return ERR_NOMEM;
    }
    for (size_t at = 0; at < heads.size && out->count < v->count; at += ID_SIZE) {
        const struct inventory_item *head = inventory_find(v, heads.data + at);
        if (head != NULL && has_row(head)) {
            out->order[out->count++] = (size_t)(head - v->item);
        }
    }
    if (out->first > 0) {
        return ERR_OK;
    }
    for (size_t i = 0; i < v->count; i++) {
        if (has_row(&v->item[i])) {
            out->order[out->count++] = i;
        }
    }
    os_sort(out->order, out->count, sizeof *out->order, by_name, v->item);
    return ERR_OK;
}

/* -- rows -- */

struct tally {
    const struct inventory_item *newest; /* the newest version, or else the key's first item */
    struct client_guard guard;           /* guards of the newest version that has any */
    unsigned objects, certificates, versions;
    unsigned approved, bound, assigned, permanent; /* number of versions with each guard */
    unsigned protected, decrypt_only, disabled, denied, unbound;
};

static const struct detail *detail_of(const struct key_summaries *k,
                                      const struct inventory_item *item)
{
    return (const struct detail *)(const void *)k->details.data + (item - k->inventory.item);
}

static void count_version(struct tally *t, const struct detail *d)
{
    t->versions++;
    t->protected += (d->restriction & RESTRICTION_PROTECTED) != 0;
    t->decrypt_only += (d->restriction & RESTRICTION_DECRYPT_ONLY) != 0;
    t->disabled += (d->restriction & RESTRICTION_DISABLED) != 0;
    if (d->assigned) {
        t->assigned++;
    }
    if (!d->destroyable) {
        t->permanent++;
    }
    if (d->guard.need > 0) {
        t->approved++;
        t->guard.need = d->guard.need;
        t->guard.approvers = d->guard.approvers;
    }
    if (d->guard.module[0] != '\0') {
        t->bound++;
        memcpy(t->guard.module, d->guard.module, sizeof t->guard.module);
    }
}

static struct tally count_objects(const struct key_summaries *k,
                                  const struct inventory_item *head,
                                  const struct key_state *state)
{
    struct tally t = { .newest = head };
    for (const struct inventory_item *item = head; item != NULL; item = item->next) {
        t.objects++;
        if (stored_is_record(item->kind)) {
            continue;
        }
        if (item != head && item->kind == STORED_CERTIFICATE) {
            t.certificates++;
        }
        if (item == head || (item->part == KEY_PART_KEY && item->version <= state->latest)) {
            const uint32_t flags = item->restriction.flags;
            t.denied +=
                (flags & (RESTRICTION_DENIED | RESTRICTION_PROTECTED)) == RESTRICTION_DENIED;
            t.unbound += state->latest > 0 && !key_limits_hold(flags, state, item->version);
            t.newest = item;
            count_version(&t, detail_of(k, item));
        }
    }
    return t;
}

static void put_text(json_t *row, const char *field, const char *text)
{
    char clean[STORED_NAME_MAX + 1];
    (void)snprintf(clean, sizeof clean, "%s", text);
    output_clean(clean);
    /* NULL for invalid UTF-8 */
    json_t *value = NULL;
    if (clean[0] != '\0') {
        value = json_string(clean);
    }
    (void)json_object_set_new(row, field, value == NULL ? json_null() : value);
}

/* Adds a numeric field, with null in place of 0. */
/* Scripts get the deletion setting. A terminal and the web console get what the core enforces. */
static json_t *guards_of(const struct tally *t, bool deletion_denied, bool for_terminal)
{
    const bool only_denied = deletion_denied && t->protected < t->versions;
    char quorum[32];
    (void)snprintf(quorum, sizeof quorum, "%u of %u", t->guard.need, t->guard.approvers);
    const struct {
        unsigned versions;
        const char *text, *detail;
    } guards[] = {
        { t->disabled, "disabled", "" },
        { t->decrypt_only, "decrypt-only", "" },
        { t->approved, "approval ", quorum },
        { t->bound, "module ", t->guard.module },
        { t->assigned, "authorization data", "" },
        { t->protected, "protected", "" },
        { only_denied && !for_terminal ? t->versions : MAX(t->denied, t->permanent), "no deletion",
          "" },
        { for_terminal ? t->unbound : 0, "settings not enforced", "" },
    };
    json_t *all = json_array();
    for (size_t i = 0; i < sizeof guards / sizeof guards[0]; i++) {
        if (guards[i].versions > 0) {
            (void)json_array_append_new(
                all, json_sprintf("%s%s%s", guards[i].text, guards[i].detail,
                                  guards[i].versions < t->versions ? " (some versions)" : ""));
        }
    }
    return all;
}

static const char *problem_of(const struct key_state *state, const struct tally *t)
{
    if (state->oldest == 0) {
        return "settings unreadable";
    }
    if (!key_state_is_usable(state)) {
        if (state->latest == 0) {
            return "being created";
        }
        if ((state->flags & KEY_DELETING) != 0) {
            return "being deleted";
        }
        return (state->flags & KEY_RETURNING) != 0 ? "being restored" : "being imported";
    }
    if (t->versions <= state->latest - state->oldest) {
        return "versions missing";
    }
    return "";
}

/* Adds the version range and rotation times. `state` is all zero unless this is a named key. */
static void put_versions(json_t *row, const struct key_state *state, bool is_key)
{
    const bool named = state->latest > 0;
    format_put_nonzero(row, "oldest_version", named ? state->oldest : is_key);
    format_put_nonzero(row, "latest_version", named ? state->latest : is_key);
    format_put_nonzero(row, "created", named ? key_state_created(state, state->oldest) : 0);
    format_put_nonzero(row, "rotated",
                       state->latest > 1 ? key_state_created(state, state->latest) : 0);
    format_put_nonzero(row, "next_rotation",
                       state->period_s > 0 ? state->rotated_s + state->period_s : 0);
}

struct key_usage key_summaries_usage(const struct key_summaries *k,
                                     size_t index,
                                     const struct client_uses *uses)
{
    const struct inventory_item *head = &k->inventory.item[k->order[index]];
    struct key_usage usage = { .all = uses, .trimmed = head->kind == STORED_KEY_STATE };
    for (const struct inventory_item *item = head; item != NULL; item = item->next) {
        const struct detail *d = detail_of(k, item);
        const uint64_t class = d->class;
        if (stored_is_record(item->kind) || (item != head && class == CKO_CERTIFICATE)) {
            continue;
        }
        key_usage_add(&usage, item->id);
        usage.is_secret = usage.is_secret || class == CKO_PRIVATE_KEY || class == CKO_SECRET_KEY;
        usage.held = usage.held || key_is_held(&d->custody, uses, item->id);
        usage.restricted = usage.restricted || (d->restriction & RESTRICTION_USE) != 0;
        usage.trimmed = usage.trimmed && item->version > 1;
    }
    return usage;
}

static void put_usage(json_t *row, struct key_usage usage)
{
    if (json_is_null(json_object_get(row, "created"))) {
        format_put_nonzero(row, "created", usage.created_s);
    }
    if (usage.all->counted) {
        (void)json_object_set_new(row, "uses", json_integer((json_int_t)usage.use.count));
    }
    key_usage_put(&usage, row);
    key_usage_put_holder(&usage, row);
}

json_t *key_summaries_row(const struct key_summaries *k,
                          size_t index,
                          const struct client_uses *uses)
{
    const struct inventory_item *head = &k->inventory.item[k->order[index]];
    const bool named = head->kind == STORED_KEY_STATE;
    struct key_state state;
    char id[2 * ID_SIZE + 1];
    if (!named || key_state_decode(buf_bytes(&head->value), &state) != ERR_OK) {
        state = (struct key_state){ 0 };
    }
    const struct tally t = count_objects(k, head, &state);
    const struct detail *d = detail_of(k, t.newest);
    json_t *row = json_object();
    put_text(row, "label", head->name);
    put_text(row, "object", hex_from(bytes_of(t.newest->id, ID_SIZE), id));
    put_text(row, "class",
             stored_is_record(t.newest->kind) ? stored_row(head->kind)->noun
                                              : key_class_name(d->class));
    key_listing_type(row, d->type, state.type, (state.flags & KEY_DERIVED) != 0);
    if ((state.flags & KEY_DERIVED) != 0 || strcmp(state.type, "hmac") == 0) {
        put_text(row, "type", state.type); /* the attributes would only show "generic" */
    }
    put_versions(row, &state, d->class == CKO_SECRET_KEY || d->class == CKO_PRIVATE_KEY);
    put_text(row, "end_date", d->end_date);
    const bool denied = named && (state.flags & KEY_DELETION_ALLOWED) == 0;
    (void)json_object_set_new(row, "guards", guards_of(&t, denied, k->for_terminal));
    (void)json_object_set_new(row, "effective_guards", guards_of(&t, denied, true));
    put_text(row, "state", d->class >= CKO_PUBLIC_KEY ? restriction_use_name(d->restriction) : "");
    (void)json_object_set_new(row, "protected",
                              json_boolean(t.protected > 0 && t.protected == t.versions));
    put_text(row, "problem", named ? problem_of(&state, &t) : "");
    format_put_nonzero(row, "objects", t.objects);
    (void)json_object_set_new(row, "certificates", json_integer(t.certificates));
    (void)json_object_set_new(row, "named", json_boolean(state.latest > 0));
    put_usage(row, key_summaries_usage(k, index, uses));
    return row;
}
