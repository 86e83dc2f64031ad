/* SPDX-License-Identifier: Apache-2.0 */
/* An object's owners are sealed in its record, so no member can search for them. */
#include "gateway/kmip/owners.h"

#include <stdlib.h>

#include "base/crypt/digest.h"
#include "client/link/virtual.h"
#include "client/named/record.h"
#include "gateway/kmip/index.h"
#include "gateway/kmip/parallel.h"

/* -- reading all records -- */

struct described {
    uint8_t id[ID_SIZE]; /* first, for id_order */
    bool is_owned[KMIP_OWNERS_AT_ONCE];
};

struct scan {
    const struct kmip_owned *owned;
    size_t count;
    struct buf described; /* of struct described: the objects that have a record */
    struct buf present;   /* the ids of the objects that can have one */
    enum err error;
};

static void scan_drop(struct scan *s)
{
    buf_drop(&s->described);
    buf_drop(&s->present);
}

/* A record that is rewritten during the listing comes twice. */
static void sort_unique(struct buf *rows, size_t size)
{
    size_t kept = 0;
    if (rows->size > 0) {
        qsort(rows->data, rows->size / size, size, id_order);
    }
    for (size_t at = 0; at < rows->size; at += size) {
        if (kept == 0 || !id_equal(rows->data + kept - size, rows->data + at)) {
            memmove(rows->data + kept, rows->data + at, size);
            kept += size;
        }
    }
    rows->size = kept;
}

static bool take_listed(void *arg, const struct ringkeep_object *o)
{
    struct scan *s = arg;
    struct described d = { .is_owned = { false } };
    struct stored_name n;
    char name[RINGKEEP_NAME_MAX + 1];
    const enum stored_kind kind =
        stored_kind_of(o->object_id, bytes_of(o->attributes, o->attributes_size), &n);
    if (kind == STORED_KMIP_STATE && kmip_text(n.name, name) &&
        hex_to(name, d.id, ID_SIZE) == ERR_OK) {
        s->error = buf_append(&s->described, bytes_of(&d, sizeof d), LIMIT_KMIP_INDEX);
    } else if (o->is_private && n.space.size == 0) {
        s->error = buf_append(&s->present, bytes_of(o->object_id, ID_SIZE), LIMIT_KMIP_INDEX);
    }
    return s->error == ERR_OK;
}

/* The listing has found the record, so one request suffices, except in an HA group. */
static enum err read_list(struct kmip_call *c, const uint8_t id[ID_SIZE], struct kmip_object *o)
{
    BUF_SCOPED value = { 0 };
    uint8_t record[ID_SIZE];
    if (client_is_virtual(c->client, c->keyring)) {
        return kmip_load(c, id, KMIP_UNVERSIONED, o);
    }
    kmip_state_id(id, record);
    TRY(record_read_value(&(struct record_store){ c->client, c->keyring }, record,
                          bytes_of(NULL, 0), &value));
    const struct bytes list = kmip_state_attributes(buf_bytes(&value));
    REQUIRE(list.size > 0, ERR_VERSION);
    TRY(buf_append(&o->list.buf, list, RINGKEEP_RECORD_MAX));
    if (kmip_value(&o->list, ATTR_OWNER).tag == 0) {
        kmip_set(&o->list, ATTR_OWNER, bytes_of_text(""));
    }
    return o->list.error;
}

static enum err read_owners(struct kmip_call *c, void *arg, size_t index)
{
    KMIP_OBJECT_SCOPED o = { 0 };
    const struct scan *s = arg;
    struct described *d = (struct described *)s->described.data + index;
    if (s->present.size == 0 ||
        bsearch(d->id, s->present.data, s->present.size / ID_SIZE, ID_SIZE, id_order) == NULL) {
        return ERR_OK; /* the record of a destroyed object */
    }
    const enum err e = read_list(c, d->id, &o);
    REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e);
    for (size_t i = 0; e == ERR_OK && i < s->count; i++) {
        d->is_owned[i] = kmip_is_user(&o, s->owned[i].owner);
    }
    return ERR_OK;
}

