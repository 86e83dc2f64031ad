/* SPDX-License-Identifier: Apache-2.0 */
/* Fetches the objects that may belong to a key. proto/stored/inventory.c decides which ones do. */
#include "client/named/gather.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "client/base/text.h"
#include "client/guard.h"
#include "client/named/scan.h"
#include "client/route.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/restriction.h"
#include "proto/key/template.h"
#include "proto/stored/kmip_state.h"

struct gathering {
    const struct record_store *store;
    struct inventory *v;
    struct client_guards guards;
    struct buf attributes;            /* attributes of the last object fetched by id */
    uint8_t part[KEY_PARTS][ID_SIZE]; /* object ids of the version being fetched */
    enum err error;
};
static void gathering_drop(struct gathering *g)
{
    client_guards_drop(&g->guards);
    buf_drop(&g->attributes);
}
#define GATHERING_SCOPED __attribute__((cleanup(gathering_drop))) struct gathering

static struct inventory_item *last_item(const struct gathering *g)
{
    return &g->v->item[g->v->count - 1];
}

static enum err add(struct gathering *g, const uint8_t *id, struct bytes attributes)
{
    bool destroyable = true, assigned = false;
    (void)!template_get_bool(attributes, CKA_DESTROYABLE, &destroyable);
    (void)!template_get_bool(attributes, CKA_RINGKEEP_ASSIGNED, &assigned);
    TRY(inventory_add(g->v, id, attributes));
    last_item(g)->tag = (destroyable ? 0u : NAMED_UNDESTROYABLE) |
                        (assigned ? NAMED_ASSIGNED : 0u) |
                        (client_guard_of(&g->guards, id, attributes, NULL) ? NAMED_GUARDED : 0u);
    if ((restriction_of(attributes).flags & RESTRICTION_PROTECTED) != 0) {
        last_item(g)->tag |= NAMED_PROTECTED;
    }
    return ERR_OK;
}

static bool on_listed(void *arg, const struct ringkeep_object *o)
{
    struct gathering *g = arg;
    g->error = add(g, o->object_id, bytes_of(o->attributes, o->attributes_size));
    return g->error == ERR_OK;
}

static enum err unless_absent(enum err e)
{
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}

/* A record that was deleted since it was listed is ignored. */
static enum err read_value(const struct record_store *s, struct inventory_item *item)
{
    const enum err e = record_read_value(s, item->id, bytes_of(NULL, 0), &item->value);
    if (e == ERR_NOTFOUND) {
        item->tag |= NAMED_IGNORED;
    }
    if (e == ERR_BAD_CONTENT) {
        return ERR_OK;
    }
    return unless_absent(e);
}

static enum err list_all(struct gathering *g)
{
    TRY(record_list_objects(g->store, true, on_listed, g));
    return g->error;
}

enum err named_gather_index(const struct record_store *s, struct inventory *v)
{
    GATHERING_SCOPED g = { .store = s, .v = v };
    TRY(list_all(&g));
    return inventory_group(v);
}

enum err named_gather_all(const struct record_store *s, struct inventory *v)
{
    GATHERING_SCOPED g = { .store = s, .v = v };
    TRY(client_guards_read(s->client, s->keyring_id, &g.guards));
    TRY(list_all(&g));
    for (size_t i = 0; i < v->count; i++) {
        if (inventory_needs_value(v->item[i].kind)) {
            TRY(read_value(s, &v->item[i]));
        }
    }
    return inventory_group(v);
}

/* -- by id -- */

static enum err find(struct gathering *g, const uint8_t *id)
{
    struct ringkeep_object o;
    return record_find(g->store, id, g->v->count == 0 ? RINGKEEP_LINEARIZABLE : 0, &g->attributes,
                       &o);
}

static enum err fetch_record(struct gathering *g, enum stored_kind kind, struct bytes name)
{
    uint8_t id[ID_SIZE];
    stored_record_id(bytes_of_text(stored_row(kind)->space), name, id);
    TRY(find(g, id));
    REQUIRE(stored_kind_of(id, buf_bytes(&g->attributes), NULL) == kind, ERR_NOTFOUND);
    TRY(add(g, id, buf_bytes(&g->attributes)));
    return read_value(g->store, last_item(g));
}

static enum err fetch_claim(struct gathering *g,
                            enum stored_kind kind,
                            struct bytes name,
                            const uint8_t *id)
{
    TRY(fetch_record(g, kind, name));
    if (!bytes_equal(buf_bytes(&last_item(g)->value), bytes_of(id, ID_SIZE))) {
        last_item(g)->tag |= NAMED_IGNORED;
    }
    return ERR_OK;
}

static enum err fetch_kmip(struct gathering *g, const uint8_t *id)
{
    char hex[2 * ID_SIZE + 1];
    TRY(fetch_record(g, STORED_KMIP_STATE, bytes_of_text(hex_from(bytes_of(id, ID_SIZE), hex))));
    struct kmip_claims i = { .attributes = kmip_state_attributes(buf_bytes(&last_item(g)->value)) };
    while (kmip_claims_next(&i)) {
        TRY(unless_absent(fetch_claim(g, i.kind, bytes_of_text(i.name), id)));
    }
    return ERR_OK;
}

