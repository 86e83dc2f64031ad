/* SPDX-License-Identifier: Apache-2.0 */
/* Only the records tell which objects are versions, so ordinary keys come after all named ones. */
#include "cli/key/first.h"

#include "client/entry/index.h"
#include "client/link/internal.h"
#include "client/link/virtual.h"
#include "client/named/gather.h"
#include "client/named/scan.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"
#include "proto/stored/key_state.h"
#include "proto/stored/kmip_state.h"

#define IDS_MAX ((size_t)LIMIT_OBJECTS_PER_KEYRING * ID_SIZE)

enum mark { TAKEN, IS_VERSION };

struct reading {
    const struct record_store *store;
    const struct key_first *q;
    struct buf *heads;
    bool private_visible;
    struct entry_index marks; /* of object ids */
    unsigned keys;            /* among the peers of the last search */
    struct buf peers;         /* their ids */
    enum err error;
};

static void reading_drop(struct reading *r)
{
    entry_index_drop(&r->marks);
    buf_drop(&r->peers);
}

static bool has_mark(const struct reading *r, enum mark mark, const uint8_t *id)
{
    return entry_index_find(&r->marks, mark, bytes_of(id, ID_SIZE)) != NULL;
}

static enum stored_kind kind_of(const struct ringkeep_object *o)
{
    return stored_kind_of(o->object_id, bytes_of(o->attributes, o->attributes_size), NULL);
}

static enum err take(struct reading *r, const struct ringkeep_object *o)
{
    if (has_mark(r, TAKEN, o->object_id)) {
        return ERR_OK;
    }
    TRY(entry_index_add(&r->marks, TAKEN, bytes_of(o->object_id, ID_SIZE), NULL));
    REQUIRE(r->q->take(r->q->arg, o), ERR_NOMEM);
    return ERR_OK;
}

/* Leaves *attributes empty if the object does not exist. */
static enum err take_id(struct reading *r, const uint8_t *id, struct buf *attributes)
{
    struct ringkeep_object o;
    buf_clear(attributes);
    const enum err e = record_find(r->store, id, RECORD_LOCAL, attributes, &o);
    REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e);
    return e == ERR_OK ? take(r, &o) : ERR_OK;
}

static bool take_peer(void *arg, const struct ringkeep_object *o)
{
    struct reading *r = arg;
    r->keys += kind_of(o) == STORED_KEY || kind_of(o) == STORED_BOUND_KEY;
    r->error = take(r, o);
    if (r->error == ERR_OK) {
        r->error = buf_append(&r->peers, bytes_of(o->object_id, ID_SIZE), IDS_MAX);
    }
    return r->error == ERR_OK;
}

/* If the object has a KMIP state, this takes all KMIP records of the object and its peers. */
static enum err take_kmip(struct reading *r, const uint8_t *id)
{
    INVENTORY_SCOPED v = { 0 };
    BUF_SCOPED found = { 0 };
    uint8_t state[ID_SIZE];
    kmip_state_id(id, state);
    TRY(take_id(r, state, &found));
    if (found.size == 0) {
        return ERR_OK;
    }
    const struct bytes ids = r->peers.size > 0 ? buf_bytes(&r->peers) : bytes_of(id, ID_SIZE);
    TRY(named_gather_objects(r->store, ids, &v));
    for (size_t i = 0; i < v.count; i++) {
        if (!has_mark(r, TAKEN, v.item[i].id)) {
            TRY(take_id(r, v.item[i].id, &found));
        }
    }
    return ERR_OK;
}

/* Takes the objects that share this one's CKA_ID, and their KMIP records. */
static enum err take_related(struct reading *r, const uint8_t *id, struct bytes attributes)
{
    BUF_SCOPED list = { 0 };
    const struct bytes link = template_value_or_empty(attributes, CKA_ID);
    r->keys = 0;
    buf_clear(&r->peers);
    if (link.size > 0) {
        TRY(template_put(&list, CKA_ID, link));
        const struct ringkeep_filter filter = { .attributes = list.data,
                                                .attributes_size = list.size,
                                                .local = true };
        TRY((enum err)ringkeep_find_filtered(r->store->client, r->store->keyring_id, &filter,
                                             take_peer, r));
        TRY(r->error);
    }
    return r->private_visible ? take_kmip(r, id) : ERR_OK;
}