static enum err add_to_owners(const struct described *d, struct kmip_owned *owned, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (d->is_owned[i]) {
            TRY(buf_append(&owned[i].ids, bytes_of(d->id, ID_SIZE), LIMIT_KMIP_INDEX));
        }
    }
    return ERR_OK;
}

enum err kmip_owners_find(struct kmip_call *c, struct kmip_owned *owned, size_t count)
{
    __attribute__((cleanup(scan_drop))) struct scan s = { .owned = owned, .count = count };
    REQUIRE(count <= KMIP_OWNERS_AT_ONCE, ERR_USAGE);
    TRY(record_list_objects(&(struct record_store){ c->client, c->keyring }, true, take_listed,
                            &s));
    TRY(s.error);
    sort_unique(&s.described, sizeof(struct described));
    sort_unique(&s.present, ID_SIZE);
    const struct described *d = (const struct described *)s.described.data;
    const size_t objects = s.described.size / sizeof *d;
    TRY(kmip_parallel(c, objects, read_owners, &s));
    REQUIRE(ringkeep_logged_in(c->client, c->keyring), ERR_LOGIN_REQUIRED);
    for (size_t at = 0; at < objects; at++) {
        TRY(add_to_owners(&d[at], owned, count));
    }
    return ERR_OK;
}

/* -- certificates without a subject -- */

struct renewal {
    const char *client;
    char earlier[RINGKEEP_NAME_MAX + 1]; /* another owner without a subject */
    bool several;
};

static bool is_public_key(const char *owner)
{
    uint8_t hash[DIGEST_SIZE];
    return hex_to(owner, hash, sizeof hash) == ERR_OK;
}

/* Ends the search with ERR_EXISTS at the client's first object. */
static enum err take_owner(void *arg, const struct kmip_object *o, uint64_t order)
{
    struct renewal *r = arg;
    char owner[RINGKEEP_NAME_MAX + 1];
    (void)order;
    REQUIRE(!kmip_is_user(o, r->client), ERR_EXISTS);
    if (kmip_text(kmip_value(&o->list, ATTR_OWNER).value, owner) && is_public_key(owner)) {
        r->several = r->several || (r->earlier[0] != '\0' && strcmp(r->earlier, owner) != 0);
        memcpy(r->earlier, owner, sizeof owner);
    }
    return ERR_OK;
}

enum err kmip_owners_check_renewal(struct kmip_call *c)
{
    TTLV_SCOPED own = { 0 };
    struct renewal r = { .client = c->owner };
    if (!c->config->isolate_clients || !is_public_key(c->owner)) {
        return ERR_OK;
    }
    kmip_set(&own, ATTR_OWNER, bytes_of_text(c->owner));
    TRY(own.error);
    enum err e = kmip_index_each(c, buf_bytes(&own.buf), take_owner, &r);
    if (e == ERR_OK) {
        TRY(kmip_catch_up(c, true));
        r = (struct renewal){ .client = c->owner };
        e = kmip_index_each(c, bytes_of(NULL, 0), take_owner, &r);
    }
    REQUIRE(e == ERR_OK || e == ERR_EXISTS, e);
    c->current->reason = KMIP_SUCCESS; /* the end of the search was no failure */
    if (e == ERR_EXISTS || r.earlier[0] == '\0') {
        return ERR_OK;
    }
    const char *earlier = r.several ? "OLD.crt" : r.earlier;
    return KMIP_FAIL(c, KMIP_DENIED,
                     "the certificate has no subject, and another one without a subject owns "
                     "objects. If it was renewed, run 'ringkeep-gateway kmip-assign %s --owner "
                     "NEW.crt'. Give a new client a subject",
                     earlier);
}