enum err named_gather_objects(const struct record_store *s, struct bytes ids, struct inventory *v)
{
    GATHERING_SCOPED g = { .store = s, .v = v };
    TRY(client_guards_read(s->client, s->keyring_id, &g.guards));
    for (size_t at = 0; at < ids.size; at += ID_SIZE) {
        const uint8_t *id = ids.data + at;
        buf_clear(&g.attributes);
        TRY(unless_absent(find(&g, id)));
        TRY(add(&g, id, buf_bytes(&g.attributes)));
        if (stored_is_record(last_item(&g)->kind)) {
            TRY(read_value(s, last_item(&g)));
        } else {
            TRY(unless_absent(fetch_kmip(&g, id)));
        }
    }
    return inventory_group(v);
}

/* -- a named key -- */

static bool on_linked(void *arg, const struct ringkeep_object *o)
{
    const struct gathering *g = arg;
    const enum stored_kind kind =
        stored_kind_of(o->object_id, bytes_of(o->attributes, o->attributes_size), NULL);
    return kind == STORED_PUBLIC_KEY || memcmp(o->object_id, g->part[KEY_PART_KEY], ID_SIZE) == 0 ||
           on_listed(arg, o);
}

/* Fetches certificates by the key's CKA_ID, and other keys with that id, which might own them. */
static enum err fetch_certificates(struct gathering *g)
{
    BUF_SCOPED list = { 0 };
    struct bytes id;
    if (template_get(buf_bytes(&g->attributes), CKA_ID, &id) != ERR_OK || id.size == 0) {
        return ERR_OK;
    }
    TRY(template_put(&list, CKA_ID, id));
    TRY((enum err)ringkeep_find_matching(g->store->client, g->store->keyring_id, list.data,
                                         list.size, on_linked, g));
    return g->error;
}

static enum err fetch_part(struct gathering *g,
                           const struct key_state *k,
                           uint32_t version,
                           enum key_part part)
{
    uint8_t *id = g->part[part];
    REQUIRE(key_part_id(k, version, part, id), ERR_NOTFOUND);
    TRY(find(g, id));
    TRY(add(g, id, buf_bytes(&g->attributes)));
    if (part == KEY_PART_KEY && (k->flags & KEY_IS_PAIR) != 0) {
        TRY(fetch_certificates(g));
    }
    if (part == KEY_PART_HMAC) {
        return ERR_OK;
    }
    return fetch_kmip(g, id);
}

static enum err fetch_version(struct gathering *g, const struct key_state *k, uint32_t version)
{
    for (unsigned part = 0; part < KEY_PARTS; part++) {
        TRY(unless_absent(fetch_part(g, k, version, part)));
    }
    return ERR_OK;
}

enum err named_gather_versions(const struct record_store *s,
                               const char *name,
                               uint32_t first,
                               uint32_t last,
                               struct inventory *v)
{
    GATHERING_SCOPED g = { .store = s, .v = v };
    struct key_state k;
    TRY(fetch_record(&g, STORED_KEY_STATE, bytes_of_text(name)));
    REQUIRE(named_is_selected(v->item), ERR_NOTFOUND);
    TRY(key_state_decode(buf_bytes(&v->item->value), &k));
    TRY(client_guards_read(s->client, s->keyring_id, &g.guards));
    v->item->tag |= NAMED_CONTEXT;
    last = MIN(last, k.latest + 1);
    for (uint64_t version = MAX(first, k.oldest); version <= last; version++) {
        TRY(fetch_version(&g, &k, (uint32_t)version));
    }
    TRY(inventory_group(v));
    for (size_t i = 1; i < v->count; i++) {
        struct inventory_item *item = &v->item[i];
        if (item->head != v->item || item->version < first || item->version > last) {
            item->tag |= NAMED_IGNORED;
        }
    }
    return ERR_OK;
}

enum err named_gather_key(const struct record_store *s,
                          const char *name,
                          uint32_t version,
                          struct inventory *v)
{
    struct key_state k;
    const uint32_t last = version == 0 ? UINT32_MAX : version;
    TRY(named_gather_versions(s, name, version, last, v));
    TRY(key_state_decode(buf_bytes(&v->item->value), &k));
    if (!key_state_is_usable(&k)) {
        return ERR_NOTFOUND;
    }
    if (version == 0) {
        v->item->tag &= ~(uint64_t)NAMED_CONTEXT;
    } else if (version > k.latest || version < k.min_available || v->count == 1) {
        client_text_set("the key has no version %u", version);
        return ERR_KEY_VERSION;
    }
    return ERR_OK;
}

enum err named_selected_ids(const struct inventory *v, struct buf *ids)
{
    for (size_t i = 0; i < v->count; i++) {
        if (!named_is_selected(&v->item[i])) {
            continue;
        }
        TRY(buf_append(ids, bytes_of(v->item[i].id, ID_SIZE),
                       (size_t)LIMIT_OBJECTS_PER_KEYRING * ID_SIZE));
    }
    return ERR_OK;
}

/* -- all named keys -- */

struct record_visit {
    named_record_cb cb;
    const void *arg;
};

static enum err visit_record(void *arg,
                             const struct ringkeep_record *record,
                             enum err e,
                             struct bytes value)
{
    const struct record_visit *x = arg;
    return e == ERR_OK ? x->cb(x->arg, record->name, value) : ERR_OK;
}

enum err named_each_record(const struct record_store *s, named_record_cb cb, const void *arg)
{
    struct record_visit x = { cb, arg };
    return record_scan(
        s, &(struct record_scan){ .space = RECORD_SPACE_KEYS, .cb = visit_record, .arg = &x });
}