static enum err add_head(struct reading *r, const uint8_t *id)
{
    return buf_append(r->heads, bytes_of(id, ID_SIZE), r->q->count * ID_SIZE);
}

static bool is_complete(const struct reading *r)
{
    return r->heads->size == r->q->count * ID_SIZE;
}

/* -- named keys -- */

static enum err take_version(struct reading *r, const struct key_state *k, uint32_t version)
{
    BUF_SCOPED attributes = { 0 };
    uint8_t id[ID_SIZE];
    for (unsigned part = 0; part < KEY_PARTS; part++) {
        if (!key_part_id(k, version, part, id)) {
            continue;
        }
        TRY(entry_index_add(&r->marks, IS_VERSION, bytes_of(id, ID_SIZE), NULL));
        TRY(take_id(r, id, &attributes));
        if (part == KEY_PART_KEY && attributes.size > 0) {
            TRY(take_related(r, id, buf_bytes(&attributes)));
        }
    }
    return ERR_OK;
}

static enum err take_named(void *arg,
                           const struct ringkeep_record *record,
                           enum err e,
                           struct bytes value)
{
    BUF_SCOPED attributes = { 0 };
    struct key_state k;
    uint8_t id[ID_SIZE];
    record_id_of_key(record->name, id);
    TRY(take_id(arg, id, &attributes));
    if (e != ERR_OK || key_state_decode(value, &k) != ERR_OK) {
        return ERR_OK;
    }
    for (uint32_t version = k.oldest; version <= k.latest + 1; version++) {
        TRY(take_version(arg, &k, version));
    }
    return ERR_OK;
}

static enum err read_named(struct reading *r)
{
    RECORD_NAMES_SCOPED all = { .space = RECORD_SPACE_KEYS };
    RECORD_NAMES_SCOPED names = { .space = RECORD_SPACE_KEYS };
    const struct record_scan scan = { .space = RECORD_SPACE_KEYS,
                                      .flags = r->q->linearizable ? RINGKEEP_LINEARIZABLE : 0,
                                      .cb = take_named,
                                      .arg = r };
    if (client_is_virtual(r->store->client, r->store->keyring_id)) {
        TRY(record_names_read(r->store, scan.flags, &all));
    } else {
        TRY(record_names_select(r->store, &scan, r->q->count, &all));
    }
    const struct ringkeep_record *row = (const void *)all.rows.data;
    for (size_t i = 0; i < all.rows.size / sizeof *row && !is_complete(r); i++) {
        uint8_t id[ID_SIZE];
        record_id_of_key(row[i].name, id);
        TRY(add_head(r, id));
        REQUIRE(record_names_add(&names, row[i].name, 0), names.error);
    }
    return record_scan_names(r->store, &scan, &names);
}

/* -- the rest -- */

static enum err take_ordinary(struct reading *r, const struct ringkeep_object *o)
{
    const enum stored_kind kind = kind_of(o);
    if (stored_is_record(kind) || stored_row(kind)->owner == STORED_OWNER_KEYRING ||
        has_mark(r, IS_VERSION, o->object_id)) {
        return ERR_OK;
    }
    TRY(take(r, o));
    TRY(take_related(r, o->object_id, bytes_of(o->attributes, o->attributes_size)));
    if ((kind == STORED_PUBLIC_KEY || kind == STORED_CERTIFICATE) && r->keys == 1) {
        return ERR_OK; /* it is a part of that key */
    }
    return add_head(r, o->object_id);
}

static bool on_listed(void *arg, const struct ringkeep_object *o)
{
    struct reading *r = arg;
    r->error = take_ordinary(r, o);
    return r->error == ERR_OK && !is_complete(r);
}

enum err key_first_read(const struct record_store *s, const struct key_first *q, struct buf *heads)
{
    __attribute__((
        cleanup(reading_drop))) struct reading r = { .store = s, .q = q, .heads = heads };
    const unsigned role = ringkeep_login_role(s->client, s->keyring_id);
    r.private_visible = role != 0 && role != RINGKEEP_ROLE_KRSO;
    if (r.private_visible) {
        TRY(read_named(&r));
    }
    if (!is_complete(&r)) {
        TRY((enum err)ringkeep_list(s->client, s->keyring_id, q->linearizable, on_listed, &r));
    }
    return r.error;
}
